// Reads the result of `check --json`.
#pragma once

#include "tests/harness/cli.hpp"

namespace cli_test {

// "ok: rabbit@a is running"; empty if there is no such item.
inline std::string check_item(const harness::CliResult& result, const std::string& name) {
    for (const auto& line : result.lines) {
        if (line.value("check", "") == name) {
            return line["status"].get<std::string>() + ": " + line["message"].get<std::string>();
        }
    }
    return {};
}

}  // namespace cli_test
