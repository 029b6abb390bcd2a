#include "sidecar/cli/argument_checks.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/pattern.hpp"
#include "sidecar/base/quantity.hpp"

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
    // Months may be meant, as in restic.
    const auto minutes = Pattern("([0-9.]+) *[mM](?![A-Za-z])", {}).find_all(text);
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

std::string queue_name_problem(const std::string& name) {
    // A client's own queue may have a name that the broker has generated.
    const bool is_reserved = name.starts_with("amq.") && !name.starts_with("amq.gen-");
    return is_reserved ? "RabbitMQ reserves names that begin with amq., such as " + name : "";
}

Error criteria_and_id_error(const BackupArguments& backup) {
    const std::string option = backup.moment ? "--at" : "--tag";
    return {ErrorCode::usage, option + " and a backup ID cannot be used together",
            "Omit the ID: " + option + " selects the backup."};
}

void check_backup_choice(const BackupArguments& backup) {
    if (backup.has_criteria() && !backup.is_latest()) {
        throw criteria_and_id_error(backup);
    }
}

void check_period(const PeriodArguments& period) {
    const auto& since = period.since;
    const auto& until = period.until;
    if (since && until && *since > *until) {
        throw Error(ErrorCode::usage, "the period ends before it begins: " + period.typed,
                    "--since must be earlier than --until.");
    }
}

}  // namespace hot_backup
