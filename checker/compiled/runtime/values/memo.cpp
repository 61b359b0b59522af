// Caches of definitions, predicates and expressions of actions.
#include "memo.hpp"

#include <algorithm>
#include <cstdlib>

#include "interning.hpp"

// --- definitions and predicates --------------------------------------------------------------------------------------

constexpr u32 MOST_MEMO_DOUBLINGS = 3;

COLD static void grow(Memo& memo, u32 width) {
    u64 size = memo.rows == nullptr ? FIRST_ROWS : (memo.mask + 1) * 4;
    memo.misses = 0;
    if (size > MOST_ROWS) return;
    memo.rows = static_cast<V*>(new_rows(memo.rows, size, width * sizeof(V)));
    memo.mask = u32(size - 1);
}

// A row is `head` words, then its key.
template <class Key>
INLINED static V* row_of(Memo& memo, u32 head, u32 size, Key key) {
    if (UNLIKELY(memo.misses >= memo.mask)) grow(memo, head + size);
    u64 hash = 0;
    for (u32 i = 0; i < size; i++) hash = (hash ^ u64(key(i))) * SET_SALT;
    return memo.rows + (hash / (~u64(0) / MOST_ROWS + 1) & memo.mask) * (head + size);
}

template <class Key>
INLINED static bool is_key(const V* stored, u32 size, Key key) {
    u64 difference = 0;
    for (u32 i = 0; i < size; i++) difference |= u64(stored[i]) ^ u64(key(i));
    return difference == 0;
}

static bool is_resting(Memo& memo) { return memo.resting != 0 && memo.resting-- != 0; }

// `least_hits`: with fewer in a trial, the cache rests.
static void count_miss(Memo& memo, u32 least_hits) {
    if (LIKELY(++memo.missed < TRIAL)) return;
    bool is_useful = memo.hits >= least_hits;
    if (!is_useful) memo.resting = REST << memo.trials;
    memo.trials = memo.hits >= least_hits / 4 ? 0 : std::min(memo.trials + 1, MOST_MEMO_DOUBLINGS);
    memo.hits = memo.missed = 0;
}

// Calls `body` with the size of a key, as a constant where it is small, so that its loops are unrolled.
template <class F>
INLINED static auto with_size(u32 size, F body) {
    return size == 1 ? body(1) : size == 2 ? body(2) : size == 3 ? body(3) : body(size);
}

// The head of a row: NEVER, FOREVER or the epoch of the arena; then the value.
FLATTENED V definition_lookup(Memo& memo, const V* key, u32 size) {
    if (is_resting(memo)) return UNSET;
    auto word = [key](u32 i) { return key[i]; };
    return with_size(size, [&](u32 words) {
        const V* row = row_of(memo, 2, words, word);
        if (!is_key(row + 2, words, word) || (u64(row[0]) != FOREVER && u64(row[0]) != epoch)) return UNSET;
        memo.hits++;
        return row[1];
    });
}

void definition_store(Memo& memo, const V* key, u32 size, V value) {
    if (memo.resting != 0) return;
    V* row = row_of(memo, 2, size, [key](u32 i) { return key[i]; });
    // A larger table does not keep rows from expiring. So it grows only if a quarter of the rows that it replaces are valid.
    bool is_valid = u64(row[0]) == FOREVER || u64(row[0]) == epoch;
    memo.misses += is_valid ? 3 : -u32(memo.misses != 0);
    row[0] = V{stays(value) && std::all_of(key, key + size, stays) ? FOREVER : epoch};
    row[1] = value;
    copy_values(row + 2, key, size);
    count_miss(memo, TRIAL / 16);
}

// No value is the word 0, so an empty row has no key.
template <class Key, class Test>
INLINED static bool cached_test(Memo& memo, u32 size, Key key, Test test) {
    if (is_resting(memo)) return test();
    V* row = row_of(memo, 1, size, key);
    if (is_key(row + 1, size, key)) {
        memo.hits++;
    } else {
        bool is_true = test(), are_words = true;
        memo.misses++;
        count_miss(memo, TRIAL / 2);
        for (u32 i = 0; i < size; i++) are_words &= is_word_of_value(key(i));
        if (!are_words) return is_true;  // the address of a component that is not interned is soon used again
        row[0] = boolean(is_true);
        for (u32 i = 0; i < size; i++) row[i + 1] = key(i);
    }
    return bool_of(row[0]);
}

FLATTENED bool holds(Memo& memo, const u32* reads, bool (*test)(const V*), const V* state) {
    auto key = [=](u32 i) { return state[reads[i + 1]]; };
    return with_size(reads[0], [&](u32 size) { return cached_test(memo, size, key, [=] { return test(state); }); });
}

bool holds(Memo& memo, const u32* reads, bool (*test)(const V*, const V*), const V* state, const V* following) {
    const V* const both[] = {state, following};
    auto key = [&](u32 i) { return both[i % 2][reads[i / 2 + 1]]; };
    return cached_test(memo, 2 * reads[0], key, [=] { return test(state, following); });
}

static V interned_or_unset(V value);

// Whether all values of a mapping have words. The test itself may not need one that has no value.
static bool write_mapped(void (*mapping)(const V*, V*), const V* state, V* key, u32 size) {
    try {
        mapping(state, key);
    } catch (const Fault&) {
        return false;
    }
    for (u32 i = 0; i < size; i++)
        if (!is_word_of_value(key[i]) && is_unset(key[i] = interned_or_unset(key[i]))) return false;
    return true;
}

bool holds_mapped(Memo& memo, u32 size, void (*mapping)(const V*, V*), bool (*test)(const V*, const V*), const V* state,
                  const V* following) {
    if (is_resting(memo)) return test(state, following);
    V key[2 * MOST_MAPPED];
    if (write_mapped(mapping, state, key, size) && write_mapped(mapping, following, key + size, size))
        return cached_test(memo, 2 * size, [&](u32 i) { return key[i]; }, [=] { return test(state, following); });
    count_miss(memo, TRIAL / 2);
    return test(state, following);
}

// --- expressions of actions ------------------------------------------------------------------------------------------

constexpr u64 FIRST_SITE_ROWS = 1 << 6;
constexpr u64 MOST_SITE_ROWS = 1 << 13;

V part_of(V function, V argument) {
    if (!is_expanded_function(function)) return UNSET;
    i64 position = position_of(function, argument);
    return position < 0 ? UNSET : object_of(function)->items()[position];
}

// The words of a row: none lies in two cache lines.
constexpr u32 width_of(u32 size) { return size < 2 ? 2 : size < 4 ? 4 : 8; }

template <u32 N>
static V* row_of(const MemoSite& site, const V* key) {
    u64 hash = 0;
    for (u32 i = 0; i < N; i++) hash = (hash ^ u64(key[i])) * 0x9e3779b97f4a7c15u;
    return site.rows + ((hash >> 48) & site.mask) * width_of(N);
}

template <u32 N>
V memo_lookup(MemoSite& site, const V (&key)[N]) {
    if (site.rows == nullptr) return UNSET;
    const V* row = row_of<N>(site, key);
    for (u32 i = 0; i < N; i++)
        if (!same(row[i + 1], key[i])) return UNSET;
    if (u64(row[0]) == 0) return UNSET;
    site.hits++;
    return row[0];
}

COLD static void resize(MemoSite& site, u64 size, u32 width) {
    u64 bytes = size * width * sizeof(V);
    std::free(site.rows);
    site.rows = static_cast<V*>(std::aligned_alloc(64, bytes));
    if (site.rows == nullptr) throw Fault{FaultKind::MEMORY, "out of memory"};
    std::memset(site.rows, 0, bytes);
    site.mask = size - 1;
    site.hits = site.misses = 0;
}

// Whether a value is to be kept, which was not known.
static bool is_kept(MemoSite& site, u32 width) {
    if (UNLIKELY(site.rows == nullptr)) resize(site, FIRST_SITE_ROWS, width);
    if (LIKELY(site.misses++ < TRIAL && site.misses <= site.mask)) return true;
    if (site.misses >= TRIAL && site.hits < site.misses) {
        std::free(site.rows);
        u32 trials = site.hits < site.misses / 8 ? std::min(site.trials + 1, MOST_DOUBLINGS) : 0;
        site = MemoSite{nullptr, 0, 0, 0, REST << trials, trials};
        return false;
    }
    if (site.misses > site.mask && site.mask + 1 < MOST_SITE_ROWS) resize(site, (site.mask + 1) * 4, width);
    if (site.misses >= TRIAL) site.hits = site.misses = site.trials = 0;
    return true;
}

constexpr i64 MOST_TESTED = 1 << 12;  // elements, to keep a set that is known by a test

// Whether a value is a set by a test of more elements than are tested unasked.
static bool is_by_long_test(V value) {
    if (!is_kind(value, FILTERED) || object_of(value)->expanded != nullptr) return false;
    V source = static_cast<const FilteredSet*>(object_of(value))->source;
    return is_by_long_test(source) || (!is_kind(source, FILTERED) && cardinality(source) > MOST_TESTED);
}

// The interned value, or UNSET where operators may tell it from the value that was evaluated. What cannot be interned is no
// fault yet, for there may be no state that has it.
static V interned_or_unset(V value) {
    try {
        if (is_by_long_test(value)) return UNSET;
        if (is_kind(value, FILTERED)) {
            value = value_of(explicit_set(value));
            if (object_of(value)->size == 0) return UNSET;
        }
        return is_written_out(value) ? intern(value) : UNSET;
    } catch (const Fault&) {
        return UNSET;
    }
}

// Keeps the value that `make` gives, if that pays. Returns it interned, or UNSET if it is not kept.
template <u32 N, class Make>
INLINED static V kept(MemoSite& site, const V (&key)[N], Make make) {
    if (site.resting > 0) {
        site.resting--;
        return UNSET;
    }
    for (u32 i = 0; i < N; i++)
        if (is_unset(key[i]) || !stays(key[i])) return UNSET;
    if (!is_kept(site, width_of(N))) return UNSET;
    V value = make();
    if (is_unset(value) || site.rows == nullptr) return UNSET;
    V* row = row_of<N>(site, key);
    row[0] = value;
    for (u32 i = 0; i < N; i++) row[i + 1] = key[i];
    return value;
}

template <u32 N>
V memo_store(MemoSite& site, const V (&key)[N], V evaluated) {
    V value = kept(site, key, [=] { return interned_or_unset(evaluated); });
    return is_unset(value) ? evaluated : value;
}

// The elements of a small set of functions, records, tuples or subsets as an interned sequence; else UNSET. A fault is
// left to the loop, which may end before it.
static V listed(V set) {
    constexpr i64 MOST_LISTED = 1 << 10;
    if (!is_kind(set, FUNCTION_SET) && !is_kind(set, RECORD_SET) && !is_kind(set, PRODUCT) && !is_kind(set, SUBSET)) return UNSET;
    try {
        if (cardinality(set) > MOST_LISTED) return UNSET;
        Collector elements;
        for (Each each(set); each.next();) elements.add(each.value);
        return interned_or_unset(make_sequence(elements.items, elements.size));
    } catch (const Fault&) {
        return UNSET;
    }
}

template <u32 N>
V memo_store_elements(MemoSite& site, const V (&key)[N], V set) {
    if (!is_set(set)) not_enumerable();
    V elements = kept(site, key, [=] { return listed(set); });
    return is_unset(elements) ? set : elements;
}

Each memo_elements(V stored) {
    if (!is_kind(stored, SEQUENCE)) return Each(stored);
    Each each(nullptr);
    each.at = object_of(stored)->items();
    each.end = each.at + object_of(stored)->size;
    return each;
}

template V memo_lookup(MemoSite&, const V (&)[1]);
template V memo_lookup(MemoSite&, const V (&)[2]);
template V memo_lookup(MemoSite&, const V (&)[3]);
template V memo_lookup(MemoSite&, const V (&)[4]);
template V memo_store(MemoSite&, const V (&)[1], V);
template V memo_store(MemoSite&, const V (&)[2], V);
template V memo_store(MemoSite&, const V (&)[3], V);
template V memo_store(MemoSite&, const V (&)[4], V);
template V memo_store_elements(MemoSite&, const V (&)[1], V);
template V memo_store_elements(MemoSite&, const V (&)[2], V);
template V memo_store_elements(MemoSite&, const V (&)[3], V);
template V memo_store_elements(MemoSite&, const V (&)[4], V);
