#include "sidecar/broker/configured_repository.hpp"

#include "erlang_port/shared_port.hpp"
#include "sidecar/base/environment.hpp"
#include "sidecar/base/quantity.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/conf_file.hpp"
#include "sidecar/broker/configured_node.hpp"
#include "sidecar/broker/local_settings.hpp"
#include "sidecar/broker/setting_table.hpp"
#include "sidecar/broker/shell_variables.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/storage/store_address.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <fcntl.h>
#include <glob.h>
#include <strings.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <iterator>
#include <sstream>
#include <utility>

namespace hot_backup {
namespace {

namespace fs = std::filesystem;
using setting_table::Setting;

bool is_file(const fs::path& path) {
    std::error_code error;
    return fs::is_regular_file(path, error);
}

bool is_word(const std::string& value, const char* word) {
    return ::strcasecmp(value.c_str(), word) == 0;
}

// As the plugin passes it to the program.
std::string normalized(const Setting& setting, const std::string& value) {
    const std::string_view key = setting.in_terms;
    for (const char* word : {"none", "true", "false", "virtual"}) {
        if (is_word(value, word) && (*word == 'n' || key.ends_with("path_style"))) {
            return word;
        }
    }
    constexpr std::chrono::days day{1};
    const auto lock = key.ends_with("s3_lock") ? parse_duration(value, {}) : std::nullopt;
    return lock && (*lock % day).count() == 0 ? std::to_string(*lock / day) + 'd' : value;
}

// A later file overrides an earlier one.
void take_key(std::string value, std::string& key_file) {
    if (value.starts_with('/')) {
        key_file = std::move(value);
    } else if (is_word(value, "none")) {
        key_file.clear();
    }
}

// Reads the files one after the other, and remembers which it could not.
class Reader {
public:
    // Empty when there is none.
    std::string read(const fs::path& path) {
        const auto text = read_optional_file(path);
        if (!text) {
            note_unread(path);
        }
        return text.value_or("");
    }

    void read_conf(const fs::path& file) {
        const auto sections = read_conf_sections(file);
        settings_ += concatenated(sections);
        for (const auto& section : sections) {
            if (section.text) {
                look_into(section.file, *section.text, &Setting::in_settings, value_in_settings);
            } else {
                note_unread(section.file);
            }
        }
    }

    void look_into(const fs::path& file, const std::string& text, const char* Setting::*name,
                   std::string (*find)(const std::string&, const std::string&)) {
        const bool is_conf = name == &Setting::in_settings;
        const auto value_of = [&](const Setting& setting) {
            const auto value = find(text, setting.*name);
            return is_conf ? expanded(value) : value;
        };
        for (const auto& setting : setting_table::store_settings) {
            // As in the plugin: the default of path_style, which leaves the choice to the client.
            if (auto value = normalized(setting, value_of(setting)); value == "false") {
                store.erase(setting.variable);
            } else if (!value.empty()) {
                store[setting.variable] = std::move(value);
            }
        }
        if (auto place = value_of(setting_table::copy_to); !place.empty()) {
            copy_to = std::move(place);
        }
        take_key(value_of(setting_table::encryption_key_file), key_file);
        take_key(value_of(setting_table::copy_encryption_key_file), copy_key_file);
        if (auto names = value_of(setting_table::required_settings); !names.empty()) {
            required = std::move(names);
        }
        const auto path = value_of(setting_table::repository);
        if ((path.starts_with('/') || has_scheme(path)) && (!is_conf || !path.contains("$("))) {
            repository = path;
            from = file;
            unresolved.clear();
            unread.clear();  // what came before does not count any more
        } else if (!path.empty()) {
            unresolved = path + " in " + file.string();
            note_unread(file);
        }
    }

    // What is in a closed directory cannot even be seen: then it is that one.
    void note_unread(fs::path path) {
        std::error_code error;
        while (path.has_relative_path() && fs::status(path, error).type() == fs::file_type::none) {
            path = path.parent_path();
        }
        if (!std::ranges::contains(unread, path)) {
            unread.push_back(path);
        }
    }

    const std::string& settings() const { return settings_; }

    std::string repository;
    std::string copy_to;
    StoreVariables store;
    std::string key_file;
    std::string copy_key_file;
    std::string required;
    fs::path from;
    std::vector<fs::path> unread;
    std::string unresolved;
    std::string script;  // rabbitmq-env.conf

private:
    // Replaces $(NAME) as RabbitMQ does: with another setting, else with an environment variable;
    // $(<FILE) with the file's content. What is unknown or circular stays.
    std::string expanded(std::string value) {
        constexpr int most_references = 16;
        for (int count = 0; count < most_references; ++count) {
            const auto start = value.find("$(");
            const auto end = value.find(')', start);
            if (end == std::string::npos) {
                break;
            }
            const auto replacement = referenced(value.substr(start + 2, end - start - 2));
            if (replacement.empty()) {
                break;
            }
            value.replace(start, end + 1 - start, replacement);
        }
        return value;
    }

    std::string referenced(const std::string& name) {
        if (name.starts_with("</")) {
            return std::string(trimmed(read(name.substr(1)), " \t\r\n"));
        }
        if (auto setting = value_in_settings(settings_, name); !setting.empty()) {
            return setting;
        }
        // The script is not executed, so its own references cannot be resolved.
        const auto in_script = assigned(script, name);
        return environment_value(name.c_str())
            .value_or(in_script.find_first_of("$`") == std::string::npos ? in_script : "");
    }

    std::string settings_;  // all files of rabbitmq.conf so far
};

// Where RabbitMQ reads its configuration.
class Places {
public:
    explicit Places(Reader& reader)
        : directory_(environment_value("SYS_PREFIX").value_or("") + "/etc/rabbitmq") {
        // place() looks into it.
        script_ = reader.read(script());
        reader.script = script_;
    }

    fs::path script() const { return place("RABBITMQ_CONF_ENV_FILE", "rabbitmq-env.conf"); }

    // What a variable says, or else the default in RabbitMQ's directory.
    fs::path place(const std::string& variable, const char* name) const {
        auto value = environment_value(variable.c_str()).value_or("");
        if (value.empty()) {
            value = assigned(script_, variable.substr(std::string_view("RABBITMQ_").size()));
        }
        return value.empty() ? directory_ / name : fs::path(value);
    }

private:
    fs::path directory_;
    std::string script_;
};

// A directory, or a pattern. Sorted; what cannot be listed is remembered.
std::vector<fs::path> fragments(const fs::path& place, Reader& reader) {
    std::error_code error;
    const auto pattern = fs::is_directory(place, error) ? place / "*" : place;
    const auto directory = pattern.parent_path();
    if (::faccessat(AT_FDCWD, directory.c_str(), R_OK | X_OK, AT_EACCESS) != 0) {
        if (errno == EACCES) {
            reader.note_unread(directory);
        }
        return {};
    }
    std::vector<fs::path> files;
    glob_t found{};
    if (::glob(pattern.c_str(), 0, nullptr, &found) == 0) {
        std::copy_if(found.gl_pathv, found.gl_pathv + found.gl_pathc, std::back_inserter(files),
                     [](const char* path) { return is_file(path); });
    }
    ::globfree(&found);
    return files;
}

// Where `setup` stores the settings of this machine's node: rabbit_hot_backup_local_settings.
fs::path local_settings_directory(const std::string& script) {
    auto variables = shell_variables(script);
    const auto path = [&](const std::string& variable, const fs::path& otherwise) {
        const auto prefixed = "RABBITMQ_" + variable;
        const auto in_script = variables[variables[prefixed].empty() ? variable : prefixed];
        const auto value = environment_value(prefixed.c_str()).value_or(in_script);
        return value.empty() ? otherwise : fs::path(value);
    };
    const auto node = with_default_host(configured_node(script));
    const auto usual = environment_value("SYS_PREFIX").value_or("") + "/var/lib/rabbitmq/mnesia";
    const std::string data = path("MNESIA_DIR", path("MNESIA_BASE", usual) / node);
    return data.substr(0, data.find_last_not_of('/') + 1) + local_settings_suffix;
}

// `names`: the value of required_settings.
bool has_name(std::string names, const Setting& setting) {
    std::erase(names, ' ');
    return (',' + names + ',').contains(',' + without_plugin_prefix(setting.in_settings) + ',');
}

void add_local_settings(Reader& reader) {
    const auto directory = local_settings_directory(reader.script);
    const auto stored = [&](const Setting& setting) {
        const std::string_view name = setting.in_settings;
        const auto file = directory / without_plugin_prefix(name);
        // RabbitMQ's user must not make root show another file through a link.
        std::error_code error;
        if (!fs::is_regular_file(fs::symlink_status(file, error))) {
            return std::string();
        }
        return name.ends_with("_file") ? file.string() : read_optional_file(file).value_or("");
    };
    for (const auto& setting : setting_table::store_settings) {
        if (const auto value = stored(setting); !value.empty()) {
            reader.store.try_emplace(setting.variable, normalized(setting, value));
        }
    }
    if (auto destination = stored(setting_table::copy_to); !destination.empty()) {
        reader.copy_to = std::move(destination);
    }
    const auto complete = [&](const Setting& setting, std::string& key_file) {
        if (key_file.empty()) {
            key_file = stored(setting);
        }
        if (key_file.empty() && has_name(reader.required, setting)) {
            key_file = missing_key_file;
        }
    };
    complete(setting_table::encryption_key_file, reader.key_file);
    complete(setting_table::copy_encryption_key_file, reader.copy_key_file);
}

// ---- Erlang terms -------------------------------------------------------------------------------

// The words, strings and signs of a text of Erlang terms, one after the other.
class Tokens {
public:
    explicit Tokens(std::string_view text) : text_(text) {}

    // A string has its opening quote, so that it is no word. Empty at the end.
    std::string next() {
        skip_blanks();
        if (text_.empty()) {
            return {};
        }
        if (text_.front() == '"') {
            return take_string();
        }
        constexpr std::string_view letters =
            "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_@";
        const auto length = std::min(text_.find_first_not_of(letters), text_.size());
        return take(std::max<std::size_t>(length, 1));
    }

private:
    std::string take(std::size_t length) {
        std::string token(text_.substr(0, length));
        text_.remove_prefix(length);
        return token;
    }

    void skip_blanks() {
        for (;;) {
            text_.remove_prefix(std::min(text_.find_first_not_of(" \t\r\n"), text_.size()));
            if (!text_.starts_with('%')) {
                return;
            }
            text_.remove_prefix(std::min(text_.find('\n'), text_.size()));
        }
    }

    std::string take_string() {
        std::string token = take(1);
        while (!text_.empty() && text_.front() != '"') {
            if (text_.front() == '\\' && text_.size() > 1) {
                text_.remove_prefix(1);
            }
            token += take(1);
        }
        take(std::min<std::size_t>(text_.size(), 1));
        return token;
    }

    std::string_view text_;
};

}  // namespace

std::string value_in_settings(const std::string& rabbitmq_conf, const std::string& name) {
    std::string found;
    std::istringstream lines(rabbitmq_conf);
    for (std::string line; std::getline(lines, line);) {
        const auto equals = line.find('=');
        if (equals == std::string::npos || trimmed(line.substr(0, equals)) != name) {
            continue;
        }
        const auto value = trimmed(std::string_view(line).substr(equals + 1));
        found = value.starts_with('\'') || value.starts_with('"')
                    ? value.substr(1, value.find(value.front(), 1) - 1)
                    : trimmed(value.substr(0, value.find('#')));
    }
    return found;
}

std::map<std::string, std::string> settings_in_terms(const std::string& advanced_config) {
    Tokens tokens(advanced_config);
    std::map<std::string, std::string> settings;
    std::string before;
    std::string name;  // whose value is next
    std::size_t depth = 0;
    std::size_t application = 0;  // the depth of our own settings; 0 outside of them
    for (auto token = tokens.next(); !token.empty(); token = tokens.next()) {
        // , "PATH"   or   , <<"PATH"
        if (!name.empty() && token != "," && token != "<") {
            auto& value = settings[std::exchange(name, {})];
            if (token.starts_with('"')) {
                value = token.substr(1);
            } else if (token == "true" || token == "false") {
                value = token;
            }
        }
        if (token == "{" || token == "[") {
            ++depth;
        } else if (token == "}" || token == "]") {
            depth -= depth > 0 ? 1 : 0;
            application = depth < application ? 0 : application;
        } else if (before == "{" && token == "rabbitmq_hot_backup") {
            application = depth;
        } else if (before == "{" && application > 0) {
            name = token;
        }
        before = token;
    }
    return settings;
}

std::string value_in_terms(const std::string& advanced_config, const std::string& name) {
    return settings_in_terms(advanced_config)[name];
}

std::string last_repository(fs::path data_directory) {
    if (!data_directory.has_filename()) {
        data_directory = data_directory.parent_path();
    }
    // {<<"PATH">>,<<"UUID">>}. for each repository, the last one first.
    const auto known = Reader().read(data_directory += "-backup_repositories");
    Tokens tokens(known);
    for (auto token = tokens.next(); !token.empty(); token = tokens.next()) {
        if (token.starts_with('"')) {
            const auto place = token.substr(1);
            return place.starts_with('/') || is_in_store(place) ? place : std::string();
        }
    }
    return {};
}

std::string environment_script() {
    Reader reader;
    return reader.read(Places(reader).script());
}

ConfiguredRepository configured_repository() {
    Reader reader;
    const Places places(reader);
    auto main = places.place("RABBITMQ_CONFIG_FILE", "rabbitmq");
    if (!is_file(main)) {
        // RabbitMQ takes the older format first, and so does not look at the other one.
        const auto older = fs::path(main) += ".config";
        main += is_file(older) ? ".config" : ".conf";
    }
    auto terms = places.place("RABBITMQ_ADVANCED_CONFIG_FILE", "advanced.config");
    if (main.extension() == ".config") {
        terms = main;
    } else {
        reader.read_conf(main);
    }
    for (const auto& file :
         fragments(places.place("RABBITMQ_CONFIG_FILES", "conf.d/*.conf"), reader)) {
        reader.read_conf(file);
    }
    const auto terms_text = reader.read(terms);
    reader.look_into(terms, terms_text, &Setting::in_terms, value_in_terms);
    // The plugin passes them to its own programs, or tests others in their place.
    if (!erlang::is_run_by_plugin()) {
        add_local_settings(reader);
    }
    if (!reader.copy_key_file.empty()) {
        reader.store[copy_key_variable] = reader.copy_key_file;
    }
    const bool has_copy_settings = std::ranges::any_of(reader.store, [](const auto& variable) {
        return variable.first.starts_with(copy_variable_prefix);
    });
    const bool needs_copy_settings =
        has_scheme(reader.copy_to) ||
        (reader.copy_to.starts_with('/') && !reader.copy_key_file.empty());
    if (has_copy_settings && needs_copy_settings &&
        !is_same_location(reader.copy_to, reader.repository)) {
        reader.store[copy_destination_variable] = reader.copy_to;
    }
    return {reader.repository, reader.from,       reader.store, reader.key_file,     reader.unread,
            reader.unresolved, reader.settings(), terms_text,   reader.copy_key_file};
}

}  // namespace hot_backup
