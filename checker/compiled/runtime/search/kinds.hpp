// Proves that comparing a value with its images under a permutation is no error in TLC, without making the images.
#pragma once

#include "../values/value.hpp"

// Whether an interned value surely compares with all its images. False says nothing. One worker's.
bool compares_with_images(u32 variable, V value);
