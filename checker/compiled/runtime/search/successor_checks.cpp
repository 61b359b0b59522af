// Looks at states that were found, and keeps what is wrong with them.
#include "successor_checks.hpp"

#include <pthread.h>

#include <algorithm>
#include <cstdlib>
#include <utility>
#include <vector>

#include "../values/closures.hpp"
#include "fingerprints.hpp"
#include "graph.hpp"
#include "violations.hpp"

__thread u64 unchanged_words;
static bool only_new_states_count;  // no constraint is tested on a state that is not new
bool interns_new_states_only, hashes_steps;
u64 stop_position;
InOrder in_order;

// --- states outside the model ----------------------------------------------------------------------------------------

// A constraint on a history leaves out many states, each with a value that never recurs. Interning these would take most
// of the time and memory. A worker that meets many of them therefore tests the constraints first, for a while.
struct Outsiders {
    u64 tested, outside, interned_before;  // in this trial
    u64 sparing;                           // for how many more tests
};

static bool may_spare_outsiders;
static __thread Outsiders outsiders;
__thread bool spares_outsiders;

static void count_constraint_test(bool holds) {
    outsiders.tested++;
    outsiders.outside += !holds;
}

// Between two batches.
static void judge_outsiders() {
    Outsiders& own = outsiders;
    if (own.tested < TRIAL) return;
    bool are_most = may_spare_outsiders && own.outside > own.tested / 2;
    if (spares_outsiders)
        own.sparing = are_most ? own.sparing - std::min(own.sparing, own.tested) : 0;
    else if (are_most && interned_count - own.interned_before > own.tested / 2)
        own.sparing = REST;
    spares_outsiders = own.sparing != 0;
    own = Outsiders{0, 0, interned_count, own.sparing};
}

// Calls `take` with each component that waits to be interned.
template <class F>
static void for_waiting(const V* state, F take) {
    V* components = const_cast<V*>(state);  // a row of `successors`
    for (u32 i = 0; i < SPECIFICATION.words; i++)
        if (!is_word_of_value(components[i])) take(components[i]);
}

static void intern_waiting(const V* state) {
    for_waiting(state, [](V& component) { component = intern_slow(component); });
}

// --- findings --------------------------------------------------------------------------------------------------------

static pthread_mutex_t findings_lock = PTHREAD_MUTEX_INITIALIZER;
static std::vector<Finding> findings;

void stop_behind(u64 position) {
    pthread_mutex_lock(&findings_lock);
    if (position < stop_position) __atomic_store_n(&stop_position, position, __ATOMIC_RELAXED);
    pthread_mutex_unlock(&findings_lock);
}

static void note(Finding finding, const V* state) {
    if (state != nullptr) {
        intern_waiting(state);
        u64 bytes = SPECIFICATION.words * sizeof(V);
        finding.state = static_cast<V*>(std::malloc(bytes));
        std::memcpy(finding.state, state, bytes);
    }
    pthread_mutex_lock(&findings_lock);
    findings.push_back(finding);
    in_order.noted++;
    pthread_mutex_unlock(&findings_lock);
    stop_behind(parent_of_place(finding.place));
}

void note_enumeration(Found what, u64 position, u64 ordinal, const Fault& fault) {
    note(Finding{what, place_of_state(position, ordinal), 0, 0, 0, false, 0, nullptr, fault}, nullptr);
}

// --- examining -------------------------------------------------------------------------------------------------------

// A state under examination: `before` is null for an initial one.
struct Candidate {
    const V* before;
    const V* state;
    u64 place;
    u32 label;
    bool is_inside;
    bool is_known;  // found before, at an earlier place
    u64 fingerprint;
    const u64* words;  // further ones
    u64 index;         // among `successors`
};

static bool has_any(PredicateKind kind) { return SPECIFICATION.predicate_counts[kind] != 0; }

static void find_unchanged_words(const Candidate& candidate) {
    u64 unchanged = 0;
    if (!keeps_going && candidate.before != nullptr)
        for (u32 i = std::min(SPECIFICATION.words, 63u); i-- > 0;)
            unchanged = 2 * unchanged + same(candidate.before[i], candidate.state[i]);
    unchanged_words = unchanged;
}

static bool holds_constraints(const Candidate& candidate) {
    if (!has_any(CONSTRAINTS)) return true;
    const u8* skipped = skipped_predicates(CONSTRAINTS, candidate.place);
    find_unchanged_words(candidate);
    bool holds = SPECIFICATION.constraints(candidate.state, skipped) < 0;
    unchanged_words = 0;
    count_constraint_test(holds);
    return holds;
}

static bool is_inside(const Candidate& candidate) {
    if (!holds_constraints(candidate)) return false;
    if (candidate.before == nullptr || !has_any(STEP_CONSTRAINTS)) return true;
    const u8* skipped = skipped_predicates(STEP_CONSTRAINTS, candidate.place);
    in_step = true;
    bool holds = SPECIFICATION.step_constraints(candidate.before, candidate.state, skipped) < 0;
    in_step = false;
    return holds;
}

static Finding finding_of(Found what, const Candidate& candidate, u8 phase, int index) {
    return Finding{what,
                   candidate.place,
                   phase,
                   index,
                   candidate.label,
                   phase == 0 && candidate.is_inside,
                   candidate.fingerprint,
                   nullptr,
                   Fault{FaultKind::EVALUATION, ""}};
}

// The first predicate that is violated; none where the search goes on, which keeps the first violation of each.
template <class F>
static int broken_predicate(PredicateKind kind, const Candidate& candidate, F test) {
    u8* skipped = skipped_predicates(kind, candidate.place);
    int broken = test(skipped);
    while (keeps_going && broken >= 0) {
        note_violation(kind, u32(broken), candidate.place, candidate.label, candidate.state);
        skipped[broken] = 1;
        broken = test(skipped);
    }
    return broken;
}

static void check_state(const Candidate& candidate) {
    find_unchanged_words(candidate);
    int broken = broken_predicate(INVARIANTS, candidate, [&](const u8* skipped) {
        return SPECIFICATION.invariants(candidate.state, skipped);
    });
    unchanged_words = 0;
    if (broken >= 0) {
        note(finding_of(Found::INVARIANT, candidate, 0, broken), candidate.state);
        return;
    }
    if (candidate.before != nullptr) return;
    broken = broken_predicate(INITIAL, candidate, [&](const u8* skipped) {
        return SPECIFICATION.initial(candidate.state, skipped);
    });
    if (broken >= 0) note(finding_of(Found::INITIAL, candidate, 0, broken), candidate.state);
}

static void check_step(const Candidate& candidate) {
    in_step = true;
    int broken = broken_predicate(STEPS, candidate, [&](const u8* skipped) {
        return SPECIFICATION.steps(candidate.before, candidate.state, skipped);
    });
    in_step = false;
    if (broken >= 0) note(finding_of(Found::ACTION, candidate, 1, broken), candidate.state);
}

bool is_in_model(const V* before, const V* state) {
    return is_inside(Candidate{before, state, 0, 0, false, false, 0, nullptr, 0});
}

bool satisfies_predicates(const V* before, const V* state, u64 place, u32 label, bool checks_state) {
    const Candidate candidate{before, state, place, label, false, false, 0, nullptr, 0};
    if (checks_state) check_state(candidate);
    if (before != nullptr) check_step(candidate);
    return findings.empty();
}

COLD static void note_fault(const Candidate& candidate, u8 phase, const Fault& fault) {
    depth = 0;
    unchanged_words = 0;
    in_step = false;
    Finding finding = finding_of(Found::EXAMINATION_FAULT, candidate, phase, 0);
    finding.fault = fault;
    note(finding, candidate.state);
}

template <class F>
static bool without_fault(const Candidate& candidate, u8 phase, F examine) {
    try {
        examine();
        return true;
    } catch (const Fault& fault) {
        note_fault(candidate, phase, fault);
        return false;
    }
}

// Fingerprints that this worker has met lately, which need not be looked for in large tables: it takes places in
// ascending order, so each has been found at an earlier place.
struct Recent {
    static constexpr u64 SIZE = 1 << 13;  // fits into the nearest cache but one
    u64 round;
    u64 known[SIZE];
    StateId ids[SIZE + 1];  // where the graph is recorded, as of the last batch; the last one belongs to no fingerprint

    void start(u64 of_search) {
        if (round == of_search) return;
        std::memset(known, 0, sizeof(known));
        round = of_search;
    }
    bool has(u64 fingerprint) const { return known[fingerprint % SIZE] == fingerprint; }
    void add(u64 fingerprint) { known[fingerprint % SIZE] = fingerprint; }
};

static __thread Recent recent;
static u64 round_of_search;  // places ascend in each

void note_known(u64 position, u64 fingerprint) {
    recent.add(fingerprint);
    if (is_recorded) recent.ids[fingerprint % Recent::SIZE] = id_at(position);
}

// States are looked up some at a time, so that the memory they lie in is fetched meanwhile.
struct Pending {
    V* befores;
    u64 size;
    Expanded states[BATCH];
    u32 checked[128];  // by a hash: the index of a recent successor whose step was checked
    u64 capacity;
    // Each of these has room for all successors.
    Candidate* candidates;
    StateId* ids;
    u32* recent_slots;  // where each was noted in `recent`, or Recent::SIZE
};

static __thread Pending pending;

// In place of the id of a successor that `recent` has: the step that noted it there may still be in this batch.
constexpr StateId AS_RECENT = ~StateId(0);

static bool is_same_state(const V* a, const V* b) {
    for (u32 i = 0; i < SPECIFICATION.words; i++)
        if (!same(a[i], b[i])) return false;
    return true;
}

// Fills in what identifies a state. A VIEW that depends on the level may tell a state from itself.
INLINED static void fingerprint_candidate(Candidate& candidate) {
    if (hashes_steps && candidate.before != nullptr) {
        candidate.fingerprint = successors.fingerprints[candidate.index];
    } else {
        bool is_view_of_more = SPECIFICATION.view != nullptr && SPECIFICATION.dependence != Dependence::STATE;
        candidate.is_known = candidate.before != nullptr && !is_view_of_more && is_same_state(candidate.before, candidate.state);
        if (candidate.is_known) {
            if (is_recorded) pending.ids[candidate.index] = id_at(parent_of_place(candidate.place));
            return;
        }
        if (SPECIFICATION.view != nullptr) {
            Known known = known_by_view(candidate.state);
            candidate.fingerprint = known.fingerprint;
            candidate.words = known.words;
        } else if (candidate.before == nullptr) {
            candidate.fingerprint = fingerprint(candidate.state);
        } else {
            candidate.fingerprint = fingerprint_of_symmetric_successor(candidate.before, candidate.state);
        }
    }
    if (LIKELY(identity == Identity::WORD)) {
        candidate.is_known = recent.has(candidate.fingerprint);
        recent.add(candidate.fingerprint);
        pending.ids[candidate.index] = AS_RECENT;
        pending.recent_slots[candidate.index] = candidate.fingerprint % Recent::SIZE;
    } else if (candidate.words == nullptr) {
        candidate.words = further_words_of(candidate.state);
    }
}

static void start_pending() {
    if (pending.befores == nullptr) pending.befores = static_cast<V*>(new_rows(nullptr, BATCH, SPECIFICATION.words * sizeof(V) + 1));
    if (pending.capacity >= successors.capacity) return;
    pending.candidates = static_cast<Candidate*>(new_rows(pending.candidates, successors.capacity, sizeof(Candidate)));
    pending.ids = static_cast<StateId*>(new_rows(pending.ids, successors.capacity, sizeof(StateId)));
    pending.recent_slots = static_cast<u32*>(new_rows(pending.recent_slots, successors.capacity, sizeof(u32)));
    pending.capacity = successors.capacity;
}

// Where the graph is recorded: what each successor of the batch has unless its examination says otherwise.
static void expect_ids() {
    const u64 count = successors.size;
    const bool passes_recent = only_new_states_count && !is_ordered();  // in `filter_recent`
    std::fill_n(pending.ids, count, passes_recent ? AS_RECENT : NO_ID);
    if (passes_recent)
        std::transform(successors.fingerprints, successors.fingerprints + count, pending.recent_slots,
                       [](u64 fingerprint) { return u32(fingerprint % Recent::SIZE); });
    else
        std::fill_n(pending.recent_slots, count, Recent::SIZE);
}

// Repeats with ids what `recent` did with the fingerprints of the batch, and records the steps.
static void record_pending() {
    StateId *ids = pending.ids, *recent_ids = recent.ids;
    const u32* slots = pending.recent_slots;
    for (u64 i = 0, end = successors.size; i < end; i++) {
        StateId id = ids[i], known = recent_ids[slots[i]];
        recent_ids[slots[i]] = ids[i] = id & (known | -StateId(id != AS_RECENT));
    }
    for (u64 i = 0; i < pending.size; i++) {
        const Expanded& from = pending.states[i];
        const V* states = successors.states + from.first * SPECIFICATION.words;
        record_steps(from.position, from.end - from.first, ids + from.first, successors.labels + from.first, states);
    }
}

INLINED static Candidate candidate_at(const Expanded& from, u64 i) {
    u64 place = place_of_state(from.position, from.ordinal + i - from.first);
    const V* state = successors.states + i * SPECIFICATION.words;
    return Candidate{from.before, state, place, successors.labels[i], false, false, 0, nullptr, i};
}

// Tests the constraints, unless only new states need that, and identifies the state. Returns false after a fault.
INLINED static bool identify_one(const Expanded& from, u64 i, Candidate& candidate) {
    candidate = candidate_at(from, i);
    try {
        if (only_new_states_count || is_inside(candidate)) {
            if (spares_outsiders && !only_new_states_count) intern_waiting(candidate.state);
            fingerprint_candidate(candidate);
            candidate.is_inside = true;
        }
    } catch (const Fault& fault) {
        note_fault(candidate, 0, fault);
        return false;
    }
    return true;
}

// The same as `identify` where nothing is left to evaluate. No branch depends on a fingerprint.
static Candidate* filter_recent(const Expanded& from, Candidate* end) {
    const Successors all = successors;
    u64 place = place_of_state(from.position, from.ordinal), words = SPECIFICATION.words;
    for (u64 i = from.first; i < from.end; i++, place++) {
        u64 fingerprint = all.fingerprints[i];
        *end = Candidate{from.before, all.states + i * words, place, all.labels[i], true, false, fingerprint, nullptr, i};
        end += !recent.has(fingerprint);
        recent.add(fingerprint);
    }
    return end;
}

// Many actions find the same successor for several of their choices. A pure action property says the same each time.
static bool repeats_step(const Candidate& candidate) {
    if (!SPECIFICATION.has_pure_predicates || SPECIFICATION.counts_all) return false;
    u64 hash = 0;
    for (u32 i = 0; i < SPECIFICATION.words; i++) hash = (hash ^ u64(candidate.state[i])) * 0x9e3779b97f4a7c15u;
    u32& noted = pending.checked[hash >> 57];
    u64 distance = candidate.index - std::exchange(noted, u32(candidate.index));
    bool is_of_same_state = distance - 1 < ordinal_of_place(candidate.place);
    return is_of_same_state && is_same_state(candidate.state - distance * SPECIFICATION.words, candidate.state);
}

INLINED static void examine_step(const Candidate& candidate) {
    if (has_any(STEPS) && candidate.before != nullptr && !repeats_step(candidate))
        without_fault(candidate, 1, [&] { check_step(candidate); });
}

// Checks the steps, and appends the successors that need further work, up to the first fault. Returns the new end.
static Candidate* identify(const Expanded from, Candidate* end) {
    if (only_new_states_count && from.before != nullptr) {
        if (has_any(STEPS))
            for (u64 i = from.first; i < from.end; i++) examine_step(candidate_at(from, i));
        return filter_recent(from, end);
    }
    expect_successors();
    for (u64 i = from.first; i < from.end && identify_one(from, i, *end); i++) {
        examine_step(*end);
        end += !end->is_known;
    }
    return end;
}

// Drops the candidates that a table has. Returns the new end.
template <class Prefetch, class Find>
INLINED static Candidate* look_up(Candidate* first, Candidate* end, Prefetch prefetch, Find find) {
    for (Candidate* candidate = first; candidate != end; candidate++)
        if (candidate->is_inside) prefetch(candidate->fingerprint);
    Candidate* kept = first;
    for (Candidate* candidate = first; candidate != end; candidate++) {
        StateId id = candidate->is_inside ? find(Known{candidate->fingerprint, candidate->words}, candidate->place) : NO_ID;
        pending.ids[candidate->index] = id;
        if (id == NO_ID) *kept++ = *candidate;
    }
    return kept;
}

// Whether a state that is found in two places of a level is looked at in one of them: it is the same state.
static bool is_examined_once() {
    return !keeps_going && SPECIFICATION.view == nullptr && SPECIFICATION.permutation_count <= 1;
}

static Novelty novelty_of(const Candidate& candidate) {
    if (!candidate.is_inside) return Novelty::NEW;
    Origin origin{candidate.place, candidate.label, NO_ID};
    Novelty novelty = add_state(Known{candidate.fingerprint, candidate.words}, origin, candidate.state);
    pending.ids[candidate.index] = origin.id;
    return novelty;
}

static void examine(Candidate& candidate) {
    if (only_new_states_count) {
        if (!spares_outsiders) intern_waiting(candidate.state);
        candidate.is_inside = false;  // for the finding, if there is a fault
        if (!without_fault(candidate, 0, [&] { candidate.is_inside = holds_constraints(candidate); })) return;
        if (spares_outsiders && candidate.is_inside) intern_waiting(candidate.state);
    }
    Novelty novelty = novelty_of(candidate);
    if (is_ordered()) in_order.held = novelty == Novelty::NEW && candidate.is_inside && candidate.before != nullptr;
    if (novelty == Novelty::NEW || (novelty == Novelty::EARLIER && !is_examined_once()))
        without_fault(candidate, 0, [&] { check_state(candidate); });
}

// Each stage fetches the memory of all candidates before it reads any. Most duplicates are in the same level.
FLATTENED static Candidate* drop_known(Candidate* first, Candidate* end) {
    end = look_up(first, end, [](u64 hash) { prefetch_in_level(hash); },
                  [](const Known& known, u64 place) { return found_before(known, place); });
    return look_up(first, end, [](u64 hash) { prefetch_in_earlier_levels(hash); },
                   [](const Known& known, u64) { return of_earlier_level(known); });
}

static void examine_all(Candidate* first, Candidate* end) {
    end = drop_known(first, end);
    if (interns_new_states_only && !spares_outsiders)
        for (Candidate* candidate = first; candidate != end; candidate++) for_waiting(candidate->state, prefetch_interned);
    for (Candidate* candidate = first; candidate != end; candidate++) examine(*candidate);
}

V* room_for_pending() {
    start_pending();
    return pending.befores + pending.size * SPECIFICATION.words;
}

void add_pending(const Expanded& expanded) { pending.states[pending.size++] = expanded; }
u64 pending_count() { return pending.size; }

// Each state is done with before the next is looked at.
static void examine_in_order(const Expanded& from) {
    expect_successors();
    in_order.noted = 0;
    for (u64 i = from.first; i < from.end && in_order.noted == 0; i++) {
        in_order.generated++;
        in_order.state = successors.states + i * SPECIFICATION.words;
        in_order.label = successors.labels[i];
        Candidate* candidate = pending.candidates;
        if (identify_one(from, i, *candidate)) {
            if (!candidate->is_known) examine_all(candidate, candidate + 1);
            if (in_order.noted == 0) examine_step(*candidate);
        }
        in_order.state = nullptr;
        in_order.held = 0;
    }
}

void examine_pending() {
    start_pending();
    bool are_steps = pending.size != 0 && pending.states[0].before != nullptr;
    if (hashes_steps && are_steps) finish_fingerprints();
    if (is_recorded && are_steps) expect_ids();
    is_examining = true;
    if (is_ordered()) {
        for (u64 i = 0; i < pending.size; i++) examine_in_order(pending.states[i]);
    } else {
        Candidate* end = pending.candidates;
        for (u64 i = 0; i < pending.size; i++) end = identify(pending.states[i], end);
        examine_all(pending.candidates, end);
    }
    is_examining = false;
    if (is_recorded && are_steps) record_pending();
    pending.size = successors.size = 0;
    stop_waiting();
    judge_outsiders();
}

// --- rounds ----------------------------------------------------------------------------------------------------------

void start_examining() {
    hashes_steps = SPECIFICATION.view == nullptr && SPECIFICATION.permutation_count <= 1;
    bool tests_each_step = has_any(STEP_CONSTRAINTS) || SPECIFICATION.counts_all ||
                           (has_any(CONSTRAINTS) && (keeps_going || !SPECIFICATION.has_pure_predicates));
    only_new_states_count = hashes_steps && identity == Identity::WORD && !tests_each_step;
    interns_new_states_only = only_new_states_count && !has_any(STEPS);
    may_spare_outsiders = !tests_each_step && !has_any(STEPS) && !keeps_images && (only_new_states_count || !hashes_steps);
}

void start_round() {
    stop_position = findings.empty() ? ~u64(0) : parent_of_place(findings[0].place);
    round_of_search++;
}

void join_round() { recent.start(round_of_search); }

static bool is_before(const Finding& a, const Finding& b) {
    return a.place != b.place ? a.place < b.place : a.phase < b.phase;
}

// Whether a predicate fails that was not violated before: which are is known now.
static bool fails_again(const Finding& finding, bool is_initial) {
    const V* before = is_initial ? nullptr : state_at(parent_of_place(finding.place));
    Candidate candidate{before, finding.state, finding.place, finding.label, false, false, 0, nullptr, 0};
    is_examining = true;
    try {
        if (finding.phase == 1) {
            check_step(candidate);
        } else {
            if (is_inside(candidate) && SPECIFICATION.view != nullptr) known_by_view(candidate.state);
            check_state(candidate);
        }
        is_examining = false;
        return false;
    } catch (const Fault&) {
        depth = 0;
        unchanged_words = 0;
        is_examining = in_step = false;
        return true;
    }
}

static bool stands(const Finding& finding, bool is_initial) {
    if (finding.is_stored && !is_found_at(finding.fingerprint, finding.place)) return false;
    if (!keeps_going || finding.what != Found::EXAMINATION_FAULT || is_ordered()) return true;
    return fails_again(finding, is_initial);
}

// What is wrong with a state is so where the state counts, which may have been found there after it was looked at.
static void move_findings() {
    for (Finding& finding : findings)
        if (finding.is_stored) finding.place = place_found(finding.fingerprint, further_words_of(finding.state));
}

Finding first_finding(bool is_initial) {
    if (is_examined_once()) move_findings();
    std::sort(findings.begin(), findings.end(), is_before);
    while (!findings.empty() && !stands(findings[0], is_initial))
        findings.erase(findings.begin());
    return findings.empty() ? NOTHING_FOUND : findings[0];
}
