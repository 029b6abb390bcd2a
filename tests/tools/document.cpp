#include "tests/tools/document.hpp"

#include "sidecar/base/error.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/paths.hpp"

#include <sstream>

namespace tools {
namespace {

using hot_backup::Error;
using hot_backup::ErrorCode;

std::string with_names(std::string text, const Names& names) {
    for (const auto& [documented, own] : names) {
        for (auto at = text.find(documented); at != std::string::npos;
             at = text.find(documented, at + own.size())) {
            text.replace(at, documented.size(), own);
        }
    }
    return text;
}

std::string without_comment(const std::string& line) {
    const auto end = line.find_last_not_of(' ', line.find(" #") - 1);
    return line.substr(0, end == std::string::npos ? end : end + 1);
}

harness::Result obey(harness::Broker& node, const std::string& order) {
    if (order == "start") {
        node.start();
        node.await();
    } else if (node.running()) {
        node.stop();
    }
    return {};
}

}  // namespace

std::vector<std::vector<std::string>> commands_below(const std::string& document,
                                                     const std::string& heading,
                                                     const Names& names) {
    std::istringstream text(harness::read_file(harness::source_path("docs") + "/" + document));
    std::vector<std::vector<std::string>> blocks;
    bool below = false;
    bool within = false;
    bool wanted = false;
    for (std::string line; std::getline(text, line);) {
        if (line.starts_with("```")) {
            within = !within;
            wanted = below && within && line != "```text";
            if (wanted) {
                blocks.emplace_back();
            }
        } else if (!within && line.starts_with("#")) {
            below = line.ends_with("# " + heading);
        } else if (wanted && !line.empty()) {
            blocks.back().push_back(with_names(without_comment(line), names));
        }
    }
    return blocks;
}

harness::Result run_command(harness::Broker& node, const std::string& command,
                            harness::Environment environment) {
    std::istringstream text(command);
    std::string program;
    text >> program;
    std::vector<std::string> arguments;
    for (std::string word; text >> word;) {
        std::erase(word, '\'');  // a shell's quotes, around words without blanks
        arguments.push_back(word);
    }
    if (program == "systemctl") {
        return obey(node, arguments.at(0));
    }
    if (program == "rabbitmq-hot-backup") {
        environment.merge(node.client_environment());
        return harness::run_cli(arguments, {.environment = environment}, std::chrono::minutes(5));
    }
    if (program.starts_with("rabbitmq")) {
        return node.tool(program, arguments, environment);
    }
    return harness::run(program, arguments, {.environment = environment});
}

}  // namespace tools
