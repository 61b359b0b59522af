// The behaviour graph of a search, and what is asked about it when the search is over.
#include "graph.hpp"

#include <pthread.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <new>
#include <unordered_map>
#include <vector>

#include "answer.hpp"
#include "closures.hpp"
#include "fairness.hpp"
#include "fingerprints.hpp"
#include "numbering.hpp"
#include "text.hpp"

bool is_recorded;
bool keeps_images;

// --- numbers of states -----------------------------------------------------------------------------------------------

static Numbering state_numbers;                   // by fingerprint and further words
static std::vector<Numbering> component_numbers;  // by word of a state: of these words
std::vector<std::vector<u32>> columns;  // by word of a state: the number of each state's
std::vector<std::vector<u32>> image_columns;  // the same for the states that steps lead to, where they are kept
std::vector<u32> step_counts, parents;
std::vector<u64> lost_labels;
Rows<u32> targets;
Rows<u32> step_labels;
static std::vector<u32> parent_labels;  // by state: the action by which it was found

// --- while the search goes on ----------------------------------------------------------------------------------------

struct alignas(64) Batch {  // of one worker
    Rows<RecordedStep> steps{};
    std::vector<u64> words;  // the further words of what each step leads to
    std::vector<V> states;
};

struct StepsOf {  // of one position of the level
    Batch* batch;
    u64 start;
    u64 count;
};

static __thread Batch* batch;
static pthread_mutex_t batches_lock = PTHREAD_MUTEX_INITIALIZER;
static std::vector<Batch*> batches;
static std::vector<StepsOf> steps_of;                                   // by position
static std::unordered_map<u64, std::vector<u64>> words_of_initial;  // by place
u64 state_count;
static u64 level_start;  // the number of the first state of the level being explored

// States of the level that is complete, before they are numbered.
static std::vector<u64> new_keys;
static std::vector<std::vector<u64>> new_words;  // by word of a state

void start_graph(bool images) {
    is_recorded = true;
    keeps_images = images;
    state_numbers = Numbering(1 + further_words());
    component_numbers.resize(SPECIFICATION.words);
    columns.resize(SPECIFICATION.words);
    image_columns.resize(SPECIFICATION.words);
    new_words.resize(SPECIFICATION.words);
}

static Batch* batch_of_worker() {
    if (batch != nullptr) return batch;
    batch = new Batch;
    pthread_mutex_lock(&batches_lock);
    batches.push_back(batch);
    pthread_mutex_unlock(&batches_lock);
    return batch;
}

static Batch* room_for_steps(u64 position, u64 count) {
    Batch* own = batch_of_worker();
    steps_of[position] = StepsOf{own, own->steps.size(), count};
    own->steps.resize(own->steps.size() + count);
    return own;
}

void record_steps(u64 position, u64 count, const V* states) {
    Batch* own = room_for_steps(position, count);
    // After a fault, `record_step` is not called for the remaining steps.
    std::fill_n(own->steps.data() + steps_of[position].start, count, RecordedStep{OUTSIDE, 0});
    own->words.resize(own->steps.size() * further_words());
    if (keeps_images) own->states.insert(own->states.end(), states, states + count * SPECIFICATION.words);
}

void record_step(u64 position, u64 ordinal, const RecordedStep& step, const u64* words) {
    const StepsOf& from = steps_of[position];
    from.batch->steps[from.start + ordinal] = step;
    if (words != nullptr)
        std::copy(words, words + further_words(), &from.batch->words[(from.start + ordinal) * further_words()]);
}

void record_plain_steps(u64 position, u64 count, const u64* fingerprints, const u32* actions) {
    Batch* own = room_for_steps(position, count);
    RecordedStep* steps = own->steps.data() + steps_of[position].start;
    for (u64 i = 0; i < count; i++) steps[i] = RecordedStep{fingerprints[i], actions[i]};
}

// What a state is known by.
static void add_key(std::vector<u64>& keys, u64 fingerprint, const u64* words) {
    keys.push_back(fingerprint);
    for (u32 i = 0; i < further_words(); i++) keys.push_back(words[i]);
}

void record_initial(u64 place, const u64* words) {
    if (further_words() == 0) return;
    pthread_mutex_lock(&batches_lock);
    words_of_initial[place].assign(words, words + further_words());
    pthread_mutex_unlock(&batches_lock);
}

static const u64* words_of_step(const StepsOf& from, u64 ordinal) {
    return from.batch->words.data() + (from.start + ordinal) * further_words();
}

// Its further words are not found out again: a VIEW may depend on what was evaluated before.
static const u64* words_of_state(u64 place, bool is_initial) {
    if (further_words() == 0) return nullptr;
    if (is_initial) return words_of_initial[place].data();
    return words_of_step(steps_of[parent_of_place(place)], ordinal_of_place(place));
}

void expect_states(u64 count) {
    reserve_more(new_keys, count * (1 + further_words()));
    for (std::vector<u64>& words : new_words) reserve_more(words, count);
    for (std::vector<u32>* numbers : {&parents, &parent_labels, &step_counts}) reserve_more(*numbers, count);
}

void record_state(const Origin& origin, const V* state, bool is_initial) {
    add_key(new_keys, origin.fingerprint, words_of_state(origin.place, is_initial));
    for (u32 i = 0; i < SPECIFICATION.words; i++) new_words[i].push_back(u64(state[i]));
    parents.push_back(is_initial ? NO_STATE : u32(level_start + parent_of_place(origin.place)));
    parent_labels.push_back(origin.label);
}

static u64 next_item;  // of what the workers share
static std::vector<StepsOf> explored;  // by position of the level that was explored

// Column 0 is that of the states, the others are those of their words: each worker numbers some of them.
static void number_columns(u32) {
    u64 column;
    while ((column = __atomic_fetch_add(&next_item, 1, __ATOMIC_RELAXED)) <= SPECIFICATION.words) {
        if (column == 0)
            state_numbers.add_all(new_keys);
        else
            component_numbers[column - 1].number_all(new_words[column - 1], columns[column - 1]);
    }
}

// Consecutive positions of the explored level. One worker writes their steps to `targets` and `step_labels`, from `first` on.
struct StepBlock {
    u64 first, count;
};

constexpr u64 BLOCK_POSITIONS = 256;
static std::vector<StepBlock> step_blocks;

// Drops the steps behind a place, and makes room for all others.
static void plan_steps(u64 last_place) {
    u64 size = targets.size(), last = parent_of_place(last_place);
    step_blocks.clear();
    for (u64 position = 0; position < explored.size(); position++) {
        u64& count = explored[position].count;
        if (position < last) lost_labels[level_start + position] = 0;
        if (position >= last) count = position > last ? 0 : std::min(count, ordinal_of_place(last_place) + 1);
        if (position % BLOCK_POSITIONS == 0) step_blocks.push_back(StepBlock{size, 0});
        step_blocks.back().count += count;
        size += count;
    }
    targets.resize(size);
    step_labels.resize(size);
}

// Whether a step's target must be looked up: it is inside the model, and not known to be the state `own` itself.
static bool needs_lookup(const RecordedStep& step, u64 own) { return (step.fingerprint != OUTSIDE) & (step.fingerprint != own); }

static u64 own_fingerprint(u64 position, u32 further) { return further == 0 ? state_numbers.keys[level_start + position] : OUTSIDE; }

// Writes the keys of the targets that must be looked up. Returns how many there are.
static u64 collect_keys(u64 first, u64 end, u32 further, u64* keys) {
    u64 count = 0;
    for (u64 position = first; position < end; position++) {
        const StepsOf from = explored[position];
        if (from.count == 0) continue;
        const RecordedStep* steps = &from.batch->steps[from.start];
        for (u64 i = 0, own = own_fingerprint(position, further); i < from.count; i++) {
            u64* key = keys + count * (1 + further);
            key[0] = steps[i].fingerprint;
            if (further != 0) std::copy_n(words_of_step(from, i), further, key + 1);
            count += needs_lookup(steps[i], own);
        }
    }
    return count;
}

// Writes the steps whose targets have numbers, and marks the others OUTSIDE. `found` has one spare item at its end.
static void write_steps(u64 first, u64 end, u32 further, const u32* found, StepBlock& block) {
    u32 *target = targets.data() + block.first, *label = step_labels.data() + block.first;
    u64 count = 0;
    for (u64 position = first; position < end; position++) {
        const StepsOf from = explored[position];
        if (from.count == 0) continue;
        RecordedStep* steps = &from.batch->steps[from.start];
        u64 before = count, state = level_start + position, own = own_fingerprint(position, further);
        for (RecordedStep* step = steps; step != steps + from.count; step++) {
            bool is_looked_up = needs_lookup(*step, own);
            const u32 numbers[] = {step->fingerprint == OUTSIDE ? 0 : u32(state + 1), *found};
            u32 number = numbers[is_looked_up];
            found += is_looked_up;
            if (number == 0) {
                step->fingerprint = OUTSIDE;
                lost_labels[state] |= bit_of_label(step->label);
                continue;
            }
            target[count] = number - 1;
            label[count++] = step->label;
        }
        step_counts[state] = u32(count - before);
    }
    block.count = count;
}

static void add_steps(u32) {
    const u32 further = further_words();
    std::vector<u64> keys;
    std::vector<u32> found;
    u64 number;
    while ((number = __atomic_fetch_add(&next_item, 1, __ATOMIC_RELAXED)) < step_blocks.size()) {
        StepBlock& block = step_blocks[number];
        u64 first = number * BLOCK_POSITIONS, end = std::min<u64>(first + BLOCK_POSITIONS, explored.size());
        keys.resize(block.count * (1 + further));
        found.resize(block.count + 1);
        state_numbers.find_all(keys.data(), collect_keys(first, end, further, keys.data()), found.data());
        write_steps(first, end, further, found.data(), block);
    }
}

// Closes the gaps that steps out of the model have left between the blocks.
static void join_blocks(Rows<u32>& column) {
    if (step_blocks.empty()) return;
    u64 size = step_blocks[0].first;
    for (const StepBlock& block : step_blocks) {
        if (block.first != size) std::memmove(column.data() + size, column.data() + block.first, block.count * sizeof(u32));
        size += block.count;
    }
    column.resize(size);
}

static void share(u32 workers, void (*body)(u32)) {
    next_item = 0;
    run_on(workers, body);
}

// Empties a buffer of one level. If the next level needs far less, other tables may reuse the memory.
template <class T>
static void recycle(std::vector<T>& buffer, bool is_too_large) {
    buffer.clear();
    if (is_too_large) buffer.shrink_to_fit();
}

static void number_states(u32 workers) {
    share(workers, number_columns);
    state_count = parents.size();
    if (state_numbers.count != state_count) throw Fault{FaultKind::CONTRADICTION, "a state was found twice"};
    step_counts.resize(state_count);
    lost_labels.resize(state_count, OTHER_LABELS);
    bool is_first_level = level_start == 0;
    recycle(new_keys, is_first_level);
    for (std::vector<u64>& words : new_words) recycle(words, is_first_level);
}

// Each worker fills the columns of some words. A vector is moved meanwhile, so that workers do not share a cache line.
static void add_images(u32) {
    u64 word;
    while ((word = __atomic_fetch_add(&next_item, 1, __ATOMIC_RELAXED)) < SPECIFICATION.words) {
        std::vector<u32> column = std::move(image_columns[word]);
        for (const StepsOf& from : explored)
            for (u64 at = from.start; at < from.start + from.count; at++)
                if (from.batch->steps[at].fingerprint != OUTSIDE)
                    column.push_back(component_numbers[word].number(u64(from.batch->states[at * SPECIFICATION.words + word])));
        image_columns[word] = std::move(column);
    }
}

void record_level(u64 count, u64 last_place, bool is_initial, u32 workers) {
    number_states(workers);
    explored.swap(steps_of);
    steps_of.assign(count, StepsOf{nullptr, 0, 0});
    if (is_initial) return;
    plan_steps(last_place);
    share(workers, add_steps);
    join_blocks(targets);
    join_blocks(step_labels);
    if (keeps_images) share(workers, add_images);
    u64 size = explored.size();
    level_start += size;
    for (Batch* each : batches) {
        each->steps.resize(0);
        if (count < size / 2) each->steps.release();
        recycle(each->words, count < size / 2);
        recycle(each->states, count < size / 2);
    }
    recycle(explored, count < size / 2);
}

// For each step, the state where it begins.
static std::vector<u32> step_origins() {
    std::vector<u32> origins;
    origins.reserve(targets.size());
    for (u64 state = 0; state < state_count; state++) origins.insert(origins.end(), step_counts[state], u32(state));
    return origins;
}

// --- checkpoints -----------------------------------------------------------------------------------------------------

static Rows<u32>* const OF_STEPS[] = {&targets, &step_labels};
static std::vector<u32>* const OF_STATES[] = {&parents, &parent_labels};

void save_graph(Saver& saver) {
    saver.put(level_start);
    saver.put(state_count);
    for (u64 state = 0; state < state_count; state++)
        save_known(saver, &state_numbers.keys[state * (1 + further_words())]);
    for (u32 i = 0; i < SPECIFICATION.words; i++) {
        const std::vector<u64>& words = component_numbers[i].keys;
        saver.put(words.size());
        saver.put_values(reinterpret_cast<const V*>(words.data()), words.size());
        saver.put_items(columns[i]);
        saver.put_items(image_columns[i]);
    }
    saver.put_items(step_origins());
    for (Rows<u32>* numbers : OF_STEPS) saver.put_items(*numbers);
    for (std::vector<u32>* numbers : OF_STATES) saver.put_items(*numbers);
}

void restore_graph(Loader& loader, u64 size) {
    level_start = loader.get();
    state_count = loader.get();
    std::vector<u64> known(1 + further_words());
    for (u64 state = 0; state < state_count; state++) {
        load_known(loader, known.data());
        state_numbers.number(known.data());
    }
    for (u32 i = 0; i < SPECIFICATION.words; i++) {
        for (u64 count = loader.get(); count > 0; count--) {
            V word;
            loader.get_values(&word, 1);
            component_numbers[i].number(u64(word));
        }
        loader.get_items(columns[i]);
        loader.get_items(image_columns[i]);
    }
    std::vector<u32> origins;
    loader.get_items(origins);
    step_counts.assign(state_count, 0);
    lost_labels.assign(state_count, OTHER_LABELS);
    for (u32 origin : origins) step_counts[origin]++;
    for (Rows<u32>* numbers : OF_STEPS) loader.get_items(*numbers);
    for (std::vector<u32>* numbers : OF_STATES) loader.get_items(*numbers);
    steps_of.assign(size, StepsOf{nullptr, 0, 0});
}

// --- when it is over -------------------------------------------------------------------------------------------------
//
// A line `WHAT NUMBER COUNT` asks, a line `{"bytes":N}` and N bytes answer. Numbers are 32 bits wide.

bool answer_bytes(const void* bytes, u64 size) {
    std::printf("{\"bytes\":%llu}\n", (unsigned long long)size);
    std::fwrite(bytes, 1, size, stdout);
    return std::fflush(stdout) == 0;
}

bool answer_numbers(const std::vector<u32>& numbers) {
    return answer_bytes(numbers.data(), numbers.size() * sizeof(u32));
}

// The components of a variable that are some words: these by number, and the number of each state's, and each image's.
struct Components {
    std::vector<u64> words;
    std::vector<u32> column, image;
};

static std::vector<Components*> numbered;  // by variable, once they were asked for

static u32 words_of_variable(u32 variable) { return SPECIFICATION.starts[variable + 1] - SPECIFICATION.starts[variable]; }

// Numbers the components of some words that rows have; `pairs`: of what the first words are and the next one.
static void number_components(Components& made, std::vector<Numbering>& pairs, u32 variable,
                              const std::vector<std::vector<u32>>& rows, std::vector<u32>& numbers) {
    u32 first = SPECIFICATION.starts[variable], end = SPECIFICATION.starts[variable + 1];
    for (u64 row = 0; row < rows[first].size(); row++) {
        u32 number = rows[first][row];
        for (u32 i = first + 1; i < end; i++) number = pairs[i].number(u64(number) << 32 | rows[i][row]);
        if (number * u64(end - first) == made.words.size())
            for (u32 i = first; i < end; i++) made.words.push_back(component_numbers[i].keys[rows[i][row]]);
        numbers.push_back(number);
    }
}

static const Components& components_of(u32 variable) {
    numbered.resize(SPECIFICATION.variables);
    if (numbered[variable] == nullptr) {
        Components& made = *(numbered[variable] = new Components);
        std::vector<Numbering> pairs(SPECIFICATION.words);
        number_components(made, pairs, variable, columns, made.column);
        number_components(made, pairs, variable, image_columns, made.image);
    }
    return *numbered[variable];
}

static const std::vector<u32>& column_of(u32 variable, bool of_images) {
    if (words_of_variable(variable) == 1) return (of_images ? image_columns : columns)[SPECIFICATION.starts[variable]];
    return of_images ? components_of(variable).image : components_of(variable).column;
}

static bool answer_components(u32 variable) {
    Text text;
    u32 count = words_of_variable(variable);
    const std::vector<u64>& words = count == 1 ? component_numbers[SPECIFICATION.starts[variable]].keys
                                               : components_of(variable).words;
    for (u64 at = 0; at < words.size(); at += count) {
        V component[MOST_WORDS];
        for (u32 i = 0; i < count; i++) component[i] = V{words[at + i]};
        write_value(text, value_of_component(variable, component));
        text.add("\n");
    }
    return answer_bytes(text.bytes, text.size);
}

// --- predicates on states and steps ----------------------------------------------------------------------------------

struct Question {
    u32 test;
    bool of_steps;
    std::vector<u32> states;  // of steps: where they begin
    std::vector<u32> ends;    // of steps: a state's number, or the number of states and that of the step whose image it is
    std::vector<u8> truths;
    u64 next;
    u64 failed;  // the first item on which the evaluation failed
    Fault fault;
    pthread_mutex_t lock;
};

constexpr u64 PER_TURN = 256;

static void load_row(const std::vector<std::vector<u32>>& rows, u64 number, V* state) {
    for (u32 i = 0; i < SPECIFICATION.words; i++) state[i] = V{component_numbers[i].keys[rows[i][number]]};
}

void load_words(u64 end, const std::vector<u32>& words, V* state) {
    const std::vector<u32>* rows = (end < state_count ? columns : image_columns).data();
    const Numbering* numbers = component_numbers.data();
    u64 row = end < state_count ? end : end - state_count;
    for (u32 word : words) state[word] = V{numbers[word].keys[rows[word][row]]};
}

static void load_end(u64 end, V* state) {
    if (end < state_count)
        load_row(columns, end, state);
    else
        load_row(image_columns, end - state_count, state);
}

static bool is_true(const Question& question, u64 item, V* state, V* following) {
    reset(arena);
    depth = 0;
    load_row(columns, question.states[item], state);
    if (!question.of_steps) return SPECIFICATION.state_tests[question.test](state, question.test);
    load_end(question.ends[item], following);
    return SPECIFICATION.step_tests[question.test](state, following, question.test);
}

static void note_failure(Question& question, u64 item, const Fault& fault) {
    pthread_mutex_lock(&question.lock);
    if (item < question.failed) {
        question.failed = item;
        question.fault = fault;
    }
    pthread_mutex_unlock(&question.lock);
}

static void answer_items(Question& question) {
    std::vector<V> state(SPECIFICATION.words + 1), following(SPECIFICATION.words + 1);
    u64 size = question.states.size(), start;
    while ((start = __atomic_fetch_add(&question.next, PER_TURN, __ATOMIC_RELAXED)) < size) {
        for (u64 item = start; item < size && item < start + PER_TURN; item++) {
            try {
                question.truths[item] = is_true(question, item, state.data(), following.data());
            } catch (const Fault& fault) {
                note_failure(question, item, fault);
                size = 0;
            }
        }
    }
    merge_hits();
}

static void answer_truths(Question& question, u32 workers) {
    static Question* shared;
    shared = &question;
    u64 size = question.states.size();
    run_on(size > PER_TURN ? workers : 1, [](u32) { answer_items(*shared); });
    if (question.failed < size) {
        std::printf("{\"failed\":%llu,\"fault\":\"%s\",\"what\":\"%s\"}\n", (unsigned long long)question.failed,
                    name_of_fault(question.fault.kind), question.fault.what);
        std::fflush(stdout);
        return;
    }
    answer_bytes(question.truths.data(), question.truths.size());
}

static bool read_numbers(std::vector<u32>& numbers, u64 count) {
    numbers.resize(count);
    return std::fread(numbers.data(), sizeof(u32), count, stdin) == count;
}

// `test N of COUNT`, then the numbers of states, and of what steps lead to.
static bool serve_test(u32 workers, u32 test, u64 count, bool of_steps) {
    Question question{test, of_steps, {}, {}, std::vector<u8>(count), 0, ~u64(0), Fault{FaultKind::EVALUATION, ""},
                      PTHREAD_MUTEX_INITIALIZER};
    if (!read_numbers(question.states, count)) return false;
    if (of_steps && !read_numbers(question.ends, count)) return false;
    answer_truths(question, workers);
    return true;
}

// The steps between some states: by turns the number of one, where it begins, where it ends, and its label.
static bool answer_between(const std::vector<u32>& states) {
    std::vector<bool> chosen(state_count);
    for (u32 state : states) {
        if (state >= state_count) return false;
        chosen[state] = true;
    }
    std::vector<u32> found;
    for (u64 state = 0, first = 0; state < state_count; first += step_counts[state++])
        for (u64 step = first; chosen[state] && step < first + step_counts[state]; step++)
            if (chosen[targets[step]]) found.insert(found.end(), {u32(step), u32(state), targets[step], step_labels[step]});
    return answer_numbers(found);
}

static bool serve(u32 workers, const char* what, u64 number, u64 count) {
    std::vector<u32> asked;
    if (std::strcmp(what, "states") == 0) return serve_test(workers, u32(number), count, false);
    if (std::strcmp(what, "steps") == 0) return serve_test(workers, u32(number), count, true);
    if (std::strcmp(what, "truths") == 0) return read_numbers(asked, count) && serve_truths(workers, number, asked);
    if (std::strcmp(what, "bits") == 0) return serve_bits(u32(number));
    if (std::strcmp(what, "fair") == 0) return read_numbers(asked, count) && serve_fairness(workers, asked);
    if (std::strcmp(what, "between") == 0) return read_numbers(asked, count) && answer_between(asked);
    if (std::strcmp(what, "column") == 0) return answer_numbers(column_of(u32(number), false));
    if (std::strcmp(what, "image") == 0) return answer_numbers(column_of(u32(number), true));
    if (std::strcmp(what, "components") == 0) return answer_components(u32(number));
    if (std::strcmp(what, "origins") == 0) return answer_numbers(step_origins());
    if (std::strcmp(what, "targets") == 0) return answer_bytes(targets.data(), targets.size() * sizeof(u32));
    if (std::strcmp(what, "labels") == 0) return answer_bytes(step_labels.data(), step_labels.size() * sizeof(u32));
    if (std::strcmp(what, "parents") == 0) return answer_numbers(parents);
    if (std::strcmp(what, "parent_labels") == 0) return answer_numbers(parent_labels);
    if (std::strcmp(what, "hits") == 0) return answer_bytes(all_hits, SPECIFICATION.points * 2 * sizeof(u64));
    return false;
}

void forget_answers() {
    forget_truths();
    for (Components* each : numbered) delete each;
    numbered.clear();
}

u64 serve_graph(u32 workers) {
    char line[128], what[32];
    unsigned long long number, count;
    while (std::fgets(line, sizeof line, stdin) != nullptr) {
        if (std::sscanf(line, "%31s %llu %llu", what, &number, &count) != 3) return 0;
        if (std::strcmp(what, "continue") == 0) return number;
        bool is_answered = false;
        or_give_up([&] { is_answered = serve(workers, what, number, count); });
        if (!is_answered) return 0;
    }
    return 0;
}
