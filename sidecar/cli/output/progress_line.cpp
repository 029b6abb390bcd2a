#include "sidecar/cli/output/progress_line.hpp"

#include "sidecar/base/plural.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/cli/output/printable.hpp"
#include "sidecar/cli/output/terminal_layout.hpp"

namespace hot_backup {
namespace {

// Backups share data, so the first usually takes much longer than each of the others.
bool is_first_of_several_backups(const WorkDone& work) {
    return work.unit == WorkDone::Unit::backups && work.done == 0 && work.total > 1;
}

// Pace counts in whole numbers, and a backup may take hours.
std::uint64_t steps_per_unit(const WorkDone& work) {
    return work.unit == WorkDone::Unit::bytes ? 1 : 1'000'000;
}

std::uint64_t steps_done(const WorkDone& work) {
    const auto steps = steps_per_unit(work);
    return work.done * steps + static_cast<std::uint64_t>(work.part * static_cast<double>(steps));
}

std::string amount_done(const WorkDone& work) {
    const auto with_unit = [&](std::uint64_t count) {
        return work.unit == WorkDone::Unit::bytes      ? format_bytes(count)
               : work.unit == WorkDone::Unit::messages ? plural(count, "message", "messages")
               : work.unit == WorkDone::Unit::backups  ? plural(count, "backup", "backups")
                                                       : plural(count, "definition", "definitions");
    };
    if (work.total == 0) {
        return work.done == 0 ? "" : with_unit(work.done);
    }
    const bool is_first = is_first_of_several_backups(work);
    return (work.unit == WorkDone::Unit::bytes ? with_unit(work.done)
                                               : std::to_string(std::min(work.done, work.total))) +
           " of " + with_unit(work.total) + " (" +
           std::to_string(static_cast<int>(100 * (is_first ? work.part : work.fraction()))) +
           (is_first ? " % of the first)" : " %)");
}

}  // namespace

void Pace::begin(Time now, std::uint64_t done) {
    begin_ = now;
    done_at_begin_ = done;
}

std::optional<std::uint64_t> Pace::bytes_per_second(Time now, std::uint64_t done) const {
    const double seconds = std::chrono::duration<double>(now - begin_).count();
    if (seconds < 0.5 || done <= done_at_begin_) {
        return std::nullopt;
    }
    return static_cast<std::uint64_t>(static_cast<double>(done - done_at_begin_) / seconds);
}

std::optional<std::uint64_t> Pace::seconds_left(Time now, std::uint64_t done,
                                                std::uint64_t total) const {
    const auto speed = bytes_per_second(now, done);
    if (total == 0 || !speed || *speed == 0) {
        return std::nullopt;
    }
    // The total is an estimate, which the work may exceed.
    return done < total ? (total - done + *speed - 1) / *speed : 0;
}

bool ProgressLine::update(Pace::Time now, std::string_view task, const WorkDone& work) {
    const bool has_ended = work.done == work.total && work_.done != work_.total;
    if (task != task_ || work.unit != work_.unit ||
        is_first_of_several_backups(work) != is_first_of_several_backups(work_)) {
        if (task_.empty()) {
            logged_at_ = now;
        }
        task_ = task;
        pace_.begin(now, steps_done(work));
        unit_pace_ = pace_;
    } else if (!has_ended && now - drawn_at_ < progress_refresh) {
        return false;
    } else if (work.done != work_.done) {
        unit_pace_.begin(now, steps_done(work));
    }
    work_ = work;
    drawn_at_ = now;
    return true;
}

bool ProgressLine::take_log_turn() {
    if (drawn_at_ - logged_at_ < progress_log_interval) {
        return false;
    }
    logged_at_ = drawn_at_;
    return true;
}

std::optional<std::uint64_t> ProgressLine::seconds_left() const {
    const bool is_first = is_first_of_several_backups(work_);
    const auto until = [&](const Pace& pace, std::uint64_t units) {
        const auto steps = std::min(units, work_.total) * steps_per_unit(work_);
        return static_cast<std::int64_t>(
            pace.seconds_left(drawn_at_, steps_done(work_), steps).value_or(0));
    };
    auto seconds =
        std::max(until(pace_, is_first ? 1 : work_.total), until(unit_pace_, work_.done + 1));
    if (work_.deadline) {
        seconds = std::min<std::int64_t>(
            seconds, std::chrono::ceil<std::chrono::seconds>(*work_.deadline - drawn_at_).count());
    }
    return seconds > 0 ? std::optional(static_cast<std::uint64_t>(seconds)) : std::nullopt;
}

std::string ProgressLine::time_left() const {
    const auto seconds = seconds_left().value_or(0);
    if (seconds == 0) {
        return "";
    }
    return (is_first_of_several_backups(work_) ? ", at least " : ", ") +
           (seconds < 60 ? "" : std::to_string(seconds / 60) + " min ") +
           std::to_string(seconds % 60) + " s left";
}

std::string ProgressLine::text(std::size_t width) const {
    constexpr std::size_t shortest_task = 16;
    auto figures = amount_done(work_);
    figures.insert(0, figures.empty() ? "" : ": ");
    const auto left = time_left();
    const auto fits = [&](const std::string& more) {
        return std::min(task_.size(), shortest_task) + figures.size() + more.size() + left.size() <=
               width;
    };
    if (work_.unit == WorkDone::Unit::bytes) {
        const auto speed = pace_.bytes_per_second(drawn_at_, work_.done);
        const auto rate = speed ? ", " + format_bytes(*speed) + "/s" : "";
        figures += fits(rate) ? rate : "";
    }
    if (figures.empty() || fits("")) {
        return shorten_to(printable(task_), width - figures.size() - left.size()) + figures + left;
    }
    return shorten_to(amount_done(work_) + left, width);
}

}  // namespace hot_backup
