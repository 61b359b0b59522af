// What generated code gives to the search, and what it calls while it runs.
#pragma once

#include "../values/interning.hpp"
#include "../values/layouts.hpp"
#include "../values/memo.hpp"
#include "../values/sets.hpp"
#include "../values/specification.hpp"

constexpr u32 NO_STATE = ~u32(0);  // in place of the number of a state

// --- successors ------------------------------------------------------------------------------------------------------

// The states found from one state, in order.
struct Successors {
    V* states;
    u32* labels;
    u64* fingerprints;  // where they are computed at once: see `hashes_steps`
    u64 size;
    u64 capacity;
};

extern __thread Successors successors;
extern __thread u32 composed;  // states between the parts of composed actions, that count as generated

// Adds `state` (null in Init) with new values in some words. `step` holds the label, the counter of coverage to mark if
// anything changes, the number of these words, and their indices.
void found(const V* state, const u32* step, V* values);
inline void relabel(V label) { successors.labels[successors.size - 1] = u32(int_of(label)); }  // the last one

// --- beyond the state ------------------------------------------------------------------------------------------------

extern __thread u64 level_of_state;  // that of the state being expanded; 0 where there is none
extern __thread bool is_examining;   // whether it is states found from there that are looked at
extern __thread bool in_step;        // whether a step is: what is said of a state is then about its first one
inline i64 level_now() { return i64(level_of_state + (is_examining && !in_step)); }

// The values of operators that have no C++; see foreign.hpp.
V ask(u32 site, const V* arguments, u32 count, bool tells_behaviour);

template <class... Arguments>
inline V host_callback(u32 site, Arguments... arguments) {
    const V given[] = {arguments..., UNSET};
    return ask(site, given, sizeof...(arguments), false);
}

template <class... Arguments>
inline V host_callback_with_trace(u32 site, Arguments... arguments) {
    const V given[] = {arguments..., UNSET};
    return ask(site, given, sizeof...(arguments), true);
}

// --- workers ---------------------------------------------------------------------------------------------------------

constexpr u32 MOST_WORKERS = 256;
extern __thread u32 own_number;  // of the worker that asks
// Runs `body` on the first `workers` of all workers, or on the first alone; each is told its number. For the first to call.
void run_on(u32 workers, void (*body)(u32 worker));

// --- initial states ---------------------------------------------------------------------------------------------------

enum class InitialMode : u8 { WHOLE, COUNTING, SHARED, SEEKING };

// How a worker goes through Init; see initial.cpp.
struct InitialPass {
    InitialMode mode;
    u32 nesting;  // of loops that give values
    u32 divided;  // the nesting at which these are divided, 0 for none
    u64 items;
    u64 wanted;  // COUNTING: so many items are enough; SEEKING: the number of a state
    u64 chunk;   // SHARED: the one at hand
    u64 found;   // in it, and examined
    u32 deepest;
};
extern __thread InitialPass initial_pass;
bool passes_over_item();
bool passes_over_items(Each& each);
bool passes_over_state();

// A round of a loop of Init that gives values.
struct InitialLoop {
    bool is_divided;
    InitialLoop() {
        InitialPass& pass = initial_pass;
        if (++pass.nesting > pass.deepest) pass.deepest = pass.nesting;
        is_divided = pass.nesting == pass.divided && pass.mode >= InitialMode::COUNTING;
    }
    ~InitialLoop() { initial_pass.nesting--; }
    bool skips() { return is_divided && passes_over_item(); }
    bool skips(Each& each) { return is_divided && passes_over_items(each); }
};

// Whether a state that is about to be found is none of this worker's.
inline bool skips_initial_state() { return initial_pass.mode != InitialMode::WHOLE && passes_over_state(); }

// --- workers ---------------------------------------------------------------------------------------------------------

extern u64* all_hits;  // of all workers, as they come to the end of a level
u64* no_hits();  // to begin with

void start_constants();
void enumerate(const V* state);  // the initial states, or the successors of a state
void merge_hits();                // of the calling worker into those of all
void start_helpers(u32 workers);  // all but the first
const char* name_of_fault(FaultKind kind);

// --- predicates ------------------------------------------------------------------------------------------------------

// Bit i is set if word i is as in the state before, in which all invariants and constraints hold. A conjunct that reads
// only such words is not evaluated. The last bit stands for all further words, and is never set.
extern __thread u64 unchanged_words;

// --- small things of generated code ----------------------------------------------------------------------------------

// An array of components that outlives the function that makes it.
template <class... Components>
inline const V* state_of(Components... components) {
    V* state = static_cast<V*>(allocate(sizeof...(components) * sizeof(V)));
    u32 at = 0;
    ((state[at++] = components), ...);
    return state;
}

// A test of components on the caller's stack. Cached lazy values may refer to them, so these expire afterwards.
inline bool holds_on_stack(bool (*test)(const V*), const V* state) {
    struct Expiring {
        ~Expiring() { epoch++; }
    } expiring;
    return test(state);
}
