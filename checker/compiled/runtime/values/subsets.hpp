// Enumerates the subsets of a set in TLC's order, and prunes loops over SUBSET S by the leading conditions of their
// body.
#pragma once

#include "sets.hpp"

// Enumerates subsets of `base` by size, then lexicographically. `fixed` lists the positions of the elements that every
// subset must have, and `free` lists the positions of the optional elements. `chosen` says which optional elements are
// in the current subset. The subsets come in the same relative order as in `SUBSET base`, because elements that two
// subsets share do not affect how they compare.
struct SubsetElements : Generator {
    Object* base;
    u32* free;
    u32* fixed;
    u32* chosen;  // the optional elements in the current subset, as indices into `free`
    u64 free_count, fixed_count;
    u64 size, most;  // the current and the maximum number of chosen elements
    bool is_started;

    V element() const;
    bool advance();
};

SubsetElements* subset_elements(V base, i64 least, i64 most);  // Enumerate the subsets with `least` to `most` elements.

// A per-worker cache of the subsets of a constant set.
struct KnownSubsets {
    V* made;  // each subset, indexed by the bit mask of its elements; 0 if it is not built yet
    bool is_checked, is_one_kind;
};

// A loop over those subsets s of a set that satisfy a list of conditions, such as `s \subseteq T` or `x \in s`.
//
// Generated code adds a condition only if some subset satisfies the earlier ones. A condition's operand (T or x) must
// not depend on s. If a condition could raise an error for some subset, the loop falls back to testing every subset.
//
// The parameter `marks` points to a condition's two coverage counters, for TRUE and FALSE.
struct Subsets : Generator {
    explicit Subsets(V base, KnownSubsets* known = nullptr);

    // Each of these methods adds a condition on the subsets, and returns true if some subset satisfies all conditions.
    bool within(V superset, u64* marks = nullptr) { return add_condition(WITHIN, superset, marks); }
    bool containing(V part, u64* marks = nullptr) { return add_condition(CONTAINING, part, marks); }
    bool having(V element, u64* marks = nullptr) { return add_condition(HAVING, element, marks); }
    bool nonempty(u64* marks = nullptr) { return add_condition(NONEMPTY, UNSET, marks); }

    static constexpr u32 MAX_CONDITIONS = 8;
    enum ConditionKind : u8 { WITHIN, CONTAINING, HAVING, NONEMPTY };
    enum Place : u8 { FREE, FIXED, OUT };

    struct Condition {
        ConditionKind kind;
        V operand;
        u64* marks;
    };

    V base;
    SubsetElements* elements;
    KnownSubsets* known;
    u8* places;  // for each element of `base`: is it optional, required or excluded?
    u64 free_count, fixed_count;
    bool has_empty, is_over, is_begun;
    bool is_tested;  // true if the conditions cannot prune the enumeration, so that every subset is tested
    V tested;        // the next subset that satisfies all conditions, or UNSET if none is known yet
    Condition conditions[MAX_CONDITIONS];
    u32 count;

    bool add_condition(ConditionKind kind, V operand, u64* marks);
    bool try_prune(const Condition& condition);
    bool keep_within(V superset);
    bool keep_containing(V part);
    bool keep_having(V element);
    bool are_all_comparable();
    double left() const;
    void begin();
    bool satisfies(V subset) const;
    bool seek(V& subset);
    V element();
    bool advance(V& subset);
};
