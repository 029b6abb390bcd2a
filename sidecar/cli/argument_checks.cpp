#include "sidecar/cli/argument_checks.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/pattern.hpp"
#include "sidecar/base/quantity.hpp"
#include "sidecar/base/time_zone.hpp"

#include <strings.h>

namespace hot_backup {

std::string duration_problem(const std::string& text, const DurationRange& range) {
    const auto time = parse_duration(text, range.unit);
    return time && *time >= range.least && *time <= range.most
               ? ""
               : "invalid duration \"" + text + "\": expected " + range.words + ", such as " +
                     range.examples;
}

std::string retention_period_problem(const std::string& text) {
    using namespace std::chrono_literals;
    constexpr std::size_t longest = 100;
    if (text.size() > longest) {
        return "invalid duration: it is longer than 100 characters";
    }
    // Months may be meant, as in restic: 6M, 1y6m, 6m7d.
    auto minutes = Pattern("([0-9.]+) *M(?![A-Za-z])", {}).find_all(text);
    if (minutes.empty() && Pattern("[0-9] *y|m[0-9. ]+[dw]", {.any_case = true}).matches(text)) {
        minutes = Pattern("([0-9.]+) *m(?![A-Za-z])", {}).find_all(text);
    }
    if (parse_duration(text, 0ms) && !minutes.empty()) {
        return "\"" + text + "\" is ambiguous: write " + minutes[0][1] + "min for minutes, or " +
               minutes[0][1] + "mo for months";
    }
    return duration_problem(
        text, {0ms, 1min, 3650 * 24h, "1min to 3650d", "90min, 2h, 7d, 4w, 6mo or 1y"});
}

std::string size_problem(const std::string& text) {
    return parse_size(text) ? ""
                            : "invalid size \"" + text + "\": expected a size such as 50MB or 1GiB";
}

std::string count_problem(const std::string& text) {
    constexpr std::size_t most_digits = 18;
    const bool digits = !text.empty() && text.find_first_not_of("0123456789") == std::string::npos;
    return digits && text.size() <= most_digits
               ? ""
               : "invalid number \"" + text + "\": expected a whole number such as 100";
}

std::string numbers_problem(const std::string& text) {
    return parse_numbers(text)
               ? ""
               : "invalid list \"" + text + "\": expected numbers and ranges such as 3,7,10-20";
}

std::string text_problem(const std::string& text) {
    constexpr std::size_t longest = 1000;
    return text.size() <= longest ? "" : "the text is longer than 1000 bytes";
}

void set_time_zone(PruneArguments& prune, const std::string& zone) {
    prune.utc = ::strcasecmp(zone.c_str(), "utc") == 0;
    if (!prune.utc && ::strcasecmp(zone.c_str(), "local") != 0) {
        check_time_zone(zone);
        prune.named_zone = zone;
    }
}

void check_prune(const PruneArguments& prune) {
    if (prune.rules == RetentionRules{}) {
        throw Error(ErrorCode::usage, "prune needs a rule",
                    "Specify what to keep, such as --keep-daily 7. Nothing was deleted.");
    }
}

void check_period(const Arguments& arguments) {
    const auto& [since, until, typed] = arguments.period;
    if (since && until && *since > *until) {
        throw Error(ErrorCode::usage, "the period ends before it begins: " + typed,
                    "--since must be earlier than --until.");
    }
    if (since && arguments.backups != std::vector<std::string>{"latest"}) {
        throw Error(ErrorCode::usage, "--since cannot be combined with a backup ID",
                    "Omit the ID: the period selects the backups.");
    }
}

void check_restore(const Arguments& arguments) {
    const auto& transfer = arguments.transfer;
    if (arguments.target_dir.empty() && transfer.into.empty()) {
        throw Error(
            ErrorCode::usage, "restore needs --target-dir or --into",
            "--target-dir restores a node's data directory; --into restores queues into a running "
            "node: see rabbitmq-hot-backup restore --help.");
    }
    if (!transfer.into.empty() && transfer.queues.empty() && transfer.vhosts.empty() &&
        !arguments.all && !transfer.everything) {
        throw Error(ErrorCode::usage, "restore --into needs a selection of queues",
                    "Select them with --queue VHOST/NAME, --vhost VHOST, --all or --everything.");
    }
}

}  // namespace hot_backup
