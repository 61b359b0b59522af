// The unity build of the memory budget, the search on disk and the depth-first search. It is compiled once and cached.
#include "search/budget.cpp"
#include "search/files.cpp"
#include "search/large_array.cpp"
#include "search/stored_files.cpp"
#include "search/sorted_runs.cpp"
#include "search/slices.cpp"
#include "search/depth_first.cpp"
