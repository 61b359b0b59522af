// Fairness conditions that the labels of the recorded steps decide; see `compiled/fair_actions.py`.
#pragma once

#include "edges.hpp"

struct LabelSet {
    std::vector<u8> has;      // by label
    u64 bits = OTHER_LABELS;  // those that it may have, as in `lost_labels`
};

// States that lack steps in the graph are expanded again, in blocks of this size. One worker at a time asks about a block.
constexpr u64 LABEL_BLOCK = 4096;

void expect_label_questions();  // before workers ask
void forget_found_again();      // the graph is about to grow

bool has_step_to(u64 state, u64 end, const LabelSet& wanted);  // `end` as in `Edges::end_of`
bool has_changing_step(u64 state, const LabelSet& wanted, const std::vector<u32>& words);
