#include "sidecar/broker/recovery_file.hpp"

#include "sidecar/base/descriptor.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/text_file.hpp"
#include "sidecar/broker/setting_table.hpp"
#include "sidecar/repository/encryption/key_text.hpp"
#include "sidecar/storage/responsiveness.hpp"
#include "sidecar/storage/store_address.hpp"
#include "sidecar/storage/target_file.hpp"

#include <sys/mman.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <ranges>
#include <set>

namespace hot_backup {
namespace {

constexpr std::string_view recovery_format = "1";
constexpr std::string_view block_begin = "-----BEGIN ";
constexpr std::string_view block_end = "-----END ";
constexpr std::string_view block_dashes = "-----";

// They would take precedence over the file's credentials, or change their meaning.
constexpr auto rival_credential_variables = std::to_array<const char*>(
    {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_ROLE_ARN",
     "AWS_WEB_IDENTITY_TOKEN_FILE", "AZURE_STORAGE_CONNECTION_STRING", "AZURE_STORAGE_KEY",
     "AZURE_STORAGE_SAS_TOKEN", "GS_ACCESS_KEY_ID", "GS_SECRET_ACCESS_KEY"});

auto repository_store_settings() {
    return setting_table::store_settings | std::views::filter([](const auto& setting) {
               return !without_plugin_prefix(setting.in_settings).starts_with("copy_to.");
           });
}

bool is_store_setting_name(std::string_view name) {
    return std::ranges::any_of(repository_store_settings(), [&](const auto& setting) {
        return without_plugin_prefix(setting.in_settings) == name;
    });
}

bool is_block_name(std::string_view name) {
    return name == key_block_name || name == notify_url_name ||
           (is_store_setting_name(name) && name.ends_with("_file"));
}

std::string block_line(std::string_view edge, std::string_view name) {
    return std::string(edge).append(name).append(block_dashes);
}

std::string block_text(std::string_view name, std::string_view content) {
    const std::string lines(trimmed(content, " \t\r\n"));
    return '\n' + block_line(block_begin, name) + '\n' + lines + (lines.empty() ? "" : "\n") +
           block_line(block_end, name) + '\n';
}

class RecoveryFileParser {
public:
    RecoveryFileParser(std::string_view text, std::string name)
        : rest_(text), name_(std::move(name)) {}

    RecoveryFile parse() && {
        while (const auto line = next_line()) {
            const auto text = trimmed(*line);
            if (text.empty() || text.starts_with('#')) {
                continue;
            }
            if (seen_.empty()) {
                read_format(text);
            } else if (text.starts_with(block_begin) && text.ends_with(block_dashes)) {
                read_block(text);
            } else {
                read_value(text);
            }
        }
        if (seen_.empty()) {
            throw foreign();
        }
        if (file_.destinations.empty()) {
            throw invalid("it has no line `destination = LOCATION`");
        }
        return std::move(file_);
    }

private:
    std::optional<std::string_view> next_line() {
        if (rest_.empty()) {
            return std::nullopt;
        }
        const auto line = rest_.substr(0, rest_.find_first_of("\r\n"));
        rest_.remove_prefix(line.size());
        rest_.remove_prefix(rest_.starts_with("\r\n") ? 2 : std::min<std::size_t>(rest_.size(), 1));
        ++line_number_;
        return line;
    }

    static std::pair<std::string, std::string> split_value(std::string_view line) {
        const auto equals = line.find('=');
        if (equals == std::string_view::npos) {
            return {};
        }
        return {std::string(trimmed(line.substr(0, equals))),
                std::string(trimmed(line.substr(equals + 1)))};
    }

    void read_format(std::string_view line) {
        const auto [name, value] = split_value(line);
        if (name != "format") {
            throw foreign();
        }
        if (value != recovery_format) {
            throw Error(ErrorCode::usage, "the recovery file " + name_ + " has an unknown format",
                        "Use the release of rabbitmq-hot-backup that wrote it, or a later one.");
        }
        seen_.insert(name);
    }

    void read_value(std::string_view line) {
        const auto [name, value] = split_value(line);
        const bool is_setting = is_store_setting_name(name) && !is_block_name(name);
        if (!is_setting && name != "destination" && name != "broker") {
            throw invalid(this_line() + " is not a known `name = value`");
        }
        if (value.empty() || !is_utf8(value) || value.contains('\0')) {
            throw invalid(this_line() + " has no valid value for " + name);
        }
        if (name == "destination") {
            add_destination(value);
            return;
        }
        reject_repetition(name);
        (is_setting ? file_.settings.values[name] : file_.broker) = value;
    }

    void add_destination(const std::string& location) {
        if (!location.starts_with('/') && !store_kind(location)) {
            throw invalid(this_line() + " has neither an absolute path nor a storage URL");
        }
        file_.destinations.push_back(location);
    }

    void read_block(std::string_view first_line) {
        first_line.remove_suffix(block_dashes.size());
        const std::string name(first_line.substr(std::min(block_begin.size(), first_line.size())));
        if (!is_block_name(name)) {
            throw invalid(this_line() + " begins an unknown block");
        }
        reject_repetition(name);
        const auto content = read_until(block_line(block_end, name));
        if (name == key_block_name) {
            read_key(content);
        } else if (!content.empty()) {
            file_.settings.files[name] = name.ends_with("ca_file") ? content + '\n' : content;
        }
    }

    std::string read_until(const std::string& last_line) {
        std::string content;
        while (const auto line = next_line()) {
            if (trimmed(*line) == last_line) {
                return std::string(trimmed(content, " \t\n"));
            }
            content.append(*line) += '\n';
        }
        throw invalid("it ends before the line " + last_line);
    }

    void read_key(const std::string& content) try {
        file_.key = key_to_text(key_from_text(content));
    } catch (const BadKeyText& bad) {
        throw invalid(bad.what());
    }

    void reject_repetition(const std::string& name) {
        if (!seen_.insert(name).second) {
            throw invalid(this_line() + " repeats " + name);
        }
    }

    std::string this_line() const { return "line " + std::to_string(line_number_); }

    Error foreign() const {
        return {ErrorCode::usage, name_ + " is neither a repository nor a recovery file",
                "Name the directory or URL of the backups, or the file that `setup "
                "--recovery-file` wrote. A key file belongs after --key-file."};
    }

    Error invalid(const std::string& reason) const {
        return {ErrorCode::usage, "invalid recovery file " + name_ + ": " + reason,
                "Correct it in a text editor, or use another copy of it."};
    }

    std::string_view rest_;
    std::string name_;
    std::size_t line_number_ = 0;
    std::set<std::string> seen_;
    RecoveryFile file_;
};

// The storage clients read credentials from files. These reach no disk, and end with the process.
std::string memory_file_with(const std::string& content) {
    static std::map<std::string, Descriptor> files;
    if (!files.contains(content)) {
        const Path name = "a file in memory";
        Descriptor file(::memfd_create("recovery file", MFD_CLOEXEC));
        if (!file) {
            throw SystemError(errno, "create", name);
        }
        write_at(file, content, 0, name);
        files[content] = std::move(file);
    }
    return "/proc/self/fd/" + std::to_string(files.at(content).number());
}

}  // namespace

bool is_credentials_setting(std::string_view name) {
    return name.ends_with("_file") && !name.ends_with("ca_file");
}

bool RecoveryFile::has_credentials() const {
    return std::ranges::any_of(settings.files | std::views::keys, is_credentials_setting);
}

std::string to_text(const RecoveryFile& file, const std::string& remark) {
    std::string text = "# RabbitMQ Hot Backup recovery file of " + remark + ".\n";
    text +=
        "# Keep it secret, and away from the broker's machines. After a loss, start RabbitMQ with\n"
        "# the plugin on a new machine, and run as root: rabbitmq-hot-backup recover THIS_FILE\n";
    text += "format = " + std::string(recovery_format) + '\n';
    if (!file.broker.empty()) {
        text += "broker = " + file.broker + '\n';
    }
    for (const auto& destination : file.destinations) {
        text += "destination = " + destination + '\n';
    }
    for (const auto& [name, value] : file.settings.values) {
        text.append(name).append(" = ").append(value) += '\n';
    }
    // Before the others, because only the beginning of a key file is read.
    if (file.key) {
        text += block_text(key_block_name, *file.key);
    }
    for (const auto& [name, content] : file.settings.files) {
        text += block_text(name, content);
    }
    return text;
}

RecoveryFile parse_recovery_file(std::string_view text, const std::string& name) {
    return RecoveryFileParser(text, name).parse();
}

RecoveryFile read_recovery_file(const std::string& path) try {
    return parse_recovery_file(read_text_file(path, largest_recovery_file), path);
} catch (const UnreadableText& problem) {
    throw Error(ErrorCode::usage, "cannot read the recovery file " + path + ": " + problem.what(),
                "Name the file that `setup --recovery-file` wrote, as a user who may read it.");
}

bool names_recovery_file(const std::string& location) {
    std::error_code error;
    return !has_scheme(location) && is_responsive(location) &&
           std::filesystem::is_regular_file(location, error);
}

void bind_storage(const RecoveryFile& file, const std::string& location, StoreConfig& config) {
    const bool has_credentials = file.has_credentials();
    std::map<std::string, std::string> variables{
        {"AWS_ENDPOINT_URL", ""}, {"AWS_DEFAULT_REGION", ""}, {"HOT_BACKUP_MISSING_SETTINGS", ""}};
    if (has_credentials) {
        variables["AWS_CONFIG_FILE"] = "/dev/null";
        for (const char* variable : rival_credential_variables) {
            variables[variable] = "";
        }
    }
    const auto& [values, files, removed] = file.settings;
    for (const auto& setting : repository_store_settings()) {
        const auto name = without_plugin_prefix(setting.in_settings);
        const bool selects_credentials =
            is_credentials_setting(name) || name == "s3.profile" || name == "azure.client_id";
        const bool may_be_supplied =
            name.ends_with("ca_file") || (selects_credentials && !has_credentials);
        if (files.contains(name)) {
            variables[setting.variable] = memory_file_with(files.at(name));
        } else if (values.contains(name)) {
            variables[setting.variable] = values.at(name);
        } else if (!may_be_supplied) {
            variables[setting.variable] = "";
        }
    }
    config.bind(location, std::move(variables));
}

}  // namespace hot_backup
