// A hash table that numbers keys consecutively, in order of first appearance.
#pragma once

#include <algorithm>
#include <vector>

#include "rows.hpp"

// Maps fixed-width keys of one or more words to consecutive numbers.
class alignas(64) Numbering {
public:
    std::vector<u64> keys;  // all keys, concatenated in order of their numbers
    u32 count = 0;

    explicit Numbering(u32 words = 1) : width(words) {}

    u32 number(const u64* key) {
        make_room(1);
        return number_at(table(width).place(key), key);
    }
    u32 number(u64 key) { return number(&key); }
    u64 bytes() const { return keys.size() * sizeof(u64) + slots.size() * sizeof(u32); }

    // Give consecutive numbers to a batch of keys. The table first grows as if all of them were new.
    void add_all(const std::vector<u64>& added) {
        make_room(added.size() / width);
        for_all(added.data(), added.size() / width, [&](const u64* key, u64 at) { number_at(at, key); });
    }

    // Number a batch of one-word keys, and append the numbers to `numbers`.
    void number_all(const std::vector<u64>& wanted, std::vector<u32>& numbers) {
        // Keys are numbered in batches of this size; the table grows only between batches.
        constexpr u64 TOGETHER = 1024;
        constexpr u64 CACHED = 1 << 14;  // a table with so few keys fits in the CPU cache, and needs no prefetching
        u64 total = wanted.size();
        reserve_more(numbers, total);
        numbers.resize(numbers.size() + total);
        u32* next = numbers.data() + numbers.size() - total;
        auto take = [&](const u64* key, u64 at) { *next++ = number_at(at, key); };
        for (u64 first = 0; first < total; first += TOGETHER) {
            u64 some = std::min(TOGETHER, total - first);
            make_room(some);
            const Table known = table(1);
            if (count > CACHED)
                for_all(&wanted[first], some, take);
            else
                for (const u64 *key = &wanted[first], *end = key + some; key != end; key++) take(key, known.place(key));
        }
    }

    bool find(const u64* key, u32& number) const {
        if (slots.empty()) return false;
        u32 slot = slots[table(width).place(key)];
        number = slot - 1;
        return slot != 0;
    }
    bool find(u64 key, u32& number) const { return find(&key, number); }

    // Look up a batch of keys. Write each key's number plus one to `found`, or 0 if the key is absent.
    void find_all(const u64* wanted, u64 total, u32* found) const {
        if (slots.empty())
            std::fill_n(found, total, 0);
        else
            for_all(wanted, total, [&](const u64*, u64 at) { *found++ = slots[at]; });
    }

private:
    std::vector<u32> slots;  // a key's number plus one, or 0 for an empty slot
    u32 width;

    // A view of the table that a loop can keep in registers. It is valid until the next `make_room`.
    struct Table {
        const u32* slots;
        const u64* keys;
        u64 mask, width;

        // Return the slot at which probing for a key starts.
        INLINED u64 start(const u64* key) const {
            u64 hash = 0;
            for (u64 i = 0; i < width; i++) hash = mix(hash + key[i]);
            return hash & mask;
        }

        INLINED bool is_at(u64 at, const u64* key) const {
            const u64* known = keys + (slots[at] - 1) * width;
            return width == 1 ? *known == *key : std::memcmp(known, key, width * sizeof(u64)) == 0;
        }

        INLINED u64 place(const u64* key, u64 at) const {
            while (slots[at] != 0 && !is_at(at, key)) at = (at + 1) & mask;
            return at;
        }
        INLINED u64 place(const u64* key) const { return place(key, start(key)); }

        // Call `take` with each key in `wanted` and its hash table slot. To hide memory latency, keys are handled in
        // groups, with three passes over each group: prefetch their slots, prefetch the stored keys that those slots
        // refer to, and then do the lookups.
        template <class Take>
        INLINED void for_all(const u64* wanted, u64 total, Take take) const {
            constexpr u64 GROUP = 128;
            u64 starts[GROUP];
            for (u64 first = 0; first < total; first += GROUP) {
                const u64 *group = wanted + first * width, size = std::min(GROUP, total - first);
                for (u64 i = 0; i < size; i++) prefetch_line(slots + (starts[i] = start(group + i * width)));
                for (u64 i = 0; i < size; i++) prefetch_line(keys + (std::max(slots[starts[i]], 1u) - 1) * width);
                for (u64 i = 0; i < size; i++) take(group + i * width, place(group + i * width, starts[i]));
            }
        }
    };

    Table table(u64 words) const { return Table{slots.data(), keys.data(), slots.size() - 1, words}; }

    u32 number_at(u64 at, const u64* key) {
        u32& slot = slots[at];
        if (slot == 0) {
            for (u32 i = 0; i < width; i++) keys.push_back(key[i]);
            slot = ++count;
        }
        return slot - 1;
    }

    template <class Take>
    void for_all(const u64* wanted, u64 total, Take take) const {
        if (width == 1)
            table(1).for_all(wanted, total, take);
        else
            table(width).for_all(wanted, total, take);
    }

    // Grow the table so that it is at most half full after `more` insertions.
    void make_room(u64 more) {
        u64 size = slots.empty() ? 64 : slots.size();
        if (count + more >= ~u32(0) - 1)
            throw Fault{FaultKind::MEMORY, "too many distinct values: the limit is 4,294,967,294"};
        reserve_more(keys, more * width);
        while ((count + more) * 2 > size) size *= 2;
        if (size == slots.size()) return;
        slots.assign(size, 0);
        constexpr u64 AHEAD = 16;
        const Table known = table(width);
        for (u64 i = 0; i < count; i++) {
            if (i + AHEAD < count) prefetch_line(&slots[known.start(&keys[(i + AHEAD) * width])]);
            u64 at = known.start(&keys[i * width]);
            while (slots[at] != 0) at = (at + 1) & (size - 1);  // all keys are distinct, so just find a free slot
            slots[at] = u32(i + 1);
        }
    }
};
