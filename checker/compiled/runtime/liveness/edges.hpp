// Where the edges of the behaviour graph begin, and which of them lie on cycles.
#pragma once

#include "../search/graph.hpp"

struct BitArray {
    std::vector<u64> words;

    void assign(u64 size) { words.assign((size + 63) / 64, 0); }
    bool operator[](u64 at) const { return words[at / 64] >> at % 64 & 1; }
    void set(u64 at) { words[at / 64] |= u64(1) << at % 64; }
};

struct EdgeFacts {
    std::vector<u32> sources;     // of every 64th edge
    std::vector<u32> components;  // by state: the number of its strongly connected component
    BitArray lasts;               // the last edge of each state
    BitArray cyclic;              // the edges within a strongly connected component: only these can be taken infinitely often
    BitArray returned;            // the states on a cycle through another state
};

const EdgeFacts& edge_facts();  // made when it is first called; it completes the edges
void forget_edge_facts();       // the graph is about to grow
