// Error: the program's only error type. Reports what happened and what the operator can do.
//
// Every failure throws Error. It is caught once in main (which maps the code to an exit code and
// prints message and hint) and once per request of the plugin. Messages begin in lower case, name
// the file, node or backup concerned, and have no full stop.
#pragma once

#include <array>
#include <stdexcept>
#include <string>
#include <utility>

namespace hot_backup {

inline constexpr auto bug_hint = "This is a bug in rabbitmq-hot-backup. Please report it.";

// Kinds of failure that a caller or an exit code tells apart; sidecar/cli/output/exit_code.hpp maps
// them.
enum class ErrorCode {
    failed,       // anything without a code of its own
    usage,        // the command line is wrong
    damaged,      // stored bytes are not what was written
    not_found,    // no such backup or repository
    locked,       // another writer has the repository
    kept,         // the backup is protected
    unreachable,  // the node cannot be reached, refuses the cookie, or has no plugin
    interrupted,  // the operator or the node cancelled the work
};

// Why it failed, where a program can act on that. Unlike messages, the names are stable:
// docs/reference/json.md.
enum class ErrorCause {
    none,
    no_space,
    cookie,
    eviction,
    node_missing,
    repository_absent,
    repository_empty,
    repository_lost,
    not_started
};
inline constexpr std::array error_cause_names{"",
                                              "no_space",
                                              "cookie",
                                              "eviction",
                                              "node_missing",
                                              "repository_absent",
                                              "repository_empty",
                                              "repository_lost",
                                              "not_started"};

class Error : public std::runtime_error {
public:
    Error(ErrorCode code, const std::string& message, std::string hint = {}, ErrorCause cause = {})
        : std::runtime_error(message), code_(code), cause_(cause), hint_(std::move(hint)) {}
    // Rewords an error, and keeps its code and cause.
    Error(const Error& reason, const std::string& message, std::string hint)
        : Error(reason.code_, message, std::move(hint), reason.cause_) {}

    ErrorCode code() const noexcept { return code_; }
    ErrorCause cause() const noexcept { return cause_; }
    const char* cause_name() const {
        return error_cause_names.at(static_cast<std::size_t>(cause_));
    }
    // What to do about it: a sentence or empty.
    const std::string& hint() const noexcept { return hint_; }

private:
    ErrorCode code_;
    ErrorCause cause_;
    std::string hint_;
};

}  // namespace hot_backup
