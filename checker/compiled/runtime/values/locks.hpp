// Spin locks for very short critical sections, and a barrier.
#pragma once

#include <pthread.h>
#include <sched.h>

// Hint to the processor that this is a spin loop, on architectures that support it.
inline void relax() {
#if defined(__x86_64__) || defined(__i386__)
    __builtin_ia32_pause();
#endif
}

// A backoff policy for short waits: spin first, then yield the processor.
struct Backoff {
    static constexpr unsigned LIMIT = 1 << 10;  // after this many spins, the other thread has probably been descheduled
    unsigned waited = 0;

    void wait() {
        if (waited++ < LIMIT)
            relax();
        else
            sched_yield();
    }
};

struct SpinLock {
    bool taken;

    bool try_lock() {
        return !__atomic_load_n(&taken, __ATOMIC_RELAXED) && !__atomic_exchange_n(&taken, true, __ATOMIC_ACQUIRE);
    }
    void lock() {
        for (Backoff backoff; !try_lock();) backoff.wait();
    }
    void unlock() { __atomic_store_n(&taken, false, __ATOMIC_RELEASE); }
};

enum Taken { TAKEN };

struct SpinGuard {
    SpinLock& held;
    explicit SpinGuard(SpinLock& lock) : held(lock) { held.lock(); }
    SpinGuard(SpinLock& lock, Taken) : held(lock) {}
    ~SpinGuard() { held.unlock(); }
};

// Blocks workers until the last one arrives. They spin first, because waking a thread takes longer than most waits.
struct Barrier {
    static constexpr unsigned SPINS = Backoff::LIMIT + 1024;
    pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    pthread_cond_t all_there = PTHREAD_COND_INITIALIZER;
    unsigned waiting = 0;
    unsigned round = 0;

    void wait(unsigned workers) {
        unsigned now = __atomic_load_n(&round, __ATOMIC_ACQUIRE);
        bool is_last = __atomic_add_fetch(&waiting, 1, __ATOMIC_ACQ_REL) == workers;
        for (Backoff backoff; !is_last && backoff.waited < SPINS; backoff.wait())
            if (__atomic_load_n(&round, __ATOMIC_ACQUIRE) != now) return;
        pthread_mutex_lock(&lock);
        if (is_last) {
            __atomic_store_n(&waiting, 0, __ATOMIC_RELAXED);
            __atomic_store_n(&round, now + 1, __ATOMIC_RELEASE);
            pthread_cond_broadcast(&all_there);
        }
        while (now == round) pthread_cond_wait(&all_there, &lock);
        pthread_mutex_unlock(&lock);
    }
};

pthread_t start_thread(void* (*body)(void*), void* argument);
