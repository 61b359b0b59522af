// What a definition, or an expression of an action, was for the components it reads and its arguments, by their words.
//
// A word is good for ever if it is no pointer, or points to what stays. A row with any other word, or whose value is
// another, is good until the arena is reset, for the state at hand.
#pragma once

#include "functions.hpp"
#include "sets.hpp"

// Whether it pays to look for what was is looked at after so many misses; where it does not, nothing is for a while.
#ifndef TRIAL_MISSES
#define TRIAL_MISSES 1024  // fewer in tests
#endif
constexpr u32 TRIAL = TRIAL_MISSES, REST = 32 * TRIAL;
constexpr u32 MOST_DOUBLINGS = 8;  // of the rest

constexpr u64 FIRST_ROWS = 1 << 9, MOST_ROWS = 1 << 15;
enum Outcome : u64 { UNKNOWN, HOLDS, FAILS };


inline bool stays(V v) { return !is_pointer(v) || (object_of(v)->flags & PERMANENT); }

// One worker's cache. A row gives way to another, and the table grows while many do. It rests while it seldom hits.
struct Memo {
    V* rows;
    u32 mask, misses;  // since it grew
    u32 hits, missed;  // in this trial
    u32 resting;       // how many times nothing is looked up
    u32 trials;        // in vain, one after another
};

V definition_lookup(Memo& memo, const V* key, u32 size);  // of a definition; UNSET where it is not known
void definition_store(Memo& memo, const V* key, u32 size, V value);

// A test of a state or a step, cached by the components that it reads. `reads`: how many words, then their indices.
bool holds(Memo& memo, const u32* reads, bool (*test)(const V*), const V* state);
bool holds(Memo& memo, const u32* reads, bool (*test)(const V*, const V*), const V* state, const V* following);

// A test of a step that sees both states only through `size` state functions, such as those of a refinement mapping. It
// is cached by their values, which `mapping` writes.
constexpr u32 MOST_MAPPED = 16;
bool holds_mapped(Memo& memo, u32 size, void (*mapping)(const V*, V*), bool (*test)(const V*, const V*), const V* state,
                  const V* following);

// --- expressions of actions ------------------------------------------------------------------------------------------

// What one expression was, by the words its value depends on. Only what is good for ever is kept; where that is seldom
// asked for again, nothing is for a while, which is longer each time: what is kept stays in memory. One worker's.
struct MemoSite {
    V* rows;  // a value (0 where there is none), then its key
    u64 mask;
    u32 hits, misses;  // since it was looked at last whether it pays
    u32 resting;       // how many misses it rests for
    u32 trials;        // in vain, one after another
};

// A part of a component, as a word; UNSET, with which nothing is kept, where it has no such part.
V part_of(V function, V argument);

// Whether the result of an operator is cheap to keep in memory.
inline bool is_small(V v) { return !is_pointer(v) || (is_explicit(v) && object_of(v)->size <= 64); }

// The runtime has these for keys of one to four words.
template <u32 N>
V memo_lookup(MemoSite& site, const V (&key)[N]);  // UNSET where it is not known
template <u32 N>
V memo_store(MemoSite& site, const V (&key)[N], V evaluated);  // keeps a value; gives it interned, where it can be

// The same for a set that a loop runs over. It keeps the elements in the loop's order, which only `elements_of` may read.
template <u32 N>
V memo_store_elements(MemoSite& site, const V (&key)[N], V set);
Each memo_elements(V stored);
