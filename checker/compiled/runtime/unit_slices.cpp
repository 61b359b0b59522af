// The unity build of the memory budget and the search on disk. It is compiled once and cached.
#include "search/budget.cpp"
#include "search/slices.cpp"
