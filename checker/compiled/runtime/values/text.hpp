// Serialises values for the Python host process. Each value is a type letter and its operands. Numbers end with `;`.
// It is the counterpart of `compiled/notation.py`.
//
//   i5;  b1  s12;  m3;  {2;xy  <2;xy  (1;kv   integer, Boolean, string, model value, set, sequence, function
//   I lo hi   P base   F domain range   R 1;names sets…   X 2;factors…   Q base   N0;   K base size   H base length
//   x2;6162   a string that was created at run time: its length in bytes, then the bytes in hexadecimal
#pragma once

#include "sets.hpp"

// Parse one value and advance `text`. With `interns`, the value is interned so that it outlives the current state.
V read_value(const char*& text, bool interns = true);

// A growable, NUL-terminated text buffer.
struct Text {
    char* bytes;
    u64 size;
    u64 capacity;
    Text() : bytes(nullptr), size(0), capacity(0) {}
    ~Text();
    Text(const Text&) = delete;
    Text& operator=(const Text&) = delete;
    void add(const char* bytes, u64 size);
    void add(const char* text) { add(text, std::strlen(text)); }
    void add(u64 number);
    void add_signed(i64 number);
};

void write_value(Text& text, V v);
void write_unexpanded(Text& text, V v);  // Like `write_value`, but write lazy sets as formulas where possible.

void show_value(Text& text, V v);  // Print a value as TLC does, matching `model/values/text.py`.
