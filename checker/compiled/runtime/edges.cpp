// The edges of the behaviour graph, and its strongly connected components.
#include "edges.hpp"

#include <algorithm>

u64 Edges::state_of(u64 edge) const {
    return u64(std::upper_bound(starts.begin(), starts.end(), edge) - starts.begin()) - 1;
}

static void add_edges(Edges& made, u64 state, u64 first_step, u64 end_step) {
    u64 start = made.targets.size();
    made.starts.push_back(start);
    for (u64 step = first_step; step < end_step; step++)
        if (keeps_images || targets[step] != state) made.targets.push_back(targets[step]);
    made.targets.push_back(u32(state));
    if (keeps_images) return;
    std::vector<u32>::iterator row = made.targets.begin() + i64(start);
    std::sort(row, made.targets.end());
    made.targets.erase(std::unique(row, made.targets.end()), made.targets.end());
}

// For each state, a number that it shares with exactly the states of its strongly connected component. This is Pearce's
// variant of Tarjan's algorithm: visited states count up from 1, and complete components count down from above them.
static std::vector<u32> strong_components(const Edges& edges) {
    struct Visit {
        u64 edge;
        u32 state, order;
    };
    std::vector<u32> rank(state_count), open;
    std::vector<Visit> visits;
    u32 visited = 0, component = ~u32(0);
    auto enter = [&](u32 state) { visits.push_back(Visit{edges.starts[state], state, rank[state] = ++visited}); };
    // Most edges lead to later states, so from the end most successors are complete already.
    for (u32 start = u32(state_count); start-- > 0;) {
        if (rank[start] == 0) enter(start);
        while (!visits.empty()) {
            Visit& visit = visits.back();
            u64 end = edges.starts[visit.state + 1];
            u32 least = rank[visit.state];
            for (; visit.edge < end && rank[edges.targets[visit.edge]] != 0; visit.edge++)
                least = std::min(least, rank[edges.targets[visit.edge]]);
            rank[visit.state] = least;
            if (visit.edge < end) {
                enter(edges.targets[visit.edge]);
                continue;
            }
            open.push_back(visit.state);
            if (least == visit.order) {
                for (; !open.empty() && rank[open.back()] >= least; open.pop_back()) rank[open.back()] = component;
                visited = least - 1;
                component--;
            }
            visits.pop_back();
        }
    }
    return rank;
}

static void mark_cycles(Edges& edges) {
    const std::vector<u32>& components = edges.components = strong_components(edges);
    edges.cyclic.assign(edges.size());
    edges.returned.assign(state_count);
    for (u64 state = 0; state < state_count; state++) {
        for (u64 edge = edges.starts[state]; edge < edges.starts[state + 1]; edge++) {
            if (components[edges.targets[edge]] != components[state]) continue;
            edges.cyclic.set(edge);
            if (edges.targets[edge] != state) edges.returned.set(state);
        }
    }
}

static Edges graph_edges;  // empty until they are asked for

const Edges& behaviour_edges() {
    if (!graph_edges.starts.empty()) return graph_edges;
    graph_edges.starts.reserve(state_count + 1);
    graph_edges.targets.reserve(targets.size() + state_count);
    graph_edges.loops.assign(state_count);
    u64 step = 0;
    for (u64 state = 0; state < state_count; state++) {
        u64 first = step;
        for (; step < first + step_counts[state]; step++)
            if (targets[step] == state) graph_edges.loops.set(state);
        add_edges(graph_edges, state, first, step);
    }
    if (step != targets.size()) throw Fault{FaultKind::CONTRADICTION, "steps are not in the order of their states"};
    graph_edges.starts.push_back(graph_edges.targets.size());
    mark_cycles(graph_edges);
    return graph_edges;
}

void forget_edges() { graph_edges = Edges{}; }
