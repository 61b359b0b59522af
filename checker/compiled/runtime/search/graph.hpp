// The behaviour graph of a search: its states and the steps between them, in the order of a search by one worker.
//
// While a level is explored, a step is known by the id of its target (see states.hpp). Once the level is complete, every
// state has its number, and the steps become edges.
#pragma once

#include "compressed.hpp"
#include "states.hpp"

extern bool is_recorded;
extern bool keeps_images;     // states that count as one may differ (SYMMETRY, VIEW), so each step keeps what it leads to
extern bool keeps_all_steps;  // also those that repeat another step, and those from a state to itself

void start_graph(bool wants_all_steps);

// Labels of steps, in one byte each where that is enough.
class Labels {
public:
    // A pointer to labels, which a loop keeps in registers.
    struct Cursor {
        u8* bytes;
        bool is_wide;

        u32 operator[](u64 at) const { return is_wide ? reinterpret_cast<const u32*>(bytes)[at] : bytes[at]; }
        void set(u64 at, u32 label) const {
            if (is_wide)
                reinterpret_cast<u32*>(bytes)[at] = label;
            else
                bytes[at] = u8(label);
        }
    };

    Cursor from(u64 first) const { return Cursor{const_cast<u8*>(bytes.data()) + first * width(), width() != 1}; }
    u32 operator[](u64 at) const { return from(0)[at]; }
    void set(u64 at, u32 label) { from(0).set(at, label); }
    void resize(u64 count) { bytes.resize(count * width()); }
    void release() { bytes.release(); }

private:
    Rows<u8> bytes{};

    static u64 width() { return SPECIFICATION.labels <= 0xff ? 1 : sizeof(u32); }
};

inline u32 no_label() { return SPECIFICATION.labels; }

// --- recording -------------------------------------------------------------------------------------------------------

// All steps from the state at a position of the level. A target is NO_ID where the step leaves the model.
void record_steps(u64 position, u64 count, const StateId* targets, const u32* labels, const V* images);
StateId id_at(u64 position);

// At the end of a level: `expect_states`, then workers call `record_state` for each new state, then `record_level` makes
// edges of the steps up to a place.
void expect_states(u64 count);
void record_state(u64 position, const Origin& origin);
void record_level(u64 last_place, u32 workers);

void save_graph(Saver& saver);
void restore_graph(Loader& loader);
// Compares the restored steps of a state with these, in which NO_ID stands for the state itself. With `relabels`, it
// replaces their labels instead of comparing them.
bool matches_steps(u64 state, const std::vector<StateId>& targets, const std::vector<u32>& labels, bool relabels);

// --- what was recorded -----------------------------------------------------------------------------------------------

// The edges of a state are its steps and, last, its stuttering. Without images, that last edge has the label of the first
// step from the state to itself, if there is one.
struct Edges {
    Rows<u64> starts;  // by state, then how many edges there are
    Rows<u32> targets;
    Labels labels;

    u64 size() const { return targets.size(); }
    u64 stuttering(u64 state) const { return starts[state + 1] - 1; }
    bool is_step(u64 edge) const { return labels[edge] != no_label(); }
    u64 first_loop(u64 state) const { return keeps_all_steps ? starts[state] : stuttering(state); }  // none comes earlier
    u64 state_of(u64 edge) const;
    u64 end_of(u64 state, u64 edge) const;
};

extern Edges edges;
extern u64 state_count;
extern CompressedStates recorded_states, images;
extern Labels parent_labels;  // by state: the action that found it

void complete_edges();  // gives the states that were not expanded their stuttering, until the next `record_level`

// Calls `take` with the origin and the edge of each step.
template <class Take>
void for_steps(Take take) {
    for (u64 state = 0; state + 1 < edges.starts.size(); state++)
        for (u64 edge = edges.starts[state]; edge < edges.starts[state + 1]; edge++)
            if (edge != edges.stuttering(state) || (!keeps_all_steps && edges.is_step(edge))) take(state, edge);
}

// The columns of a table of all steps, and of all states.
std::vector<u32> step_origins(), step_targets(), step_labels(), state_parents(), state_labels();

constexpr u64 OTHER_LABELS = u64(1) << 63;  // later ones, and unknown ones: those of a state that was not expanded
inline u64 bit_of_label(u32 label) { return label < 63 ? u64(1) << label : OTHER_LABELS; }
u64 lost_labels(u64 state);  // of its steps that are not in the graph

// An end is what an edge leads to: the number of a state, or `state_count` plus the number of the step whose image it is.
inline u64 Edges::end_of(u64 state, u64 edge) const {
    return keeps_images && edge != stuttering(state) ? state_count + edge - state : targets[edge];
}

inline V word_at(u64 end, u32 word) {
    return end < state_count ? recorded_states.at(end, word) : images.at(end - state_count, word);
}

// Whether some words differ between a state and an end.
inline bool differs_at(u64 state, u64 end, const std::vector<u32>& words) {
    if (end == state) return false;
    if (!keeps_images && words.size() == SPECIFICATION.words) return true;
    for (u32 word : words)
        if (!same(recorded_states.at(state, word), word_at(end, word))) return true;
    return false;
}

// The distinct values of some consecutive words, and which of them each state and each image has.
struct Components {
    Numbering values;
    std::vector<u32> of_states, of_images;

    Components(u32 first_word, u32 words);
};
