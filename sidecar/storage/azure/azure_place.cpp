#include "sidecar/storage/azure/azure_store.hpp"
#include "sidecar/storage/http/token_service.hpp"
#include "sidecar/storage/store_address.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

bool is_lower_alphanumeric(char letter) {
    return (letter >= 'a' && letter <= 'z') || (letter >= '0' && letter <= '9');
}

void read_address(std::string_view url, AzurePlace& place) {
    const StoreAddress address = parse_store_address(url, StoreKind::azure);
    place.container = address.bucket;
    place.prefix = address.prefix;
    const auto is_allowed = [](char letter) {
        return is_lower_alphanumeric(letter) || letter == '-';
    };
    if (!std::ranges::all_of(place.container, is_allowed)) {
        throw Error(ErrorCode::usage, "invalid container name " + place.container,
                    "Use lower-case letters, digits and hyphens. The storage account is not part "
                    "of the location: set hot_backup.azure.account or AZURE_STORAGE_ACCOUNT.");
    }
    // Azure would drop the dot when it writes, but not when it lists.
    if (place.prefix.contains("./")) {
        throw Error(ErrorCode::usage,
                    "the prefix " + place.prefix + " has a component that ends with a dot",
                    "Azure does not preserve such names. Choose another prefix.");
    }
}

ConnectionString configured_connection(const StoreConfig& config) {
    const bool has_own_account =
        config.owner_of({"AZURE_STORAGE_ACCOUNT", "HOT_BACKUP_AZURE_ENDPOINT"}).role() ==
        StoreRole::copy;
    const StoreConfig owner = has_own_account ? config : azure_credentials_owner(config);
    if (const auto text = owner.own_value("AZURE_STORAGE_CONNECTION_STRING")) {
        const auto parsed = parse_connection_string(*text);
        if (!parsed) {
            throw Error(ErrorCode::usage, "AZURE_STORAGE_CONNECTION_STRING is malformed",
                        "Expected AccountName=NAME;AccountKey=KEY.");
        }
        return *parsed;
    }
    ConnectionString connection;
    connection.account = config.value("AZURE_STORAGE_ACCOUNT").value_or("");
    connection.endpoint = config.value("HOT_BACKUP_AZURE_ENDPOINT")
                              .value_or("https://" + connection.account + ".blob.core.windows.net");
    return connection;
}

void read_account(const ConnectionString& connection, AzurePlace& place) {
    place.account = connection.account;
    // Only a signature by the shared key needs the name when the endpoint is given.
    const bool is_needed =
        place.credentials.shared_key || connection.endpoint.starts_with("https://.");
    if (place.account.empty() && is_needed) {
        throw Error(ErrorCode::usage, "no Azure storage account is configured",
                    "Set hot_backup.azure.account or AZURE_STORAGE_ACCOUNT.");
    }
    // It becomes a part of the host's name. It is not repeated: it may be the key.
    if (!std::ranges::all_of(place.account, is_lower_alphanumeric)) {
        throw Error(
            ErrorCode::usage,
            "invalid Azure storage account name: only lower-case letters and digits are allowed",
            "Check hot_backup.azure.account or AZURE_STORAGE_ACCOUNT.");
    }
}

void read_blob_endpoint(const ConnectionString& connection, AzurePlace& place) {
    const auto url = parse_http_url(connection.endpoint);
    if (!url || !url->user_info.empty() || url->target.contains('?')) {
        throw Error(ErrorCode::usage, "the Azure endpoint is not a valid blob service URL",
                    "Set HOT_BACKUP_AZURE_ENDPOINT to a URL such as "
                    "https://ACCOUNT.blob.core.windows.net, without a container or a signature.");
    }
    place.endpoint = place.credentials.token_source
                         ? confidential_url(connection.endpoint, "the Azure endpoint")
                         : *url;
    if (!place.endpoint.target.ends_with('/')) {
        place.endpoint.target += '/';
    }
}

}  // namespace

AzurePlace azure_place_from_environment(std::string_view url, const StoreConfig& base) {
    AzurePlace place;
    read_address(url, place);
    place.lock = unsupported_lock(url, base);
    const StoreConfig config = base.for_location(url);
    const ConnectionString connection = configured_connection(config);
    place.credentials = find_azure_credentials(connection, config);
    read_account(connection, place);
    read_blob_endpoint(connection, place);
    place.ca_file = config.value("HOT_BACKUP_AZURE_CA_FILE").value_or("");
    // So that a proxy that cannot be used is refused now, not when the first request goes out.
    proxy_for(place.endpoint);
    return place;
}

}  // namespace hot_backup
