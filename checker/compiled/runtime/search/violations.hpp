// Supports searches that continue after a violation. The first violation of each predicate is recorded, and that
// predicate is skipped from then on.
#pragma once

#include "checkpoint.hpp"
#include "search.hpp"

extern bool keeps_going;

struct Violation {
    PredicateKind kind;
    u32 index;
    u64 rank;    // its rank within its level
    u64 parent;  // the number of the violating state's parent, or NO_STATE
    u64 level;
    u32 label;  // the action that led to the state
    V* state;
    bool is_settled;
};

void start_violations();

// Return a flag for each predicate of a kind, set if the predicate must be skipped at this rank.
u8* skipped_predicates(PredicateKind kind, u64 rank);
void note_violation(PredicateKind kind, u32 index, u64 rank, u32 label, const V* state);

// Finish a level: make its violations up to `last_rank` final, and discard the later ones.
void settle_violations(u64 last_rank, u64 level, u64 level_base);

void save_violations(Saver& saver);  // saves only the final ones
void restore_violations(Loader& loader);

// Access the final violations in search order.
u64 violation_count();
const Violation& violation_at(u64 index);
