// Checks a restored search against the current code, which may differ from the code that wrote the checkpoint.
//
// Stored states are derived again from Init by their links. Each must be in the table, its successors must be too, and
// all predicates must hold. This detects changes of layouts, fingerprints and the order of successors. A sample of the
// states is normally enough. A full pass also recomputes labels, coverage and violations.
#pragma once

#include "search.hpp"

// Ends the process with `give_up_numbers` if the stored search differs. `generated` is its count of generated states.
void audit_search(u64 generated, bool is_full);
