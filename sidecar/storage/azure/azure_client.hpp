// Azure client: sends authorized requests to one container and retries transient failures. A
// rejected request becomes an Error with a hint.
//
// A status alone proves nothing, since a proxy may answer in the store's place. So each request
// says what its answer must contain.
//
// Thread-safe.
#pragma once

#include "sidecar/storage/azure/azure_store.hpp"
#include "sidecar/storage/http/store_answer.hpp"

#include <atomic>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>

namespace hot_backup {

struct AzureRequest {
    const char* purpose = "";  // for messages: cannot PURPOSE azure://...
    std::string method = {};
    std::string key = {};  // without the place's prefix
    bool is_container = false;
    std::map<std::string, std::string> query = {};
    std::map<std::string, std::string> headers = {};
    std::string_view body = {};
    std::span<char> into = {};
    std::string_view expected = {};  // an error code that is returned rather than thrown
    // Why an answer does not prove that the request was carried out; empty when it does. A doubtful
    // answer is retried a few times.
    std::function<std::string(const HttpAnswer&)> doubt = {};
};

class AzureClient {
public:
    explicit AzureClient(const AzurePlace& place);

    const AzurePlace& place() const noexcept { return place_; }

    // Returns a validated response with status 2xx or the expected code. Throws Error not_found
    // only if Azure itself reports that the blob is missing, or that the container has been missing
    // since the first request.
    HttpAnswer call(const AzureRequest& request);

private:
    HttpRequest authorized(const AzureRequest& request);
    Error refusal(const std::string& subject, const HttpAnswer& answer,
                  const std::string& code) const;

    const AzurePlace place_;
    HttpClient http_;
    BearerToken token_;
    std::atomic<bool> has_answered_{false};
    std::atomic<bool> has_seen_container_{false};
};

}  // namespace hot_backup
