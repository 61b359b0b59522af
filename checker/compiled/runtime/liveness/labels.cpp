// Whether a state has a step with one of some labels.
#include "labels.hpp"

#include <algorithm>

#include "../search/answer.hpp"

// The steps of those states of a block that wait on the queue, or have steps that leave the model. A step is its label,
// then a bit for each word that it changes.
struct FoundAgain {
    std::vector<u64> starts;  // in `steps`, by state of the block; then the end
    std::vector<u32> steps;
};

constexpr u32 ANY_LABEL = ~u32(0);  // stands for the steps behind a fault, which the search reports when it gets there
static std::vector<FoundAgain> blocks_found_again;

static u32 step_width() { return 1 + (SPECIFICATION.words + 31) / 32; }

void expect_label_questions() { blocks_found_again.resize(state_count / LABEL_BLOCK + 1); }
void forget_found_again() { blocks_found_again.clear(); }

static void add_successors(const V* state, std::vector<u32>& steps) {
    interns_later = true;
    try {
        enumerate(state);
    } catch (const Fault& fault) {
        // The search may never meet this fault itself, and steps that are only assumed would hide a violation.
        if (fault.kind == FaultKind::MEMORY) give_up(fault);
        steps.insert(steps.end(), step_width(), ANY_LABEL);
    }
    interns_later = false;
    for (u64 i = 0; i < successors.size; i++) {
        const V* successor = successors.states + i * SPECIFICATION.words;
        steps.resize(steps.size() + step_width());
        u32* step = &steps[steps.size() - step_width()];
        step[0] = successors.labels[i];
        for (u32 word = 0; word < SPECIFICATION.words; word++)
            step[1 + word / 32] |= u32(!equal_values(state[word], successor[word])) << word % 32;
    }
    successors.size = 0;
    stop_waiting();
}

static const FoundAgain& found_again_in(u64 block) {
    FoundAgain& found = blocks_found_again[block];
    if (!found.starts.empty()) return found;
    std::vector<V> state(SPECIFICATION.words + 1);
    found.starts.push_back(0);
    for (u64 number = block * LABEL_BLOCK; number < std::min((block + 1) * LABEL_BLOCK, state_count); number++) {
        if (lost_labels(number) != 0) {
            recorded_states.load(number, state.data());
            add_successors(state.data(), found.steps);
        }
        found.starts.push_back(found.steps.size());
    }
    return found;
}

static bool finds_changing_step(u64 state, const LabelSet& wanted, const std::vector<u32>& words) {
    const FoundAgain& block = found_again_in(state / LABEL_BLOCK);
    for (u64 at = block.starts[state % LABEL_BLOCK]; at < block.starts[state % LABEL_BLOCK + 1]; at += step_width()) {
        const u32* step = &block.steps[at];
        if (step[0] != ANY_LABEL && !wanted.has[step[0]]) continue;
        for (u32 word : words)
            if (step[1 + word / 32] >> word % 32 & 1) return true;
    }
    return false;
}

static bool is_same_end(u64 one, u64 other) {
    if (one == other || !keeps_images) return one == other;
    for (u32 word = 0; word < SPECIFICATION.words; word++)
        if (!same(word_at(one, word), word_at(other, word))) return false;
    return true;
}

bool has_step_to(u64 state, u64 end, const LabelSet& wanted) {
    for (u64 edge = edges.starts[state], last = edges.stuttering(state); edge < last; edge++)
        if (wanted.has[edges.labels[edge]] && is_same_end(edges.end_of(state, edge), end)) return true;
    return false;
}

bool has_changing_step(u64 state, const LabelSet& wanted, const std::vector<u32>& words) {
    for (u64 edge = edges.starts[state], last = edges.stuttering(state); edge < last; edge++)
        if (wanted.has[edges.labels[edge]] && differs_at(state, edges.end_of(state, edge), words)) return true;
    u64 lost = lost_labels(state) & wanted.bits;
    if (lost == 0) return false;
    // Only an action constraint can leave out a step that changes nothing.
    bool changes_any = words.size() == SPECIFICATION.words && SPECIFICATION.predicate_counts[STEP_CONSTRAINTS] == 0;
    return (changes_any && lost != OTHER_LABELS) || finds_changing_step(state, wanted, words);
}
