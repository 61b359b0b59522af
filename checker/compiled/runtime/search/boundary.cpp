// Saves and restores a search at the boundary between two levels. checkpoint.hpp describes the file.
#include <algorithm>
#include <utility>

#include "audit.hpp"
#include "budget.hpp"
#include "graph.hpp"
#include "host_callbacks.hpp"
#include "level.hpp"
#include "violations.hpp"

// A snapshot of the search's counters and TLCSet registers, taken between two breadth-first levels. A checkpoint saves
// this snapshot, because the live values change while a level is explored. All other checkpoint data stays constant
// during a level.
struct Boundary {
    u64 level;
    std::vector<u64> hits;
    Registers registers;  // the TLCSet registers; used only if evaluation order matters
};

static Boundary boundary;

static void save(Saver& saver) {
    for (u64 statistic : {boundary.level, level_base, level_count, generated_before, distinct, initial})
        saver.put(statistic);
    for (const std::vector<u64>* statistics : {&boundary.hits, &generated_by, &found_by, &initial_before})
        saver.put_items(*statistics);
    saver.put_items(boundary.registers.kept);
    saver.put_items(links);
    saver.put(kept_states.size());
    saver.put_values(kept_states.data(), kept_states.size());
    for (u64 position = 0; position < level_count; position++)
        saver.put_values(state_at(position), SPECIFICATION.words);
    save_seen(saver);
    save_violations(saver);
    if (is_recorded) save_graph(saver);
}

// Convert a checkpoint's per-action state counts to the current numbering of action labels. Leave the counts at 0 if
// `audit_search` will recompute them.
static void renumber_counts() {
    const bool lacks_points = renumbering.has_hits && boundary.hits.size() != SPECIFICATION.points * 2;
    renumbering.recomputes |= lacks_points || generated_by.size() != SPECIFICATION.labels;
    for (std::vector<u64>* counts : {&generated_by, &found_by}) {
        std::vector<u64> stored = std::exchange(*counts, std::vector<u64>(SPECIFICATION.labels));
        if (renumbering.recomputes) continue;
        for (u32 label = 0; label < stored.size(); label++) (*counts)[current_label(label)] = stored[label];
    }
}

static void restore_hits() {
    merge_hits();
    if (renumbering.recomputes || !renumbering.has_hits) return;
    for (u64 i = 0; i < boundary.hits.size(); i++) all_hits[2 * renumbering.points[i / 2] + i % 2] = boundary.hits[i];
}

void restore_search(Loader& loader) {
    for (u64* statistic : {&level_number, &level_base, &level_count, &generated_before, &distinct, &initial})
        *statistic = loader.get();
    __atomic_store_n(&progress_base.generated_before, generated_before, __ATOMIC_RELAXED);
    __atomic_store_n(&progress_base.expanded_before, level_base, __ATOMIC_RELAXED);
    for (std::vector<u64>* statistics : {&boundary.hits, &generated_by, &found_by, &initial_before})
        loader.get_items(*statistics);
    renumber_counts();
    loader.get_items(boundary.registers.kept);
    in_order.generated = generated_before;
    loader.get_items(links);
    kept_states.resize(loader.get());
    // If evaluation has side effects, the stored states cannot be checked by generating them again.
    if (is_ordered() ? renumbering.recomputes || kept_states.size() != distinct * SPECIFICATION.words
                     : !kept_states.empty())
        reject_checkpoint();
    restore_registers(boundary.registers.kept);
    if (is_ordered())
        for (u64 state = initial; state < distinct; state++) links[state].ordinal = current_label(links[state].ordinal);
    loader.get_values(kept_states.data(), kept_states.size());
    std::vector<V> state(SPECIFICATION.words);
    for (u64 position = 0; position < level_count; position++) {
        loader.get_values(state.data(), SPECIFICATION.words);
        log_state(Origin{position, 0, 0}, state.data());
    }
    begin_level(~u64(0));
    take_segments([](u64, const Origin&) {});
    end_level();
    restore_seen(loader);
    restore_violations(loader);
    if (is_recorded) restore_graph(loader);
    if (!is_ordered() && distinct > 0) audit_search(generated_before, renumbering.recomputes);
    restore_hits();
}

void take_boundary() {
    boundary.level = level_number;
    boundary.hits.assign(all_hits, all_hits + SPECIFICATION.points * 2);
    if (is_ordered()) boundary.registers = fetch_registers();
}

void save_now() {
    if (is_saved) save_checkpoint(save, boundary.registers.refusal.c_str());
}

void reach_boundary() {
    if (!is_saved && !can_spill()) return;
    merge_hits();
    take_boundary();
    if (is_checkpoint_due()) save_now();
}

void return_to_boundary() {
    merge_hits();
    std::copy(boundary.hits.begin(), boundary.hits.end(), all_hits);
    level_number = boundary.level;
}
