// Round result: what a round has created, and which of its steps have failed on which node.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <vector>

namespace hot_backup::controller {

// As the plugin has an error: rabbit_hot_backup_protocol:error().
struct StepError {
    std::string code = "failed";
    std::string message;
    std::string hint = {};
    std::string cause = {};
    std::int64_t job = 0;   // the plugin's job that has failed; 0: there was none
    std::string node = {};  // the member that has caused the failure of a cluster backup

    // Retention normally follows a success, so without an exception a full disk would stay full.
    bool is_disk_full() const { return cause == "no_space"; }
    // One line of whole sentences.
    std::string text() const { return message + (hint.empty() ? "." : ". " + hint); }
    bool operator==(const StepError&) const = default;
};

template <class Value = void>
using Outcome = std::expected<Value, StepError>;

// `round`: a member has not reported its result.
enum class Step { hook, space, backup, verify, copy, prune, drill, round };

const char* name_of(Step step);

struct Failure {
    std::string node;
    Step step = Step::round;
    StepError error;

    bool operator==(const Failure&) const = default;
};

using Failures = std::vector<Failure>;

// A round without failures has succeeded.
struct RoundResult {
    std::string backup;  // empty: none was created
    Failures failures = {};
};

Failure missing_result(const std::string& node);

}  // namespace hot_backup::controller
