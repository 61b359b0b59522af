// Answers questions about the behaviour graph; see `compiled/behaviours.py`.
#pragma once

#include <vector>

#include "../values/value.hpp"

bool answer_bytes(const void* bytes, u64 size);
bool answer_numbers(const std::vector<u32>& numbers);

// Answers what is asked on standard input, until that ends (0), or until a search that waits is to go on, up to so many
// states.
u64 serve_graph(u32 workers);
void forget_answers();  // what was worked out for them, as the graph is about to grow
