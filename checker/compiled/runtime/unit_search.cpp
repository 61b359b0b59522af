// The unity build of the search's hot path. It is the same for every specification, so it is compiled once and cached.
#include "search/fingerprints.cpp"
#include "search/kinds.cpp"
#include "search/frontier.cpp"
#include "search/states.cpp"
#include "search/initial.cpp"
#include "search/workers.cpp"
#include "search/successor_checks.cpp"
#include "search/search.cpp"
