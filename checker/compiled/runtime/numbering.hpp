// Keys, each with the number that it got in the order of first appearance.
#pragma once

#include <algorithm>
#include <vector>

#include "value.hpp"

// Makes room for more items. Reserved memory costs nothing until it is written, and each move writes new pages, so a
// vector of moderate size grows eightfold.
template <class T>
void reserve_more(std::vector<T>& items, u64 more) {
    constexpr u64 MODERATE = (u64(64) << 20) / sizeof(T);
    u64 wanted = items.size() + more;
    if (UNLIKELY(wanted > items.capacity())) items.reserve(std::max(2 * wanted, std::min(8 * wanted, MODERATE)));
}

// Keys of some words each.
class alignas(64) Numbering {
public:
    std::vector<u64> keys;  // one behind the other
    u32 count = 0;

    explicit Numbering(u32 words = 1) : width(words) {}

    u32 number(const u64* key) {
        make_room(1);
        return number_at(place(key, start(key)), key);
    }
    u32 number(u64 key) { return number(&key); }

    // The numbers of many keys, one behind the other.
    void number_all(const std::vector<u64>& wanted, std::vector<u32>& numbers) {
        constexpr u64 TOGETHER = 4096;  // the slots stay where they are for so long
        u64 total = wanted.size() / width;
        reserve_more(numbers, total);
        numbers.resize(numbers.size() + total);
        u32* next = numbers.data() + numbers.size() - total;
        for (u64 first = 0; first < total; first += TOGETHER) {
            u64 some = std::min(TOGETHER, total - first);
            make_room(some);
            for_all(&wanted[first * width], some, [&](const u64* key, u64 at) { *next++ = number_at(at, key); });
        }
    }

    bool find(const u64* key, u32& number) const {
        if (slots.empty()) return false;
        u32 slot = slots[place(key, start(key))];
        number = slot - 1;
        return slot != 0;
    }
    bool find(u64 key, u32& number) const { return find(&key, number); }

    // For each of many keys its number and one, or 0 if it has none.
    void find_all(const std::vector<u64>& wanted, std::vector<u32>& found) const {
        if (slots.empty())
            found.resize(found.size() + wanted.size() / width);
        else
            for_all(wanted.data(), wanted.size() / width, [&](const u64*, u64 at) { found.push_back(slots[at]); });
    }

private:
    std::vector<u32> slots;  // number + 1
    u32 width;

    // Where the search for a key begins.
    u64 start(const u64* key) const {
        u64 hash = 0;
        for (u32 i = 0; i < width; i++) hash = mix(hash + key[i]);
        return hash & (slots.size() - 1);
    }

    bool is_at(u64 at, const u64* key) const {
        const u64* known = &keys[(slots[at] - 1) * u64(width)];
        return width == 1 ? *known == *key : std::memcmp(known, key, width * sizeof(u64)) == 0;
    }

    u64 place(const u64* key, u64 at) const {
        while (slots[at] != 0 && !is_at(at, key)) at = (at + 1) & (slots.size() - 1);
        return at;
    }

    u32 number_at(u64 at, const u64* key) {
        u32& slot = slots[at];
        if (slot == 0) {
            for (u32 i = 0; i < width; i++) keys.push_back(key[i]);
            slot = ++count;
        }
        return slot - 1;
    }

    // Calls `take` with each key and its place. What is read for a key is fetched while others before it are looked up.
    template <class Take>
    void for_all(const u64* wanted, u64 total, Take take) const {
        constexpr u64 AHEAD = 8;
        u64 starts[2 * AHEAD];
        for (u64 i = 0; i < total + 2 * AHEAD; i++) {
            if (i >= 2 * AHEAD) {
                const u64* key = &wanted[(i - 2 * AHEAD) * width];
                take(key, place(key, starts[i % (2 * AHEAD)]));
            }
            if (i < total) {
                starts[i % (2 * AHEAD)] = start(&wanted[i * width]);
                __builtin_prefetch(&slots[starts[i % (2 * AHEAD)]]);
            }
            if (i >= AHEAD && i - AHEAD < total) {
                u32 slot = slots[starts[(i - AHEAD) % (2 * AHEAD)]];
                if (slot != 0) __builtin_prefetch(&keys[(slot - 1) * u64(width)]);
            }
        }
    }

    // At least half of the slots stay free.
    void make_room(u64 more) {
        u64 size = slots.empty() ? 64 : slots.size();
        if (count + more >= ~u32(0) - 1) throw Fault{FaultKind::MEMORY, "more than can be numbered: 4,294,967,294"};
        reserve_more(keys, more * width);
        while ((count + more) * 2 > size) size *= 2;
        if (size == slots.size()) return;
        slots.assign(size, 0);
        constexpr u64 AHEAD = 16;
        for (u64 i = 0; i < count; i++) {
            if (i + AHEAD < count) fetch(&slots[start(&keys[(i + AHEAD) * width])]);
            u64 at = start(&keys[i * width]);
            while (slots[at] != 0) at = (at + 1) & (size - 1);  // the keys differ, so none is compared
            slots[at] = u32(i + 1);
        }
    }
};
