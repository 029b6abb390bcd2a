// Advice: a next step for the operator, whose command stands on a line of its own.
#pragma once

#include "sidecar/cli/output/output.hpp"

namespace hot_backup {

struct Advice {
    std::string text;  // whole sentences; names are not escaped
    std::string command = {};
};

// With --json, it is an `advice` line.
void print_advice(const Advice& advice, Output& output);

// Its hint has all the advice on one line, for programs. People get lines() instead.
class AdvisedError : public Error {
public:
    AdvisedError(const Error& error, const std::vector<Advice>& advice);

    // Escaped for a terminal.
    const std::vector<std::string>& lines() const noexcept { return lines_; }

private:
    std::vector<std::string> lines_;
};

}  // namespace hot_backup
