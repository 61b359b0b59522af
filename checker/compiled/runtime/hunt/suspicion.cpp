// Evaluates the signs of harm along a walk; suspicion.hpp has the idea.
#include "suspicion.hpp"

#include <algorithm>
#include <string>

#include "../search/single_state.hpp"

// The predicates that have one role.
struct RoleMembers {
    std::vector<u8> skipped[STEPS + 1];  // by kind
    bool exist = false;
};

struct Probe {
    PredicateKind kind;
    std::vector<u8> skipped;  // all other predicates of that kind
    bool is_met = false;      // changes only between rounds
};

static std::vector<Probe> probes;

static RoleMembers& members_of(Role role) {
    static RoleMembers checked, original, lemmas;
    return role == Role::CHECKED ? checked : role == Role::ORIGINAL ? original : lemmas;
}

void assign_roles(const char* letters) {
    for (PredicateKind kind : {INVARIANTS, INITIAL, STEPS})
        for (u32 i = 0; i < SPECIFICATION.predicate_counts[kind]; i++) {
            const Role assigned = *letters == 0 ? Role::CHECKED : Role(*letters++);
            if (assigned == Role::PROBE) {
                probes.push_back({kind, std::vector<u8>(SPECIFICATION.predicate_counts[kind], true)});
                probes.back().skipped[i] = false;
            } else {
                members_of(assigned).exist = true;
            }
            for (Role role : {Role::CHECKED, Role::ORIGINAL, Role::LEMMA})
                members_of(role).skipped[kind].push_back(role != assigned);
        }
}

const u8* skipped_unless(Role role, PredicateKind kind) { return members_of(role).skipped[kind].data(); }

// Test the predicates of a role on a step, or on an initial state if `before` is null. An error is thrown.
static bool role_holds(Role role, const V* before, const V* state) {
    if (!members_of(role).exist) return true;
    reset(arena);
    CheckingScope checking;
    for (PredicateKind kind : {INVARIANTS, before == nullptr ? INITIAL : STEPS})
        if (first_false(kind, before, state, skipped_unless(role, kind)) >= 0) return false;
    return true;
}

static bool breaks_lemma(const V* before, const V* state) {
    try {
        return !role_holds(Role::LEMMA, before, state);
    } catch (const Fault&) {
        return true;  // a lemma without a value does not hold
    }
}

// Test whether the step to state i is new, and note that in `signs`. If the original has no value, it may be new.
static bool leaves_original(const Trail& walk, u32 i, Signs& signs) {
    try {
        if (role_holds(Role::ORIGINAL, i == 0 ? nullptr : walk.state(i - 1), walk.state(i))) return false;
        signs.new_step = i;
    } catch (const Fault& fault) {
        signs.failure = fault.what;
    }
    return true;
}

// Test whether a probe is FALSE on a new step. An error shows nothing, so the edit may be reported as not tested.
static bool meets(const Probe& probe, const V* before, const V* state) {
    if (probe.kind != (before == nullptr ? INITIAL : STEPS)) return false;
    try {
        {
            reset(arena);
            CheckingScope checking;
            if (first_false(probe.kind, before, state, probe.skipped.data()) < 0) return false;
        }
        return !role_holds(Role::ORIGINAL, before, state);
    } catch (const Fault&) {
        return false;
    }
}

static void try_probes(const V* before, const V* state, std::vector<u32>& met) {
    for (u32 i = 0; i < probes.size(); i++) {
        const bool is_known = probes[i].is_met || std::find(met.begin(), met.end(), i) != met.end();
        if (!is_known && meets(probes[i], before, state)) met.push_back(i);
    }
}

// Return the place of the first model value whose entry in a function changes in the step to state i, or NO_STATE.
static u32 actor_of(const Trail& walk, u32 i) {
    for (u32 variable = 0; variable < SPECIFICATION.variables; variable++) {
        if (!walk.changes(i, variable)) continue;
        const u32 start = SPECIFICATION.starts[variable];
        const V before = value_of_component(variable, walk.state(i - 1) + start);
        const V after = value_of_component(variable, walk.state(i) + start);
        if (!is_kind(before, FUNCTION) || !is_kind(after, FUNCTION)) continue;
        const Object* old = object_of(before);
        const Object* now = object_of(after);
        for (u32 k = 0; old->domain == now->domain && k < old->size; k++) {
            const V key = old->domain->keys[k];
            if (tag_of(key) == MODEL && !is_alike(old->items()[k], now->items()[k])) return place_of(key);
        }
    }
    return NO_STATE;
}

Signs signs_in(const Trail& walk, u64 level, Suspicion at_start, u32 actor) {
    Signs signs{actor, std::vector<Suspicion>(walk.size(), at_start)};
    if (walk.has_failed() || !(members_of(Role::ORIGINAL).exist || members_of(Role::LEMMA).exist)) return signs;

    Suspicion suspicion = at_start;
    for (u32 i = level == 1 ? 0 : 1; i < walk.size(); i++) {
        level_of_state = level + i - 1;
        if (suspicion < AFTER_NEW_STEP && leaves_original(walk, i, signs)) suspicion = AFTER_NEW_STEP;
        if (suspicion < AFTER_BROKEN_LEMMA && breaks_lemma(i == 0 ? nullptr : walk.state(i - 1), walk.state(i)))
            suspicion = AFTER_BROKEN_LEMMA;
        if (suspicion != NO_SIGN) try_probes(i == 0 ? nullptr : walk.state(i - 1), walk.state(i), signs.met_probes);
        if (i > 0 && suspicion != NO_SIGN && signs.suspicions[i - 1] == NO_SIGN) signs.actor = actor_of(walk, i);
        signs.suspicions[i] = suspicion;
    }
    return signs;
}

void SignSummary::add(const Signs& signs, const Trail& walk, u64 level) {
    if (failure == nullptr) failure = signs.failure;
    for (u32 i : signs.met_probes) probes[i].is_met = true;
    has_broken_lemma |= signs.suspicions.back() == AFTER_BROKEN_LEMMA;
    if (signs.new_step == NO_STATE || (new_step_level != 0 && new_step_level <= level + signs.new_step)) return;

    new_step_level = level + signs.new_step;
    new_step = {};
    if (signs.new_step > 0) new_step.add(0, walk.state(signs.new_step - 1));
    new_step.add(0, walk.state(signs.new_step));
}

void SignSummary::write(Text& text) const {
    if (new_step_level == 0 && failure == nullptr && !has_broken_lemma) return;
    text.add(",\"signs\":{\"states\":[");
    for (u64 i = 0; i < new_step.size(); i++) write_step(text, 0, new_step.state(i));
    text.add("]");
    std::string met;
    for (const Probe& probe : probes) met += probe.is_met ? '1' : '0';
    add_string_field(text, "probes", met.c_str());
    add_number_field(text, "level", new_step_level);
    add_string_field(text, "failure", failure == nullptr ? "" : failure);
    add_number_field(text, "has_broken_lemma", has_broken_lemma);
    text.add("}");
}
