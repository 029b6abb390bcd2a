// Output: prints text and a progress line for a terminal, or JSON lines for programs.
//
// Results go to standard output; errors and the progress line go to standard error. With --json
// everything, including errors, is one JSON object per line on standard output, distinguished by
// "message_type": "status", "summary", "damage" or "error".
#pragma once

#include "sidecar/base/error.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/base/plural.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/cli/output/printable.hpp"
#include "sidecar/cli/output/progress_line.hpp"
#include "sidecar/cli/output/verbosity.hpp"

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

class Output {
public:
    explicit Output(bool json);
    // As with --json, but the lines go to `sink` instead of standard output.
    using LineSink = std::function<void(std::string_view line)>;
    explicit Output(LineSink sink) : Output(true) { sink_ = std::move(sink); }

    bool json() const noexcept { return json_; }
    // The width of standard output. Nothing if it is not a terminal, and with --json.
    std::optional<std::size_t> width() const noexcept { return width_; }
    bool goes_to_file() const noexcept { return goes_to_file_; }
    void set_verbosity(Verbosity verbosity) noexcept { verbosity_ = verbosity; }
    bool is_verbose() const noexcept { return verbosity_ == Verbosity::verbose; }
    // Whether reports have their short form: on a terminal, without --verbose.
    bool is_brief() const noexcept { return width_ && !is_verbose(); }
    // While this is set, line() prints only with --verbose.
    void treat_lines_as_details(bool are_details) noexcept { lines_are_details_ = are_details; }
    // On a terminal, no note on the repository then precedes the result, and errors are wrapped.
    void lead_with_verdict(bool leads) noexcept { leads_with_verdict_ = leads; }
    // Prints the lines that Verbosity::silent held back. They explain a failure.
    void print_held_lines();

    // Of a command that was not told its repository: people see it, and why it is this one, and
    // every summary has it.
    void name_repository(const std::string& path, std::string_view reason);

    // How far the work is; `total` is 0 when unknown. May be called often: it shows the beginning
    // of a phase, its end, and five states a second in between.
    void progress(std::string_view phase, std::uint64_t done, std::uint64_t total);
    // Its two halves, for work that is not best measured in the phase's bytes: one for --json and
    // --verbose, and one for a terminal.
    void report_status(std::string_view phase, std::uint64_t done, std::uint64_t total);
    void show_work(std::string_view task, const WorkDone& work);
    // Without a terminal, this one logs a line now and then. With --json, it provides the remaining
    // time for each status that has no total.
    void show_long_work(std::string_view task, const WorkDone& work);
    // As progress(), for a phase that is the next step of `series`.
    void progress_in(std::string_view task, WorkDone series, std::string_view phase,
                     std::uint64_t done, std::uint64_t total);
    // A line for people; nothing with --json.
    void line(std::string_view text);
    // The same, wrapped on a terminal. Not for a command that is meant to be copied.
    void paragraph(std::string_view text);
    // `label` and `text` on one line. On a terminal, see wrap_words().
    void labelled(const std::string& label, const std::string& text);
    // An indented command to copy, in a form that works where it is printed.
    void command(std::string_view text);
    // A line for programs; nothing without --json. Adds "message_type":"summary".
    void summary(OrderedJson object);
    // The same in two steps, for thousands of them: the first is safe in any thread.
    std::string summary_line(OrderedJson object) const;
    void json_line(std::string_view line);
    // The same for an object that has its "message_type".
    void message(const OrderedJson& object);
    // What a command has decided, for people: beside its result, which may go to a program.
    void note(std::string_view text);
    // Only with --verbose, on standard error.
    void detail(std::string_view text);
    // What the operator should know although the work is done. With --json nothing is printed: a
    // summary can have the first hundred as warnings().
    void warning(std::string_view text);
    const std::vector<std::string>& warnings() const noexcept { return warnings_; }
    void error(const Error& error);

    // Flushes standard output and throws when what was printed did not arrive (a full disk, a
    // closed pipe).
    void finish();
    // Whether who read standard output has gone, as `head` does when it has seen enough.
    static bool reader_left();

private:
    using Time = Pace::Time;

    void progress_message(Time now, std::uint64_t done, std::uint64_t total);
    void clear_progress();
    void print_diagnostic(std::string_view text);
    bool is_quiet() const noexcept { return verbosity_ < Verbosity::normal; }

    bool json_;
    LineSink sink_;
    bool terminal_;
    std::optional<std::size_t> width_;
    bool goes_to_file_;
    Verbosity verbosity_ = Verbosity::normal;
    std::deque<std::string> held_lines_;
    std::optional<EscapingFilter>
        terminal_filter_;  // for commands that write to std::cout directly
    bool lines_are_details_ = false;
    bool leads_with_verdict_ = false;
    bool progress_shown_ = false;
    std::string repository_;
    std::vector<std::string> warnings_;
    std::string phase_;
    Pace pace_;
    Time shown_at_;
    ProgressLine progress_line_;
};

// The line that an Error is for programs, without its line feed: docs/reference/json.md.
std::string error_line(const Error& error);

// How many bytes of content there are to each that is stored, to two decimals. 1 without any.
double compression_ratio(std::uint64_t bytes, std::uint64_t stored_bytes);
// "41.2 MB stored (3.9 to 1), 812 kB new": what a backup takes, and what it added.
std::string describe_stored(std::uint64_t bytes, std::uint64_t stored_bytes,
                            std::uint64_t new_bytes);
// "850 ms", "1.3 s", "2 min 5 s".
std::string format_duration(double seconds);
// "6.1 ms", of microseconds.
std::string format_pause(std::uint64_t microseconds);
// Pads with spaces to `width` columns, counting code points of UTF-8.
std::string pad(std::string_view text, std::size_t width);

}  // namespace hot_backup
