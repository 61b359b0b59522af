// Sends requests to the parent Python process and reads its replies.
#include "host_callbacks.hpp"

#include <pthread.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>

#include "answer.hpp"

__thread u64 level_of_state;
__thread bool is_checking_successor;
__thread bool in_step;

static RunAccess current_run;
static bool is_exit_asked_for;
static pthread_mutex_t host_lock = PTHREAD_MUTEX_INITIALIZER;

void start_host_callbacks(const RunAccess& run, bool is_ending) {
    current_run = run;
    is_exit_asked_for = is_ending;
}
bool is_exiting() { return is_exit_asked_for; }

static void add_search_position(Text& text, bool sends_trace) {
    Statistics now = current_run.statistics();
    add_number_field(text, "level", level_of_state);
    add_number_field(text, "examining", is_checking_successor);
    add_number_field(text, "in_step", in_step);
    add_number_field(text, "generated", now.generated);
    add_number_field(text, "distinct", now.distinct);
    add_number_field(text, "waiting", now.waiting);
    add_number_field(text, "filling", now.is_filling);
    add_number_field(text, "initial", now.initial);
    add_number_field(text, "behaviours", now.behaviours);
    add_number_field(text, "longest", now.longest);
    if (!sends_trace) return;
    text.add(",\"path\":[");
    current_run.write_behaviour(text);
    text.add("]");
}

void report_new_strings() {
    static u64 reported;
    if (reported == made_names()) return;
    Text line;
    line.add("{\"strings\":\"");
    while (reported < made_names()) write_value(line, string_value(known_names() + reported++));
    line.add("\"}\n");
    std::fwrite(line.bytes, 1, line.size, stdout);
}

// Send a request to the parent Python process and return the reply line. Exit if that process has ended.
static const char* request_line(const Text& question) {
    static __thread char* line;
    static __thread size_t capacity;
    pthread_mutex_lock(&host_lock);
    report_new_strings();
    std::fwrite(question.bytes, 1, question.size, stdout);
    if (std::fflush(stdout) != 0 || getline(&line, &capacity, stdin) <= 0) _exit(1);
    pthread_mutex_unlock(&host_lock);
    return line;
}

static const char* request_registers(const char* kept, u64 size) {
    Text question;
    question.add("{\"registers\":\"");
    question.add(kept, size);
    question.add("\"}\n");
    return request_line(question);
}

Registers fetch_registers() {
    const char* answer = request_registers("", 0);
    const char *text = answer + 1, *end = text + std::strcspn(text, "\n");
    if (*answer == '!') return Registers{{}, std::string(text, end)};
    return Registers{std::vector<char>(text, end), ""};
}

void restore_registers(const std::vector<char>& kept) {
    if (!kept.empty()) request_registers(kept.data(), kept.size());
}

[[noreturn]] static void failed(const char* kind) {
    for (u8 i = 0; i < FAULT_KINDS; i++) {
        const char* name = name_of_fault(FaultKind(i));
        if (std::strncmp(kind, name, std::strlen(name)) == 0)
            throw Fault{FaultKind(i), "an operator that has no C++ has no value"};
    }
    _exit(1);
}

V call_host(u32 site, const V* arguments, u32 count, bool sends_trace) {
    Text question;
    question.add("{\"foreign\":");
    question.add(u64(site));
    question.add(",\"given\":\"");
    for (u32 i = 0; i < count; i++) write_unexpanded(question, arguments[i]);
    question.add("\"");
    if (is_ordered()) add_search_position(question, sends_trace);
    question.add("}\n");
    const char* answer = request_line(question);
    if (*answer == '!') failed(answer + 1);
    if (*answer == '*') is_exit_asked_for = true;
    const char* text = answer + 1;
    read_value(text, false);  // skip the reply's first value, which lists the strings that the evaluation created
    return read_value(text, is_permanent);
}
