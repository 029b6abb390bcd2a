#include "sidecar/cli/output/output.hpp"

#include "sidecar/base/program_path.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/terminal_layout.hpp"

#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmath>
#include <format>
#include <iostream>

namespace hot_backup {
namespace {

bool is_output_a_file() {
    struct stat status {};
    return ::fstat(STDOUT_FILENO, &status) == 0 && S_ISREG(status.st_mode);
}

std::vector<std::string> labelled_lines(const std::string& label, const std::string& text,
                                        std::optional<std::size_t> width) {
    return width ? wrap_words(label, text, *width) : std::vector{label + text};
}

}  // namespace

Output::Output(bool json)
    : json_(json),
      terminal_(!json && ::isatty(STDERR_FILENO) == 1),
      width_(json ? std::nullopt : terminal_width(STDOUT_FILENO)),
      goes_to_file_(is_output_a_file()) {
    if (::isatty(STDOUT_FILENO) == 1) {
        terminal_filter_.emplace(std::cout);
    }
}

void Output::name_repository(const std::string& path, std::string_view reason) {
    repository_ = path;
    if ((terminal_ && !leads_with_verdict_) || verbosity_ == Verbosity::verbose) {
        const auto text = printable("repository " + path + " (" + std::string(reason) + ")");
        const auto columns = terminal_width(STDERR_FILENO);
        for (const auto& piece : columns ? wrap_to(text, *columns) : std::vector{text}) {
            note(piece);
        }
    }
}

void Output::progress(std::string_view phase, std::uint64_t done, std::uint64_t total) {
    report_status(phase, done, total);
    show_work(phase, WorkDone::bytes(done, total));
}

void Output::progress_in(std::string_view task, WorkDone series, std::string_view phase,
                         std::uint64_t done, std::uint64_t total) {
    if (series.total <= 1) {
        progress(phase, done, total);
        return;
    }
    report_status(phase, done, total);
    series.part = WorkDone::bytes(done, total).fraction();
    show_work(task, series);
}

void Output::report_status(std::string_view phase, std::uint64_t done, std::uint64_t total) {
    if (is_quiet()) {
        return;
    }
    const auto now = std::chrono::steady_clock::now();
    if (phase != phase_) {
        detail("phase: " + std::string(phase));
        phase_ = phase;
        pace_.begin(now, done);
    } else if (done != total && now - shown_at_ < progress_refresh) {
        return;
    }
    shown_at_ = now;
    if (json_) {
        progress_message(now, done, total);
    }
}

void Output::progress_message(Time now, std::uint64_t done, std::uint64_t total) {
    OrderedJson status{{"message_type", "status"}, {"phase", phase_}, {"bytes_done", done}};
    if (total > 0) {
        status["bytes_total"] = total;
    }
    if (const auto speed = pace_.bytes_per_second(now, done)) {
        status["bytes_per_second"] = *speed;
    }
    const auto left =
        total > 0 ? pace_.seconds_left(now, done, total) : progress_line_.seconds_left();
    if (left) {
        status["seconds_remaining"] = *left;
    }
    std::cout << escape_controls(to_line(status)) << '\n' << std::flush;
}

void Output::show_work(std::string_view task, const WorkDone& work) {
    if (terminal_ && !is_quiet() &&
        progress_line_.update(std::chrono::steady_clock::now(), task, work)) {
        // A line that reaches the last column may wrap, and can then not be erased.
        std::cerr << "\r\033[K" +
                         progress_line_.text(terminal_width(STDERR_FILENO).value_or(1) - 1);
        progress_shown_ = true;
    }
}

void Output::show_long_work(std::string_view task, const WorkDone& work) {
    if (terminal_) {
        show_work(task, work);
    } else if (progress_line_.update(std::chrono::steady_clock::now(), task, work) &&
               progress_line_.take_log_turn()) {
        note(progress_line_.text(std::string::npos));
    }
}

void Output::paragraph(std::string_view text) {
    if (!width_) {
        line(text);
        return;
    }
    for (const auto& piece : wrap_to(escape_controls(text), *width_)) {
        line(piece);
    }
}

void Output::line(std::string_view text) {
    if (json_ || (lines_are_details_ && !is_verbose())) {
        return;
    }
    if (verbosity_ == Verbosity::silent) {
        constexpr std::size_t most_held = 10'000;  // a standby runs for months
        if (held_lines_.size() == most_held) {
            held_lines_.pop_front();
        }
        held_lines_.emplace_back(text);
        return;
    }
    if (!goes_to_file_) {
        clear_progress();
    }
    std::cout << escape_controls(text) << '\n';
}

void Output::labelled(const std::string& label, const std::string& text) {
    for (const auto& piece : labelled_lines(label, text, width_)) {
        line(piece);
    }
}

void Output::command(std::string_view text) {
    line("  " + printable(with_program_path(text)));
}

void Output::print_held_lines() {
    for (const auto& text : held_lines_) {
        std::cout << escape_controls(text) << '\n';
    }
    held_lines_.clear();
}

std::string Output::summary_line(OrderedJson object) const {
    auto typed = OrderedJson::object();
    // It would copy all of its members whenever it grows.
    typed.get_ref<OrderedJson::object_t&>().reserve(object.size() + 2);
    typed["message_type"] = "summary";
    for (const auto& [key, value] : object.items()) {
        typed[key] = std::move(value);
    }
    if (!repository_.empty()) {
        typed["repository"] = repository_;
    }
    return to_line(typed);
}

void Output::summary(OrderedJson object) {
    if (json_) {
        json_line(summary_line(std::move(object)));
    }
}

void Output::message(const OrderedJson& object) {
    if (json_) {
        json_line(to_line(object));
    }
}

void Output::json_line(std::string_view line) {
    if (sink_) {
        sink_(line);
    } else if (json_) {
        std::cout << escape_controls(line) << '\n';
    }
}

void Output::note(std::string_view text) {
    if (!is_quiet()) {
        print_diagnostic(text);
    }
}

void Output::detail(std::string_view text) {
    if (verbosity_ == Verbosity::verbose) {
        print_diagnostic(text);
    }
}

void Output::print_diagnostic(std::string_view text) {
    if (!json_) {
        clear_progress();
        std::cout << std::flush;
        std::cerr << printable(with_program_path(text)) << '\n';
    }
}

void Output::warning(std::string_view text) {
    constexpr std::size_t most_kept = 100;
    if (warnings_.size() < most_kept) {
        warnings_.push_back(printable(text));
    }
    print_diagnostic("WARNING: " + std::string(text));
}

std::string error_line(const Error& error) {
    OrderedJson json{{"message_type", "error"},
                     {"exit_code", int{exit_code(error.code())}},
                     {"message", error.what()},
                     {"hint", error.hint()}};
    if (error.cause() != ErrorCause::none) {
        json["cause"] = error.cause_name();
    }
    return to_line(json);
}

void Output::error(const Error& error) {
    if (json_) {
        json_line(error_line(error));
        std::cout << std::flush;
        return;
    }
    clear_progress();
    print_held_lines();
    std::cout << std::flush;
    const auto columns = leads_with_verdict_ ? terminal_width(STDERR_FILENO) : std::nullopt;
    const auto print = [&](const char* label, const std::string& text) {
        std::cerr << joined(labelled_lines(label, printable(text), columns), "\n") << '\n';
    };
    print("ERROR: ", error.what());
    if (!error.hint().empty()) {
        print("HINT: ", with_program_path(error.hint()));
    }
}

void Output::finish() {
    clear_progress();
    if (!std::cout.flush()) {
        throw Error(ErrorCode::failed, "cannot write to standard output",
                    "Check for a full disk or a closed pipe.");
    }
}

bool Output::reader_left() {
    pollfd output{STDOUT_FILENO, POLLOUT, 0};
    return !std::cout.flush() && ::poll(&output, 1, 0) == 1 && (output.revents & POLLERR) != 0;
}

void Output::clear_progress() {
    if (progress_shown_) {
        std::cerr << "\r\033[K" << std::flush;
        progress_shown_ = false;
    }
}

double compression_ratio(std::uint64_t bytes, std::uint64_t stored_bytes) {
    if (stored_bytes == 0) {
        return 1;
    }
    return std::round(100 * static_cast<double>(bytes) / static_cast<double>(stored_bytes)) / 100;
}

std::string describe_stored(std::uint64_t bytes, std::uint64_t stored_bytes,
                            std::uint64_t new_bytes) {
    const auto ratio = stored_bytes < bytes
                           ? std::format(" ({:.1f} to 1)", compression_ratio(bytes, stored_bytes))
                           : "";
    return format_bytes(stored_bytes) + " stored" + ratio + ", " + format_bytes(new_bytes) +
           (new_bytes > stored_bytes ? " new (including the file index)" : " new");
}

std::string format_duration(double seconds) {
    if (seconds < 0.9995) {
        return std::format("{:.0f} ms", seconds * 1000);
    }
    if (seconds < 59.95) {
        return std::format("{:.1f} s", seconds);
    }
    const auto whole = std::lround(seconds);
    return std::format("{} min {} s", whole / 60, whole % 60);
}

std::string format_pause(std::uint64_t microseconds) {
    return std::format("{:.1f} ms", static_cast<double>(microseconds) / 1000);
}

std::string pad(std::string_view text, std::size_t width) {
    const std::size_t columns = count_code_points(text);
    std::string padded(text);
    padded.append(width > columns ? width - columns : 0, ' ');
    return padded;
}

}  // namespace hot_backup
