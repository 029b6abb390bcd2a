#include "sidecar/storage/azure/managed_identity.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/storage/http/metadata_service.hpp"
#include "sidecar/storage/http/token_service.hpp"

namespace hot_backup {
namespace {

constexpr const char* identity_hint =
    "Set hot_backup.azure.key_file or sas_file (AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN), or "
    "assign a managed identity; AZURE_CLIENT_ID selects one of several.";

HttpRequest identity_request(const char* variable, const char* default_address = "") {
    const auto url = parse_http_url(environment_value(variable).value_or(default_address));
    if (!url) {
        throw Error(ErrorCode::usage, std::string(variable) + " is not a valid URL",
                    "The URL must begin with http:// or https://.");
    }
    HttpRequest request;
    request.url = *url;
    request.headers = {{"metadata", "true"}};
    return request;
}

// Empty values are omitted.
void add_identity_query(HttpUrl& url, std::map<std::string, std::string> query) {
    query["resource"] = azure_storage_resource;
    for (const auto& [name, value] : query) {
        if (!value.empty()) {
            url.target += url.target.contains('?') ? '&' : '?';
            url.target += name + '=' + percent_encode(value);
        }
    }
}

HttpAnswer ask_identity_endpoint(const HttpOptions& options, const HttpRequest& request) {
    return ask_metadata_service(options, request, brief_outage, identity_hint);
}

IssuedToken identity_token(const HttpRequest& request, const HttpAnswer& answer,
                           const std::string& secret = {},
                           std::optional<std::chrono::seconds> outage = {}) {
    return token_in(answer, "the metadata service at " + request.url.origin(), secret,
                    identity_hint, outage);
}

// During an update, which takes up to 70 seconds, the service responds with 404 or 410. Other
// clouds respond with 404 at the same address, but not in JSON.
std::optional<std::chrono::seconds> instance_outage(const HttpAnswer& answer) {
    if (answer.status == 410 || (answer.status == 404 && answer.body.starts_with('{'))) {
        return std::chrono::seconds(75);
    }
    return answer.status == 404 ? std::optional(brief_outage) : std::nullopt;
}

TokenSource instance_identity(const std::string& client_id) {
    static constexpr const char* variable = "AZURE_POD_IDENTITY_AUTHORITY_HOST";
    HttpRequest request = identity_request(variable, "http://169.254.169.254");
    request.url.target = "/metadata/identity/oauth2/token";
    add_identity_query(request.url, {{"api-version", "2018-02-01"}, {"client_id", client_id}});
    const auto startup_time = metadata_startup_time(environment_value(variable).has_value());
    return [request, startup_time](const HttpOptions& options) {
        const auto answer = ask_metadata_service(options, request, startup_time, identity_hint);
        return identity_token(request, answer, {}, instance_outage(answer));
    };
}

TokenSource identity_with_secret(const char* variable, const char* header,
                                 const std::string& secret,
                                 const std::map<std::string, std::string>& query) {
    HttpRequest request = identity_request(variable);
    request.headers[header] = secret;
    add_identity_query(request.url, query);
    return [request, secret](const HttpOptions& options) {
        return identity_token(request, ask_identity_endpoint(options, request), secret);
    };
}

// The response names the file, so without this check it could ask for any file of the machine.
std::string read_arc_key(const std::string& challenge, const std::filesystem::path& directory) {
    const std::filesystem::path file = challenge.substr(challenge.find('=') + 1);
    if (file.parent_path() != directory || file.extension() != ".key") {
        throw Error(
            ErrorCode::failed,
            "the challenge of the Azure Arc agent names no key file in " + directory.string(),
            "Check that IDENTITY_ENDPOINT is the agent's address.");
    }
    try {
        return read_credentials_file(file);
    } catch (const Error& error) {
        throw Error(error, error.what(), "Add the user who runs the backup to the group himds.");
    }
}

TokenSource arc_identity(const std::filesystem::path& keys) {
    HttpRequest request = identity_request("IDENTITY_ENDPOINT");
    confidential_url(request.url.origin(), "IDENTITY_ENDPOINT");
    add_identity_query(request.url, {{"api-version", "2019-08-15"}});
    return [request, keys](const HttpOptions& options) {
        const HttpAnswer challenge = ask_identity_endpoint(options, request);
        if (challenge.status != 401) {
            return identity_token(request, challenge);
        }
        const std::string key = read_arc_key(challenge.header("www-authenticate"), keys);
        HttpRequest proof = request;
        proof.headers["authorization"] = "Basic " + key;
        return identity_token(proof, ask_identity_endpoint(options, proof), key);
    };
}

TokenSource cloud_shell_identity() {
    static const std::string form = "resource=" + percent_encode(azure_storage_resource);
    HttpRequest request = identity_request("MSI_ENDPOINT");
    request.method = "POST";
    request.headers["content-type"] = "application/x-www-form-urlencoded";
    request.body = form;
    return [request](const HttpOptions& options) {
        return identity_token(request, ask_identity_endpoint(options, request));
    };
}

void reject_user_assigned(const std::string& client_id, const std::string& platform) {
    if (!client_id.empty()) {
        throw Error(ErrorCode::usage, platform + " does not support user-assigned identities",
                    "Unset hot_backup.azure.client_id (AZURE_CLIENT_ID).");
    }
}

}  // namespace

TokenSource managed_identity(const std::string& client_id, const std::filesystem::path& arc_keys) {
    // Service Fabric's endpoint needs certificate pinning. Its nodes are VMs, whose identity works.
    if (environment_value("IDENTITY_SERVER_THUMBPRINT")) {
        return instance_identity(client_id);
    }
    if (environment_value("IDENTITY_ENDPOINT")) {
        if (const auto secret = environment_value("IDENTITY_HEADER")) {
            return identity_with_secret("IDENTITY_ENDPOINT", "x-identity-header", *secret,
                                        {{"api-version", "2019-08-01"}, {"client_id", client_id}});
        }
        if (environment_value("IMDS_ENDPOINT")) {
            reject_user_assigned(client_id, "Azure Arc");
            return arc_identity(arc_keys);
        }
    }
    if (!environment_value("MSI_ENDPOINT")) {
        return instance_identity(client_id);
    }
    if (const auto secret = environment_value("MSI_SECRET")) {
        const auto default_id = environment_value("DEFAULT_IDENTITY_CLIENT_ID").value_or("");
        return identity_with_secret("MSI_ENDPOINT", "secret", *secret,
                                    {{"api-version", "2017-09-01"},
                                     {"clientid", client_id.empty() ? default_id : client_id}});
    }
    reject_user_assigned(client_id, "Azure Cloud Shell");
    return cloud_shell_identity();
}

}  // namespace hot_backup
