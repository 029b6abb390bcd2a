#include "sidecar/base/program_path.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/base/shell_word.hpp"

#include <unistd.h>

#include <filesystem>
#include <sstream>

namespace hot_backup {
namespace {

bool introduces_command(std::string_view text) {
    return text.empty() || text.ends_with('`') || text.ends_with("  ") || text.ends_with(": ") ||
           text.ends_with("see ") || text.ends_with("See ") || text.ends_with("&& ") ||
           text.ends_with("sudo ");
}

}  // namespace

bool is_in_path(std::string_view program) {
    std::istringstream directories(environment_value("PATH").value_or("/usr/bin:/bin"));
    for (std::string directory; std::getline(directories, directory, ':');) {
        if (::access((std::filesystem::path(directory) / program).c_str(), X_OK) == 0) {
            return true;
        }
    }
    return false;
}

std::string with_program_path(std::string_view text) {
    const std::string name = "rabbitmq-hot-backup";
    const std::string word = name + ' ';
    if (!text.contains(word) || is_in_path(name)) {
        return std::string(text);
    }
    std::error_code error;
    const auto path = std::filesystem::canonical("/proc/self/exe", error);
    const auto command = error ? name : shell_word(path.string());
    std::string result;
    for (auto at = text.find(word); at != std::string_view::npos; at = text.find(word)) {
        result += text.substr(0, at);
        result += introduces_command(result) ? command : name;
        text.remove_prefix(at + name.size());
    }
    result += text;
    return result;
}

}  // namespace hot_backup
