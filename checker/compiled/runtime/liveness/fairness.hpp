// Searches for a fair behaviour that satisfies one branch of a negated temporal property, and so violates the property.
//
// The product of the behaviour graph and the branch's tableau is explored on the fly from its entry nodes. Only a few
// numbers are stored for each node reached.
#pragma once

#include "predicate_bits.hpp"

// Handle the query `fair 0 COUNT`, where `asked` encodes the branch. Reply with the states of a fair behaviour in no
// particular order, or with none if there is no such behaviour.
bool serve_fairness(u32 workers, const std::vector<u32>& asked);
