// Parallel random simulation.
//
// A behaviour's random choices depend only on the seed and the behaviour's number. Workers simulate the behaviours in
// batches, called rounds. The lowest-numbered behaviour with a violation or error is reported, and the statistics cover
// the behaviours up to it.
//
// Interned values are never freed. If they take too much memory, the simulation ends between two rounds, and the parent
// Python process continues it in a new process.
#include "simulation.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <utility>
#include <vector>

#include "../values/closures.hpp"
#include "../values/locks.hpp"
#include "../values/numbering.hpp"
#include "answer.hpp"
#include "host_callbacks.hpp"
#include "output.hpp"
#include "run.hpp"
#include "violations.hpp"

static u64 behaviours_of_round() { return is_ordered() ? 1 : 256; }
constexpr u64 MAX_BYTES = u64(1) << 30;  // the limit on permanent memory per worker

// The SplitMix64 random number generator (Steele, Lea & Flood), identical to the interpreter's.
struct SplitMix64 {
    u64 state;

    SplitMix64(u64 seed, u64 behaviour) : state(seed) {
        state = next() + behaviour;
        state = next();
    }
    u64 below(u64 bound) { return u64((unsigned __int128)next() * bound >> 64); }
    u64 next() {
        state += 0x9e3779b97f4a7c15u;
        u64 mixed = state;
        mixed = (mixed ^ (mixed >> 30)) * 0xbf58476d1ce4e5b9u;
        mixed = (mixed ^ (mixed >> 27)) * 0x94d049bb133111ebu;
        return mixed ^ (mixed >> 31);
    }
};

struct Visit {
    // The state's index among its parent's successors; if evaluation order matters, the action label instead.
    u64 ordinal;
    std::vector<V> state;
};

struct Behaviour {
    u64 generated;
    u64 length;
    Found found;
    int index;
    Fault fault;
    std::vector<Visit> path;  // the behaviour's states, kept only if it ends in a violation or error
    std::string output;
};

static u64 first_behaviour, behaviour_count, most_steps, seed;
static std::vector<Visit> initial_states;
static std::vector<Behaviour> behaviours;  // the batch of behaviours that the workers are simulating
static u64 round_start, next_in_round, stop_in_round;
static u64 kept_bytes;
static Barrier barrier_of_rounds;

// --- one state -------------------------------------------------------------------------------------------------------

static std::vector<V> copy_of(const V* state) { return std::vector<V>(state, state + SPECIFICATION.words); }

static const V* found_state(u64 ordinal) { return successors.states + ordinal * SPECIFICATION.words; }

static Visit visit_of(u64 ordinal) {
    return Visit{is_ordered() ? successors.labels[ordinal] : ordinal, copy_of(found_state(ordinal))};
}

struct Verdict {
    Found found;
    int index;
};

// Check a successor, or an initial state if `before` is null, and return the first violated predicate.
static Verdict examine(const V* before, const V* state, bool& is_inside) {
    is_inside = SPECIFICATION.constraints(state, skipped_predicates(CONSTRAINTS, 0)) < 0;
    if (is_inside && before != nullptr) {
        in_step = true;
        is_inside = SPECIFICATION.step_constraints(before, state, skipped_predicates(STEP_CONSTRAINTS, 0)) < 0;
        in_step = false;
    }
    int broken = SPECIFICATION.invariants(state, skipped_predicates(INVARIANTS, 0));
    if (broken >= 0) return {Found::INVARIANT, broken};
    if (before == nullptr) {
        broken = SPECIFICATION.initial(state, skipped_predicates(INITIAL, 0));
        return {broken >= 0 ? Found::INITIAL : Found::NONE, broken};
    }
    in_step = true;
    broken = SPECIFICATION.steps(before, state, skipped_predicates(STEPS, 0));
    in_step = false;
    return {broken >= 0 ? Found::ACTION : Found::NONE, broken};
}

// End a behaviour with a violation or error. If `has_state` is true, first append successor number `ordinal` of the
// current state to the behaviour.
static void end_with(Behaviour& behaviour, Verdict verdict, const Fault& fault, u64 ordinal, bool has_state) {
    behaviour.found = verdict.found;
    behaviour.index = verdict.index;
    behaviour.fault = fault;
    if (has_state) behaviour.path.push_back(visit_of(ordinal));
}

static u64 current_ordinal;  // the index of the successor being checked; set only if evaluation order matters

// A scope guard that marks this worker as checking the predicates of a successor (`is_checking_successor`).
struct CheckingScope {
    explicit CheckingScope(u64 ordinal) {
        is_checking_successor = true;
        if (is_ordered()) current_ordinal = ordinal;
    }
    ~CheckingScope() { is_checking_successor = in_step = false; }
};

// Generate and check all successors of a state. Return true if there is no violation or error. `inside` receives the
// indices of the successors that satisfy the constraints.
static bool check_found(Behaviour& behaviour, const V* before, std::vector<u64>& inside) {
    Fault met{FaultKind::EVALUATION, nullptr};
    level_of_state = behaviour.path.size();
    if (probes_mutants && before != nullptr) probe_mutants(before);
    try {
        enumerate(before);
    } catch (const Fault& fault) {
        met = fault;
    }
    u64 size = successors.size;
    for (u64 i = 0; i < size; i++) {
        behaviour.generated++;
        if (before != nullptr) behaviour.length = std::max<u64>(behaviour.length, behaviour.path.size() + 1);
        try {
            bool is_inside;
            CheckingScope checking(i);
            Verdict verdict = examine(before, found_state(i), is_inside);
            if (is_inside) inside.push_back(i);
            if (verdict.found == Found::NONE) continue;
            end_with(behaviour, verdict, Fault{FaultKind::EVALUATION, ""}, i, true);
        } catch (const Fault& fault) {
            end_with(behaviour, {Found::EXAMINATION_FAULT, 0}, fault, i, true);
        }
        return false;
    }
    if (met.what != nullptr)
        end_with(behaviour, {Found::ENUMERATION_FAULT, 0}, met, 0, false);
    else if (before != nullptr && size == 0 && options.check_deadlock)
        end_with(behaviour, {Found::DEADLOCK, 0}, Fault{FaultKind::EVALUATION, ""}, 0, false);
    return behaviour.found == Found::NONE;
}

// --- one behaviour ---------------------------------------------------------------------------------------------------

// Choose an action uniformly at random, and then one of its successors. For the draw, the actions are listed in the
// order in which they generated their first successor.
static u64 draw_successor(SplitMix64& generator, const std::vector<u64>& inside) {
    std::vector<u32> labels;
    for (u64 ordinal : inside) {
        u32 label = successors.labels[ordinal];
        if (std::find(labels.begin(), labels.end(), label) == labels.end()) labels.push_back(label);
    }
    u32 label = labels[generator.below(labels.size())];
    std::vector<u64> of_label;
    for (u64 ordinal : inside)
        if (successors.labels[ordinal] == label) of_label.push_back(ordinal);
    return of_label[generator.below(of_label.size())];
}

static Behaviour nothing_yet() {
    return Behaviour{0, 0, Found::NONE, 0, Fault{FaultKind::EVALUATION, ""}, {}, {}};
}

// The behaviour being simulated; used only if evaluation order matters (`is_ordered`).
static Behaviour* current_behaviour;

static Behaviour simulate(u64 number) {
    Behaviour behaviour = nothing_yet();
    if (is_ordered()) current_behaviour = &behaviour;
    SplitMix64 generator(seed, number);
    behaviour.length = 1;
    behaviour.path.push_back(initial_states[generator.below(initial_states.size())]);
    std::vector<u64> inside;
    for (u64 step = 0; step < most_steps; step++) {
        std::vector<V> before = behaviour.path.back().state;
        inside.clear();
        if (!check_found(behaviour, before.data(), inside)) return behaviour;
        if (inside.empty()) break;
        u64 ordinal = draw_successor(generator, inside);
        behaviour.path.push_back(visit_of(ordinal));
    }
    behaviour.path.clear();
    return behaviour;
}

// Check the initial states, and collect the distinct ones that satisfy the constraints.
static Behaviour find_initial_states() {
    Behaviour behaviour = nothing_yet();
    if (is_ordered()) current_behaviour = &behaviour;
    std::vector<u64> inside;
    check_found(behaviour, nullptr, inside);
    behaviour.output = take_output();
    Numbering known(SPECIFICATION.words);
    for (u64 ordinal : inside)
        if (known.number(reinterpret_cast<const u64*>(found_state(ordinal))) == initial_states.size())
            initial_states.push_back(visit_of(ordinal));
    return behaviour;
}

// --- rounds ----------------------------------------------------------------------------------------------------------

static void simulate_next() {
    u64 index;
    while ((index = __atomic_fetch_add(&next_in_round, 1, __ATOMIC_RELAXED)) < behaviours.size()) {
        if (index > __atomic_load_n(&stop_in_round, __ATOMIC_RELAXED)) break;
        behaviours[index] = simulate(round_start + index);
        behaviours[index].output = take_output();
        if (behaviours[index].found == Found::NONE) continue;
        u64 stop = __atomic_load_n(&stop_in_round, __ATOMIC_RELAXED);
        while (index < stop &&
               !__atomic_compare_exchange_n(&stop_in_round, &stop, index, false, __ATOMIC_RELAXED, __ATOMIC_RELAXED)) {
        }
    }
    __atomic_fetch_add(&kept_bytes, permanent.reserved, __ATOMIC_RELAXED);
    merge_hits();
}

static void* simulation_helper(void*) {
    for (;;) {
        barrier_of_rounds.wait(options.workers);
        simulate_next();
        barrier_of_rounds.wait(options.workers);
    }
}

static void simulate_round() {
    u64 left = first_behaviour + behaviour_count - round_start;
    behaviours.assign(std::min(behaviours_of_round(), left), nothing_yet());
    next_in_round = kept_bytes = 0;
    stop_in_round = ~u64(0);
    if (options.workers > 1) barrier_of_rounds.wait(options.workers);
    simulate_next();
    if (options.workers > 1) barrier_of_rounds.wait(options.workers);
}

struct Total {
    u64 generated;
    u64 begun;
    u64 longest;
};
static Total statistics;

static void print_simulation_progress() {
    static timespec last;
    timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    if (now.tv_sec == last.tv_sec) return;
    last = now;
    flush_output();
    std::printf("{\"progress\":[%llu,%llu,%llu,0]}\n", (unsigned long long)statistics.generated,
                (unsigned long long)statistics.begun, (unsigned long long)statistics.longest);
    if (std::fflush(stdout) != 0) _exit(1);  // the parent Python process has exited
}

static void take(const Behaviour& behaviour) {
    send_output(behaviour.output);
    statistics.generated += behaviour.generated;
    statistics.longest = std::max(statistics.longest, behaviour.length);
}

// Simulate until all behaviours are done, one has a violation or error, or the memory limit is reached.
static Behaviour simulate_all() {
    Behaviour initial = find_initial_states();
    if (first_behaviour == 0) take(initial);
    if (initial.found != Found::NONE || initial_states.empty()) return initial;
    u64 end = first_behaviour + behaviour_count;
    for (round_start = first_behaviour; round_start < end; round_start += behaviours_of_round()) {
        if (is_exiting()) break;
        simulate_round();
        for (Behaviour& behaviour : behaviours) {
            statistics.begun++;
            take(behaviour);
            if (behaviour.found != Found::NONE) return std::move(behaviour);
        }
        current_behaviour = nullptr;
        print_simulation_progress();
        // At the memory limit, stop so that a new process can continue the simulation. Keep going if evaluation has
        // side effects, because a new process would evaluate Init again and repeat them.
        if (kept_bytes > MAX_BYTES * options.workers && !is_ordered()) break;
    }
    return nothing_yet();
}

// --- statistics and traces for TLCGet --------------------------------------------------------------------------------

static Statistics simulation_statistics() {
    const Behaviour* now = current_behaviour;
    u64 generated = now == nullptr ? 0 : now->generated, length = now == nullptr ? 0 : now->length;
    bool is_behaviour = now != nullptr && !now->path.empty();
    return Statistics{statistics.generated + generated,       0, 0, false, 0, statistics.begun + is_behaviour,
                   std::max(statistics.longest, length)};
}

static void write_behaviour_of_simulation(Text& text) {
    for (const Visit& visit : current_behaviour->path) write_step(text, visit.ordinal, visit.state.data());
    if (is_checking_successor) write_step(text, successors.labels[current_ordinal], found_state(current_ordinal));
}

// --- the result ------------------------------------------------------------------------------------------------------

static Text simulation_answer;

static void write_simulation(Text& text, const Behaviour& last) {
    bool is_nothing = last.found == Found::NONE && initial_states.empty();
    text.add("{\"verdict\":\"");
    text.add(is_nothing ? "nothing" : last.found == Found::NONE ? "incomplete" : "violation");
    text.add("\"");
    add_number_field(text, "generated", statistics.generated);
    add_number_field(text, "behaviours", statistics.begun);
    add_number_field(text, "depth", statistics.longest);
    write_hits(text);
    if (last.found != Found::NONE) {
        add_string_field(text, "found", name_of_finding(last.found));
        add_number_field(text, "index", u64(last.index));
        add_string_field(text, "fault", name_of_fault(last.fault.kind));
        add_string_field(text, "what", last.fault.what);
        text.add(",\"path\":[");
        for (const Visit& visit : last.path) write_step(text, visit.ordinal, visit.state.data());
        text.add("]");
    }
    text.add("}\n");
}

static void* first_simulator(void*) {
    run_or_exit([&] {
        start_constants();
        Behaviour last = simulate_all();
        merge_hits();
        write_simulation(simulation_answer, last);
    });
    return nullptr;
}

int simulation_main() {
    first_behaviour = number_argument("first_behaviour");
    behaviour_count = number_argument("behaviours");
    most_steps = number_argument("depth");
    seed = number_argument("seed");
    const RunAccess access{simulation_statistics, write_behaviour_of_simulation};
    start_host_callbacks(access, number_argument("is_exiting"));
    for (u64 i = 1; i < options.workers; i++) start_thread(simulation_helper, nullptr);
    pthread_join(start_thread(first_simulator, nullptr), nullptr);
    update_host();
    std::fwrite(simulation_answer.bytes, 1, simulation_answer.size, stdout);
    std::fflush(stdout);
    _exit(0);
}
