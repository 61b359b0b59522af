// Host callbacks: the parent Python process evaluates the operators that have no C++ implementation.  A request is one
// line of JSON, which includes the search's depth and counts if evaluation order matters. The reply is one line: `=`
// and a value; `*` and a value if the run must end before the next state is expanded; or `!` and the kind of error.
#pragma once

#include <string>
#include <vector>

#include "../values/text.hpp"
#include "search.hpp"

// Send the newly created strings to the parent Python process. Strings are ordered by creation time, and both processes
// must agree on that order.
void report_new_strings();

// The statistics that TLCGet reports. They are exact if one worker searches in the interpreter's order (`is_ordered`).
struct Statistics {
    u64 generated, distinct, waiting;
    bool is_filling;
    u64 initial, behaviours, longest;
};

// Functions through which a host callback inspects the running search. One returns its statistics. The other writes the
// trace to the current state, in the format of `write_step`.
struct RunAccess {
    Statistics (*statistics)();
    void (*write_behaviour)(Text& text);
};

void start_host_callbacks(const RunAccess& run, bool is_ending);
bool is_exiting();  // true once the specification has asked to end the run

// The TLCSet registers, as serialised by the parent Python process. A checkpoint must save them along with the states.
struct Registers {
    std::vector<char> kept;
    std::string refusal;  // why the TLCSet registers cannot be saved in a checkpoint, or "" if they can
};

Registers fetch_registers();
void restore_registers(const std::vector<char>& kept);  // Restore the TLCSet registers. Do nothing if none were saved.
