#include "sidecar/cli/argument_checks.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/cli/quantity.hpp"

namespace hot_backup {

std::string duration_problem(const std::string& text, const DurationRange& range) {
    const auto time = parse_duration(text, range.unit);
    return time && *time >= range.least && *time <= range.most
               ? ""
               : "\"" + text + "\" is not a time from " + range.words + ": write it as " +
                     range.examples;
}

std::string retention_period_problem(const std::string& text) {
    using namespace std::chrono_literals;
    const auto end = text.find_last_not_of(' ');
    if (end != std::string::npos && text[end] == 'M' && parse_duration(text, 0ms)) {
        const auto number = text.substr(0, text.find_last_of("0123456789") + 1);
        return "\"" + text + "\" is ambiguous: write " + number + "min for minutes, or " + number +
               "mo for months";
    }
    return duration_problem(
        text, {0ms, 1min, 3650 * 24h, "1min to 3650d", "90min, 2h, 7d, 4w, 6mo or 1y"});
}

std::string size_problem(const std::string& text) {
    return parse_size(text) ? "" : "\"" + text + "\" is not a size: write it as 50MB or 1GiB";
}

std::string count_problem(const std::string& text) {
    constexpr std::size_t most_digits = 18;
    const bool digits = !text.empty() && text.find_first_not_of("0123456789") == std::string::npos;
    return digits && text.size() <= most_digits
               ? ""
               : "\"" + text + "\" is not a number: write it as 100";
}

std::string numbers_problem(const std::string& text) {
    return parse_numbers(text) ? "" : "\"" + text + "\" are no numbers: write them as 3,7,10-20";
}

std::string text_problem(const std::string& text) {
    constexpr std::size_t longest = 1000;
    return text.size() <= longest ? "" : "the text has more than 1000 bytes";
}

std::string time_problem(const std::string& text) {
    return parse_timestamp(text)
               ? ""
               : "\"" + text + "\" is not a time: write it as 2026-11-22T07:32:41Z";
}

void check_prune(const PruneArguments& prune) {
    if (prune.rules == RetentionRules{}) {
        throw Error(ErrorCode::usage, "prune needs a rule",
                    "Say what to keep, such as --keep-daily 7: without a rule nothing is deleted.");
    }
}

void check_period(const Arguments& arguments) {
    const auto& [since, until, typed] = arguments.period;
    if (since && until && *since > *until) {
        throw Error(ErrorCode::usage, "the period ends before it begins: " + typed,
                    "--since is the earlier moment, --until the later one.");
    }
    if (since && arguments.backups != std::vector<std::string>{"latest"}) {
        throw Error(ErrorCode::usage, "--since and an ID do not go together",
                    "Leave out the ID: the period says which backups are meant.");
    }
}

void check_restore(const Arguments& arguments) {
    const auto& transfer = arguments.transfer;
    if (arguments.target_dir.empty() && transfer.into.empty()) {
        throw Error(ErrorCode::usage, "restore needs --target-dir or --into",
                    "The first makes a node's directory, the second brings queues into a running "
                    "node: see rabbitmq-hot-backup restore --help.");
    }
    if (!transfer.into.empty() && transfer.queues.empty() && transfer.vhosts.empty() &&
        !arguments.all && !transfer.everything) {
        throw Error(ErrorCode::usage, "restore --into needs to know which queues",
                    "Name them with --queue VHOST/NAME, --vhost VHOST, --all or --everything.");
    }
}

}  // namespace hot_backup
