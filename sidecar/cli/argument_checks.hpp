// What has to be said of the command line's values besides what CLI11 has words for.
#pragma once

#include "sidecar/base/error.hpp"
#include "sidecar/cli/arguments.hpp"

#include <chrono>
#include <string>

namespace hot_backup {

// What an option takes that is a time.
struct DurationRange {
    std::chrono::milliseconds unit;  // of a number without one
    std::chrono::milliseconds least;
    std::chrono::milliseconds most;
    const char* words;     // "1ms to 10s"
    const char* examples;  // "250ms or 1s"
};

// Each returns what is wrong with the text of an option, and how it is written; empty when nothing
// is.
std::string duration_problem(const std::string& text, const DurationRange& range);
std::string retention_period_problem(const std::string& text);
std::string size_problem(const std::string& text);
// CLI11 takes -1 and what is beyond 64 bits for numbers.
std::string count_problem(const std::string& text);
// Places in a queue.
std::string numbers_problem(const std::string& text);
// Of what becomes a line of JSON and of a table.
std::string text_problem(const std::string& text);

// Of a queue that a restore would declare.
std::string queue_name_problem(const std::string& name);

Error criteria_and_id_error(const BackupArguments& backup);

// Options that only make sense together. Error usage.
void check_backup_choice(const BackupArguments& backup);
void check_period(const PeriodArguments& period);

}  // namespace hot_backup
