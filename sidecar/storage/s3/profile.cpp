#include "sidecar/storage/s3/profile.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/storage/http/http_url.hpp"

#include <algorithm>
#include <fstream>
#include <sstream>

namespace hot_backup {
namespace {

std::string settings_file(const char* variable, const char* name) {
    if (auto named = environment_value(variable)) {
        return *named;
    }
    const auto home = environment_value("HOME");
    return home ? *home + "/.aws/" + name : std::string();
}

std::string read_settings_file(const std::string& name) {
    std::ostringstream content;
    content << std::ifstream(name).rdbuf();
    return content.str();
}

}  // namespace

ProfileSettings read_section(std::string_view text, std::string_view section) {
    ProfileSettings settings;
    bool is_inside = false;
    while (!text.empty()) {
        const auto end = std::min(text.find('\n'), text.size());
        const std::string_view line = text.substr(0, end);
        text.remove_prefix(std::min(end + 1, text.size()));
        const std::string_view content = trimmed(line);
        if (content.empty() || content.front() == '#' || content.front() == ';') {
            continue;
        }
        if (content.front() == '[') {
            is_inside = trimmed(content.substr(1, content.find(']') - 1)) == section;
        } else if (const auto equals = content.find('=');
                   // An indented line belongs to the setting above it.
                   is_inside && equals != content.npos && content.front() == line.front()) {
            settings[std::string(trimmed(content.substr(0, equals)))] =
                trimmed(content.substr(equals + 1));
        }
    }
    return settings;
}

ProfileSettings aws_profile() {
    const auto named = environment_value("AWS_PROFILE");
    const std::string name = named.value_or("default");
    const std::string credentials_file =
        settings_file("AWS_SHARED_CREDENTIALS_FILE", "credentials");
    const std::string config_file = settings_file("AWS_CONFIG_FILE", "config");

    ProfileSettings settings = read_section(read_settings_file(credentials_file), name);
    const std::string config = read_settings_file(config_file);
    settings.merge(read_section(config, "profile " + name));
    if (name == "default") {
        settings.merge(read_section(config, name));
    }
    if (named && settings.empty()) {
        throw Error(
            ErrorCode::usage,
            "there is no profile " + name + " in " + credentials_file + " and " + config_file,
            "AWS_PROFILE names it.");
    }
    return settings;
}

}  // namespace hot_backup
