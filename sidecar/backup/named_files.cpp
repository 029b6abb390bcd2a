#include "sidecar/backup/named_files.hpp"

#include "sidecar/base/pattern.hpp"
#include "sidecar/base/text.hpp"

#include <algorithm>
#include <sstream>

namespace hot_backup {
namespace {

namespace fs = std::filesystem;

std::string unquoted(std::string_view text) {
    return std::string(trimmed(text, " \t\r'\""));
}

bool names_definitions(const std::string& setting) {
    return setting.ends_with("load_definitions") || setting == "definitions.local.path";
}

// By the names that RabbitMQ and its plugins give such settings. What is written by the node, or is
// a program, is none of them.
bool names_file(const std::string& setting) {
    return !setting.starts_with("log.") && !setting.starts_with("hot_backup.") &&
           (setting.ends_with("file") || setting.find("signing_keys.") != std::string::npos ||
            setting == "trust_store.directory");
}

void add(std::vector<NamedFile>& files, const std::string& setting, const std::string& path) {
    const bool definitions = names_definitions(setting);
    if (path.starts_with('/') && !path.ends_with(".log") && (definitions || names_file(setting))) {
        files.push_back({fs::path(path).lexically_normal(), setting, definitions});
    }
}

// key = value
std::vector<NamedFile> in_settings(const std::string& text) {
    std::vector<NamedFile> files;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) {
        const auto equals = line.find('=');
        const auto key = unquoted(line.substr(0, equals));
        if (equals != std::string::npos && !key.starts_with('#')) {
            add(files, key,
                unquoted(line.substr(equals + 1, line.find(" #", equals) - equals - 1)));
        }
    }
    return files;
}

// Each match has the setting and the path.
std::vector<NamedFile> matching(const std::string& text, std::string_view expression) {
    std::vector<NamedFile> files;
    for (const auto& match : Pattern(expression, {}).find_all(text)) {
        add(files, match[1], match[2]);
    }
    return files;
}

std::string without_comments(const std::string& erlang_text) {
    std::string result;
    std::istringstream lines(erlang_text);
    for (std::string line; std::getline(lines, line);) {
        const auto first = line.find_first_not_of(" \t");
        result += first != std::string::npos && line[first] == '%' ? "" : line + "\n";
    }
    return result;
}

}  // namespace

std::vector<NamedFile> named_files(std::string_view name, const std::string& text) {
    if (name == "rabbitmq-env.conf") {
        return matching(text, R"re(-(ssl_dist_optfile)\s+\\?"?(/[^\s"\\]+))re");
    }
    if (name.ends_with(".config")) {
        return matching(without_comments(text), R"re(\{\s*([a-z_]+)\s*,\s*(?:<<\s*)?"(/[^"]+)")re");
    }
    return name.ends_with(".conf") ? in_settings(text) : std::vector<NamedFile>{};
}

std::vector<fs::path> files_of(const NamedFile& named) {
    std::error_code error;
    if (!fs::is_directory(named.path, error)) {
        return {named.path};
    }
    std::vector<fs::path> files;
    for (fs::directory_iterator file(named.path, error), end; !error && file != end;
         file.increment(error)) {
        if (file->is_regular_file(error)) {
            files.push_back(file->path());
        }
    }
    std::ranges::sort(files);
    return files;
}

}  // namespace hot_backup
