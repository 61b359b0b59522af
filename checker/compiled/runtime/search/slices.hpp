// Expands slices of a breadth-first level for a search on disk, which `compiled/external/search.py` directs.
//
// This process owns nothing of that search, so the parent frees interned values and caches by replacing it. A request
// is a line `WHAT NUMBER COUNT`, followed by its data. `compiled/external/slices.py` describes the requests.
#pragma once

int slices_main();

// Answer the requests `seen`, `links` and `queue` for the parts of a search that has outgrown memory.
void serve_search();
