// The run-time part of pruned choices from sets of functions, records, tuples and subsets; see codegen/choices.py.
#pragma once

#include "sets.hpp"

// The elements of a set that remain to choose from. It generates the probes of each conjunct, and then the elements.
// This base class removes none.
struct Choice : Generator {
    enum Reads : u32 { KEYS, SIZE, MEMBERS, NON_MEMBERS };  // see codegen/choice_plans.py

    V domain = UNSET;      // the domain of the chosen functions
    bool is_open = false;  // true while further conjuncts may prune the choice

    explicit Choice(V all) : set(all) {}

    // Generate the probes of a conjunct. After the last, remove the elements that are like a probe not accepted.
    template <class... A>
    Generator* probes(u32 reads, A... keys) {
        const V all[] = {keys..., UNSET};
        return start_probes(Reads(reads), all, sizeof...(keys));
    }
    void accept() { is_accepted = true; }
    Each elements();  // Iterate over the remaining elements in TLC's order.

protected:
    V set;
    bool is_accepted = false, is_pruned = false;

    virtual Generator* start_probes(Reads, const V*, u32) { return close(); }
    virtual Generator* remaining() { return generator_of(set); }
    Generator* close();
    void reject_all();
};

// Start a choice from a set. It can be pruned only if the set has more than `few` elements.
Choice& choice_of(V set, u64 few);
inline Choice& subset_choice(V base, u64 few) { return choice_of(subset_of(base), few); }
