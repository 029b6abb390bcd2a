#include "sidecar/storage/s3/profile.hpp"

#include "sidecar/base/descriptor.hpp"
#include "sidecar/base/environment.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/unicode.hpp"
#include "sidecar/storage/s3/issued_credentials.hpp"

#include <fcntl.h>

#include <algorithm>
#include <array>
#include <set>

namespace hot_backup {
namespace {

ProfileFile locate_profile_file(const StoreConfig& config, const char* variable, const char* name) {
    const auto home = environment_value("HOME");
    const std::string usual = home ? *home + "/.aws/" + name : std::string();
    const auto named = config.setting(variable);
    ProfileFile file;
    file.path = named ? named->value : usual;
    file.is_usual = file.path.ends_with(std::string("/.aws/") + name);
    file.is_named_by_node = named && config.is_adopted(named->name) && file.path != usual;
    return file;
}

// Empty when it cannot be read. Owner and content come from one descriptor.
std::string read_profile_file(ProfileFile& file) {
    const Descriptor descriptor(::open(file.path.c_str(), O_RDONLY | O_CLOEXEC));
    std::string text;
    if (!descriptor || ::fstat(descriptor.number(), &file.status) != 0) {
        return text;
    }
    std::array<char, 4096> buffer{};
    const auto read_more = [&] {
        return ::read(descriptor.number(), buffer.data(), buffer.size());
    };
    for (auto size = retry(read_more); size > 0; size = retry(read_more)) {
        text.append(buffer.data(), static_cast<std::size_t>(size));
    }
    return decode_text_file(text);
}

StoreConfig profile_owner(const StoreConfig& config) {
    return config.owner_of({"AWS_PROFILE", "AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE"});
}

bool has_own_profile(const StoreConfig& config) {
    return profile_owner(config).role() == config.role();
}

std::string_view section_name(std::string_view heading) {
    return trimmed(heading.substr(1, heading.find(']') - 1));
}

std::string_view take_line(std::string_view& text) {
    const auto end = std::min(text.find('\n'), text.size());
    const std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    return line;
}

std::set<std::string_view> section_names(std::string_view text) {
    std::set<std::string_view> names;
    while (!text.empty()) {
        if (const auto line = trimmed(take_line(text)); line.starts_with('[')) {
            names.insert(section_name(line));
        }
    }
    return names;
}

}  // namespace

std::map<std::string, std::string> read_default_profile(std::string_view text) {
    const auto names = section_names(text);
    if (names.empty()) {
        return read_issued_key(text);
    }
    return read_profile_section(text, names.size() == 1 ? *names.begin() : "default");
}

std::map<std::string, std::string> read_profile_section(std::string_view text,
                                                        std::string_view section) {
    std::map<std::string, std::string> settings;
    bool is_inside = false;
    std::string parent;  // a setting without a value: those that are indented more belong to it
    std::size_t parent_indent = 0;
    while (!text.empty()) {
        const std::string_view line = take_line(text);
        const std::string_view content = trimmed(line);
        if (content.empty() || content.front() == '#' || content.front() == ';') {
            continue;
        }
        const auto equals = content.find('=');
        if (content.front() == '[') {
            is_inside = section_name(content) == section;
            parent.clear();
        } else if (is_inside && equals != content.npos) {
            // As in the AWS CLI, setting names are case-insensitive and profile names are not.
            const std::string key = to_ascii_lower(trimmed(content.substr(0, equals)));
            const std::string_view value = trimmed(content.substr(equals + 1));
            const auto indent = line.find_first_not_of(" \t");
            if (!parent.empty() && indent > parent_indent) {
                settings[parent + '.' + key] = value;
            } else {
                settings[key] = value;
                parent = value.empty() ? key : "";
                parent_indent = indent;
            }
        }
    }
    return settings;
}

Profile::Profile(const StoreConfig& config) : name_("default") {
    if (const auto named = profile_owner(config).own_setting("AWS_PROFILE")) {
        name_ = named->value;
        named_by_ = named->name;
    }
    read(config);
}

Profile::Profile(const StoreConfig& config, std::string name)
    : name_(std::move(name)), named_by_("source_profile") {
    read(config);
}

void Profile::read(const StoreConfig& config) {
    credentials_file_ = locate_profile_file(config, "AWS_SHARED_CREDENTIALS_FILE", "credentials");
    config_file_ = locate_profile_file(config, "AWS_CONFIG_FILE", "config");
    const std::string credentials = read_profile_file(credentials_file_);
    // In ~/.aws, a named profile may be meant for another tool.
    const bool takes_any_key = named_by_.empty() && !credentials_file_.is_usual;
    credentials_ = takes_any_key ? read_default_profile(credentials)
                                 : read_profile_section(credentials, name_);
    const std::string text = read_profile_file(config_file_);
    config_ = read_profile_section(text, "profile " + name_);
    if (name_ == "default") {
        config_.merge(read_profile_section(text, name_));
    }
    if (const std::string services = (*this)["services"]; !services.empty()) {
        config_.merge(read_profile_section(text, "services " + services));
    }
}

void Profile::require() const {
    if (!named_by_.empty() && credentials_.empty() && config_.empty()) {
        throw Error(ErrorCode::usage,
                    "profile " + name_ + " was not found in " + credentials_file_.path + " or " +
                        config_file_.path,
                    "It is selected by " + named_by_ +
                        ". Check the name, and that this user can read the file.");
    }
}

std::string Profile::operator[](const std::string& key) const {
    const Settings& settings = credentials_.contains(key) ? credentials_ : config_;
    const auto found = settings.find(key);
    return found == settings.end() ? std::string() : found->second;
}

const ProfileFile& Profile::file_of(const std::string& key) const {
    return credentials_.contains(key) ? credentials_file_ : config_file_;
}

std::optional<StoreSetting> aws_setting(const StoreConfig& config,
                                        std::initializer_list<std::string_view> variables,
                                        std::initializer_list<const char*> keys) {
    const StoreConfig setter = config.owner_of(variables);
    std::optional<StoreSetting> in_profile;
    const Profile profile(config);
    for (const char* key : keys) {
        if (!in_profile && !profile[key].empty()) {
            in_profile = {key + (" of the profile " + profile.name()), profile[key]};
        }
    }
    if (in_profile && setter.role() != config.role() && has_own_profile(config)) {
        return in_profile;
    }
    for (const std::string_view variable : variables) {
        if (setter.sets(variable)) {
            return setter.own_setting(variable);
        }
    }
    return in_profile;
}

StoreConfig aws_credentials_owner(const StoreConfig& config) {
    return has_own_profile(config)
               ? config
               : config.owner_of({"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_ROLE_ARN"});
}

}  // namespace hot_backup
