#include "sidecar/storage/azure/azure_credentials.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/storage/azure/managed_identity.hpp"
#include "sidecar/storage/http/token_service.hpp"

namespace hot_backup {
namespace {

std::string checked_key(const std::string& text, const std::string& source) {
    auto key = from_base64(trimmed(text, " \t\r\n"));
    if (!key || key->empty()) {
        throw Error(ErrorCode::usage, source + " does not contain an account key",
                    "Expected one line of base64, as printed by `az storage account keys list`.");
    }
    return std::move(*key);
}

std::string checked_sas(const std::string& text, const std::string& source) {
    auto sas = parse_sas(trimmed(text, " \t\r\n"));
    if (!sas) {
        throw Error(ErrorCode::usage, source + " does not contain a shared access signature",
                    "Expected one line such as sv=...&sp=...&sig=....");
    }
    return std::move(*sas);
}

using SecretCheck = std::string (*)(const std::string& text, const std::string& source);

std::function<std::string()> given_secret(SecretCheck check, const std::string& text,
                                          const std::string& source) {
    return [secret = check(text, source)] { return secret; };
}

std::function<std::string()> secret_in_file(SecretCheck check, const std::string& path) {
    return [check, path] { return check(read_credentials_file(path), path); };
}

std::string required_for(const StoreConfig& config, const char* given, const char* name) {
    const auto value = config.value(name);
    if (!value) {
        throw Error(ErrorCode::usage, std::string(given) + " is set, but " + name + " is not",
                    "An identity needs AZURE_TENANT_ID and AZURE_CLIENT_ID.");
    }
    return *value;
}

// The client credentials flow of Microsoft Entra ID, with what the variable `given` holds or names.
TokenSource application_identity(const StoreConfig& config, const char* given, bool is_federated) {
    HttpUrl service = confidential_url(
        environment_value("AZURE_AUTHORITY_HOST").value_or("https://login.microsoftonline.com"),
        "AZURE_AUTHORITY_HOST");
    service.target += (service.target.ends_with('/') ? "" : "/") +
                      percent_encode(required_for(config, given, "AZURE_TENANT_ID")) +
                      "/oauth2/v2.0/token";
    return [service, is_federated, client = required_for(config, given, "AZURE_CLIENT_ID"),
            value = config.own_value(given).value()](const HttpOptions& options) {
        // Kubernetes renews the token in the file.
        const std::string secret = is_federated ? read_credentials_file(value) : value;
        std::map<std::string, std::string> form{
            {"grant_type", "client_credentials"},
            {"client_id", client},
            {"scope", std::string(azure_storage_resource) + ".default"},
            {is_federated ? "client_assertion" : "client_secret", secret}};
        if (is_federated) {
            form["client_assertion_type"] =
                "urn:ietf:params:oauth:client-assertion-type:jwt-bearer";
        }
        return exchange_for_token(options, service, form, secret);
    };
}

}  // namespace

StoreConfig azure_credentials_owner(const StoreConfig& config) {
    return config.owner_of({"AZURE_STORAGE_CONNECTION_STRING", "AZURE_STORAGE_KEY",
                            "AZURE_STORAGE_SAS_TOKEN", "HOT_BACKUP_AZURE_KEY_FILE",
                            "HOT_BACKUP_AZURE_SAS_FILE", "AZURE_FEDERATED_TOKEN_FILE",
                            "AZURE_CLIENT_SECRET", "AZURE_CLIENT_ID"});
}

AzureCredentials find_azure_credentials(const ConnectionString& connection,
                                        const StoreConfig& wanted) {
    const StoreConfig config = azure_credentials_owner(wanted);
    static constexpr const char* connection_variable = "AZURE_STORAGE_CONNECTION_STRING";
    AzureCredentials found;
    if (!connection.key.empty()) {
        found.shared_key = given_secret(checked_key, connection.key, connection_variable);
    } else if (!connection.sas.empty()) {
        found.sas = given_secret(checked_sas, connection.sas, connection_variable);
    } else if (const auto key = config.own_value("AZURE_STORAGE_KEY")) {
        found.shared_key = given_secret(checked_key, *key, "AZURE_STORAGE_KEY");
    } else if (const auto sas = config.own_value("AZURE_STORAGE_SAS_TOKEN")) {
        found.sas = given_secret(checked_sas, *sas, "AZURE_STORAGE_SAS_TOKEN");
    } else if (const auto key_file = config.own_value("HOT_BACKUP_AZURE_KEY_FILE")) {
        found.shared_key = secret_in_file(checked_key, *key_file);
    } else if (const auto sas_file = config.own_value("HOT_BACKUP_AZURE_SAS_FILE")) {
        found.sas = secret_in_file(checked_sas, *sas_file);
    } else if (config.own_value("AZURE_FEDERATED_TOKEN_FILE")) {
        found.token_source = application_identity(config, "AZURE_FEDERATED_TOKEN_FILE", true);
    } else if (config.own_value("AZURE_CLIENT_SECRET")) {
        found.token_source = application_identity(config, "AZURE_CLIENT_SECRET", false);
    } else {
        found.token_source = managed_identity(config.value("AZURE_CLIENT_ID").value_or(""));
    }
    return found;
}

}  // namespace hot_backup
