// The breadth-first state queue: each worker's list ("log") of new states, spilling to disk, and ordering a level.
//
// A log is divided in three independent ways:
//
//   block    A unit of memory, or of the worker's file.
//   segment  The states that the worker found from one range of parents. They are in search order, and the ranges of
//            different segments do not overlap. So sorting the segments sorts the level.
//   span     What remains of a segment between the entries that are dropped as duplicates. `state_at` uses the spans to
//            map a position in the level to a place in a log.
//
// A mistake here would silently lose or reorder states, so the order is verified whenever a level is put together.
#include "frontier.hpp"

#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <string>

#include "../values/allocations.hpp"
#include "answer.hpp"
#include "checkpoint.hpp"

// --- logs ------------------------------------------------------------------------------------------------------------

constexpr u64 FIRST_BLOCK = 64;
constexpr u64 BLOCK_BYTES = 256 << 10;

constexpr u64 IN_MEMORY = ~u64(0);

// Each worker stores its newly found states in a list that is made of blocks. This is one such block. `first` is the
// list index of the block's first state.
struct Block {
    u64 first;
    u64 size;
    u64 capacity;
    V* states;
    u32* origins;  // each state's `Origin` (how it was reached), packed by `put_origin`

    // The file offset of this block's states if they were spilled to disk, otherwise IN_MEMORY. In the file, the states
    // are followed by the block's `origins` array.
    u64 offset;
};

// The start of a segment: the index of its first state in the log, and that state's rank.
struct Start {
    u64 index;
    u64 rank;
};

struct alignas(64) Log {  // one worker's list of new states; no other worker writes to it
    std::vector<Block> blocks;
    // The start of each segment of this list; a segment is the states found from a run of consecutive parent states.
    std::vector<Start> starts;
    bool is_at_start = true;  // true if the next state begins a segment
    // The queue entries to drop, because the same state was also found earlier in the search order. An entry is
    // identified by its position in the search order (its rank). The entry itself may be in another worker's part of
    // the queue.
    std::vector<u64> superseded;
    u64 size = 0;
    int file = -1;
    u64 file_size = 0;
};

// Each worker's list of states, for the next breadth-first level and for the level being expanded.
static std::vector<Log*> filling_logs, level_logs;
static u64 most_bytes = ~u64(0), bytes_in_memory, bytes_on_disk, most_on_disk;

static u64 row_bytes() { return SPECIFICATION.words * sizeof(V); }

void limit_queue(u64 bytes) { most_bytes = bytes; }

u64 peak_queue_on_disk() {
    u64 now = __atomic_load_n(&bytes_on_disk, __ATOMIC_RELAXED);
    return std::max(__atomic_load_n(&most_on_disk, __ATOMIC_RELAXED), now);
}

// The number of 32-bit words that record how a queued state was reached (its `Origin`). The fields `rank` and `label`
// are always stored. The field `id` is stored only if states have ids.
static u32 origin_words;

static u64 bytes_of_origins(u64 count) { return count * origin_words * sizeof(u32); }

static void put_origin(u32* to, const Origin& origin) {
    std::memcpy(to, &origin.rank, sizeof(u64));
    to[2] = origin.label;
    if (origin_words > 3) to[3] = origin.id;
}

static Origin origin_in(const u32* from) {
    Origin origin{0, from[2], origin_words > 3 ? from[3] : 0};
    std::memcpy(&origin.rank, from, sizeof(u64));
    return origin;
}

void start_frontier(u32 workers, bool keeps_ids) {
    origin_words = keeps_ids ? 4 : 3;
    std::signal(SIGXFSZ, SIG_IGN);  // report a file size limit as a write error, like a full disk
    for (u32 i = 0; i < workers; i++) {
        filling_logs.push_back(new Log);
        level_logs.push_back(new Log);
    }
}

static u64 state_bytes(const Block& block) { return block.capacity * row_bytes(); }
static u64 origin_bytes(const Block& block) { return bytes_of_origins(block.capacity); }

// --- files -----------------------------------------------------------------------------------------------------------

static std::string folder_of_files() {
    const char* chosen = std::getenv("TMPDIR");
    return chosen != nullptr && *chosen != 0 ? chosen : "/tmp";
}

[[noreturn]] COLD static void exit_with_file_error(const char* what, int error) {
    std::string message = "the queue of states cannot be " + std::string(what) + " a file in " + folder_of_files() +
                          ": " + std::strerror(error);
    for (char& letter : message)
        // Replace the characters that would need escaping in JSON.
        if (letter == '"' || letter == '\\' || u8(letter) < ' ') letter = '?';
    exit_with_fault(Fault{FaultKind::DISK, message.c_str()});
}

static int write_error;

void require_stored_queue() {
    if (int error = __atomic_load_n(&write_error, __ATOMIC_RELAXED)) exit_with_file_error("written to", error);
}

// Record a failed write, and return false. With checkpoints, interrupt the search instead of ending the process: the
// block is still in memory, so the search can be saved.
COLD static bool fail_writing(int error) {
    __atomic_store_n(&write_error, error, __ATOMIC_RELAXED);
    if (!is_saved) require_stored_queue();
    interrupted = true;
    return false;
}

static bool open_file(Log& log) {
    std::string name = folder_of_files() + "/comitia-queue-XXXXXX";
    log.file = mkstemp(&name[0]);
    if (log.file < 0) return fail_writing(errno);
    unlink(name.c_str());  // unlink the open file now, so that it disappears when the process exits
    return true;
}

static bool write_all(const Log& log, u64 offset, const void* bytes, u64 size) {
    const char* from = static_cast<const char*>(bytes);
    while (size > 0) {
        ssize_t written = pwrite(log.file, from, size, off_t(offset));
        if (written < 0 && errno == EINTR) continue;
        if (written <= 0) return fail_writing(written < 0 ? errno : ENOSPC);
        from += written;
        offset += u64(written);
        size -= u64(written);
    }
    return true;
}

static void read_all(const Log& log, u64 offset, void* bytes, u64 size) {
    char* to = static_cast<char*>(bytes);
    while (size > 0) {
        ssize_t got = pread(log.file, to, size, off_t(offset));
        if (got < 0 && errno == EINTR) continue;
        if (got <= 0) exit_with_file_error("read from", got < 0 ? errno : EIO);
        to += got;
        offset += u64(got);
        size -= u64(got);
    }
}

static void free_origins(Block& block) {
    if (block.origins == nullptr) return;
    std::free(block.origins);
    block.origins = nullptr;
    __atomic_fetch_sub(&bytes_in_memory, origin_bytes(block), __ATOMIC_RELAXED);
}

static void free_block(Block& block) {
    free_origins(block);
    if (block.states == nullptr) return;
    std::free(block.states);
    block.states = nullptr;
    __atomic_fetch_sub(&bytes_in_memory, state_bytes(block), __ATOMIC_RELAXED);
}

// Move a block to the file. If that fails, it stays in memory.
static void spill(Log& log, Block& block) {
    if (log.file < 0 && !open_file(log)) return;
    const u64 offset = log.file_size, states = block.size * row_bytes(), origins = bytes_of_origins(block.size);
    if (!write_all(log, offset, block.states, states) || !write_all(log, offset + states, block.origins, origins))
        return;
    log.file_size += states + origins;
    free_block(block);
    block.offset = offset;
    __atomic_fetch_add(&bytes_on_disk, log.file_size - offset, __ATOMIC_RELAXED);
}

// --- writing ---------------------------------------------------------------------------------------------------------

// Blocks start small, because many levels have only a few states.
static void add_block(Log& log) {
    u64 most = std::max(FIRST_BLOCK, BLOCK_BYTES / (row_bytes() + bytes_of_origins(1)));
    u64 capacity = log.blocks.empty() ? FIRST_BLOCK : std::min(log.blocks.back().capacity * 4, most);
    Block block{log.size, 0, capacity, nullptr, nullptr, IN_MEMORY};
    u64 bytes = __atomic_add_fetch(&bytes_in_memory, state_bytes(block) + origin_bytes(block), __ATOMIC_RELAXED);
    if (bytes > most_bytes && !log.blocks.empty()) spill(log, log.blocks.back());
    note_allocation(state_bytes(block) + origin_bytes(block));
    block.states = static_cast<V*>(checked_memory(std::malloc(capacity * row_bytes() + 1)));
    block.origins = static_cast<u32*>(checked_memory(std::malloc(origin_bytes(block))));
    log.blocks.push_back(block);
}

void begin_segment() { filling_logs[worker_index]->is_at_start = true; }

void log_state(const Origin& origin, const V* state) {
    Log& log = *filling_logs[worker_index];
    if (log.blocks.empty() || log.blocks.back().size == log.blocks.back().capacity) add_block(log);
    if (log.is_at_start) log.starts.push_back(Start{log.size, origin.rank});
    log.is_at_start = false;
    Block& block = log.blocks.back();
    put_origin(block.origins + block.size * origin_words, origin);
    copy_values(block.states + block.size * SPECIFICATION.words, state, SPECIFICATION.words);
    block.size++;
    log.size++;
}

void supersede_state(u64 rank) { filling_logs[worker_index]->superseded.push_back(rank); }

void end_logging() {
    std::sort(filling_logs[worker_index]->superseded.begin(), filling_logs[worker_index]->superseded.end());
}

static void clear(Log& log) {
    for (Block& block : log.blocks) free_block(block);
    log.blocks.clear();
    log.starts.clear();
    log.is_at_start = true;
    log.superseded.clear();
    log.size = 0;
    if (log.file_size > 0 && ftruncate(log.file, 0) != 0) exit_with_file_error("written to", errno);
    __atomic_store_n(&most_on_disk, peak_queue_on_disk(), __ATOMIC_RELAXED);
    __atomic_fetch_sub(&bytes_on_disk, log.file_size, __ATOMIC_RELAXED);
    log.file_size = 0;
}

static u64 block_of(const Log& log, u64 index) {
    auto is_behind = [](u64 wanted, const Block& block) { return wanted < block.first; };
    return u64(std::upper_bound(log.blocks.begin(), log.blocks.end(), index, is_behind) - log.blocks.begin()) - 1;
}

// --- the level being expanded ----------------------------------------------------------------------------------------

// A run of states that are consecutive both in their breadth-first level and in one worker's list of states.
struct Span {
    u64 position;  // the position of this run's first state within the breadth-first level
    u32 log;
    u64 start;
    u64 count;

    u64 end() const { return position + count; }
};

[[noreturn]] COLD static void not_in_order() { throw Fault{FaultKind::CONTRADICTION, "the queue is not in order"}; }

static std::vector<Span> spans;
static u64 logged_count;
static u64 level_generation;  // changes with each level, which invalidates the workers' caches below

// A range of consecutive queued states that this worker accessed last, cached for fast lookup. The range lies within
// one storage block of the queue.
struct Window {
    u64 generation;
    u64 first, end;
    const V* states;
    u64 span;  // the index in `spans` of the run of queued states that contains this cached range
};

static __thread Window window;

// The spilled block that this worker last read back from disk.
struct ReadBlock {
    u64 generation;
    u32 log;
    u64 block;
    V* states;
    u64 capacity;
};

static __thread ReadBlock read_block;

static const V* read_states(u32 log, u64 number) {
    ReadBlock& read = read_block;
    if (read.generation == level_generation && read.log == log && read.block == number) return read.states;
    const Block& block = level_logs[log]->blocks[number];
    if (read.capacity < block.size) {
        std::free(read.states);
        read.states = static_cast<V*>(checked_memory(std::malloc(block.size * row_bytes() + 1)));
        read.capacity = block.size;
    }
    read_all(*level_logs[log], block.offset, read.states, block.size * row_bytes());
    read.generation = level_generation;
    read.log = log;
    read.block = number;
    return read.states;
}

// Return the index in `spans` of the run of queued states that contains the level's state at `position`. Try the most
// recently used run and the one after it first, then use binary search.
static u64 span_of(u64 position) {
    if (window.generation == level_generation)
        for (u64 number = window.span; number < spans.size() && number <= window.span + 1; number++)
            if (spans[number].position <= position && position < spans[number].end()) return number;
    auto is_behind = [](u64 wanted, const Span& span) { return wanted < span.position; };
    return u64(std::upper_bound(spans.begin(), spans.end(), position, is_behind) - spans.begin()) - 1;
}

static void move_window(u64 position) {
    u64 number = span_of(position);
    const Span& span = spans[number];
    if (position >= span.end()) not_in_order();
    const Log& log = *level_logs[span.log];
    u64 index = span.start + (position - span.position), in = block_of(log, index);
    const Block& block = log.blocks[in];
    const V* states = block.offset == IN_MEMORY ? block.states : read_states(span.log, in);
    window = Window{level_generation, position, std::min(span.end(), position + (block.first + block.size - index)),
                    states + (index - block.first) * SPECIFICATION.words, number};
}

const V* state_at(u64 position) {
    if (UNLIKELY(window.generation != level_generation || position < window.first || position >= window.end))
        move_window(position);
    return window.states + (position - window.first) * SPECIFICATION.words;
}

// --- the end of a level ----------------------------------------------------------------------------------------------

// Reads how queued states were reached (their `Origin`). It caches one block of each worker's list, which may have been
// read from disk.
struct OriginReader {
    struct Held {
        u64 first = 0, end = 0;
        const u32* origins = nullptr;
        std::vector<u32> read;
    };
    std::vector<Held> held{level_logs.size()};

    Origin at(u32 log, u64 index) {
        Held& block = held[log];
        if (index < block.first || index >= block.end) enter(block, *level_logs[log], index);
        return origin_in(block.origins + (index - block.first) * origin_words);
    }

    static void enter(Held& held, const Log& log, u64 index) {
        const Block& block = log.blocks[block_of(log, index)];
        held.first = block.first;
        held.end = block.first + block.size;
        held.origins = block.origins;
        if (block.offset == IN_MEMORY) return;
        held.read.resize(block.size * origin_words);
        read_all(log, block.offset + block.size * row_bytes(), held.read.data(), bytes_of_origins(block.size));
        held.origins = held.read.data();
    }
};

// A segment of the queue: a run of states in one worker's list, sorted by their position in the search order (rank).
// The rank ranges of different segments do not overlap.
struct LogSegment {
    u32 log;
    u64 start, end;
    u64 rank;      // the position of the segment's first state in the search order (see states.hpp)
    u64 position;  // the position of that state in the level
    u64 count;     // the number of states that are not dropped
    // The index of this segment's first entry, if any, in the sorted list of duplicate states to drop from the queue.
    u64 superseded;
};

static std::vector<LogSegment> segments;
static std::vector<u64> superseded;
static u64 next_segment;
static pthread_mutex_t spans_lock = PTHREAD_MUTEX_INITIALIZER;

static void add_segments(u32 number, u64 last_rank) {
    const Log& log = *level_logs[number];
    for (u64 i = 0; i < log.starts.size(); i++) {
        if (log.starts[i].rank > last_rank) continue;
        u64 end = i + 1 < log.starts.size() ? log.starts[i + 1].index : log.size;
        segments.push_back(LogSegment{number, log.starts[i].index, end, log.starts[i].rank, 0, 0, 0});
    }
}

// Drop the states of a queue segment that come after `last_rank` in the search order.
static void shorten(LogSegment& segment, u64 last_rank) {
    OriginReader reader;
    while (reader.at(segment.log, segment.end - 1).rank > last_rank) segment.end--;
}

// Merge the sorted vector `more` into the sorted vector `items`.
template <class T, class Less>
static void merge_in(std::vector<T>& items, const std::vector<T>& more, Less less) {
    long size = long(items.size());
    items.insert(items.end(), more.begin(), more.end());
    std::inplace_merge(items.begin(), items.begin() + size, items.end(), less);
}

u64 begin_level(u64 last_rank) {
    for (Log* log : level_logs) clear(*log);
    std::swap(filling_logs, level_logs);
    level_generation++;
    spans.clear();
    segments.clear();
    superseded.clear();
    next_segment = logged_count = 0;
    for (u32 log = 0; log < level_logs.size(); log++) {
        add_segments(log, last_rank);
        merge_in(superseded, level_logs[log]->superseded, std::less<u64>());
    }
    std::sort(segments.begin(), segments.end(),
              [](const LogSegment& a, const LogSegment& b) { return a.rank < b.rank; });
    if (!segments.empty()) shorten(segments.back(), last_rank);
    // Count what each segment loses. Then its position in the level is known, and workers can take segments in
    // parallel.
    u64 next_dropped = 0;
    for (u64 i = 0; i < segments.size(); i++) {
        LogSegment& segment = segments[i];
        u64 end_rank = i + 1 < segments.size() ? segments[i + 1].rank : rank_after(last_rank);
        segment.position = logged_count;
        segment.superseded = next_dropped;
        while (next_dropped < superseded.size() && superseded[next_dropped] < end_rank) next_dropped++;
        segment.count = segment.end - segment.start - (next_dropped - segment.superseded);
        logged_count += segment.count;
    }
    return logged_count;
}

// Add a queued state to `found`, a list of runs of consecutive states. Extend the last run only if the state directly
// follows that run both in the breadth-first level and in the list of the worker that found it. Neither condition
// implies the other: another worker may handle the states in between, and dropped duplicates leave gaps in a worker's
// list.
static void add_to_spans(std::vector<Span>& found, u64 position, u32 log, u64 index) {
    bool extends_last = !found.empty() && found.back().log == log && found.back().end() == position &&
                        found.back().start + found.back().count == index;
    if (!extends_last) found.push_back(Span{position, log, index, 0});
    found.back().count++;
}

// Give each state of a queue segment its position in the level, and call `each` on the state. Every state's rank (its
// position in the search order) must be less than `end_rank`.
static void take_segment(const LogSegment& segment, u64 end_rank, OriginReader& reader, std::vector<Span>& found,
                         void (*each)(u64 position, const Origin& origin)) {
    u64 position = segment.position, end = position + segment.count, next_dropped = segment.superseded,
        least = segment.rank;
    for (u64 index = segment.start; index < segment.end; index++) {
        Origin origin = reader.at(segment.log, index);
        if (origin.rank < least) not_in_order();
        least = origin.rank + 1;
        if (next_dropped < superseded.size() && superseded[next_dropped] == origin.rank) {
            next_dropped++;
            continue;
        }
        if (position == end) not_in_order();
        add_to_spans(found, position, segment.log, index);
        each(position++, origin);
    }
    if (position != end || least > end_rank) not_in_order();
}

void take_segments(void (*each)(u64 position, const Origin& origin)) {
    OriginReader reader;
    std::vector<Span> found;
    for (;;) {
        u64 next = __atomic_fetch_add(&next_segment, 1, __ATOMIC_RELAXED);
        if (next >= segments.size()) break;
        u64 end_rank = next + 1 < segments.size() ? segments[next + 1].rank : ~u64(0);
        take_segment(segments[next], end_rank, reader, found, each);
    }
    pthread_mutex_lock(&spans_lock);
    merge_in(spans, found, [](const Span& a, const Span& b) { return a.position < b.position; });
    pthread_mutex_unlock(&spans_lock);
}

// Check that the runs of queued states (`spans`) cover every position of the level exactly once.
static void check_spans() {
    u64 position = 0;
    for (const Span& span : spans) {
        if (span.position != position) not_in_order();
        position = span.end();
    }
    if (position != logged_count) not_in_order();
}

void end_level() {
    check_spans();
    // The origins have become links, so only the states are still needed.
    for (Log* log : level_logs)
        for (Block& block : log->blocks) free_origins(block);
}
