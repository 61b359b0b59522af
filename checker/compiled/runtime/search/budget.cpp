// Measures resident memory, which unlike a sum of allocations includes caches, stacks and fragmentation.
#include "budget.hpp"

#include <fcntl.h>
#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>
#ifdef __APPLE__
#include <libproc.h>
#endif

#include <atomic>
#include <cstdio>

#include "../values/allocations.hpp"
#include "output.hpp"
#include "run.hpp"

static u64 memory_limit, spill_limit;
static std::atomic<u64> most_resident;
static std::atomic<bool> has_outgrown;

static u64 resident_bytes() {
#ifdef __APPLE__
    proc_taskinfo task{};
    proc_pidinfo(getpid(), PROC_PIDTASKINFO, 0, &task, sizeof task);
    return task.pti_resident_size;
#else
    // On Linux, `getrusage` would include the memory of the parent process at the time of `exec`.
    static const int file = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    char text[128] = {};
    unsigned long long pages;
    if (pread(file, text, sizeof text - 1, 0) > 0 && std::sscanf(text, "%*u %llu", &pages) == 1)
        return pages * u64(sysconf(_SC_PAGESIZE));
    rusage usage;
    getrusage(RUSAGE_SELF, &usage);
    return u64(usage.ru_maxrss) << 10;
#endif
}

u64 peak_memory() {
    u64 now = resident_bytes(), most = most_resident;
    while (most < now && !most_resident.compare_exchange_weak(most, now)) continue;
    return std::max(most, now);
}

// Estimate the memory for finishing a level, which cannot be interrupted and reallocates the seen set and the links.
// The factors are bytes for each old state and for each new one.
static u64 level_end_bytes() {
    return 8 * __atomic_load_n(&progress_base.distinct, __ATOMIC_RELAXED) + 24 * level_size();
}

[[noreturn]] COLD static void exit_over_budget(unsigned long long needed) {
    flush_output();
    const Counts counts = counts_so_far();
    flockfile(stdout);  // it stays locked, so that this line is the last
    std::printf("{\"verdict\":\"failed\",\"fault\":\"memory\",\"what\":\"over budget\",\"extent\":[%llu,%llu,%llu]}\n",
                needed, (unsigned long long)counts.distinct, (unsigned long long)counts.expanded);
    std::fflush(stdout);
    _exit(1);
}

// Enforce the limits, assuming that `more` bytes are about to be used.
static void check_budget(u64 more) {
    peak_memory();  // updates the peak
    u64 needed = resident_bytes() + more;
    if (memory_limit != 0 && needed > memory_limit) exit_over_budget(needed);
    if (can_spill() && needed + level_end_bytes() > spill_limit) interrupted = has_outgrown = true;
}

// Catch the growth that no allocation announces. The closer the limit is, the more often the memory is measured.
static void* watch_budget(void*) {
    constexpr u64 BYTES_PER_MICROSECOND = 8 << 10, SHORTEST = 2'000, LONGEST = 250'000;
    for (;;) {
        u64 free = memory_limit - std::min(memory_limit, resident_bytes());
        usleep(useconds_t(std::clamp(free / BYTES_PER_MICROSECOND, SHORTEST, LONGEST)));
        check_budget(0);
    }
}

void start_budget(u64 limit, u64 spill_at) {
    memory_limit = limit;
    spill_limit = spill_at;
    allocation_observer = check_budget;
    check_budget(0);
    pthread_t watcher;
    if (limit != 0 && pthread_create(&watcher, nullptr, watch_budget, nullptr) != 0)
        exit_with_fault(Fault{FaultKind::MEMORY, "cannot start a thread"});
}

bool can_spill() { return spill_limit != 0; }
bool is_outgrown() { return has_outgrown; }
