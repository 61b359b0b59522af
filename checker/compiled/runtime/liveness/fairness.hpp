// Searches for a fair behaviour that satisfies one disjunct ("branch") of a negated temporal property, and so violates
// the property.
//
// The product of the behaviour graph and the branch's tableau is explored on the fly from its initial nodes. Only a few
// numbers are stored for each node reached.
#pragma once

#include "predicate_bits.hpp"

// Answer the Python process's query `fair 0 COUNT`, which asks for a liveness counterexample. `asked` encodes one
// disjunct of the negated property. Reply with the states of a fair behaviour that satisfies this disjunct, in no
// particular order. If there is no such behaviour, reply with no states.
bool serve_fairness(u32 workers, const std::vector<u32>& asked);
