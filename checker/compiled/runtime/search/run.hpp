// The options, the shared state and the result of a breadth-first search.
#pragma once

#include <vector>

#include "../values/rows.hpp"
#include "checkpoint.hpp"
#include "successor_checks.hpp"

struct Options {
    u32 workers;
    u64 max_states;  // 0 means no limit
    u64 max_depth;
    bool check_deadlock;
    u64 pause_at;  // pause for an early liveness check at this many states; 0 means never
};

extern Options options;

// The step by which a state was first reached.
struct Link {
    u32 parent;  // the parent's state number, or NO_STATE
    u32 ordinal;
};

extern u64 level_base;    // the number of the first state of the level being expanded
extern u64 level_number;  // the level being expanded: 1 for the initial states, 0 before they exist
extern u64 distinct;
extern u64 initial;  // the number of distinct initial states
extern std::vector<u64> generated_by, found_by;  // generated and new states, by action label
extern Rows<Link> links;  // Indexed by state number. In an ordered search, `ordinal` holds the action label.
extern std::vector<V> kept_states;  // ordered search only: all states, by number
extern u64 current_position;  // ordered search only: the position of the state being expanded

u32 initial_ordinal(u64 rank);  // Return the index, in enumeration order, of the initial state with this rank.

// Counters for the progress thread: the totals at the start of the level, and the work done before this process
// resumed. WorkerProgress adds each worker's share.
struct ProgressBase {
    u64 level, distinct;
    u64 generated_before, expanded_before;
};

struct alignas(64) WorkerProgress {
    u64 generated, expanded;
};

extern ProgressBase progress_base;
extern WorkerProgress done[MAX_WORKERS];

struct Result {
    const char* verdict;
    Finding finding;
    u64 parent;  // the number of the offending state's parent, or NO_STATE
    u64 generated;
    u64 depth;
    u64 queue;
};

// Called between levels. Pause if an early liveness check is due, answer the host's graph queries, and return true if
// the search should continue.
bool should_continue();

void restore_search(Loader& loader);
Result search();
