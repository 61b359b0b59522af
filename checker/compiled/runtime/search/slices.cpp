// The child's side of a search on disk. compiled/external/search.py directs that search and owns its files.
//
// A level that does not fit in memory is cut into slices of consecutive states. A slice is explored like a level of a
// search in memory. Its successors are only candidates, though, until the parent process has looked them up on disk.
// The invariants are checked after that. For each slice, the parent sends these requests, in this order:
//
//   remember  Keep the last slice's candidates in this process's seen set, which is only a cache of the disk.
//   expand    Read the slice, expand it, and send the sorted fingerprints of the candidates.
//   check     Read which candidates are new. Check those, and send their ranks and the first finding.
//   counts    Send the statistics up to a rank. Only the parent knows where in the slice the search ends.
//   states    Send the new states, for the next level's queue.
//
// Before that, `initial` sends all that Init generates, and `skip` names a predicate that is already violated. `path`
// rebuilds a counterexample. A long reply is a "stream": a series of frames that ends with an empty one.
#include "slices.hpp"

#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <functional>
#include <utility>

#include "../values/locks.hpp"
#include "blocks.hpp"
#include "budget.hpp"
#include "host_callbacks.hpp"
#include "initial.hpp"
#include "output.hpp"
#include "run.hpp"
#include "violations.hpp"
#include "workers.hpp"

namespace slices {

// One block of the slice (blocks.hpp), and what expanding it generated.
struct Input {
    u64 first, count;  // the positions of the block's states in the slice
    std::string body;
    u64 generated;
    std::vector<u32> generated_by;
};

static u64 block_states = 256;
static std::vector<Input> inputs;
static Rows<V> parents;                                 // the decoded states of the slice
static std::vector<std::vector<RankedKey>> candidates;  // for each partition of the seen set, sorted by key
static Rows<u64> new_ranks;                             // how each new state was reached, in search order
static Rows<u32> new_labels;

static V* parent_at(u64 position) { return parents.data() + position * SPECIFICATION.words; }

static void receive(void* bytes, u64 size) {
    if (std::fread(bytes, 1, size, stdin) != size) _exit(1);  // the parent Python process has exited
}

static void send(const void* bytes, u64 size) {
    if (!answer_bytes(bytes, size)) _exit(1);
}

template <class Items>
static void send(const Items& items) {
    send(items.data(), items.size() * sizeof(*items.data()));
}

static void end_stream() { send("", 0); }

// Send a JSON object. Each of the `fields` starts with a comma.
static void send_object(Text& fields) {
    report_work();
    add_number_field(fields, "memory", peak_memory());
    fields.bytes[0] = '{';
    fields.add("}");
    send(fields.bytes, fields.size);
}

// Share the numbers below `count` among the workers. Each worker gets its numbers in ascending order.
static void in_parallel(u64 count, const std::function<void(u64)>& body) {
    static std::atomic<u64> next;
    static u64 end;
    static const std::function<void(u64)>* task;
    // `run_on` takes a plain function, so the arguments pass through static variables.
    next = 0;
    end = count;
    task = &body;
    run_on(count <= 1 ? 1 : options.workers, [](u32) {
        level_of_state = level_number;
        for (u64 number; (number = next++) < end;) (*task)(number);
        end_logging();
        merge_hits();
    });
}

static u64 blocks_for(u64 states) { return (states + block_states - 1) / block_states; }

// Send the `count` states of the queue as a stream of blocks. Workers encode several blocks at a time, as many as fit
// in about BUFFERED_BYTES.
static void send_queue(u64 count) {
    constexpr u64 BUFFERED_BYTES = 1 << 20;
    for (u64 first = 0, together = 1; first < blocks_for(count);) {
        std::vector<std::string> blocks(std::min(together, blocks_for(count) - first));
        in_parallel(blocks.size(), [&](u64 number) {
            BlockWriter writer;
            u64 start = (first + number) * block_states;
            for (u64 at = start; at < std::min(count, start + block_states); at++) writer.add(state_at(at));
            blocks[number] = writer.finish();
        });
        for (u64 i = 1; i < blocks.size(); i++) blocks[0] += blocks[i];
        send(blocks[0]);
        first += blocks.size();
        together = std::clamp<u64>(BUFFERED_BYTES * blocks.size() / blocks[0].size(), 1, 16 * options.workers);
    }
    end_stream();
}

static void write_first_finding(Text& text) {
    const Finding finding = first_finding(level_number == 0);
    if (finding.what == Found::NONE) return;
    write_finding(text, finding.what, finding.index, finding.fault);
    add_number_field(text, "order", finding.rank);
    text.add(",\"path\":[");
    if (finding.state != nullptr) write_step(text, ordinal_of_rank(finding.rank), finding.state);
    text.add("]");
}

// --- requests --------------------------------------------------------------------------------------------------------

static void send_initial(u64, u64) {
    static BlockWriter writer;
    static u64 count;
    auto add = [](u64, u64) {
        for (u64 i = 0; i < successors.size; i++) {
            writer.add(successors.states + i * SPECIFICATION.words);
            if (writer.count == block_states) send(std::exchange(writer, BlockWriter()).finish());
        }
        count += std::exchange(successors.size, 0);
    };
    auto fail = [](u64, u64, const Fault& fault) { note_enumeration(Found::ENUMERATION_FAULT, 0, 0, fault); };
    join_round();
    // Init is not divided here: it is one chunk, whose states are sent instead of being checked.
    share_initial({.claim = [] { return u64(0); },
                   .check = add,
                   .fail = fail,
                   .finish = [](u64, u64) {},
                   .is_enough = [] { return false; }});
    send_output(take_output());
    if (writer.count > 0) send(writer.finish());
    end_stream();
    Text text;
    add_number_field(text, "generated", count);
    write_first_finding(text);
    write_actions(text);
    merge_hits();
    write_hits(text);
    send_object(text);
}

static void skip(u64 kind, u64 index) {
    static u64 skipped_kind, skipped_index;
    skipped_kind = kind;
    skipped_index = index;
    run_on(options.workers, [](u32) { skipped_predicates(PredicateKind(skipped_kind), 0)[skipped_index] = 1; });
}

// Level 0 holds the states that Init generates, unchecked and with duplicates. Each is its own only successor.
static u32 expand_initial(u64 position) {
    static const u32 step[] = {0, NO_HIT, 0};  // a step that assigns nothing; see `found`
    reset(arena);
    found(parent_at(position), step, nullptr);
    add_pending(Expanded{nullptr, position, 0, successors.size - 1, successors.size});
    return 1;
}

static void expand_block(u64 number) {
    Input& input = inputs[number];
    BlockReader(std::exchange(input.body, {})).read(parent_at(input.first), input.count);
    join_round();
    begin_segment();
    successors.size = 0;
    for (u64 position = input.first; position < input.first + input.count; position++) {
        if (position > __atomic_load_n(&stop_position, __ATOMIC_RELAXED)) break;
        u64 before = successors.size;
        input.generated += level_number == 0 ? expand_initial(position) : expand(position, parent_at(position));
        if (level_number > 0)
            for (u64 i = before; i < successors.size; i++) input.generated_by[successors.labels[i]]++;
        if (SPECIFICATION.counts_all || pending_count() == BATCH || successors.size >= 2 * BATCH) check_pending();
    }
    check_pending();
}

static void expand_slice(u64 level, u64 blocks) {
    level_number = level;
    inputs.clear();
    u64 count = 0;
    for (BlockHeader header; inputs.size() < blocks; count += header.states) {
        receive(&header, sizeof header);
        note_allocation(header.bytes);
        inputs.push_back({count, header.states, std::string(header.bytes, 0), 0, {}});
        inputs.back().generated_by.resize(SPECIFICATION.labels);
        receive(&inputs.back().body[0], header.bytes);
    }
    parents.resize(count * SPECIFICATION.words);
    merge_hits();
    std::fill_n(all_hits, SPECIFICATION.points * 2, 0);
    start_round();
    in_parallel(blocks, expand_block);
    candidates.resize(part_count());
    in_parallel(part_count(), [](u64 part) { candidates[part] = sorted_level_keys(part); });
    std::vector<u64> words;
    for (const std::vector<RankedKey>& keys : candidates) {
        for (const RankedKey& key : keys) {
            words.push_back(key.fingerprint);
            if (identity != Identity::WORD) words.push_back(key.second);
        }
        if (words.size() >= 1 << 13) send(std::exchange(words, {}));
    }
    if (!words.empty()) send(words);
    end_stream();
}

// Read a flag for each candidate, in the order in which they were sent, and take the known ones off the queue.
static void drop_known() {
    std::vector<std::vector<u8>> are_new;
    for (const std::vector<RankedKey>& keys : candidates)
        receive(are_new.emplace_back(keys.size()).data(), keys.size());
    in_parallel(part_count(), [&](u64 part) {
        const std::vector<RankedKey> keys = std::move(candidates[part]);
        for (u64 i = 0; i < keys.size(); i++)
            if (!are_new[part][i]) supersede_state(keys[i].rank);
    });
}

static void check_new(u64, u64) {
    drop_known();
    const u64 count = begin_level(~u64(0));
    new_ranks.resize(count);
    new_labels.resize(count);
    in_parallel(options.workers, [](u64) {
        take_segments([](u64 at, const Origin& origin) {
            new_ranks[at] = origin.rank;
            new_labels[at] = origin.label;
        });
    });
    end_level();
    in_parallel(blocks_for(count), [&](u64 block) {
        for (u64 at = block * block_states; at < std::min(count, (block + 1) * block_states); at++) {
            u64 position = parent_of_rank(new_ranks[at]);
            if (position > __atomic_load_n(&stop_position, __ATOMIC_RELAXED)) return;
            check_new_state(level_number == 0 ? nullptr : parent_at(position), state_at(at), new_ranks[at]);
        }
    });
    send(new_ranks);
    Text text;
    write_first_finding(text);
    send_object(text);
}

// Count the successors of a block that come before `end` in the search order.
static u64 count_generated(const Input& input, u64 end) {
    if (rank_of_state(input.first + input.count, 0) <= end) {
        for (u32 label = 0; label < SPECIFICATION.labels; label++) generated_by[label] += input.generated_by[label];
        return input.generated;
    }
    // The search ends before or within this block. Only totals are stored, so generate the successors again.
    u64 count = 0;
    for (u64 position = input.first; rank_of_state(position, 0) < end; position++) {
        if (level_number == 0) {
            count++;
            continue;
        }
        try {
            enumerate(parent_at(position));
        } catch (const Fault&) {  // the error is already a finding, and the successors before it count
        }
        u64 some = std::min(successors.size, end - rank_of_state(position, 0));
        for (u64 i = 0; i < some; i++) generated_by[successors.labels[i]]++;
        count += some + (position < parent_of_rank(end) ? composed : 0);
    }
    return count;
}

static void send_counts(u64 end, u64) {
    if (end > 0) settle_output(end - 1);
    generated_by.assign(SPECIFICATION.labels, 0);
    found_by.assign(SPECIFICATION.labels, 0);
    u64 generated = 0, count = 0;
    for (const Input& input : inputs) generated += count_generated(input, end);
    for (; count < new_ranks.size() && new_ranks[count] < end; count++)
        if (level_number > 0) found_by[new_labels[count]]++;
    Text text;
    add_number_field(text, "generated", generated);
    add_number_field(text, "distinct", count);
    write_actions(text);
    write_hits(text);
    send_object(text);
}

static void send_new(u64, u64) { send_queue(new_ranks.size()); }

// Move the candidates to this process's seen set, which saves lookups on disk in later slices.
static void remember(u64, u64) {
    begin_level(~u64(0));
    begin_merging_level(~u64(0));
    in_parallel(options.workers, [](u64) { merge_level(); });
}

static void send_path(u64 length, u64 has_steps) {
    std::vector<u64> ordinals(length), keys;
    receive(ordinals.data(), length * sizeof(u64));
    Text text;
    text.add(",\"path\":[");
    follow_path(ordinals, [&](u64 ordinal, const V* state) {
        if (has_steps) write_step(text, ordinal, state);
        is_checking_successor = true;
        StateKey key = key_of_state(state);
        is_checking_successor = false;
        keys.push_back(key.fingerprint);
        keys.insert(keys.end(), key.words, key.words + extra_words());
    });
    text.add("]");
    send(keys);
    send_object(text);
}

static void serve() {
    static const std::pair<const char*, void (*)(u64, u64)> requests[] = {
        {"initial", send_initial}, {"skip", skip},       {"expand", expand_slice}, {"check", check_new},
        {"counts", send_counts},   {"states", send_new}, {"remember", remember},   {"path", send_path}};
    start_constants();
    start_states(options.workers, false);
    start_successor_checks();
    delays_state_checks = true;
    Text ready;
    send_object(ready);
    char line[80], what[16];
    unsigned long long number, count;
    while (std::fgets(line, sizeof line, stdin) && std::sscanf(line, "%15s %llu %llu", what, &number, &count) == 3)
        for (const auto& [name, answer] : requests)
            if (std::strcmp(what, name) == 0) answer(number, count);
}

// --- handing over a search in memory ---------------------------------------------------------------------------------

static void send_words(std::vector<u64>& words) {
    if (!words.empty()) send(words);
    words.clear();
}

static void send_seen() {
    std::vector<u64> words;
    for_earlier_states([&](const u64* key, StateId) {
        if (!words.empty() && part_of(key[0]) != part_of(words[0])) send_words(words);
        words.insert(words.end(), key, key + 1 + extra_words());
    });
    send_words(words);
    end_stream();
}

// Send each state's link as one word. The initial states get frames of their own.
static void send_links() {
    std::vector<u64> words;
    for (u64 state = 0; state < distinct; state++) {
        if (state == initial || words.size() == 1 << 16) send_words(words);
        const Link& link = links[state];
        words.push_back(state < initial ? rank_of_state(link.ordinal, 0) : rank_of_state(link.parent, link.ordinal));
    }
    send_words(words);
    end_stream();
}

}  // namespace slices

int slices_main() {
    start_budget(number_argument("memory_bytes"), 0);
    slices::block_states = number_argument("block_states");
    start_helpers(options.workers);
    auto first_worker = [](void*) -> void* {
        run_or_exit(slices::serve);
        return nullptr;
    };
    pthread_join(start_thread(first_worker, nullptr), nullptr);
    _exit(0);
}

void serve_search() {
    using namespace slices;
    char what[16];
    while (std::scanf("%15s", what) == 1) {
        if (std::strcmp(what, "seen") == 0) send_seen();
        if (std::strcmp(what, "links") == 0) send_links();
        if (std::strcmp(what, "queue") == 0) send_queue(distinct - level_base);
    }
}
