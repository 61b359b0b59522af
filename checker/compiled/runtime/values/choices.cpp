// Selects the probes of a pruned choice, and enumerates what remains. interpreted/choices.py does the same.
#include "choices.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

#include "subsets.hpp"

Each Choice::elements() { return is_pruned ? Each(remaining()) : Each(set); }

Generator* Choice::close() {
    is_open = false;
    return subset_elements(empty_set(), 1, 0);  // generates nothing
}

// Keep one element, on which the loop records for the vacuity warnings which conjunct is FALSE.
void Choice::reject_all() {
    Each each(remaining());
    each.next();
    set = singleton(each.value);
    is_open = is_pruned = false;
}

namespace {

constexpr u64 MAX_PROBES = 1 << 16;  // the most combinations of values that are tried for several keys

template <class T>
T* cleared(u64 count) {
    return static_cast<T*>(std::memset(allocate((count + 1) * sizeof(T)), 0, (count + 1) * sizeof(T)));
}

// A choice of a function, record or tuple. Each probe satisfies all earlier conjuncts.
class FunctionChoice final : public Choice {
public:
    // The values at position i come from `sets[i * stride]`.
    FunctionChoice(V all, V keys, const V* sets, u32 stride) : Choice(all), shape(FunctionBuilder(keys).object) {
        next = next_of<FunctionChoice>;
        pass = skip_elements<FunctionChoice>;
        domain = domain_set(value_of(shape));
        is_open = true;
        factors = cleared<Factor>(shape->size);
        order = cleared<Factor*>(shape->size);
        for (u32 i = 0; i < shape->size; i++) {
            const Object* values = ordered_set(sets[i * stride]);
            factors[i] = Factor{values, cleared<u32>(values->size), values->size, 0, 0, nullptr};
            std::iota(factors[i].allowed, factors[i].allowed + values->size, 0);
        }
    }

    V element() const {
        Object* made = shape->kind == FUNCTION ? new_function(shape->domain) : new_object(SEQUENCE, shape->size);
        for (u32 i = 0; i < shape->size; i++) made->items()[i] = factors[i].values->items()[factors[i].index()];
        return value_of(made);
    }

    bool advance() {
        if (is_over) return false;
        if (probed != nullptr && is_started) outcomes[probed->entry() = std::exchange(is_accepted, false)] = true;
        if (find_row()) return true;
        if (probed != nullptr) conclude(*probed);
        is_over = true;
        return false;
    }

private:
    struct Table;
    struct Factor {
        const Object* values;
        u32* allowed;  // the indices of the values that remain
        u32 count, at;
        u32 level;      // the 1-based place in `order`, or 0
        Table* checks;  // the tables whose other factors all come earlier in `order`
        u32 index() const { return allowed[at]; }
    };

    // The combinations of values that some factors may have.
    struct Table {
        Factor** factors;
        u32 count;
        bool* entries;
        Table *earlier, *next_check;

        bool& entry() const {
            u64 at = 0;
            for (u32 i = 0; i < count; i++) at = at * factors[i]->values->size + factors[i]->index();
            return entries[at];
        }
    };

    const Object* shape;
    Factor* factors;
    // The factors in the order of backtracking. One row is found for each combination of the first `varied`.
    Factor** order;
    u32 levels = 0, varied = 0;
    Table *tables = nullptr, *probed = nullptr;
    bool is_started = false, is_over = false;
    bool outcomes[2] = {};  // whether some probe was rejected, and whether some probe was accepted

    void restart() {
        for (Factor* factor = factors; factor != factors + shape->size; factor++) {
            factor->at = factor->level = 0;
            factor->checks = nullptr;
        }
        levels = 0;
        probed = nullptr;
        is_started = is_over = outcomes[0] = outcomes[1] = false;
    }

    u32 level_of(Factor& factor) {
        if (factor.level == 0) {
            order[levels++] = &factor;
            factor.level = levels;
        }
        return factor.level;
    }

    Generator* schedule_checks() {
        varied = levels;
        for (Table* table = tables; table != nullptr; table = table->earlier) {
            u32 last = 0;
            for (u32 i = 0; i < table->count; i++) last = std::max(last, level_of(*table->factors[i]));
            table->next_check = std::exchange(order[last - 1]->checks, table);
        }
        return this;
    }

    Generator* start_probes(Reads, const V* keys, u32 count) override {
        restart();
        for (u32 i = 0; i < count; i++)
            if (i64 position = position_of(value_of(shape), keys[i]); position >= 0) level_of(factors[position]);
        if (levels == shape->size) return close();
        u64 size = 1;
        for (u32 i = 0; i < levels; i++)
            if ((size *= order[i]->values->size) > MAX_PROBES && i > 0) return close();
        probed = new (allocate(sizeof(Table))) Table{cleared<Factor*>(levels), levels, cleared<bool>(size), tables, {}};
        std::copy_n(order, levels, probed->factors);
        return schedule_checks();
    }

    Generator* remaining() override {
        restart();
        for (u32 i = 0; i < shape->size; i++) level_of(factors[i]);
        return schedule_checks();
    }

    bool find_row() {
        bool is_allowed = !std::exchange(is_started, true);
        for (u32 level = is_allowed ? 0 : varied;;) {
            if (is_allowed) {
                if (level == levels) return true;
                order[level++]->at = 0;
            } else {
                while (level > 0 && ++order[level - 1]->at == order[level - 1]->count) level--;
                if (level == 0) return false;
            }
            const Table* check = order[level - 1]->checks;
            while (check != nullptr && check->entry()) check = check->next_check;
            is_allowed = check == nullptr;
        }
    }

    void conclude(Table& table) {
        if (!outcomes[true]) return reject_all();
        if (!outcomes[false]) return;
        is_pruned = true;
        if (table.count > 1) {
            tables = &table;
            return;
        }
        Factor& factor = *table.factors[0];
        auto is_rejected = [&](u32 index) { return !table.entries[index]; };
        factor.count = u32(std::remove_if(factor.allowed, factor.allowed + factor.count, is_rejected) - factor.allowed);
    }
};

// Enumerates the subsets whose number of elements is marked in `sizes`.
struct SubsetsOfSizes : SubsetElements {
    const bool* sizes;

    bool advance() {
        if (!SubsetElements::advance()) return false;
        if (sizes[fixed_count + size]) return true;
        while (size <= most && !sizes[fixed_count + size]) size++;
        std::iota(chosen, chosen + most, 0);
        return size <= most;
    }
};

// A choice of a subset. Each element of the base is required, optional or excluded, and some sizes are excluded.
class SubsetChoice final : public Choice {
public:
    SubsetChoice(V all, Object* members) : Choice(all), base(members), count(members->size) {
        next = next_of<SubsetChoice>;
        pass = skip_elements<SubsetChoice>;
        is_open = true;
        places = cleared<Place>(count);
        sizes = cleared<bool>(count + 1);
        std::fill_n(sizes, count + 1, true);
        is_probed = cleared<bool>(count + 1);
    }

    // Probe number i has the size i, or it differs in element i from the least or greatest subset. That subset is probe
    // number `count`.
    V element() const {
        Object* made = new_object(SET, count);
        u64 size = 0, more = reads == SIZE ? at - number_of(places, FIXED) : reads == MEMBERS ? 0 : count;
        for (u32 i = 0; i < count; i++) {
            bool is_added = places[i] == FREE && more > 0;
            more -= is_added;
            if ((is_added || places[i] == FIXED) != (reads != SIZE && i == at))
                made->items()[size++] = base->items()[i];
        }
        made->size = u32(size);
        return value_of(made);
    }

    bool advance() {
        if (at <= count) accepted[at] = std::exchange(is_accepted, false);
        while (at-- > 0)
            if (is_probed[at]) return true;
        conclude();
        return false;
    }

private:
    enum Place : u8 { FREE, FIXED, OUT };
    Object* base;
    u32 count, at = 0;
    Place* places;
    bool *sizes, *is_probed, *accepted = nullptr;
    Reads reads = KEYS;

    u32 number_of(const Place* all, Place place) const { return u32(std::count(all, all + count, place)); }

    Generator* start_probes(Reads how, const V* keys, u32 key_count) override {
        reads = how;
        at = count + 1;
        accepted = cleared<bool>(count + 1);
        for (u32 i = 0; i < count; i++) {
            auto is_element = [&](V key) { return equal_values(key, base->items()[i]); };
            is_probed[i] = places[i] == FREE && (reads != KEYS || std::any_of(keys, keys + key_count, is_element));
        }
        is_probed[count] = true;
        if (reads == SIZE) std::copy_n(sizes, count + 1, is_probed);
        return reads == KEYS && std::count(is_probed, is_probed + count, true) > 1 ? close() : this;
    }

    void conclude() {
        if (reads == SIZE) return restrict_to(places, accepted);
        bool holds = accepted[count];
        if (!holds && reads == MEMBERS) {
            is_open = false;  // the required element that fails may have hidden an error of an optional one
            return;
        }
        Place *changed = cleared<Place>(count), decided = holds && reads != MEMBERS ? FIXED : OUT;
        for (u32 i = 0; i < count; i++) changed[i] = is_probed[i] && accepted[i] != holds ? decided : places[i];
        if (!holds && std::equal(places, places + count, changed)) return reject_all();
        restrict_to(changed, sizes);
    }

    void restrict_to(Place* new_places, const bool* new_sizes) {
        u32 least = number_of(new_places, FIXED), most = least + number_of(new_places, FREE);
        if (std::count(new_sizes + least, new_sizes + most + 1, true) == 0) return reject_all();
        for (u32 size = 0; size <= count; size++) sizes[size] = new_sizes[size] && least <= size && size <= most;
        places = new_places;
        is_pruned = true;
    }

    Generator* remaining() override {
        auto* made = new_generator<SubsetsOfSizes>();
        made->base = base;
        made->sizes = sizes;
        for (u32** list : {&made->free, &made->fixed, &made->chosen}) *list = cleared<u32>(count);
        for (u32 i = 0; i < count; i++) {
            if (places[i] == FREE) made->free[made->free_count++] = i;
            if (places[i] == FIXED) made->fixed[made->fixed_count++] = i;
        }
        made->most = made->free_count;
        return made;
    }
};

template <class T, class... A>
Choice& new_choice(A... arguments) {
    return *new (allocate(sizeof(T))) T(arguments...);
}

// Return true if the product of `sets[i * stride]`, for i below `count`, has more than `few` elements.
bool has_more(const V* sets, u64 count, u32 stride, u64 few) {
    u64 size = 1;
    for (u64 i = 0; i < count && size > 0; i++) size = std::min(few + 1, size * ordered_set(sets[i * stride])->size);
    return size > few;
}

}  // namespace

// The parts of the set are evaluated as `generator_of` would, so any error here is that of the plain loop.
Choice& choice_of(V set, u64 few) {
    if (!is_finite(set)) not_enumerable();
    const Object* object = object_of(set);
    const V* parts = object->items();
    if (object->kind == SUBSET && u64(1) << std::min(63u, ordered_set(parts[0])->size) > few)
        return new_choice<SubsetChoice>(set, ordered_set(parts[0]));
    if (object->kind == FUNCTION_SET && has_more(parts + 1, ordered_set(parts[0])->size, 0, few))
        return new_choice<FunctionChoice>(set, parts[0], parts + 1, 0u);
    if (object->kind == RECORD_SET && has_more(parts + 1, object->size - 1, 1, few))
        return new_choice<FunctionChoice>(set, parts[0], parts + 1, 1u);
    if (object->kind == PRODUCT && has_more(parts, object->size, 1, few))
        return new_choice<FunctionChoice>(set, interval(1, object->size), parts, 1u);
    return new_choice<Choice>(set);
}
