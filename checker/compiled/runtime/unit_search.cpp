// States and the search for them: the same for every specification, compiled once and kept.
#include "foreign.cpp"
#include "fingerprints.cpp"
#include "frontier.cpp"
#include "states.cpp"
#include "initial.cpp"
#include "workers.cpp"
#include "examining.cpp"
#include "search.cpp"
