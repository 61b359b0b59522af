// Parallel enumeration of the initial states.
//
// Init compiles to nested loops, such as one for each `x \in S`. One nesting depth is chosen, and each iteration of a
// loop at that depth is a work item. A state that is generated outside those loops is a work item too. Workers claim
// chunks of consecutive items. Every worker runs all of Init, but skips the items that it has not claimed.
#include "initial.hpp"

#include <algorithm>

#include "../values/closures.hpp"
#include "checkpoint.hpp"
#include "successor_checks.hpp"

__thread InitialPass initial_pass;

// Thrown to leave the generated code of Init, which has no other way to stop early.
struct StopEnumeration {};

static u32 divided_nesting;  // the depth of nested loops at which Init is split among workers, or 0 if it is not split
static u64 items_per_chunk;
static __thread const InitialWork* current_work;

constexpr u32 MAX_NESTING = 16;
constexpr u64 CHUNKS_PER_WORKER = 16;
constexpr u64 MAX_ITEMS = 64;  // the most loop iterations that a worker claims at once
constexpr u64 FOUND_TOGETHER = 64;

bool is_initial_divided() { return divided_nesting != 0; }

// --- skipping the items of other workers -----------------------------------------------------------------------------

// Check the states in the buffer. Init is still running, so its recursion depth must survive the checks.
static void check_generated() {
    InitialPass& pass = initial_pass;
    u64 count = successors.size;
    if (count == 0) return;
    u32 was_depth = depth;
    current_work->check(pass.chunk, pass.found);
    depth = was_depth;
    pass.found += count;
}

static void end_chunk() {
    check_generated();
    current_work->finish(initial_pass.chunk, initial_pass.found);
    initial_pass.found = 0;
}

// In an ordered search, check each state as soon as it is generated, and stop at the first finding.
static void check_at_once() {
    check_generated();
    if (in_order.noted == 0) return;
    end_chunk();
    throw StopEnumeration{};
}

static void claim() {
    initial_pass.chunk = current_work->claim();
    if (initial_pass.chunk == NO_CHUNK) throw StopEnumeration{};
}

// Begin the next work item. If it lies beyond this worker's chunk, claim another chunk, which may lie further ahead.
static bool is_others_item() {
    InitialPass& pass = initial_pass;
    u64 chunk = pass.items++ / items_per_chunk;
    if (chunk > pass.chunk) {
        end_chunk();
        claim();
    }
    return chunk != pass.chunk;
}

bool skips_item() {
    if (initial_pass.mode == InitialMode::SHARED) return is_others_item();
    // The mode is COUNTING: count the iteration without running its body.
    if (++initial_pass.items >= initial_pass.wanted) throw StopEnumeration{};
    return true;
}

bool skips_items(Each& each) {
    if (!skips_item()) return false;
    InitialPass& pass = initial_pass;
    u64 first = pass.mode == InitialMode::SHARED ? pass.chunk * items_per_chunk : pass.wanted;
    pass.items += each.pass(first - pass.items);
    return true;
}

bool skips_state() {
    InitialPass& pass = initial_pass;
    if (pass.mode == InitialMode::SEEKING) {
        if (pass.items > pass.wanted) throw StopEnumeration{};
        return pass.items++ != pass.wanted;
    }
    // Initial states are checked in batches, but the state limit is tested even if the batch is not full. This worker
    // may have reached the limit already, with the partly filled last batch of an earlier chunk of Init.
    if (pass.mode == InitialMode::SHARED && !is_ordered() &&
        (successors.size >= FOUND_TOGETHER || current_work->is_enough())) {
        check_generated();
        if (is_interrupted()) throw StopEnumeration{};
        if (current_work->is_enough()) {
            current_work->finish(pass.chunk, pass.found);
            throw StopEnumeration{};
        }
    }
    // A state that is generated outside the divided loops is a work item of its own.
    return pass.nesting < pass.divided && skips_item();
}

// --- passes ----------------------------------------------------------------------------------------------------------

static void begin_pass(InitialMode mode, u32 divided) {
    initial_pass = InitialPass{};
    initial_pass.mode = mode;
    initial_pass.divided = divided;
}

// Enumerate Init once in the given mode. Return false if the enumeration was stopped early.
static bool pass_through(InitialMode mode, u32 divided, u64 wanted) {
    begin_pass(mode, divided);
    initial_pass.wanted = wanted;
    try {
        enumerate(nullptr);
        initial_pass.mode = InitialMode::WHOLE;
        return true;
    } catch (const StopEnumeration&) {
        initial_pass.mode = InitialMode::WHOLE;
        return false;
    }
}

// Choose the outermost depth with enough iterations for all workers: whatever lies outside it is repeated by each
// worker. That repetition would show in exact coverage and in side effects, so such an Init is not divided.
void divide_initial(u32 workers) {
    divided_nesting = 0;
    items_per_chunk = 1;
    if (SPECIFICATION.counts_all || !SPECIFICATION.has_pure_init) return;
    u64 enough = workers * CHUNKS_PER_WORKER;
    try {
        for (u32 nesting = 1; nesting <= MAX_NESTING; nesting++) {
            pass_through(InitialMode::COUNTING, nesting, enough * MAX_ITEMS);
            if (initial_pass.deepest < nesting) return;
            if (initial_pass.items < enough) continue;
            divided_nesting = nesting;
            items_per_chunk = std::min(MAX_ITEMS, initial_pass.items / enough);
            return;
        }
    } catch (const Fault&) {
        // Ignore the error in this trial run; the real enumeration of Init will raise it again.
        initial_pass.mode = InitialMode::WHOLE;
    }
}

bool share_initial(const InitialWork& work) {
    current_work = &work;
    u64 chunk = work.claim();
    if (chunk == NO_CHUNK) return false;
    if (!is_initial_divided() && chunk > 0) return true;
    Fault met{FaultKind::EVALUATION, nullptr};
    try {
        begin_pass(InitialMode::SHARED, divided_nesting);
        initial_pass.chunk = chunk;
        if (is_ordered()) on_found = check_at_once;
        enumerate(nullptr);
    } catch (const StopEnumeration&) {
        on_found = nullptr;
        initial_pass.mode = InitialMode::WHOLE;
        return false;
    } catch (const Fault& fault) {
        met = fault;
    }
    on_found = nullptr;
    initial_pass.mode = InitialMode::WHOLE;
    // Every worker reaches the end of Init, and so meets the same evaluation error if there is one. Only the worker
    // that claimed the last chunk of work reports that error and checks the remaining states.
    u64 last = initial_pass.items == 0 ? 0 : (initial_pass.items - 1) / items_per_chunk;
    if (initial_pass.chunk != last) return true;
    check_generated();
    if (met.what != nullptr) work.fail(last, initial_pass.found, met);
    work.finish(last, initial_pass.found);
    return true;
}

const V* initial_state(u64 number) {
    try {
        pass_through(InitialMode::SEEKING, 0, number);
    } catch (const Fault&) {
        initial_pass.mode = InitialMode::WHOLE;  // ignore the error: it occurred after the wanted state was found
    }
    return successors.states;
}
