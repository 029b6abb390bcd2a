// Runs the program on a pseudo-terminal.
#pragma once

#include "sidecar/base/shell_word.hpp"
#include "tests/harness/cli.hpp"

namespace cli_test {

inline std::string shell_command(const std::vector<std::string>& arguments) {
    auto command = hot_backup::shell_word(harness::cli_path());
    for (const auto& argument : arguments) {
        command += ' ' + hot_backup::shell_word(argument);
    }
    return command;
}

// The output includes standard error. `options.input` is typed ahead. It is not echoed, because the
// echo would interrupt the output at an arbitrary point.
inline harness::Result on_terminal(const std::string& command,
                                   const harness::ProcessOptions& options = {}, int columns = 80) {
    return harness::run(
        "script",
        {"--echo=never", "-qec", "stty rows 500 cols " + std::to_string(columns) + "; " + command,
         "/dev/null"},
        options, std::chrono::minutes(2));
}

// As the C library measures it, which the program does not use.
inline int widest_line(const std::string& text) {
    return std::stoi(
        harness::run("wc", {"-L"}, {.environment = {{"LC_ALL", "C.UTF-8"}}, .input = text}).output);
}

}  // namespace cli_test
