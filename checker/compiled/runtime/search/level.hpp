// The state of the current level, shared by search.cpp, first_level.cpp and boundary.cpp.
#pragma once

#include "run.hpp"

constexpr u32 NOT_EXPANDED = ~u32(0);

extern u64 next_position;                // the position in the level of the next state that a worker can claim
extern u64 level_count;                  // the number of states in the level being expanded
extern u64 generated_before;             // the number of states generated before this level was expanded
extern Rows<u32> generated_from;         // the number of successors of each state of the level, or NOT_EXPANDED
extern std::vector<u64> initial_before;  // for each chunk of Init, how many initial states the earlier chunks generated

// The rank of the state at index 0 of the buffer `successors`, while what Init or Next prints must be placed.
extern __thread u64 rank_of_buffer;
extern __thread bool places_output;

void add_progress(u64 generated, u64 expanded);
bool is_limit_reached();
bool is_expanded(u64 position);
bool are_expanded_before(u64 end);
u64 last_rank_wanted();
u64 generated_until(const Finding& finding);

Finding explore_initial();
bool is_initial_cut(const Finding& finding);

void take_boundary();       // Note the counters and registers that a checkpoint saves.
void reach_boundary();      // Do so if the search can be saved, and write a checkpoint if one is due.
void save_now();            // Write a checkpoint of the last boundary, if checkpoints are enabled.
void return_to_boundary();  // Discard the depth and the coverage of a partial level.
