// The state queue. It holds the level being filled, per worker, and the level being expanded, in single-worker order.
//
// Each worker appends new states to its own log. The states found from a run of consecutive parents form a segment of
// that log. The next level is the segments of all logs in order, so no state is copied.
//
// When the queue exceeds its memory limit, full blocks are spilled to a file per worker and read back when needed. An
// I/O error ends the process without a verdict.
#pragma once

#include <vector>

#include "search.hpp"

// A rank packs a parent position and a successor ordinal of this many bits each, so its top bit is 0; see states.hpp.
constexpr int ORDINAL_BITS = 31;
constexpr u64 ORDINALS = u64(1) << ORDINAL_BITS;
inline u64 rank_of_state(u64 parent, u64 ordinal) { return (parent << ORDINAL_BITS) + ordinal; }
inline u64 parent_of_rank(u64 rank) { return rank >> ORDINAL_BITS; }
inline u64 ordinal_of_rank(u64 rank) { return rank & (ORDINALS - 1); }
inline u64 rank_after(u64 last_rank) { return last_rank == ~u64(0) ? last_rank : last_rank + 1; }

using StateId = u32;  // see states.hpp

// Records how a state of the level being filled was reached.
struct Origin {
    u64 rank;
    u32 label;
    StateId id;
};

void start_frontier(u32 workers, bool keeps_ids);  // Without `keeps_ids`, every `Origin::id` reads back as 0.
void limit_queue(u64 bytes);  // Set the memory limit, above which states are spilled to disk.
void begin_segment();  // Start a new segment: this worker's next states come from a new range of parents.
void log_state(const Origin& origin, const V* state);  // Append a state to the level being filled.
void supersede_state(u64 rank);  // Drop the state logged at `rank`; it was also found at an earlier rank.
void end_logging();  // Call this when a worker finishes a round.

// Turn the states logged up to `last_rank` into the level to expand, in three steps. `begin_level` returns their number
// and empties the level being filled. Then any number of workers call `take_segments`, which together call `each` once
// per state. After `end_level`, `state_at` is available.
u64 begin_level(u64 last_rank);
void take_segments(void (*each)(u64 position, const Origin& origin));
void end_level();

// Return a state of the level being expanded. The pointer is valid until this worker's next call.
const V* state_at(u64 position);
