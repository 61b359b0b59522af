// State identity: a 64-bit fingerprint of the state or of its VIEW. Under SYMMETRY, all permutations of a state have
// the same fingerprint.
#pragma once

#include "search.hpp"

// The key that identifies a state in the seen set. It has a non-zero fingerprint and, for 128-bit or exact comparison,
// further words in scratch memory (otherwise null). Both come from a single evaluation of the VIEW.
struct StateKey {
    u64 fingerprint;
    const u64* words;
};

StateKey key_of_view(const V* state);
u64 fingerprint(const V* state);  // only for models without a VIEW

// Selects how a VIEW that is a tuple of variables is hashed under SYMMETRY. If true, it gets a hash that all its
// permutations share. If false, it is hashed like any other VIEW, which is needed to resume older checkpoints. The two
// methods produce unrelated fingerprints.
extern bool hashes_orbits;

// Start computing the fingerprint of successor number `index` incrementally. The successor may differ from the state
// last passed to `fingerprint` only at the positions in `words`. Do not use this under SYMMETRY.
void begin_fingerprint(u64 index, const V* values, const u32* words, u32 count);
void finish_fingerprints();  // Complete the fingerprints of all `successors`.

// Return a successor's fingerprint under SYMMETRY. Hash sums are cached by the address `state`, so call
// `expect_successors` whenever another state is stored at that address.
u64 fingerprint_of_symmetric_successor(const V* state, const V* successor);
void expect_successors();

// What the seen set stores for a state besides its 64-bit fingerprint.
//
// WORD stores nothing more. TWO_WORDS adds a second hash, or the interned value of the VIEW if there is one. EXACT adds
// the whole state in interned form: its variables, its VIEW, or its least permutation.
enum class Identity : u8 { WORD, TWO_WORDS, EXACT };
extern Identity identity;
u32 extra_words();
const u64* extra_words_of(const V* state);  // only for models without a VIEW
bool are_extra_words_values();

// Convert the words that a checkpoint stores after a state's fingerprint to the form that this process would compute.
void canonicalise_extra_words(u64* words);
