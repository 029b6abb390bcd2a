// What an operator keeps for a recovery: only the files and the command that the product names.
#pragma once

#include "sidecar/base/pattern.hpp"
#include "sidecar/base/shell_word.hpp"
#include "tests/harness/broker.hpp"

#include <nlohmann/json.hpp>

namespace schedule_tests {

class KeptRecovery {
public:
    // `recovery` is from the summary of `setup`.
    void keep(const nlohmann::json& recovery) {
        for (const auto& item : recovery.at("keep")) {
            keep_file(item.at("what"), item.at("file").get<std::string>());
        }
        command_ = recovery.at("command");
    }

    // Returns whether the text has a new command.
    bool follow_warning(const std::string& text) {
        for (const auto& file :
             hot_backup::Pattern("Keep (the [^`]*): `([^`]*)`", {}).find_all(text)) {
            keep_file(file[1], file[2]);
        }
        const auto commands =
            hot_backup::Pattern("Keep this command: `([^`]*)`", {}).find_all(text);
        if (!commands.empty()) {
            command_ = commands.front()[1];
        }
        return !commands.empty();
    }

    // `answer`: --yes or --rehearse. `prefix`: a program that runs the command.
    harness::Result run_on(const harness::Broker& replacement, const std::string& answer,
                           const std::string& prefix = "env") const {
        const auto command = prefix + ' ' + command_ + ' ' + answer;
        return replacement.shell("cd " + hot_backup::shell_word(safe_.path()) + " && " + command,
                                 std::chrono::minutes(8));
    }

private:
    void keep_file(const std::string& what, const std::filesystem::path& file) {
        if (file.empty()) {
            return;
        }
        const auto names = hot_backup::Pattern(R"(name it ([^)]+))", {}).find_all(what);
        std::filesystem::copy_file(
            file, safe_ / (names.empty() ? file.filename().string() : names.front()[1]),
            std::filesystem::copy_options::overwrite_existing);
    }

    harness::TempDir safe_;
    std::string command_;
};

}  // namespace schedule_tests
