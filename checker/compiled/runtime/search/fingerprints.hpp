// When two states are one: a hash of 64 bits, the least over all permutations of a symmetry group, or that of a VIEW.
#pragma once

#include "search.hpp"

// What a state is known by: a hash, which is never 0, and further words, in the memory that is reset for each state, or
// null where there are none. A VIEW is evaluated once for both.
struct Known {
    u64 fingerprint;
    const u64* words;
};

Known known_by_view(const V* state);
u64 fingerprint(const V* state);  // where there is no VIEW

// Whether a VIEW that is a tuple of variables is hashed by its orbit under SYMMETRY. A search that goes on from an older
// checkpoint hashes it like any other VIEW. The two ways share no fingerprint.
extern bool hashes_orbits;

// Without symmetry, for one of `successors` that differs only in these words from the last argument of `fingerprint`.
void begin_fingerprint(u64 index, const V* values, const u32* words, u32 count);
void finish_fingerprints();  // of all `successors`

// Under symmetry. The sums of `state` are reused until `expect_successors` says that its address holds another state.
u64 fingerprint_of_symmetric_successor(const V* state, const V* successor);
void expect_successors();

// What tells states apart beside that: nothing, a second word, or all that the state is (its components, its VIEW, or the
// components of the least state over all permutations), in words that are equal for equal values. A second word is a
// hash, but for that of a VIEW.
enum class Identity : u8 { WORD, TWO_WORDS, EXACT };
extern Identity identity;
u32 further_words();
const u64* further_words_of(const V* state);  // where there is no VIEW
bool are_further_words_values();

// Words that are values, and were found by another process, as this one would have them.
void found_again(u64* words);
