// Decides fairness conditions from the action labels of the recorded steps, without evaluating the actions again.
#pragma once

#include "edges.hpp"

struct LabelSet {
    std::vector<u8> has;      // indexed by label
    u64 bits = OTHER_LABELS;  // a superset of the labels, as a bit mask built with `bit_of_label`
};

// States whose steps are missing from the graph are expanded again in blocks of this size. Only one worker at a time
// may query a block.
constexpr u64 LABEL_BLOCK = 4096;

void expect_label_questions();   // Prepare for queries about step labels. Call this before the workers start querying.
void clear_regenerated_steps();  // Discard the steps that were generated again. Call this before the graph grows.

// Return true if a step with a label in `wanted` leads from `state` to the successor `end` (see `Edges::end_of`).
bool has_step_to(u64 state, u64 end, const LabelSet& wanted);
bool has_changing_step(u64 state, const LabelSet& wanted, const std::vector<u32>& words);
