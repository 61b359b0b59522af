// The worker threads. Each waits at a barrier until worker 0 hands out a task with `run_on`.
#include "search.hpp"

#include <unistd.h>

#include <cstdio>
#include <cstdlib>

#include "../values/locks.hpp"
#include "answer.hpp"
#include "output.hpp"

static Barrier barrier;
static u32 worker_total;
__thread u32 worker_index;
u64* all_hits;

// One more counter is allocated, because `calloc` may return null for none.
u64* no_hits() { return static_cast<u64*>(std::calloc(SPECIFICATION.points * 2 + 1, sizeof(u64))); }

void merge_hits() {
    for (u32 i = 0; i < SPECIFICATION.points * 2; i++) {
        if (hits[i] != 0) __atomic_fetch_add(&all_hits[i], hits[i], __ATOMIC_RELAXED);
        hits[i] = 0;
    }
}

void write_hits(Text& text) {
    text.add(",\"hits\":[");
    for (u32 i = 0; i < SPECIFICATION.points * 2; i++) {
        if (i != 0) text.add(",");
        text.add(all_hits[i]);
    }
    text.add("]");
}

static void (*work)(u32 worker);
static u32 working;

[[noreturn]] void exit_with_fault(const Fault& fault) {
    flush_output();
    std::printf("{\"verdict\":\"failed\",\"fault\":\"%s\",\"what\":\"%s\"}\n", name_of_fault(fault.kind), fault.what);
    std::fflush(stdout);
    _exit(1);
}

static void* helper(void* number) {
    u32 worker = worker_index = u32(reinterpret_cast<u64>(number));
    run_or_exit([&] {
        for (;;) {
            barrier.wait(worker_total);
            if (worker < working) work(worker);
            barrier.wait(worker_total);
        }
    });
    return nullptr;
}

void run_on(u32 workers, void (*body)(u32 worker)) {
    if (workers == 1) {
        body(0);
        return;
    }
    work = body;
    working = workers;
    barrier.wait(worker_total);  // releases the helpers; those that are not needed go straight to the next barrier
    body(0);
    barrier.wait(worker_total);
}

pthread_t start_thread(void* (*body)(void*), void* argument) {
    // Recursive definitions need a deep stack; untouched pages cost no memory.
    constexpr u64 STACK_BYTES = u64(512) << 20;
    pthread_attr_t attributes;
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, STACK_BYTES);
    pthread_t thread;
    if (pthread_create(&thread, &attributes, body, argument) != 0) {
        exit_with_fault(Fault{FaultKind::MEMORY, "cannot start a thread"});
    }
    return thread;
}

void start_helpers(u32 workers) {
    worker_total = workers;
    for (u64 i = 1; i < workers; i++) start_thread(helper, reinterpret_cast<void*>(i));
}
