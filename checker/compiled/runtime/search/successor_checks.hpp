// Checks each successor against the constraints, the seen set, the invariants and the action properties.
//
// A violation, deadlock or evaluation error is a "finding". The search reports the finding with the least rank, once it
// is certain that its state was not also found at an earlier rank. States with later ranks need not be checked.
#pragma once

#include "answer.hpp"
#include "states.hpp"

struct Finding {
    Found what;
    u64 rank;
    u8 phase;        // orders findings of equal rank: 0 for the state, 1 for the step
    int index;       // the index of the violated predicate
    u32 label;       // the action label; used in an ordered search
    bool is_stored;  // if true, the finding counts only if the state was first found at this rank
    u64 fingerprint;
    V* state;
    Fault fault;
};

constexpr Finding NOTHING_FOUND{Found::NONE, ~u64(0), 0, 0, 0, false, 0, nullptr, Fault{}};

extern bool interns_new_states_only;  // true if no predicate reads a duplicate state, so duplicates need no interning
// True while this worker interns only the states that satisfy the constraints.
extern __thread bool tests_constraints_first;
// True without VIEW and SYMMETRY: successors are hashed incrementally from the assigned words.
extern bool hashes_steps;
extern u64 stop_position;  // later positions need not be expanded

void start_successor_checks();  // call once before a search
void stop_after(u64 position);
void note_enumeration(Found what, u64 position, u64 ordinal, const Fault& fault);

// A round expands the positions of a level in ascending order. If the finding that ended a round turns out not to
// count, another round expands the remaining positions.
void start_round();
void join_round();  // each worker calls this at the start of a round
// Return the first confirmed finding of this level, and drop the unconfirmed ones before it.
Finding first_finding(bool is_initial);

// These two serve the audit of a checkpoint, outside any round. `before` is null for an initial state.
bool is_in_model(const V* before, const V* state);
bool satisfies_predicates(const V* before, const V* state, u64 rank, u32 label, bool checks_state);

// --- the batch of pending successors ---------------------------------------------------------------------------------

// The successors of one state, or a batch of initial states if `before` is null.
struct Expanded {
    const V* before;
    u64 position;
    u64 ordinal;     // the ordinal of the first of these states
    u64 first, end;  // their index range in `successors`
};

constexpr u64 BATCH = 64;  // the maximum number of expanded states in a batch

void note_expanded(u64 position, u64 fingerprint);  // Record the fingerprint of the state that is about to be expanded.
V* room_for_pending();  // Return space for a copy of the state that is about to be expanded.
void add_pending(const Expanded& expanded);
u64 pending_count();
void check_pending();  // Check all pending successors in order, and empty the batch.

// The progress of an ordered search, which checks successors one at a time and stops at the first finding.
struct InOrder {
    u64 generated;   // the number of states checked so far
    const V* state;  // the state being checked, or null
    u32 label;
    u64 noted;  // the number of findings among the successors of the current state
    u64 held;   // 1 if the state is new but not queued yet; a successor is queued once its predicates hold
};
extern InOrder in_order;
