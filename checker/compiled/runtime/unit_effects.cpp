// The unity build of host callbacks and the operators with effects. It is compiled once and cached.
#include "search/host_callbacks.cpp"
#include "search/output.cpp"
#include "search/registers.cpp"
#include "search/random.cpp"
#include "search/formats.cpp"
