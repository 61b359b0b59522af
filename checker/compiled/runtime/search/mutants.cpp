// Compares the steps of mutants with those of the original specification. mutation/probe.py describes the method and
// the file, and does the same for the interpreter.
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <vector>

#include "search.hpp"
#include "violations.hpp"

u32 mutant_focus;
bool probes_mutants;

namespace probing {

enum Flag : u32 { DIFFERS = 1, NEEDS_SEARCH = 2, DEADLOCKS = 4, LEAVES_MODEL = 8 };

struct Header {
    u32 has_started, current, count;
};

struct Entry {
    u32 number, focus, flags;
};

static Header* shared_file;

static bool open_file() {
    const char* path = std::getenv("COMITIA_MUTANT_PROBE");
    if (path == nullptr || is_ordered()) return false;
    int file = open(path, O_RDWR);
    void* mapped = mmap(nullptr, lseek(file, 0, SEEK_END), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (mapped == MAP_FAILED) exit_with_fault(Fault{FaultKind::DISK, "cannot map the file of mutants"});
    shared_file = static_cast<Header*>(mapped);
    shared_file->has_started = 1;
    return probes_mutants = true;
}

// Values are interned, so equal states have equal words.
static int compare(const V* a, const V* b) { return std::memcmp(a, b, SPECIFICATION.words * sizeof(V)); }
static bool precedes(const V* a, const V* b) { return compare(a, b) < 0; }

// The successors of a state under one mutant. Their last word, which selects the mutant, is that of the original.
struct Steps {
    std::vector<V> source, words;
    std::vector<const V*> rows;

    void find(const V* state, u32 number, u32 focus) {
        const u32 size = SPECIFICATION.words;
        source.assign(state, state + size);
        source.back() = integer(number);
        mutant_focus = focus;
        enumerate(source.data());
        words.assign(successors.states, successors.states + successors.size * size);
        for (u64 at = size - 1; at < words.size(); at += size) words[at] = state[size - 1];
        rows.clear();
    }

    const std::vector<const V*>& sorted() {
        if (!rows.empty()) return rows;
        for (u64 at = 0; at < words.size(); at += SPECIFICATION.words) rows.push_back(&words[at]);
        std::sort(rows.begin(), rows.end(), precedes);
        return rows;
    }

    bool has(const V* state) {
        sorted();
        return std::binary_search(rows.begin(), rows.end(), state, precedes);
    }
};

static Steps original, mutated, all_original, all_mutated;
static bool has_all_original;

// Test whether a step satisfies the constraints or, with `or_violates`, violates a property.
static bool matters(const V* state, const V* next, bool or_violates) {
    const Specification& spec = SPECIFICATION;
    is_checking_successor = true;
    bool is_inside = spec.constraints(next, skipped_predicates(CONSTRAINTS, 0)) < 0;
    bool violates = or_violates && spec.invariants(next, skipped_predicates(INVARIANTS, 0)) >= 0;
    in_step = true;
    is_inside = is_inside && spec.step_constraints(state, next, skipped_predicates(STEP_CONSTRAINTS, 0)) < 0;
    violates = violates || (or_violates && spec.steps(state, next, skipped_predicates(STEPS, 0)) >= 0);
    is_checking_successor = in_step = false;
    return is_inside || violates;
}

static u32 flags_in(const V* state, const Entry& entry) {
    mutated.find(state, entry.number, entry.focus);
    if (mutated.words == original.words) return 0;
    if (!has_all_original) all_original.find(state, 0, 0);
    has_all_original = true;
    u32 flags = mutated.words.empty() && original.words.size() == all_original.words.size() ? u32(DEADLOCKS) : 0;
    for (const V* next : mutated.sorted()) {
        if (compare(next, state) == 0 || all_original.has(next)) continue;
        if (matters(state, next, true)) return DIFFERS | NEEDS_SEARCH;
        flags |= LEAVES_MODEL;
    }
    if (entry.flags & DIFFERS) return flags;
    bool has_all_mutated = false;
    for (const V* next : original.sorted()) {
        if (compare(next, state) == 0 || mutated.has(next) || !matters(state, next, false)) continue;
        if (!has_all_mutated) all_mutated.find(state, entry.number, 0);
        has_all_mutated = true;
        if (!all_mutated.has(next)) return flags | DIFFERS;
    }
    return flags;
}

static void probe(const V* state) {
    static Successors buffer;
    std::swap(successors, buffer);
    has_all_original = false;
    u32 focus = 0;
    bool is_needed = false;
    Entry* entries = reinterpret_cast<Entry*>(shared_file + 1);
    for (Entry* entry = entries; entry != entries + shared_file->count; entry++) {
        if (entry->flags & NEEDS_SEARCH) continue;
        is_needed = true;
        shared_file->current = entry->number;
        try {
            if (focus != entry->focus) original.find(state, 0, entry->focus);
            focus = entry->focus;
            entry->flags |= flags_in(state, *entry);
        } catch (const Fault&) {
            is_checking_successor = in_step = false;
            entry->flags |= NEEDS_SEARCH;  // the mutant's own search reports the error
        }
    }
    shared_file->current = mutant_focus = 0;
    if (!is_needed) _exit(0);
    std::swap(successors, buffer);
}

}  // namespace probing

V selected_mutant() {
    static const bool is_probe = probing::open_file();
    const char* number = std::getenv("COMITIA_MUTANT");
    return integer(is_probe || number == nullptr ? 0 : std::atoi(number));
}

void probe_mutants(const V* state) { probing::probe(state); }
