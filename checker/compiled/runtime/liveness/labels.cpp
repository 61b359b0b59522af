// Tests whether a state has a step whose action label is in a given set.
//
// Fairness needs `<<A>>_v` and `ENABLED <<A>>_v`. If Next enumerates all of A, the recorded steps already answer both,
// which saves evaluating A again. But a step that violates a constraint has no edge, and still makes A enabled. For a
// state with such "lost" steps, Next may have to be evaluated again.
#include "labels.hpp"

#include <algorithm>

#include "../search/answer.hpp"

// The steps from a block of states, generated again because the graph lacks some of them. The graph has no steps from
// unexpanded states, and no steps that violate a constraint. Each step is stored as its action label, followed by a bit
// mask of the state words that the step changes.
struct RegeneratedSteps {
    std::vector<u64> starts;  // where each state's steps begin in `steps`; a final entry holds the total size
    std::vector<u32> steps;
};

// A label that matches every action. It stands for the steps that are unknown because evaluating Next failed. The
// search reports that error when it expands the state.
constexpr u32 ANY_LABEL = ~u32(0);
static std::vector<RegeneratedSteps> regenerated_blocks;

static u32 step_width() { return 1 + (SPECIFICATION.words + 31) / 32; }

void expect_label_questions() { regenerated_blocks.resize(state_count / LABEL_BLOCK + 1); }
void clear_regenerated_steps() { regenerated_blocks.clear(); }

void end_label_questions(u64 block) {
    RegeneratedSteps& steps = regenerated_blocks[block];
    constexpr u64 NEXT_BLOCKS_BYTES = 1 << 20;
    if (!steps.starts.empty() && is_memory_short(NEXT_BLOCKS_BYTES)) steps = RegeneratedSteps{};
}

static void add_successors(const V* state, std::vector<u32>& steps) {
    defers_interning = true;
    try {
        enumerate(state);
    } catch (const Fault& fault) {
        // If evaluating Next fails, the state's steps are unknown and are all treated as possible. That is safe for
        // errors that recur, because the search reports them when it expands the state. Running out of memory may not
        // recur, so the assumed steps could hide a violation. Exit in that case.
        if (fault.kind == FaultKind::MEMORY) exit_with_fault(fault);
        steps.insert(steps.end(), step_width(), ANY_LABEL);
    }
    defers_interning = false;
    for (u64 i = 0; i < successors.size; i++) {
        const V* successor = successors.states + i * SPECIFICATION.words;
        steps.resize(steps.size() + step_width());
        u32* step = &steps[steps.size() - step_width()];
        step[0] = successors.labels[i];
        for (u32 word = 0; word < SPECIFICATION.words; word++)
            step[1 + word / 32] |= u32(!equal_values(state[word], successor[word])) << word % 32;
    }
    successors.size = 0;
    release_deferred();
}

static const RegeneratedSteps& regenerated_steps_in(u64 block) {
    RegeneratedSteps& found = regenerated_blocks[block];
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
    const RegeneratedSteps& block = regenerated_steps_in(state / LABEL_BLOCK);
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
    // A step that a state constraint excluded must have changed some variable. Only an action constraint can exclude a
    // step that changes nothing.
    bool changes_any = words.size() == SPECIFICATION.words && SPECIFICATION.predicate_counts[STEP_CONSTRAINTS] == 0;
    return (changes_any && lost != OTHER_LABELS) || finds_changing_step(state, wanted, words);
}
