// The behaviour graph of a search: every state as a row of numbers of its components, and every step between states of
// the model, in the order of a search by one worker.
//
// While a level is explored a step is known by the fingerprint, and the further words, of the state it leads to. Once the
// level is complete every state has its number, and so has every step.
#pragma once

#include "rows.hpp"
#include "search.hpp"
#include "states.hpp"

constexpr u64 OUTSIDE = 0;  // in place of the fingerprint of a state that is not in the model

extern bool is_recorded;

void start_graph(bool keeps_images);  // keeps_images: states that are one need not be equal (SYMMETRY, VIEW)

struct __attribute__((packed)) RecordedStep {
    u64 fingerprint;
    u32 label;
};

// What is found from the state at a position of the level: room for it first, then each step, by one worker.
void record_steps(u64 position, u64 count, const V* states);
void record_step(u64 position, u64 ordinal, const RecordedStep& step, const u64* words);
// All steps of a state at once, where there are no images and no further words.
void record_plain_steps(u64 position, u64 count, const u64* fingerprints, const u32* actions);

// Where an initial state was found, and the further words.
void record_initial(u64 place, const u64* words);

// The level that was explored is complete: `record_state` for each state found in it, in order, then `record_level`, and
// its steps up to a place get their numbers.
void expect_states(u64 count);
void record_state(const Origin& origin, const V* state, bool is_initial);
void record_level(u64 size, u64 last_place, bool is_initial, u32 workers);  // how many states were found in it

void save_graph(Saver& saver);
void restore_graph(Loader& loader, u64 size);  // of the level to expand

// What was recorded.
extern bool keeps_images;
extern u64 state_count;
extern std::vector<std::vector<u32>> columns, image_columns;  // by word of a state, then by state or step: a number
extern std::vector<u32> step_counts;                          // by state: how many steps begin there
extern std::vector<u64> lost_labels;                          // by state: of its steps that are not in the graph
extern Rows<u32> targets, step_labels;                        // by step, in the order of its origin
extern std::vector<u32> parents;                              // by state: where it was found first, or NO_STATE

constexpr u64 OTHER_LABELS = u64(1) << 63;  // later ones, and unknown ones: those of a state that was not expanded
inline u64 bit_of_label(u32 label) { return label < 63 ? u64(1) << label : OTHER_LABELS; }

// The number of a word of a state; from the number of states on, of the image of a step.
inline u32 number_at(u32 word, u64 end) { return end < state_count ? columns[word][end] : image_columns[word][end - state_count]; }

// Whether some words differ between a state and such an end.
inline bool differs_at(u64 state, u64 end, const std::vector<u32>& words) {
    if (!keeps_images && words.size() == SPECIFICATION.words) return end != state;
    for (u32 word : words)
        if (columns[word][state] != number_at(word, end)) return true;
    return false;
}

// Some words of the state of that number; from the number of states on, of the image of a step.
void load_words(u64 end, const std::vector<u32>& words, V* state);

bool answer_bytes(const void* bytes, u64 size);
bool answer_numbers(const std::vector<u32>& numbers);

// Answers what is asked on standard input about the graph, until that ends (0), or until a search that waits is to go on,
// up to so many states; see `compiled/behaviours.py`.
u64 serve_graph(u32 workers);
void forget_answers();  // what was worked out for them, as the graph is about to grow
