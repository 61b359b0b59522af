// What goes on around the search: the same for every specification, compiled once and kept.
#include "checkpoint.cpp"
#include "violations.cpp"
#include "graph.cpp"
#include "edges.cpp"
#include "truths.cpp"
#include "fairness.cpp"
#include "simulation.cpp"
#include "main.cpp"
