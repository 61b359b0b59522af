// The edges of the behaviour graph, and which of them lie on cycles.
//
// An edge is a step, or a state's stuttering, which is in the graph of any state. Edges are in the order of the states
// where they begin, numbered as by `interpreted.behaviours.behaviour_graph`: of those that lead to one state there is
// one, unless what steps lead to is kept.
#pragma once

#include "graph.hpp"

struct BitArray {
    std::vector<u64> words;

    void assign(u64 size) { words.assign((size + 63) / 64, 0); }
    bool operator[](u64 at) const { return words[at / 64] >> at % 64 & 1; }
    void set(u64 at) { words[at / 64] |= u64(1) << at % 64; }
    // Sets a bit while other workers do so too. Returns whether it was clear.
    bool claim(u64 at) {
        u64 *word = &words[at / 64], bit = u64(1) << at % 64;
        return !(__atomic_load_n(word, __ATOMIC_RELAXED) & bit) && !(__atomic_fetch_or(word, bit, __ATOMIC_RELAXED) & bit);
    }
};

struct Edges {
    Rows<u64> starts;  // by state, then how many there are
    Rows<u64> first_steps;  // the same of steps
    Rows<u32> targets;
    std::vector<u32> sources;     // of every 64th edge
    std::vector<u32> components;  // by state: the number of its strongly connected component
    BitArray lasts;     // the last edge of each state
    BitArray loops;     // the states that some step leads from and to
    BitArray cyclic;    // the edges within a strongly connected component: only these can be taken infinitely often
    BitArray returned;  // the states on a cycle through another state

    u64 size() const { return targets.size(); }
    u64 state_of(u64 edge) const;
    bool is_step(u64 state, u64 edge) const {
        return keeps_images ? edge + 1 != starts[state + 1] : targets[edge] != state || loops[state];
    }
    // What it leads to: the number of a state, or the number of states and that of the step whose image it is.
    u64 end_of(u64 state, u64 edge) const {
        return keeps_images && edge + 1 != starts[state + 1] ? state_count + edge - state : targets[edge];
    }
};

const Edges& behaviour_edges();  // made when it is first called
void forget_edges();             // the graph is about to grow
