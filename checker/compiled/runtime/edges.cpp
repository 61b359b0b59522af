// The edges of the behaviour graph, and its strongly connected components.
#include "edges.hpp"

#include <algorithm>

#include "run.hpp"

u64 Edges::state_of(u64 edge) const {
    return u64(std::upper_bound(starts.data(), starts.data() + starts.size(), edge) - starts.data()) - 1;
}

static Edges graph_edges;  // empty until they are asked for

// The states whose edges one worker writes, and where it writes them. There is room for all steps and for stuttering.
struct EdgeShare {
    u64 first_state, end_state, first_step, end_edge;
};

static std::vector<EdgeShare> edge_shares;

static void add_edges(u32 worker) {
    EdgeShare& share = edge_shares[worker];
    const u32* step = targets.data() + share.first_step;
    u32 *all = graph_edges.targets.data(), *edge = all + share.first_step + share.first_state;
    for (u64 state = share.first_state; state < share.end_state; state++) {
        u32* row = edge;
        graph_edges.starts[state] = u64(row - all);
        graph_edges.first_steps[state] = u64(step - targets.data());
        for (const u32* end = step + step_counts[state]; step != end; step++) {
            if (*step == state) graph_edges.loops.set(state);
            if (keeps_images || *step != state) *edge++ = *step;
        }
        *edge++ = u32(state);
        if (keeps_images) continue;
        std::sort(row, edge);
        edge = std::unique(row, edge);
    }
    share.end_edge = u64(edge - all);
}

// Shares begin at multiples of 64, so that no two write to one word of bits.
static void divide_states(u32 workers) {
    u64 size = (state_count / workers / 64 + 1) * 64, step = 0;
    edge_shares.clear();
    for (u64 worker = 0; worker < workers; worker++) {
        u64 first = std::min(worker * size, state_count), end = std::min(first + size, state_count);
        edge_shares.push_back(EdgeShare{first, end, step, 0});
        for (u64 state = first; state < end; state++) step += step_counts[state];
    }
    if (step != targets.size()) throw Fault{FaultKind::CONTRADICTION, "steps are not in the order of their states"};
}

// Closes the gaps that duplicate edges have left between the shares.
static void join_shares(Edges& edges) {
    u64 size = 0;
    for (const EdgeShare& share : edge_shares) {
        u64 first = share.first_step + share.first_state, gap = first - size;
        if (gap != 0) {
            std::copy(edges.targets.data() + first, edges.targets.data() + share.end_edge, edges.targets.data() + size);
            for (u64 state = share.first_state; state < share.end_state; state++) edges.starts[state] -= gap;
        }
        size = share.end_edge - gap;
    }
    edges.starts[state_count] = size;
    edges.targets.resize(size);
}

// For each state, a number that it shares with exactly the states of its strongly connected component. This is Pearce's
// variant of Tarjan's algorithm: visited states count up from 1, and complete components count down from above them.
// It also marks the states that share their component with others.
static std::vector<u32> strong_components(Edges& edges) {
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
                bool is_alone = open.size() == 1 || rank[open[open.size() - 2]] < least;
                for (; !open.empty() && rank[open.back()] >= least; open.pop_back()) {
                    rank[open.back()] = component;
                    if (!is_alone) edges.returned.set(open.back());
                }
                visited = least - 1;
                component--;
            }
            visits.pop_back();
        }
    }
    return rank;
}

static void mark_cycles(Edges& edges) {
    edges.returned.assign(state_count);
    const std::vector<u32>& components = edges.components = strong_components(edges);
    edges.cyclic.assign(edges.size());
    for (u64 state = 0; state < state_count; state++) {
        bool is_alone = !edges.returned[state];
        for (u64 edge = edges.starts[state], end = edges.starts[state + 1]; edge < end; edge++) {
            u32 target = edges.targets[edge];
            bool is_cyclic = is_alone ? target == state : components[target] == components[state];
            edges.cyclic.words[edge / 64] |= u64(is_cyclic) << edge % 64;
        }
    }
}

static void index_sources(Edges& edges) {
    edges.lasts.assign(edges.size());
    for (u64 state = 0; state < state_count; state++) {
        edges.lasts.set(edges.starts[state + 1] - 1);
        while (edges.sources.size() * 64 < edges.starts[state + 1]) edges.sources.push_back(u32(state));
    }
}

const Edges& behaviour_edges() {
    if (graph_edges.starts.size() != 0) return graph_edges;
    graph_edges.starts.resize(state_count + 1);
    graph_edges.first_steps.resize(state_count + 1);
    graph_edges.first_steps[state_count] = targets.size();
    graph_edges.targets.resize(targets.size() + state_count);
    graph_edges.loops.assign(state_count);
    divide_states(options.workers);
    run_on(options.workers, add_edges);
    join_shares(graph_edges);
    run_on(std::min(options.workers, 2u), [](u32 worker) {
        if (worker == 0) mark_cycles(graph_edges);
        if (worker == 1 || options.workers == 1) index_sources(graph_edges);
    });
    return graph_edges;
}

void forget_edges() {
    graph_edges.starts.release();
    graph_edges.first_steps.release();
    graph_edges.targets.release();
    graph_edges = Edges{};
}
