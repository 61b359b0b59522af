// Is there a fair behaviour? Strongly connected components of a product, found by Tarjan's algorithm without recursion
// and with one number for each node (Pearce, A Space-Efficient Algorithm for Finding Strongly Connected Components, 2016).
//
// A component is looked at when it is complete. Where it lacks an edge of a recurrent condition, no cycle in it is fair.
// Where it lacks the response of a pair, a fair cycle in it avoids the requests: the components that remain without those
// edges are looked at in their turn.
#include "fairness.hpp"

#include <sys/mman.h>

#include <algorithm>
#include <unordered_map>

#include "../search/run.hpp"
#include "queries.hpp"

// --- a branch --------------------------------------------------------------------------------------------------------

// Infinitely many edges with `request` need infinitely many with `response`; without one they may only be finitely many.
struct Pair {
    const Truths* request;
    const Truths* response;
    bool negated;  // of the request: it is where these do not hold
};

struct TableauNode {
    const Truths* holds;   // in states, null where it always does
    const Truths* leaves;  // by edges, null where by all
    std::vector<u32> fulfilled;  // the eventualities that it does not put off
    std::vector<u32> successors;
    bool follows_itself;
};

struct FairBranch {
    bool is_anywhere;
    u32 eventualities;
    std::vector<TableauNode> nodes;
    std::vector<u32> initial;
    std::vector<const Truths*> recurrent;
    std::vector<Pair> pairs;
};

class BranchReading {
public:
    explicit BranchReading(const std::vector<u32>& numbers) : numbers(numbers) {}

    bool branch(FairBranch& read);

private:
    const std::vector<u32>& numbers;
    u64 at = 0;

    bool next(u32& number, u32 limit = ~u32(0)) {
        if (at == numbers.size()) return false;
        number = numbers[at++];
        return number <= limit;
    }
    bool list(std::vector<u32>& read, u32 limit);
    bool truths(const Truths*& read, bool may_be_none);
    bool node(TableauNode& read, u32 number, u32 nodes, u32 eventualities);
};

bool BranchReading::list(std::vector<u32>& read, u32 limit) {
    u32 count;
    if (!next(count)) return false;
    for (u32 i = 0; i < count; i++) {
        read.push_back(0);
        if (!next(read.back()) || read.back() >= limit) return false;
    }
    return true;
}

bool BranchReading::truths(const Truths*& read, bool may_be_none) {
    u32 number;
    if (!next(number)) return false;
    read = nullptr;
    if (number == NO_TRUTHS) return may_be_none;
    if (!are_known(number)) return false;
    read = &truths_of(number);
    return true;
}

bool BranchReading::node(TableauNode& read, u32 number, u32 nodes, u32 eventualities) {
    if (!truths(read.holds, true) || !truths(read.leaves, true)) return false;
    if (read.holds != nullptr && read.holds->of_edges) return false;
    if (!list(read.fulfilled, eventualities) || !list(read.successors, nodes)) return false;
    read.follows_itself = std::find(read.successors.begin(), read.successors.end(), number) != read.successors.end();
    return true;
}

bool BranchReading::branch(FairBranch& read) {
    u32 is_anywhere, nodes, recurrent, persistent, pairs;
    if (!next(is_anywhere) || !next(nodes) || !next(read.eventualities)) return false;
    read.is_anywhere = is_anywhere != 0;
    for (u32 i = 0; i < nodes; i++) {
        read.nodes.emplace_back();
        if (!node(read.nodes.back(), i, nodes, read.eventualities)) return false;
    }
    if (!list(read.initial, nodes) || !next(recurrent)) return false;
    for (u32 i = 0; i < recurrent; i++) {
        read.recurrent.push_back(nullptr);
        if (!truths(read.recurrent.back(), false)) return false;
    }
    // What holds of all but finitely many edges is a pair too: where it does not hold is a request without response.
    if (!next(persistent)) return false;
    for (u32 i = 0; i < persistent; i++) {
        read.pairs.push_back(Pair{nullptr, nullptr, true});
        if (!truths(read.pairs.back().request, false)) return false;
    }
    if (!next(pairs)) return false;
    for (u32 i = 0; i < pairs; i++) {
        read.pairs.push_back(Pair{nullptr, nullptr, false});
        Pair& pair = read.pairs.back();
        if (!truths(pair.request, false) || !truths(pair.response, false)) return false;
    }
    return at == numbers.size();
}

// --- memory ----------------------------------------------------------------------------------------------------------

// A node of the product: one of the tableau, and a state.
constexpr u64 node_of(u64 of_tableau, u64 state) { return of_tableau << 32 | state; }
constexpr u32 tableau_node_of(u64 node) { return u32(node >> 32); }
constexpr u32 state_of(u64 node) { return u32(node); }

// A number for each node of a product, 0 to begin with; what is never touched takes no memory.
template <class Number>
class ByNode {
public:
    explicit ByNode(u64 tableau_nodes) : bytes(tableau_nodes * state_count * sizeof(Number) + 1) {
        void* memory = mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        if (memory == MAP_FAILED) throw Fault{FaultKind::MEMORY, "out of memory"};
        numbers = static_cast<Number*>(memory);
    }
    ~ByNode() { munmap(numbers, bytes); }
    ByNode(const ByNode&) = delete;
    ByNode& operator=(const ByNode&) = delete;
    Number& operator[](u64 node) { return numbers[tableau_node_of(node) * state_count + state_of(node)]; }

private:
    Number* numbers;
    u64 bytes;
};

using NodeNumbers = ByNode<u32>;

enum class Mark : u8 { NONE, REACHED, FAIR };

// --- the product -----------------------------------------------------------------------------------------------------

// Where nodes belong: to the part of the product that is being searched, or to one that is to be searched.
// Fair components have the numbers from FAIR downwards.
enum : u32 { WHOLE = 0, EXAMINED = 1, DONE = 2, FIRST_PART = 3, FAIR = ~u32(0) };

// What is left of a component without the requests of some pairs.
struct Part {
    u32 number;
    std::vector<u64> members;
    std::vector<u32> avoided;  // pairs
};

// The edges that lead from a node of the product to others of the same part, one after another.
struct Frame {
    u32 state;
    u32 node;       // of the tableau
    u32 edge;       // among those of the state
    u32 following : 31;  // among the successors of the tableau's node
    u32 is_root : 1;
};

constexpr u64 FEW_NODES = 1024;
constexpr u64 NO_PLACE = ~u64(0);
constexpr const char* TOO_LARGE = "a formula whose product with the states is too large";

// The product of the graph with a branch's tableau. Searches of different nodes may share it.
struct FairProduct {
    const FairBranch& branch;
    const EdgeFacts& facts;
    NodeNumbers index;    // of a node while it is visited: the least that it is known to lead to
    NodeNumbers part_of;  // by node
    ByNode<Mark> marks;

    explicit FairProduct(const FairBranch& branch)
        : branch(branch),
          facts(edge_facts()),
          index(branch.nodes.size()),
          part_of(branch.nodes.size()),
          marks(branch.nodes.size()) {}
};

class FairSearch {
public:
    explicit FairSearch(FairProduct& of)
        : branch(of.branch), facts(of.facts), index(of.index), part_of(of.part_of), marks(of.marks) {}

    // Whether the product has a fair cycle that an entry reaches.
    bool finds() { return finds_from(entries()); }

    // From now on, follows only the edges that a fair cycle may take: those on a cycle of the graph that make no request
    // without a possible response. For `[]<>P`, these are the edges on which P is false.
    FairSearch& on_cycles() {
        stays_on_cycles = true;
        for (u32 i = 0; i < branch.pairs.size(); i++)
            if (branch.pairs[i].response == nullptr) part.avoided.push_back(i);
        return *this;
    }

    // Calls `take` with each node of a state that may lie on a fair cycle. After `on_cycles`.
    template <class Take>
    void for_candidates(u64 state, Take take) const {
        if (!facts.returned[state] && !may_recur(state)) return;
        for (u32 node = 0; node < branch.nodes.size(); node++)
            if (holds(node, state) && has_edge(node, state)) take(node_of(node, state));
    }

    // Marks the fair components that these nodes reach. Returns whether there are any.
    bool finds_from(const std::vector<u64>& starts) {
        for (u64 start : starts) search_from(start);
        while (!parts.empty()) {
            part = std::move(parts.back());
            parts.pop_back();
            visited = 0;
            for (u64 member : part.members) search_from(member);
        }
        return last_fair != FAIR;
    }

    // Whether the entries at these states reach a marked component through nodes that no worker has reached yet.
    // Two workers may take the same node at the same moment, which only costs time.
    bool reaches_marked(u64 first, u64 end) {
        bool is_found = false;
        auto visit = [&](u32 node, u64 at) {
            u8* mark = reinterpret_cast<u8*>(&marks[node_of(node, at)]);
            Mark was = Mark(__atomic_load_n(mark, __ATOMIC_RELAXED));
            is_found |= was == Mark::FAIR;
            if (was != Mark::NONE) return;
            __atomic_store_n(mark, u8(Mark::REACHED), __ATOMIC_RELAXED);
            if (holds(node, at)) path.push_back(node_of(node, at));
        };
        for (u64 state = first; state < end; state++)
            for (u32 node : branch.initial) visit(node, state);
        // States are numbered breadth first, so this order reads memory mostly in sequence.
        for (std::vector<u64> level; !path.empty() && !is_found; level.clear()) {
            level.swap(path);
            for (u64 node : level) {
                const TableauNode& from = branch.nodes[tableau_node_of(node)];
                for (u64 at = state_of(node), edge = edges.starts[at], last = edges.stuttering(at); edge <= last; edge++)
                    if (leaves(from, at, edge))
                        for (u32 following : from.successors) visit(following, edges.targets[edge]);
            }
        }
        return is_found;
    }

private:
    const FairBranch& branch;
    const EdgeFacts& facts;
    bool stays_on_cycles = false;
    NodeNumbers &index, &part_of;
    ByNode<Mark>& marks;
    std::vector<Frame> frames;
    std::vector<u64> path;  // nodes that are left, but whose component is not complete
    std::vector<Part> parts;
    Part part{WHOLE, {}, {}};
    u32 visited = 0;
    u32 last_part = FIRST_PART, last_fair = FAIR;          // the next to be given
    std::unordered_map<u32, std::vector<u32>> avoided_in;  // pairs, by fair component that has any
    std::vector<u32> missing, missing_eventualities;  // of the component that is looked at
    std::vector<u8> requested, answered;              // by pair

    bool holds(u32 node, u64 state) const {
        const Truths* truths = branch.nodes[node].holds;
        return truths == nullptr || truths->hold(state, 0);
    }

    bool is_entry(u64 state) const { return branch.is_anywhere || state < initial; }

    std::vector<u64> entries() const {
        std::vector<u64> found;
        for (u64 state = 0; state < state_count; state++)
            for (u32 node : branch.initial)
                if (is_entry(state) && holds(node, state)) found.push_back(node_of(node, state));
        return found;
    }

    bool is_requested(const Pair& pair, u64 state, u64 edge) const {
        return pair.request->hold(state, edge) != pair.negated;
    }

    bool leaves(const TableauNode& from, u64 state, u64 edge) const {
        return from.leaves == nullptr || from.leaves->hold(state, edge);
    }

    // Whether an edge of the graph is one of this part of the product, where it begins at that node of the tableau.
    bool is_taken(const TableauNode& from, u64 state, u64 edge) const {
        if ((stays_on_cycles && !facts.cyclic[edge]) || !leaves(from, state, edge)) return false;
        for (u32 avoided : part.avoided)
            if (is_requested(branch.pairs[avoided], state, edge)) return false;
        return true;
    }

    bool has_edge(u32 node, u64 state) const {
        u64 first = facts.returned[state] ? edges.starts[state] : edges.first_loop(state);
        for (u64 edge = first; edge < edges.starts[state + 1]; edge++)
            if (is_taken(branch.nodes[node], state, edge)) return true;
        return false;
    }

    // The node of the product that an edge leads to with a node of the tableau, if there is one.
    bool leads_to(u64 edge, u32 following, u64& target) const {
        u64 state = edges.targets[edge];
        target = node_of(following, state);
        return holds(following, state);
    }

    bool leads_to(u64 edge, u32 following, u32 in, u64& target) {
        return leads_to(edge, following, target) && part_of[target] == in;
    }

    bool advance(Frame& frame, u64& target) {
        const TableauNode& from = branch.nodes[frame.node];
        u64 start = edges.starts[frame.state], count = edges.starts[frame.state + 1] - start;
        for (; frame.edge < count; frame.edge++, frame.following = 0) {
            u64 edge = start + frame.edge;
            if (frame.following == 0 && !is_taken(from, frame.state, edge)) continue;
            while (frame.following < from.successors.size())
                if (leads_to(edge, from.successors[frame.following++], part.number, target)) return true;
        }
        return false;
    }

    void enter(u64 node) {
        if (++visited == ~u32(0)) throw Fault{FaultKind::MEMORY, TOO_LARGE};
        index[node] = visited;
        frames.push_back(Frame{state_of(node), tableau_node_of(node), 0, 0, 1});
    }

    static void note(Frame& frame, u32& own, u32 other) {
        if (other >= own) return;
        own = other;
        frame.is_root = 0;
    }

    void search_from(u64 start) {
        if (part_of[start] != part.number || index[start] != 0) return;
        enter(start);
        while (!frames.empty()) {
            Frame& frame = frames.back();
            u64 node = node_of(frame.node, frame.state), target;
            if (advance(frame, target)) {
                if (index[target] == 0)
                    enter(target);
                else
                    note(frame, index[node], index[target]);
                continue;
            }
            bool is_root = frame.is_root != 0;
            frames.pop_back();
            path.push_back(node);
            if (is_root) {
                close_component(node);
            } else {
                Frame& before = frames.back();
                note(before, index[node_of(before.node, before.state)], index[node]);
            }
        }
    }

    // --- components --------------------------------------------------------------------------------------------------

    // The component of which `root`, the last of the path, was visited first is complete.
    void close_component(u64 root) {
        u64 first = path.size() - 1;
        while (first > 0 && index[path[first - 1]] >= index[root]) first--;
        bool is_alone = path.size() - first == 1;
        if (!is_alone || (branch.nodes[tableau_node_of(root)].follows_itself && may_recur(state_of(root)))) {
            for (u64 i = first; i < path.size(); i++) part_of[path[i]] = EXAMINED;
            examine(first);
        } else {
            part_of[root] = DONE;
        }
        path.resize(first);
    }

    // Whether the edges from a state to itself meet every recurrent condition.
    bool may_recur(u64 state) const {
        for (const Truths* condition : branch.recurrent) {
            u64 edge = edges.first_loop(state), end = edges.starts[state + 1];
            while (edge < end && (edges.targets[edge] != state || !condition->hold(state, edge))) edge++;
            if (edge == end) return false;
        }
        return true;
    }

    void examine(u64 first) {
        bool has_edges = look_at_all(path.data() + first, path.size() - first);
        std::vector<u32> lacking;
        for (u32 i = 0; i < branch.pairs.size(); i++)
            if (requested[i] && !answered[i]) lacking.push_back(i);
        if (!has_edges || !missing.empty() || !missing_eventualities.empty())
            for (u64 i = first; i < path.size(); i++) part_of[path[i]] = DONE;
        else if (lacking.empty())
            keep(first);
        else
            put_off(first, lacking);
    }

    // What the edges within a component are, all of whose nodes these are; whether there are any.
    bool look_at_all(const u64* members, u64 count) {
        require_all();
        requested.assign(branch.pairs.size(), false);
        answered.assign(branch.pairs.size(), false);
        bool has_edges = false;
        for (u64 i = 0; i < count; i++) has_edges |= look_at(members[i], count == 1);
        return has_edges;
    }

    // What the edges within the component that begin at a node are; whether there are any.
    bool look_at(u64 node, bool is_alone) {
        u64 state = state_of(node);
        const TableauNode& from = branch.nodes[tableau_node_of(node)];
        bool has_edges = false;
        for (u64 edge = edges.starts[state]; edge < edges.starts[state + 1]; edge++) {
            if ((is_alone && edges.targets[edge] != state) || !is_within(from, state, edge)) continue;
            has_edges = true;
            auto holds = [&](u32 condition) { return branch.recurrent[condition]->hold(state, edge); };
            missing.erase(std::remove_if(missing.begin(), missing.end(), holds), missing.end());
            for (u32 i = 0; i < branch.pairs.size(); i++) look_at(i, state, edge);
        }
        if (has_edges)
            for (u32 eventuality : from.fulfilled) remove(missing_eventualities, eventuality);
        return has_edges;
    }

    void look_at(u32 number, u64 state, u64 edge) {
        const Pair& pair = branch.pairs[number];
        if (answered[number]) return;
        if (pair.response != nullptr && pair.response->hold(state, edge))
            answered[number] = true;
        else if (!requested[number])
            requested[number] = is_requested(pair, state, edge);
    }

    bool is_within(const TableauNode& from, u64 state, u64 edge) {
        if (!is_taken(from, state, edge)) return false;
        u64 target;
        for (u32 following : from.successors)
            if (leads_to(edge, following, EXAMINED, target)) return true;
        return false;
    }

    static void remove(std::vector<u32>& from, u32 number) {
        from.erase(std::remove(from.begin(), from.end(), number), from.end());
    }

    void keep(u64 first) {
        if (last_part == last_fair) throw Fault{FaultKind::MEMORY, TOO_LARGE};
        for (u64 i = first; i < path.size(); i++) {
            part_of[path[i]] = last_fair;
            marks[path[i]] = Mark::FAIR;
        }
        if (!part.avoided.empty()) avoided_in[last_fair] = part.avoided;
        last_fair--;
    }

    void put_off(u64 first, const std::vector<u32>& lacking) {
        if (last_part == last_fair) throw Fault{FaultKind::MEMORY, TOO_LARGE};
        Part made{last_part++, {path.begin() + i64(first), path.end()}, part.avoided};
        made.avoided.insert(made.avoided.end(), lacking.begin(), lacking.end());
        for (u64 member : made.members) {
            part_of[member] = made.number;
            index[member] = 0;
        }
        parts.push_back(std::move(made));
    }

    // --- a behaviour -------------------------------------------------------------------------------------------------

    // Follows edges from some nodes to the nearest goal, and adds the nodes on the way, in some order, and last the goal.
    // Where `is_within`, the edges are those of the component that was found.
    template <class Goal>
    void follow(std::vector<u64> order, bool is_within, Goal is_goal, std::vector<u64>& way) {
        std::vector<u64> before(order.size(), NO_PLACE);
        NodeNumbers seen(branch.nodes.size());
        for (u64 node : order) seen[node] = 1;
        for (u64 at = 0; at < order.size(); at++) {
            u64 node = order[at], state = state_of(node), target;
            const TableauNode& from = branch.nodes[tableau_node_of(node)];
            for (u64 edge = edges.starts[state]; edge < edges.starts[state + 1]; edge++) {
                if (is_within ? !is_taken(from, state, edge) : !leaves(from, state, edge)) continue;
                for (u32 following : from.successors) {
                    if (!leads_to(edge, following, target) || (is_within && part_of[target] != EXAMINED)) continue;
                    if (is_goal(node, edge, target)) {
                        for (; at != NO_PLACE; at = before[at]) way.push_back(order[at]);
                        way.push_back(target);
                        return;
                    }
                    if (seen[target] != 0) continue;
                    seen[target] = 1;
                    order.push_back(target);
                    before.push_back(at);
                }
            }
        }
        throw Fault{FaultKind::CONTRADICTION, "a fair component without a fair cycle"};
    }

    // A shortest way through the product into a fair component; it ends at the first of its nodes.
    void enter_component(std::vector<u64>& way) {
        std::vector<u64> first = entries();
        for (u64 entry : first) {
            if (part_of[entry] <= last_fair) continue;
            way.push_back(entry);
            return;
        }
        follow(std::move(first), false, [&](u64, u64, u64 target) { return part_of[target] > last_fair; }, way);
    }

    // Looks again at the component of a node.
    void return_to(u64 start) {
        part = Part{part_of[start], {start}, {}};
        auto avoided = avoided_in.find(part.number);
        if (avoided != avoided_in.end()) part.avoided = avoided->second;
        part_of[start] = EXAMINED;
        for (u64 at = 0; at < part.members.size(); at++) {
            u64 node = part.members[at], state = state_of(node), target;
            const TableauNode& from = branch.nodes[tableau_node_of(node)];
            for (u64 edge = edges.starts[state]; edge < edges.starts[state + 1]; edge++) {
                if (!is_taken(from, state, edge)) continue;
                for (u32 following : from.successors) {
                    if (!leads_to(edge, following, part.number, target)) continue;
                    part_of[target] = EXAMINED;
                    part.members.push_back(target);
                }
            }
        }
        look_at_all(part.members.data(), part.members.size());
    }

    // The conditions that a fair cycle must meet, but those that an edge from a node does.
    void meet(u64 node, u64 edge) {
        u64 state = state_of(node);
        auto holds = [&](u32 condition) { return branch.recurrent[condition]->hold(state, edge); };
        missing.erase(std::remove_if(missing.begin(), missing.end(), holds), missing.end());
        for (u32 eventuality : branch.nodes[tableau_node_of(node)].fulfilled) remove(missing_eventualities, eventuality);
        for (u32 i = 0; i < branch.pairs.size(); i++)
            if (answered[i] && branch.pairs[i].response->hold(state, edge)) answered[i] = false;
    }

    u64 unmet() const {
        u64 pairs = u64(std::count(answered.begin(), answered.end(), true));
        return missing.size() + missing_eventualities.size() + pairs;
    }

    bool meets(u64 node, u64 edge) const {
        u64 state = state_of(node);
        for (u32 condition : missing)
            if (branch.recurrent[condition]->hold(state, edge)) return true;
        for (u32 eventuality : branch.nodes[tableau_node_of(node)].fulfilled)
            for (u32 other : missing_eventualities)
                if (eventuality == other) return true;
        for (u32 i = 0; i < branch.pairs.size(); i++)
            if (answered[i] && branch.pairs[i].response->hold(state, edge)) return true;
        return false;
    }

    void require_all() {
        missing.resize(branch.recurrent.size());
        for (u32 i = 0; i < missing.size(); i++) missing[i] = i;
        missing_eventualities.resize(branch.eventualities);
        for (u32 i = 0; i < missing_eventualities.size(); i++) missing_eventualities[i] = i;
    }

public:
    // Once fair components were found: the states of a way into it, and of a fair cycle.
    std::vector<u32> states() {
        std::vector<u64> way;
        enter_component(way);
        u64 start = way.back();
        return_to(start);
        require_all();
        auto goal = [&](u64 node, u64 edge, u64) {
            if (!meets(node, edge)) return false;
            meet(node, edge);
            return true;
        };
        while (unmet() > 0) follow({way.back()}, true, goal, way);
        follow({way.back()}, true, [&](u64, u64, u64 target) { return target == start; }, way);
        std::vector<u32> found;
        for (u64 node : way) found.push_back(state_of(node));
        return found;
    }
};

// --- the emptiness test on all workers -------------------------------------------------------------------------------

// A fair cycle stays within a strongly connected component of the graph, and in many models few states lie on one. So
// the workers first share these components and mark all fair cycles. Then they search for a path from an entry to one.
class EmptinessTest {
public:
    EmptinessTest(const FairBranch& branch, u32 workers)
        : product(branch), workers(workers), candidates(u64(workers) * GROUPS) {}

    // True only if there is no fair behaviour. False also if so many nodes lie on cycles that a search from the entries,
    // which skips the unreachable ones, costs less.
    bool is_surely_empty() {
        if (any_worker(&EmptinessTest::collects_too_many)) return false;
        if (!any_worker(&EmptinessTest::marks_cycles)) return true;
        return !any_worker(&EmptinessTest::reaches_cycle);
    }

private:
    struct alignas(64) Nodes : std::vector<u64> {};
    static constexpr u32 GROUPS = 251;  // of components, which workers take in turn
    using Phase = bool (EmptinessTest::*)(u32 worker);

    FairProduct product;
    const u32 workers;
    std::vector<Nodes> candidates;  // by the worker that collects them, then by the group of their component
    u32 next_group = 0;
    Phase phase;
    bool outcome;

    bool any_worker(Phase next) {
        static EmptinessTest* shared;
        shared = this;
        phase = next;
        outcome = false;
        run_on(workers, [](u32 worker) {
            if ((shared->*shared->phase)(worker)) __atomic_store_n(&shared->outcome, true, __ATOMIC_RELAXED);
        });
        return outcome;
    }

    u64 first_state(u32 worker) const { return state_count * worker / workers; }

    bool collects_too_many(u32 worker) {
        FairSearch search(product);
        search.on_cycles();
        u64 count = 0;
        for (u64 state = first_state(worker), end = first_state(worker + 1); state < end; state++) {
            search.for_candidates(state, [&](u64 node) {
                candidates[worker * GROUPS + product.facts.components[state] % GROUPS].push_back(node);
                count++;
            });
            if (count > state_count / std::max(workers, 2u) + FEW_NODES) return true;
        }
        return false;
    }

    bool marks_cycles(u32) {
        bool is_found = false;
        for (u32 group; (group = __atomic_fetch_add(&next_group, 1, __ATOMIC_RELAXED)) < GROUPS;)
            for (u32 collector = 0; collector < workers; collector++)
                if (const Nodes& starts = candidates[collector * GROUPS + group]; !starts.empty())
                    is_found |= FairSearch(product).on_cycles().finds_from(starts);
        return is_found;
    }

    bool reaches_cycle(u32 worker) {
        u64 entries = product.branch.is_anywhere ? state_count : initial;
        return FairSearch(product).reaches_marked(entries * worker / workers, entries * (worker + 1) / workers);
    }
};

bool serve_fairness(u32 workers, const std::vector<u32>& asked) {
    FairBranch branch;
    if (!BranchReading(asked).branch(branch)) return false;
    if (EmptinessTest(branch, workers).is_surely_empty()) return answer_numbers({});
    // One worker finds the counterexample, so that it is always the same.
    FairProduct product(branch);
    FairSearch search(product);
    return answer_numbers(search.finds() ? search.states() : std::vector<u32>{});
}
