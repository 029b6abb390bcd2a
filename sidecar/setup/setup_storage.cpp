#include "sidecar/setup/setup_storage.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/unicode.hpp"
#include "sidecar/broker/recovery_file.hpp"
#include "sidecar/broker/setting_table.hpp"
#include "sidecar/repository/encryption/secret_input.hpp"
#include "sidecar/storage/azure/connection_string.hpp"
#include "sidecar/storage/http/http_url.hpp"
#include "sidecar/storage/s3/profile.hpp"

#include <unistd.h>
#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

// Here, settings are named without their prefix, and an empty value is not set.

std::string first_exported(std::initializer_list<const char*> variables) {
    for (const char* variable : variables) {
        if (const auto value = environment_value(variable)) {
            return *value;
        }
    }
    return "";
}

bool is_one_ascii_word(const std::string& text) {
    return !text.empty() &&
           std::ranges::all_of(text, [](char letter) { return letter > ' ' && letter < '\x7f'; });
}

Error not_exported(const std::string& variables) {
    return {ErrorCode::usage, "--credentials-from-env needs " + variables,
            "`sudo` removes variables unless you add --preserve-env. Or use --credentials-file."};
}

std::string aws_credentials_text(const std::string& id, const std::string& secret,
                                 const std::string& session_token) {
    if (!session_token.empty()) {
        throw Error(ErrorCode::usage, "the credentials have a session token, so they will expire",
                    "Use a permanent access key, or give the machines a role and omit the option.");
    }
    for (const auto& half : {id, secret}) {
        if (!is_one_ascii_word(half) || half.starts_with('"') || half.starts_with('\'')) {
            throw Error(ErrorCode::usage,
                        "the access key is quoted, or has spaces or non-ASCII characters",
                        "Write each value without quotes, and without a comment after it.");
        }
    }
    return "[default]\naws_access_key_id = " + id + "\naws_secret_access_key = " + secret + '\n';
}

// The lines that say where the key applies, and with which role.
std::string further_profile_lines(const SettingValues& profile) {
    const auto lines_of = [&](const std::string& parent, const std::vector<std::string>& names) {
        std::string lines;
        for (const auto& name : names) {
            if (const auto found = profile.find(parent + name); found != profile.end()) {
                lines += (parent.empty() ? "" : "  ") + name + " = " + found->second + '\n';
            }
        }
        return lines;
    };
    const auto of_s3 = lines_of("s3.", {"addressing_style", "endpoint_url"});
    return lines_of("", {"endpoint_url", "region", "role_arn", "role_session_name", "external_id",
                         "duration_seconds"}) +
           (of_s3.empty() ? "" : "s3 =\n" + of_s3);
}

// The profile whose key assumes the role of `profile`.
SettingValues caller_of_role(SettingValues profile, const std::string& text,
                             const std::string& path) {
    const auto reject_line = [&](const std::string& name) {
        return Error(ErrorCode::usage,
                     path + " has the line `" + name + " = " + profile[name] +
                         "`, with which the nodes cannot assume its role",
                     "Use a profile with role_arn and an access key, or with a source_profile that "
                     "has one in this file.");
    };
    for (const auto* name : {"mfa_serial", "credential_source", "web_identity_token_file"}) {
        if (!profile[name].empty()) {
            throw reject_line(name);
        }
    }
    if (profile["source_profile"].empty()) {
        return profile;
    }
    auto source = read_profile_section(text, profile["source_profile"]);
    if (source["aws_access_key_id"].empty()) {
        throw reject_line("source_profile");
    }
    return source;
}

// Other profiles stay on this machine.
std::string stored_aws_profile(const std::string& text, const std::string& path,
                               const std::string& name = {}) {
    const auto profile =
        name.empty() ? read_default_profile(text) : read_profile_section(text, name);
    auto key = profile.contains("role_arn") ? caller_of_role(profile, text, path) : profile;
    if (key["aws_access_key_id"].empty() || key["aws_secret_access_key"].empty()) {
        throw Error(ErrorCode::usage,
                    path +
                        " has no access key in a [default] section, and is not a provider's file "
                        "with one key",
                    "Expected three lines: `[default]`, `aws_access_key_id = KEY` and "
                    "`aws_secret_access_key = SECRET`. For variables, use --credentials-from-env.");
    }
    return aws_credentials_text(key["aws_access_key_id"], key["aws_secret_access_key"],
                                key["aws_session_token"]) +
           further_profile_lines(profile);
}

SettingValues credentials_in_file(StoreKind kind, const std::string& path) {
    const auto text = read_option_file("--credentials-file", path);
    if (kind == StoreKind::azure) {
        return {{parse_sas(text) ? "sas_file" : "key_file", text}};
    }
    if (kind == StoreKind::google) {
        return {{text.starts_with('{') ? "credentials_file" : "hmac_file", text}};
    }
    return {{"credentials_file", stored_aws_profile(text, path)}};
}

// The endpoint belongs to the key: without it, the requests would go to AWS.
LocalSettings exported_for_s3() {
    const auto id = environment_value("AWS_ACCESS_KEY_ID");
    const auto secret = environment_value("AWS_SECRET_ACCESS_KEY");
    if (!id || !secret) {
        throw not_exported("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
    }
    const auto text = aws_credentials_text(*id, *secret, first_exported({"AWS_SESSION_TOKEN"}));
    return {.values = {{"endpoint", first_exported({"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"})},
                       {"region", first_exported({"AWS_REGION", "AWS_DEFAULT_REGION"})}},
            .files = {{"credentials_file", text}}};
}

LocalSettings exported_for_azure() {
    const ConnectionString separate{.account = first_exported({"AZURE_STORAGE_ACCOUNT"}),
                                    .endpoint = first_exported({"HOT_BACKUP_AZURE_ENDPOINT"}),
                                    .key = first_exported({"AZURE_STORAGE_KEY"}),
                                    .sas = first_exported({"AZURE_STORAGE_SAS_TOKEN"})};
    const auto text = environment_value("AZURE_STORAGE_CONNECTION_STRING");
    const auto found =
        text ? parse_connection_string(*text).value_or(ConnectionString()) : separate;
    if (found.key.empty() && found.sas.empty()) {
        throw not_exported(
            "AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN, or an AZURE_STORAGE_CONNECTION_STRING "
            "with one of them");
    }
    return {.values = {{"account", found.account}, {"endpoint", found.endpoint}},
            .files = found.key.empty() ? SettingValues{{"sas_file", found.sas}}
                                       : SettingValues{{"key_file", found.key}}};
}

LocalSettings exported_for_google() {
    LocalSettings found{.values = {{"endpoint", first_exported({"HOT_BACKUP_GS_ENDPOINT"})}}};
    const auto id = environment_value("GS_ACCESS_KEY_ID");
    const auto secret = environment_value("GS_SECRET_ACCESS_KEY");
    if (id && secret) {
        found.files["hmac_file"] = *id + ':' + *secret;
    } else if (const auto file = environment_value("GOOGLE_APPLICATION_CREDENTIALS")) {
        found.files["credentials_file"] = read_option_file("GOOGLE_APPLICATION_CREDENTIALS", *file);
    } else {
        throw not_exported(
            "GOOGLE_APPLICATION_CREDENTIALS, or GS_ACCESS_KEY_ID and GS_SECRET_ACCESS_KEY");
    }
    return found;
}

LocalSettings wished_credentials(const StorageWishes& wishes, StoreKind kind) {
    if (!wishes.credentials_file.empty()) {
        return {.files = credentials_in_file(kind, wishes.credentials_file)};
    }
    if (!wishes.credentials_from_environment) {
        return {};
    }
    if (kind == StoreKind::s3) {
        return exported_for_s3();
    }
    return kind == StoreKind::azure ? exported_for_azure() : exported_for_google();
}

std::string storage_prefix(StoreKind kind) {
    if (kind == StoreKind::s3) {
        return "s3.";
    }
    return kind == StoreKind::azure ? "azure." : "gs.";
}

std::string other_credentials(StoreKind kind, const std::string& name) {
    if (kind == StoreKind::azure) {
        return name == "key_file" ? "sas_file" : "key_file";
    }
    return name == "hmac_file" ? "credentials_file" : "hmac_file";
}

void check_storage_options(const StorageWishes& wishes, std::optional<StoreKind> kind) {
    if (!kind) {
        throw Error(ErrorCode::usage, "an option is for object storage, but no location is there",
                    "Add --copy-to s3://BUCKET/PREFIX, or an azure:// or gs:// URL.");
    }
    if (!wishes.region.empty() && kind != StoreKind::s3) {
        throw Error(ErrorCode::usage, "--region is only for s3://", "Omit it.");
    }
    if (!wishes.account.empty() && kind != StoreKind::azure) {
        throw Error(ErrorCode::usage, "--account is only for azure://", "Omit it.");
    }
}

// Empty if the variable has no setting.
std::string setting_of_variable(std::string_view variable) {
    const auto* const found =
        std::ranges::find(setting_table::store_settings, variable,
                          [](const auto& setting) { return std::string_view(setting.variable); });
    return found == std::end(setting_table::store_settings)
               ? ""
               : without_plugin_prefix(found->in_settings);
}

// Those in the environment come before any file, as they do for the storage clients.
SettingValues exported_credentials(StoreKind kind, const StoreConfig& config) try {
    constexpr std::array secrets{"AWS_SECRET_ACCESS_KEY", "AZURE_STORAGE_KEY",
                                 "AZURE_STORAGE_SAS_TOKEN", "AZURE_STORAGE_CONNECTION_STRING",
                                 "GS_SECRET_ACCESS_KEY"};
    const bool are_in_use = std::ranges::any_of(
        secrets, [&](const char* name) { return config.value(name).has_value(); });
    return are_in_use ? wished_credentials({.credentials_from_environment = true}, kind).files
                      : SettingValues();
} catch (const Error&) {
    throw_if_interrupted();
    return {};  // they are another provider's, or will expire
}

}  // namespace

LocalSettings portable_storage_settings(
    const SettingValues& variables, const std::function<std::string(const std::string&)>& read) {
    const SettingValues aliases{{"AWS_ENDPOINT_URL", "s3.endpoint"},
                                {"AWS_DEFAULT_REGION", "s3.region"}};
    LocalSettings settings;
    for (const auto& [variable, value] : variables) {
        const auto name = setting_of_variable(variable);
        if (name.ends_with("_file")) {
            settings.files[name] = decode_text_file(read(value));
        } else if (!name.empty()) {
            settings.values[name] = value;
        } else if (aliases.contains(variable)) {
            settings.values.emplace(aliases.at(variable), value);
        }
    }
    if (const auto endpoint = settings.values.find("s3.endpoint");
        endpoint != settings.values.end() && endpoint->second.starts_with("http://")) {
        settings.files.erase("s3.ca_file");
    }
    const auto profile = settings.values.extract("s3.profile");
    if (auto file = settings.files.extract("s3.credentials_file")) {
        try {
            settings.files[file.key()] =
                stored_aws_profile(file.mapped(), file.key(), profile ? profile.mapped() : "");
        } catch (const Error&) {
            throw_if_interrupted();  // they come from a program or a service
        }
    }
    return settings;
}

LocalSettings storage_settings_in_use(const std::string& location) {
    const auto kind = store_kind(location).value();
    const auto prefix = storage_prefix(kind);
    const auto config = program_store_config().for_location(location);
    SettingValues variables;
    for (const auto& variable : setting_table::store_variables) {
        const auto name = setting_of_variable(variable.name);
        const bool applies = name.empty() ? kind == StoreKind::s3 : name.starts_with(prefix);
        const auto setting = config.setting(variable.name);
        const bool is_own = setting && !config.is_adopted(setting->name);
        if (applies && is_own &&
            (!variable.is_path || ::access(setting->value.c_str(), R_OK) == 0)) {
            variables[variable.name] = setting->value;
        }
    }
    auto settings = portable_storage_settings(
        variables, [](const std::string& path) { return read_whole(posix_file_system(), path); });
    if (const auto exported = exported_credentials(kind, config); !exported.empty()) {
        std::erase_if(settings.files,
                      [](const auto& file) { return is_credentials_setting(file.first); });
        settings.files[prefix + exported.begin()->first] = exported.begin()->second;
    }
    return settings;
}

StorageSettings storage_settings(const StorageWishes& wishes, const std::string& repository,
                                 const std::string& copy_to) {
    if (wishes == StorageWishes()) {
        return {};
    }
    const bool is_copy = store_kind(copy_to).has_value();
    const auto kind = store_kind(is_copy ? copy_to : repository);
    check_storage_options(wishes, kind);
    const auto prefix = (is_copy ? "copy_to." : "") + storage_prefix(*kind);
    const auto credentials = wished_credentials(wishes, *kind);
    const SettingValues options{
        {"endpoint", wishes.endpoint}, {"region", wishes.region}, {"account", wishes.account}};

    StorageSettings result;
    for (const auto* values : {&credentials.values, &options}) {
        for (const auto& [name, value] : *values) {
            if (!value.empty()) {
                result.settings.values[prefix + name] = value;
            }
        }
    }
    for (const auto& [name, text] : credentials.files) {
        result.settings.files[prefix + name] = text;
        result.sources[prefix + name] = wishes.credentials_file;
        if (kind != StoreKind::s3) {
            result.superseded = prefix + other_credentials(*kind, name);
        }
    }
    if (!wishes.ca_file.empty()) {
        result.settings.files[prefix + "ca_file"] =
            read_option_file("--ca-file", wishes.ca_file) + '\n';
        result.sources[prefix + "ca_file"] = wishes.ca_file;
    }
    return result;
}

std::string read_option_file(const std::string& option, const std::string& path) try {
    const auto bytes = read_secret_file(path);
    std::string text(trimmed(decode_text_file(bytes), " \t\r\n"));
    if (text.empty() || bytes.size() >= max_secret_size) {
        throw Error(ErrorCode::usage,
                    option + ": " + path + (text.empty() ? " is empty" : " has 64 KiB or more"),
                    "Check that it is the right file.");
    }
    return text;
} catch (const SystemError& error) {
    throw Error(ErrorCode::usage, option + ": " + error.what(),
                "Name a file or a pipe that this user can read.");
}

void check_notification_url(const std::string& url) {
    if (!is_one_ascii_word(url) || !parse_http_url(url)) {
        throw Error(ErrorCode::usage, "invalid notification URL",
                    "Expected one https:// or http:// URL, without quotes, spaces or comments.");
    }
}

}  // namespace hot_backup
