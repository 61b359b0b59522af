// Predicates on all states, or on all steps, of the behaviour graph: each evaluated once, by all workers, and kept as bits.
#pragma once

#include "edges.hpp"

struct Truths {
    bool of_edges;
    BitArray bits;

    bool hold(u64 state, u64 edge) const { return bits[of_edges ? edge : state]; }
};

constexpr u32 NO_TRUTHS = ~u32(0);  // in place of the number of a predicate that always holds
bool are_known(u32 number);         // whether there is a predicate of that number
const Truths& truths_of(u32 number);
void forget_truths();  // and the facts about edges: the graph is about to grow

// `truths NUMBER COUNT`, then so many numbers that are the predicate; see `compiled/fairness.py`.
bool serve_truths(u32 workers, u64 number, const std::vector<u32>& asked);
bool serve_bits(u32 number);  // `bits NUMBER 0`: what that predicate is on each state, or on each edge
