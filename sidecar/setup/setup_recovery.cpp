#include "sidecar/setup/setup_recovery.hpp"

#include "sidecar/base/shell_word.hpp"
#include "sidecar/broker/local_settings.hpp"
#include "sidecar/broker/setting_table.hpp"
#include "sidecar/storage/store_address.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

constexpr std::string_view backup_key = "the key, without which no backup opens";
constexpr std::string_view storage_credentials = "the storage credentials";
constexpr const char* storage_access = "access to the storage: the node's role or variables";
constexpr std::string_view storage_certificate = "the storage's CA certificate";

// A variable that reading needs.
struct ReaderVariable {
    StoreKind kind;
    std::string_view name;
    std::string_view file = {};  // what is in it; empty: the value is not a path

    bool selects_credentials() const {
        return file == storage_credentials || name == "AWS_PROFILE";
    }
};

constexpr auto reader_variables = std::to_array<ReaderVariable>({
    {StoreKind::s3, "AWS_ENDPOINT_URL_S3"},
    {StoreKind::s3, "AWS_ENDPOINT_URL"},
    {StoreKind::s3, "AWS_REGION"},
    {StoreKind::s3, "AWS_DEFAULT_REGION"},
    {StoreKind::s3, "HOT_BACKUP_S3_PATH_STYLE"},
    {StoreKind::s3, "AWS_PROFILE"},
    {StoreKind::s3, "AWS_SHARED_CREDENTIALS_FILE", storage_credentials},
    {StoreKind::s3, "AWS_CONFIG_FILE", "the AWS configuration"},
    {StoreKind::s3, "AWS_CA_BUNDLE", storage_certificate},
    {StoreKind::azure, "AZURE_STORAGE_ACCOUNT"},
    {StoreKind::azure, "HOT_BACKUP_AZURE_ENDPOINT"},
    {StoreKind::azure, "AZURE_CLIENT_ID"},
    {StoreKind::azure, "HOT_BACKUP_AZURE_KEY_FILE", storage_credentials},
    {StoreKind::azure, "HOT_BACKUP_AZURE_SAS_FILE", storage_credentials},
    {StoreKind::azure, "HOT_BACKUP_AZURE_CA_FILE", storage_certificate},
    {StoreKind::google, "HOT_BACKUP_GS_ENDPOINT"},
    {StoreKind::google, "HOT_BACKUP_GS_HMAC_FILE", storage_credentials},
    {StoreKind::google, "GOOGLE_APPLICATION_CREDENTIALS", storage_credentials},
    {StoreKind::google, "HOT_BACKUP_GS_CA_FILE", storage_certificate},
});

constexpr auto writer_variables =
    std::to_array<std::string_view>({"HOT_BACKUP_S3_SSE", "HOT_BACKUP_S3_KMS_KEY_ID",
                                     "HOT_BACKUP_S3_STORAGE_CLASS", "HOT_BACKUP_S3_LOCK"});

// The names in the manual, under which the operator has probably kept the originals.
std::string usual_file_name(std::string_view what) {
    if (what == backup_key) {
        return "hot-backup.key";
    }
    return what == storage_certificate ? "ca.pem" : "credentials";
}

// Returns the file's word in the command.
std::string keep_file(std::string_view what, const Path& file, RecoveryInstructions& recovery) {
    const bool is_stored_by_setup = file.parent_path().string().ends_with(local_settings_suffix);
    if (is_stored_by_setup) {
        auto name = usual_file_name(what);
        recovery.keep.push_back(
            {std::string(what) + " (as given to setup; name it " + name + ')', file.string()});
        return name;
    }
    const bool is_name_taken = std::ranges::any_of(recovery.keep, [&](const RecoveryItem& item) {
        return Path(item.file).filename() == file.filename();
    });
    recovery.keep.push_back({std::string(what), file.string()});
    return shell_word(is_name_taken ? file : file.filename());
}

void add_reader_settings(const std::vector<ReaderSetting>& settings,
                         RecoveryInstructions& recovery) {
    for (const auto& [name, value, file] : settings) {
        const auto word = file.empty() ? shell_word(value) : keep_file(file, value, recovery);
        recovery.command += std::string(name) + '=' + word + ' ';
    }
    if (std::ranges::none_of(settings, &ReaderSetting::is_credentials)) {
        recovery.keep.push_back({storage_access, ""});
    }
}

void keep_directories(const std::vector<std::string>& locations, std::size_t members,
                      RecoveryInstructions& recovery) {
    // The same path may be another disk on each node.
    const std::string mounting =
        std::string(", to mount at that path") +
        (locations.size() < members
             ? ". If each node has its own, keep all, and add the others with --with"
             : "");
    for (const auto& location : locations) {
        if (!store_kind(location)) {
            recovery.keep.push_back({"the backups in " + location + mounting, ""});
        }
    }
}

}  // namespace

bool ReaderSetting::is_credentials() const {
    return file == storage_credentials;
}

std::string recovery_location(const MemberSettings& member) {
    const auto copy = member.chosen.find("copy_to");
    return copy != member.chosen.end() ? copy->second : member.repository;
}

std::string recovery_key_file(const MemberSettings& member) {
    const auto& settings = member.chosen;
    const bool has_copy_key = settings.contains("copy_to") && settings.contains(copy_key_name);
    const auto key = settings.find(has_copy_key ? copy_key_name : local_key_name);
    return key != settings.end() ? key->second : "";
}

std::vector<std::string> recovery_locations(const std::vector<MemberSettings>& members) {
    std::vector<std::string> locations;
    for (const auto& member : members) {
        if (const auto location = recovery_location(member);
            !std::ranges::contains(locations, location)) {
            locations.push_back(location);
        }
    }
    return locations;
}

std::vector<ReaderSetting> reader_settings(const MemberSettings& member, StoreVariables variables) {
    auto settings = destination_settings(member, std::move(variables));
    std::erase_if(settings, [](const ReaderSetting& setting) {
        return std::ranges::contains(writer_variables, setting.name);
    });
    return settings;
}

std::vector<ReaderSetting> destination_settings(const MemberSettings& member,
                                                StoreVariables variables) {
    for (const auto& setting : setting_table::store_settings) {
        const auto found = member.chosen.find(without_plugin_prefix(setting.in_settings));
        if (found != member.chosen.end() && found->second != "false") {
            variables[setting.variable] = found->second;
        }
    }
    const auto kind = store_kind(recovery_location(member));
    const auto role = member.chosen.contains("copy_to") ? StoreRole::copy : StoreRole::repository;
    const auto has_own = [&](const ReaderVariable& variable) {
        return variables.contains(variable_for(role, variable.name));
    };
    const bool has_own_credentials =
        std::ranges::any_of(reader_variables, [&](const ReaderVariable& variable) {
            return variable.kind == kind && variable.file == storage_credentials &&
                   has_own(variable);
        });
    std::vector<ReaderSetting> settings;
    std::vector all(reader_variables.begin(), reader_variables.end());
    for (const auto name : writer_variables) {
        all.push_back({StoreKind::s3, name});
    }
    for (const auto& variable : all) {
        const bool inherits =
            !has_own(variable) && !(has_own_credentials && variable.selects_credentials());
        const auto found =
            variables.find(variable_for(inherits ? StoreRole::repository : role, variable.name));
        if (variable.kind == kind && found != variables.end() && found->second != "none") {
            settings.push_back({variable.name, found->second, variable.file});
        }
    }
    return settings;
}

RecoveryInstructions recovery_instructions(const std::vector<MemberSettings>& members,
                                           const StoreVariables& variables,
                                           const std::string& identity) {
    const auto locations = recovery_locations(members);
    RecoveryInstructions recovery;
    std::string key_option;
    if (const auto key = recovery_key_file(members.front()); !key.empty()) {
        key_option = " --key-file " + keep_file(backup_key, key, recovery);
    }
    if (store_kind(locations.front())) {
        add_reader_settings(reader_settings(members.front(), variables), recovery);
    }
    recovery.command += "rabbitmq-hot-backup recover";
    for (const auto& location : locations) {
        recovery.command += location == locations.front() ? " " : " --with ";
        recovery.command += shell_word(location);
    }
    keep_directories(locations, members.size(), recovery);
    recovery.command += key_option + (identity.empty() ? "" : " --source " + shell_word(identity));
    return recovery;
}

RecoveryInstructions recovery_instructions(const RecoveryFile& file, const std::string& path,
                                           std::size_t members) {
    RecoveryInstructions recovery;
    const auto name = Path(path).filename().string();
    recovery.keep.push_back(
        {file.key ? "the recovery file, without whose key no backup opens" : "the recovery file",
         path});
    if (store_kind(file.destinations.front()) && !file.has_credentials()) {
        recovery.keep.push_back({storage_access, ""});
    }
    keep_directories(file.destinations, members, recovery);
    recovery.command = "rabbitmq-hot-backup recover " +
                       shell_word((name.starts_with('-') || has_scheme(name) ? "./" : "") + name);
    return recovery;
}

}  // namespace hot_backup
