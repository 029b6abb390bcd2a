#include "sidecar/storage/google/google_place.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/storage/google/service_account.hpp"
#include "sidecar/storage/http/metadata_service.hpp"
#include "sidecar/storage/http/token_service.hpp"
#include "sidecar/storage/store_address.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

S3Dialect google_dialect() {
    S3Dialect dialect;
    dialect.scheme = "gs://";
    dialect.request_id = "x-guploader-uploadid";
    dialect.ca_variable = "HOT_BACKUP_GS_CA_FILE";
    dialect.access_hint =
        "Check the credentials, and that their service account has the role Storage Object User "
        "on the bucket. A VM also needs the access scope devstorage.read_write.";
    dialect.removes_together = false;
    // Its names are UTF-8 without line breaks, which XML can hold.
    dialect.encodes_listings = false;
    dialect.has_object_lock = false;
    return dialect;
}

AccessKey checked_hmac_key(const std::string& id, const std::string& secret,
                           const std::string& source) {
    const auto is_word = [](const std::string& text) {
        return !text.empty() && std::ranges::all_of(text, [](char letter) {
            return letter > ' ' && letter < '\x7f' && letter != ':';
        });
    };
    if (!is_word(id) || !is_word(secret)) {
        throw Error(ErrorCode::usage, source + " does not contain a complete HMAC key",
                    "Set both GS_ACCESS_KEY_ID and GS_SECRET_ACCESS_KEY, or write the one line "
                    "ACCESS_ID:SECRET into the file.");
    }
    return {id, secret, {}};
}

// The file is read for each request, so the key can be rotated while a node runs.
AccessKey hmac_key_in(const std::string& path) {
    const std::string line = read_credentials_file(path);
    const auto colon = line.find(':');
    return checked_hmac_key(line.substr(0, colon), colon == line.npos ? "" : line.substr(colon + 1),
                            path);
}

// The token source of a VM, or of a pod with Workload Identity Federation for GKE.
TokenSource metadata_server() {
    const auto host = environment_value("GCE_METADATA_HOST");
    const auto url = parse_http_url("http://" + host.value_or("169.254.169.254") +
                                    "/computeMetadata/v1/instance/service-accounts/default/token");
    if (!url || !url->target.starts_with("/computeMetadata/")) {
        throw Error(ErrorCode::usage, "GCE_METADATA_HOST is not a valid server address",
                    "Expected HOST or HOST:PORT.");
    }
    HttpRequest request;
    request.url = *url;
    request.headers = {{"metadata-flavor", "Google"}};
    const auto startup_time = metadata_startup_time(host.has_value(), machine_vendor() == "Google");
    return [request, startup_time](const HttpOptions& options) {
        const std::string hint =
            "Set hot_backup.gs.credentials_file (GOOGLE_APPLICATION_CREDENTIALS) or "
            "hot_backup.gs.hmac_file, or attach a service account to the VM or pod.";
        return token_in(ask_metadata_service(options, request, startup_time, hint),
                        "the metadata service at " + request.url.origin(), {}, hint);
    };
}

void find_google_credentials(S3Dialect& dialect, const StoreConfig& wanted) {
    const StoreConfig config =
        wanted.owner_of({"GS_ACCESS_KEY_ID", "GS_SECRET_ACCESS_KEY", "HOT_BACKUP_GS_HMAC_FILE",
                         "GOOGLE_APPLICATION_CREDENTIALS"});
    const auto id = config.own_value("GS_ACCESS_KEY_ID");
    const auto secret = config.own_value("GS_SECRET_ACCESS_KEY");
    if (id || secret) {
        dialect.key = [key = checked_hmac_key(id.value_or(""), secret.value_or(""),
                                              "the environment")] { return key; };
    } else if (const auto hmac_file = config.own_value("HOT_BACKUP_GS_HMAC_FILE")) {
        dialect.key = [path = *hmac_file] { return hmac_key_in(path); };
    } else if (const auto file = config.own_value("GOOGLE_APPLICATION_CREDENTIALS")) {
        dialect.token_source = [path = *file](const HttpOptions& options) {
            return service_account_token(options, path);
        };
    } else {
        dialect.token_source = metadata_server();
    }
}

HttpUrl google_endpoint(const S3Dialect& dialect, const StoreConfig& config) {
    static constexpr const char* variable = "HOT_BACKUP_GS_ENDPOINT";
    const std::string address = config.value(variable).value_or("https://storage.googleapis.com");
    const auto url = parse_http_url(address);
    if (!url || url->target != "/" || !url->user_info.empty()) {
        throw Error(ErrorCode::usage, std::string(variable) + " is not a valid endpoint",
                    "Expected a URL such as https://storage.googleapis.com, without a path.");
    }
    return dialect.token_source ? confidential_url(address, variable) : *url;
}

}  // namespace

S3Place google_place_from_environment(std::string_view url, const StoreConfig& base) {
    const StoreAddress address = parse_store_address(url, StoreKind::google);
    S3Place place;
    place.bucket = address.bucket;
    place.prefix = address.prefix;
    place.lock = unsupported_lock(url, base);
    const StoreConfig config = base.for_location(url);
    place.dialect = google_dialect();
    find_google_credentials(place.dialect, config);
    const HttpUrl endpoint = google_endpoint(place.dialect, config);
    place.endpoint = endpoint.origin();
    place.region = "auto";
    place.path_style = true;
    place.ca_file = config.value(place.dialect.ca_variable).value_or("");
    // So that a proxy that cannot be used is refused now, not when the first request goes out.
    proxy_for(endpoint);
    return place;
}

}  // namespace hot_backup
