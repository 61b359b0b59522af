// Proves that TLC can compare a value with all its permutations, without building them.
#pragma once

#include "../values/value.hpp"

// Return true if an interned value is certainly comparable with all its permutations. False means unknown. The state
// behind this is per worker.
bool compares_with_images(u32 variable, V value);
