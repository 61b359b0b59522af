// State identity: a 64-bit fingerprint of the state or of its VIEW. Under SYMMETRY, all permutations of a state share
// one.
#pragma once

#include "search.hpp"

// The key that identifies a state: a non-zero fingerprint, and optional extra words in the scratch arena (or null).
// Both come from a single evaluation of the VIEW.
struct StateKey {
    u64 fingerprint;
    const u64* words;
};

StateKey key_of_view(const V* state);
u64 fingerprint(const V* state);  // only for models without a VIEW

// If true, a VIEW that is a tuple of variables is hashed by its orbit under SYMMETRY. A search that resumes an older
// checkpoint hashes it like any other VIEW. The two methods produce unrelated fingerprints.
extern bool hashes_orbits;

// Start the incremental fingerprint of successor `index`. It must differ only in `words` from the state last passed to
// `fingerprint`. Not for use under SYMMETRY.
void begin_fingerprint(u64 index, const V* values, const u32* words, u32 count);
void finish_fingerprints();  // Complete the fingerprints of all `successors`.

// Return a successor's fingerprint under SYMMETRY. The hash sums of `state` are reused until `expect_successors`
// signals that its address holds another state.
u64 fingerprint_of_symmetric_successor(const V* state, const V* successor);
void expect_successors();

// The extra words that identify a state besides its fingerprint: none, a second word, or the whole state. The whole
// state means its components, its VIEW, or its least permutation, in canonical words. The second word is another hash,
// or the interned value of the VIEW if there is one.
enum class Identity : u8 { WORD, TWO_WORDS, EXACT };
extern Identity identity;
u32 extra_words();
const u64* extra_words_of(const V* state);  // only for models without a VIEW
bool are_extra_words_values();

// Convert extra words loaded from a checkpoint to the form that this process would compute.
void canonicalise_extra_words(u64* words);
