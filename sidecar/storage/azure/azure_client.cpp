#include "sidecar/storage/azure/azure_client.hpp"

#include "sidecar/base/crypto.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/storage/http/retries.hpp"

#include <algorithm>
#include <cctype>
#include <format>

namespace hot_backup {
namespace {

// The first API version with the Cold access tier.
constexpr const char* api_version = "2021-12-02";

constexpr const char* not_azure_hint =
    "Check that the endpoint is a blob service, and check any proxy in front of it.";

HttpOptions http_options_of(const AzurePlace& place) {
    return {place.ca_file, place.silence, place.while_waiting, "HOT_BACKUP_AZURE_CA_FILE"};
}

std::string current_http_date() {
    const auto time = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
    return std::format("{:%a, %d %b %Y %T} GMT", time);
}

// https://learn.microsoft.com/rest/api/storageservices/authorize-with-shared-key
// The target of `request` is still without its query.
std::string string_to_sign(const HttpRequest& request, const std::string& account,
                           const std::map<std::string, std::string>& query) {
    auto headers = request.headers;
    headers["content-length"] = request.body.empty() ? "" : std::to_string(request.body.size());
    std::string text = request.method + '\n';
    for (const char* name : {"content-encoding", "content-language", "content-length",
                             "content-md5", "content-type", "date", "if-modified-since", "if-match",
                             "if-none-match", "if-unmodified-since", "range"}) {
        text += headers[name] + '\n';
    }
    for (const auto& [name, value] : request.headers) {
        if (name.starts_with("x-ms-")) {
            text += name + ':' + value + '\n';
        }
    }
    text += '/' + account + request.url.target;
    for (const auto& [name, value] : query) {
        text += '\n' + name + ':' + value;
    }
    return text;
}

// Only the code of an error is ever shown: its text may quote the request, with a signature.
std::string error_code_in(const AzureRequest& request, const HttpAnswer& answer) {
    static constexpr std::size_t longest = 80;
    // Only a blob's content may be any text.
    if (answer.status / 100 == 2 && !request.into.empty()) {
        return {};
    }
    std::string code = answer.header("x-ms-error-code");
    if (const auto error = code.empty() ? error_document_in(answer) : std::nullopt) {
        code = (*error)["Code"];
    }
    const bool is_word = std::ranges::all_of(
        code, [](char letter) { return std::isalnum(static_cast<unsigned char>(letter)) != 0; });
    return is_word && code.size() <= longest ? code : std::string();
}

// An error code with a mismatched HTTP status does not come from Azure.
bool is_expected(const AzureRequest& request, const HttpAnswer& answer, const std::string& code) {
    return !code.empty() && code == request.expected && answer.status / 100 == 4;
}

std::string advice_for(const std::string& code, const HttpAnswer& answer,
                       const AzureCredentials& credentials) {
    static const std::map<std::string, const char*> advice{
        {"AccountIsDisabled", "Enable the storage account or its subscription."},
        {"AccountRequiresHttps", "The endpoint must begin with https://."},
        {"BlobArchived",
         "Rehydrate the blob with `az storage blob set-tier --tier Hot`, then try again. Exclude "
         "the repository from lifecycle rules that archive blobs."},
        {"BlobImmutableDueToLegalHold", "A repository needs a container without a legal hold."},
        {"BlobImmutableDueToPolicy",
         "A repository needs a container without an immutability policy."},
        {"ContainerNotFound", "Create the container, or check its name and the account."},
        {"InvalidBlockList",
         "A concurrent write to the same blob discarded this upload. Try again."},
        {"KeyBasedAuthenticationNotPermitted",
         "The account does not allow shared keys. Use a managed or workload identity."},
        {"SnapshotsPresent", "Delete the snapshots of the blob first."}};
    if (const auto found = advice.find(code); found != advice.end()) {
        return found->second;
    }
    if (answer.status == 401 || answer.status == 403 || code == "InvalidAuthenticationInfo") {
        return std::string(
                   credentials.shared_key ? "Check the account name and key"
                   : credentials.sas
                       ? "Check that the shared access signature has not expired and allows read, "
                         "write, delete and list on the container"
                       : "Check that the identity has the role Storage Blob Data Contributor on "
                         "the container") +
               ", and the account's network rules.";
    }
    return code.empty() && answer.status < 500 ? not_azure_hint : "";
}

}  // namespace

AzureClient::AzureClient(const AzurePlace& place)
    : place_(place),
      http_(http_options_of(place)),
      token_(place.credentials.token_source, http_options_of(place)) {}

HttpRequest AzureClient::authorized(const AzureRequest& request) {
    HttpRequest http;
    http.method = request.method;
    http.url = place_.endpoint;
    http.url.target += place_.container;
    if (!request.is_container) {
        http.url.target += '/' + percent_encode(place_.prefix + request.key, true);
    }
    http.headers = request.headers;
    http.headers["x-ms-date"] = current_http_date();
    http.headers["x-ms-version"] = api_version;
    http.body = request.body;
    http.into = request.into;

    std::vector<std::string> query;
    for (const auto& [name, value] : request.query) {
        query.push_back(name + '=' + percent_encode(value));
    }
    const AzureCredentials& credentials = place_.credentials;
    if (credentials.shared_key) {
        const std::string signature = hmac_sha256(
            credentials.shared_key(), string_to_sign(http, place_.account, request.query));
        http.headers["authorization"] = "SharedKey " + place_.account + ':' + to_base64(signature);
    } else if (credentials.sas) {
        query.push_back(credentials.sas());
    } else {
        http.headers["authorization"] = token_.authorization();
    }
    if (!query.empty()) {
        http.url.target += '?' + joined(query, "&");
    }
    return http;
}

Error AzureClient::refusal(const std::string& subject, const HttpAnswer& answer,
                           const std::string& code) const {
    if (const auto clock = clock_error(answer, false)) {
        return {ErrorCode::failed, subject + ": " + clock->what(), clock->hint()};
    }
    const std::string hint = advice_for(code, answer, place_.credentials);
    if (code == "BlobArchived") {
        return {ErrorCode::failed, subject + ": it is in cold storage (BlobArchived)", hint};
    }
    // A container that disappears in the middle of the work does not make its blobs missing.
    const bool is_absent =
        answer.status == 404 &&
        (code == "BlobNotFound" || (code == "ContainerNotFound" && !has_seen_container_));
    return {is_absent ? ErrorCode::not_found : ErrorCode::failed,
            subject + ": the object storage rejected the request (" +
                std::to_string(answer.status) + (code.empty() ? "" : ' ' + code) + ')',
            hint};
}

HttpAnswer AzureClient::call(const AzureRequest& request) {
    const std::string subject = std::string("cannot ") + request.purpose + " azure://" +
                                place_.container + '/' + place_.prefix + request.key;
    Retries retries(place_.patience, has_answered_, place_.while_waiting);
    return retries.run(subject, [&]() -> std::optional<HttpAnswer> {
        const HttpRequest sent = authorized(request);
        HttpAnswer answer = http_.exchange(sent);
        has_answered_ = true;
        const std::string code = error_code_in(request, answer);
        const bool is_success = answer.status / 100 == 2;
        // Of a container, BlobNotFound would be a reason to take a listing for empty.
        const bool is_misplaced = code == "BlobNotFound" && request.method != "HEAD" &&
                                  request.method != "DELETE" && request.into.empty();
        if ((is_success && code.empty()) || is_expected(request, answer, code) || is_misplaced) {
            const std::string doubt = is_misplaced    ? "it is the response to another request"
                                      : request.doubt ? request.doubt(answer)
                                                      : "";
            if (doubt.empty()) {
                has_seen_container_ = true;
                return answer;
            }
            if (!retries.after_doubt()) {
                throw Error(ErrorCode::failed,
                            subject + ": invalid response from the object storage (" +
                                std::to_string(answer.status) + "): " + as_part(doubt),
                            not_azure_hint);
            }
            return std::nullopt;
        }
        const bool is_token_refused =
            place_.credentials.token_source &&
            (answer.status == 401 || (answer.status == 403 && code == "AuthenticationFailed"));
        if (is_token_refused && retries.after_detour() &&
            token_.replace(sent.headers.at("authorization"))) {
            return std::nullopt;
        }
        // Md5Mismatch: the bytes were damaged on their way.
        const bool is_doubtful = is_success || code == "Md5Mismatch" ||
                                 (code.empty() && (answer.status == 404 || answer.status == 416));
        if (is_transient_status(answer.status) ? retries.after_transient_failure()
                                               : is_doubtful && retries.after_doubt()) {
            return std::nullopt;
        }
        throw refusal(subject, answer, code);
    });
}

}  // namespace hot_backup
