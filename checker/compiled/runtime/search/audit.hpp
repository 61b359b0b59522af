// Checks a restored search against the current code, which may differ from the code that wrote the checkpoint.
//
// Stored states are derived again from Init by following their links. Each must be in the seen set, as must its
// successors, and all predicates must hold. This detects changed layouts, fingerprints and successor orders. A sample
// of the states is normally enough. A full pass also recomputes labels, coverage and violations.
#pragma once

#include "search.hpp"

// Audit the restored search, and call `reject_checkpoint` if it differs. `generated` is its stored count of generated
// states.
void audit_search(u64 generated, bool is_full);
