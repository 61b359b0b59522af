// Decides fairness conditions from the action labels of the recorded steps, without evaluating the actions again.
#pragma once

#include "edges.hpp"

struct LabelSet {
    std::vector<u8> has;      // for each action label, whether it is in the set
    u64 bits = OTHER_LABELS;  // a bit mask (see `bit_of_label`) that covers all labels in the set, and perhaps others
};

// States whose steps are missing from the graph are expanded again in blocks of this size. Only one worker at a time
// may query a block.
constexpr u64 LABEL_BLOCK = 4096;

void expect_label_questions();  // Prepare for queries about step labels. Call this before the workers start querying.

// Discard the cached steps that label queries had to regenerate. Call this before the graph grows.
void clear_regenerated_steps();

// Return true if a step whose action label is in `wanted` leads from `state` to the state `end`. `end` is a number that
// `Edges::end_of` returned.
bool has_step_to(u64 state, u64 end, const LabelSet& wanted);
bool has_changing_step(u64 state, const LabelSet& wanted, const std::vector<u32>& words);
