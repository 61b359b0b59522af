// Keeps the resident memory of the process within a limit.
#pragma once

#include "../values/text.hpp"

// End the process before it uses more than `limit` bytes. Before it uses `spill_at` bytes, interrupt the search, so
// that it can continue on disk. Either may be 0 for never.
void start_budget(u64 limit, u64 spill_at);
bool can_spill();
bool is_outgrown();  // true once the search has been interrupted for lack of memory
u64 peak_memory();
