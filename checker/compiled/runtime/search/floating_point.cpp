// The operators of SVG and Statistics that compute with floating-point numbers, matching `interpreted/library/`.
#include <cmath>
#include <cstdlib>

#include "../values/interning.hpp"
#include "host_callbacks.hpp"

// Convert an integer of TLC's range. Python, which divides larger ones exactly, takes the others.
static double real_of(V v) {
    if (std::abs(number(v)) > INT32_MAX) overflow();
    return double(int_of(v));
}

static V axis(u32 index) {
    static const V names[] = {string_of("x", 1), string_of("y", 1)};
    return names[index];
}

static V point_at(double x, double y) {
    if (!std::isfinite(x + y)) fault("division by zero");
    V keys[] = {axis(0), axis(1)}, values[] = {integer(i64(x)), integer(i64(y))};
    return function_of_pairs(keys, values, 2);
}

V node_of_ring(const HostCall& call) {
    return or_host(call, [given = call.arguments] {
        double radius = real_of(given[2]), angle = 2 * M_PI / real_of(given[4]) * real_of(given[3]);
        // A fused multiply-add would round differently from Python and Java.
        volatile double x = radius * std::cos(angle), y = radius * std::sin(angle);
        return point_at(real_of(given[0]) + x, real_of(given[1]) + y);
    });
}

V point_on_line(const HostCall& call) {
    auto coordinate = [given = call.arguments](V name) {
        double start = real_of(apply(given[0], name));
        return start + (real_of(apply(given[1], name)) - start) / real_of(given[2]);
    };
    return or_host(call, [&] { return point_at(coordinate(axis(0)), coordinate(axis(1))); });
}

// Return the probability that a chi-square variable exceeds `statistic`; see `_upper_tail` in `numbers.py`.
static double upper_tail(u32 degrees, double statistic) {
    if (statistic == 0) return 1;
    double half = statistic / 2, power = degrees % 2 / 2.0, tail = degrees % 2 ? std::erfc(std::sqrt(half)) : 0;
    double log_term = power * std::log(half) - half - std::log(std::tgamma(power + 1));
    for (u32 i = 0; i < degrees / 2; i++) {
        tail += std::exp(log_term);
        log_term += std::log(half / ++power);
    }
    return tail;
}

static double total_count(const Object* counts, i64 least) {
    double total = 0;
    for (u32 i = 0; i < counts->size; i++) {
        if (number(counts->items()[i]) < least) fault("a count is too small");
        total += real_of(counts->items()[i]);
    }
    return total;
}

V chi_square(const HostCall& call) {
    return or_host(call, [given = call.arguments] {
        constexpr double ROUNDING = 1e-6;  // Python decides a result this close to the level, so that the engines agree
        const Object *wanted = object_of(as_function(given[0])), *found = object_of(as_function(given[1]));
        if (wanted->size != found->size || wanted->size < 2 || tag_of(given[2]) != STRING) return UNSET;
        std::string alpha(name_of(given[2]).text, name_of(given[2]).size);
        if (alpha.rfind("0.", 0) != 0 || alpha.find_first_not_of("0123456789", 2) != alpha.npos) return UNSET;
        double level = std::atof(alpha.c_str()), scale = total_count(found, 0) / total_count(wanted, 1), statistic = 0;
        if (level == 0 || level > 0.5 || scale == 0) return UNSET;
        for (u32 i = 0; i < wanted->size; i++) {
            double expected = scale * real_of(wanted->items()[i]), excess = real_of(found->items()[i]) - expected;
            statistic += excess * excess / expected;
        }
        double tail = upper_tail(wanted->size - 1, statistic);
        return std::abs(tail - level) < ROUNDING * level ? UNSET : boolean(tail >= level);
    });
}
