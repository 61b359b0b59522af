// The interface that generated code implements: the functions and tables of one specification, and its coverage counters.
#pragma once

#include "layouts.hpp"

enum PredicateKind : u8 { INVARIANTS, INITIAL, STEPS, CONSTRAINTS, STEP_CONSTRAINTS, PREDICATE_KINDS };

// What evaluations depend on: the state alone, its level too, or what was evaluated before. In the last case one worker
// takes states in the order of the interpreter, and nothing is evaluated twice.
enum class Dependence : u8 { STATE, LEVEL, ORDER };

// A specification: functions of a state (an array of its components, in the order of the variables, most of which are a
// word, and some a few), of a step (two states). Predicates give the index of the first that is FALSE, or -1;
// those that are skipped, by index, are not evaluated.
struct Specification {
    u32 variables;
    const u32* starts;  // the first word of each variable's component, then how many there are
    u32 words;
    const Layout* const* layouts;  // of each variable's components, null where they are values
    u32 labels;
    const Name* names;
    u64 name_count;
    const char* types;      // of model values, by place
    const char* constants;  // encoded: see text.hpp
    u64 constant_count;
    V* constant_values;     // decoded before anything else
    void (*start)();        // makes what depends on constants
    void (*init)();
    void (*next)(const V* state);
    int (*invariants)(const V* state, const u8* skipped);
    int (*initial)(const V* state, const u8* skipped);
    int (*constraints)(const V* state, const u8* skipped);
    int (*steps)(const V* state, const V* following, const u8* skipped);
    int (*step_constraints)(const V* state, const V* following, const u8* skipped);
    u32 predicate_counts[PREDICATE_KINDS];
    V (*view)(const V* state);  // null where there is none
    const u8* viewed;           // by variable: whether the view has it; null unless the view is a tuple of variables
    const u32* permutations;    // of places, one row after another, the identity first
    u32 permutation_count;
    u32 permuted_places;        // the length of a row
    u32 points;  // of coverage
    bool counts_all;  // whether each evaluation is counted, so that none may be spared or repeated
    bool (*const* state_tests)(const V* state, u32 number);  // what is asked about the behaviour graph: see graph.hpp
    bool (*const* step_tests)(const V* state, const V* following, u32 number);
    bool has_pure_predicates;  // whether invariants, action properties and constraints read only states, and print nothing
    Dependence dependence;
    const u32* comparison_order;  // the variables in the order in which TLC compares the images of a state
};

extern const Specification SPECIFICATION;
inline bool is_ordered() { return SPECIFICATION.dependence == Dependence::ORDER; }

// --- coverage --------------------------------------------------------------------------------------------------------

constexpr u32 NO_HIT = ~u32(0);
extern __thread u64 hits[];  // two for each point: how often, or whether at all, it was TRUE, and FALSE

// A test that is counted.
inline bool counted(u32 point, bool holds) {
    hits[2 * point + !holds]++;
    return holds;
}
