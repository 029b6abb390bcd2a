#include "sidecar/backup/named_files.hpp"

#include "sidecar/backup/path_variables.hpp"
#include "sidecar/base/pattern.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/conf_file.hpp"
#include "sidecar/restore/startup_paths.hpp"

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

// Whether a setting names an input file, by the naming conventions of RabbitMQ and its plugins.
// Executables and files that the node writes are excluded.
bool names_file(const std::string& setting) {
    return !setting.starts_with("log.") && !setting.starts_with("hot_backup.") &&
           setting != "feature_flags_file" &&
           (setting.ends_with("file") || setting.contains("signing_keys.") ||
            setting == "trust_store.directory" || setting == "inetrc" ||
            setting.contains(".crl_sources."));
}

void add(std::vector<NamedFile>& files, const std::string& setting, const std::string& path) {
    const bool definitions = names_definitions(setting);
    if (path.ends_with(".log") || !(definitions || names_file(setting))) {
        return;
    }
    if (has_path_variable(path)) {
        files.push_back({path, setting, definitions});
    } else if (path.starts_with('/')) {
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

std::vector<NamedFile> in_erlang_terms(const std::string& text) {
    const Pattern pair(R"re((?|\{\s*([a-z_]+)\s*,|\b([a-z_]+)\s*=>)\s*(?:<<\s*)?(["'])(/.+?)\2)re",
                       {});
    std::vector<NamedFile> files;
    for (const auto& match : pair.find_all(without_comment_lines(text, '%'))) {
        add(files, match[1], match[3]);
    }
    return files;
}

// A path with a shell variable is skipped: the node reports its value.
std::vector<NamedFile> in_erlang_flags(const std::string& text) {
    const Pattern flag(
        R"re((?|(?<![\w-])-(ssl_dist_optfile|config|args_file)\s+|\b(ERL_INETRC)=|)re"
        R"re(\s(inetrc|(?:server|client)_[a-z]+file)\s+)[\\"']*(/[^\s"'\\;]+))re",
        {});
    std::vector<NamedFile> files;
    for (const auto& match : flag.find_all(without_comment_lines(text, '#'))) {
        if (!match[2].contains('$')) {
            files.push_back(flag_file(match[1], match[2]));
        }
    }
    return files;
}

std::vector<NamedFile> in_startup_paths(const std::string& text) {
    std::vector<NamedFile> files;
    for (const auto& [setting, path] : parse_startup_paths(text)) {
        if (storage_setting(setting).empty()) {
            files.push_back({path, setting, names_definitions(setting)});
        }
    }
    return files;
}

}  // namespace

std::vector<NamedFile> named_files(std::string_view name, const std::string& text) {
    if (name == startup_paths_file) {
        return in_startup_paths(text);
    }
    if (name == "rabbitmq-env.conf") {
        return in_erlang_flags(text);
    }
    if (name.ends_with(".config")) {
        return in_erlang_terms(text);
    }
    return name.ends_with(".conf") ? in_settings(text) : std::vector<NamedFile>{};
}

std::vector<NamedFile> named_files_within(const NamedFile& named) {
    const auto text = [&] { return read_optional_file(named.path).value_or(""); };
    if (named.setting == "ssl_dist_optfile" || named.setting == "config") {
        return in_erlang_terms(text());
    }
    if (named.setting == "include") {
        const auto settings = text();
        auto files = in_settings(settings);
        files.append_range(value_files(settings, named.path.parent_path()));
        return files;
    }
    return named.setting == "args_file" ? in_erlang_flags(text()) : std::vector<NamedFile>{};
}

std::vector<NamedFile> value_files(const std::string& text, const fs::path& directory) {
    const Pattern reference(R"((?m)^\h*([^#\s=]+)\h*=\h*\$\(<\h*(.+?)\h*\))", {});
    std::vector<NamedFile> files;
    for (const auto& match : reference.find_all(text)) {
        files.push_back({(directory / match[2]).lexically_normal(), match[1]});
    }
    return files;
}

NamedFile flag_file(const std::string& flag, const std::string& argument) {
    const bool adds_extension = flag == "config" && !argument.ends_with(".config");
    return {fs::path(argument + (adds_extension ? ".config" : "")).lexically_normal(), flag};
}

bool may_be_secret(const NamedFile& named) {
    return !named.definitions && named.setting != "include" && named.setting != "config" &&
           named.setting != "inetrc" && named.setting != "ERL_INETRC";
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
