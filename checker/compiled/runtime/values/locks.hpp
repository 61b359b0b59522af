// Locks that are held for a few instructions only, and a barrier.
#pragma once

#include <pthread.h>
#include <sched.h>

// Tells the processor, where it can be told, that this is a loop that waits.
inline void relax() {
#if defined(__x86_64__) || defined(__i386__)
    __builtin_ia32_pause();
#endif
}

// Of whoever waits for what takes a few instructions.
struct Patience {
    static constexpr unsigned MOST = 1 << 10;  // what takes longer may have lost its processor
    unsigned waited = 0;

    void wait() {
        if (waited++ < MOST)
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
        for (Patience patience; !try_lock();) patience.wait();
    }
    void unlock() { __atomic_store_n(&taken, false, __ATOMIC_RELEASE); }
};

enum Taken { TAKEN };

struct Holding {
    SpinLock& held;
    explicit Holding(SpinLock& lock) : held(lock) { held.lock(); }
    Holding(SpinLock& lock, Taken) : held(lock) {}
    ~Holding() { held.unlock(); }
};

// Workers wait until the last one arrives. Waking a thread takes longer than most waits, so they spin first.
struct Barrier {
    static constexpr unsigned SPINS = Patience::MOST + 1024;
    pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    pthread_cond_t all_there = PTHREAD_COND_INITIALIZER;
    unsigned waiting = 0;
    unsigned round = 0;

    void wait(unsigned workers) {
        unsigned now = __atomic_load_n(&round, __ATOMIC_ACQUIRE);
        bool is_last = __atomic_add_fetch(&waiting, 1, __ATOMIC_ACQ_REL) == workers;
        for (Patience patience; !is_last && patience.waited < SPINS; patience.wait())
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
