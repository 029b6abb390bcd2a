// HTTP client: HTTP/1.1 with or without TLS, for requests and responses that are short or held in
// memory.
//
// It reuses connections. It neither retries nor follows redirects: the caller, which knows what a
// request means, decides. Any thread may call exchange(); each call has its own connection.
#pragma once

#include "sidecar/base/error.hpp"
#include "sidecar/storage/http/http_url.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

struct HttpOptions {
    std::string ca_file;  // empty: the system trust store
    // The inactivity timeout for the server and the network.
    std::chrono::milliseconds silence = std::chrono::seconds(30);
    // Called several times a second while a call waits; it may throw to end the call.
    std::function<void()> while_waiting;
    const char* ca_variable = "AWS_CA_BUNDLE";  // for hints: what sets ca_file
};

struct HttpRequest {
    std::string method = "GET";
    HttpUrl url;
    // Without Content-Length and Connection. Names in lower case.
    std::map<std::string, std::string> headers;
    std::string_view body;
    // Receives the body of a 2xx response, if all of it fits.
    std::span<char> into;
    bool is_direct = false;  // bypasses any proxy
};

struct HttpAnswer {
    unsigned status = 0;
    std::map<std::string, std::string> headers;  // names in lower case
    std::string body;                            // empty if written to HttpRequest::into
    std::size_t received = 0;                    // body size, in either destination

    // Returns the header's value; empty if it is absent.
    std::string header(const std::string& name) const;
};

// A request got no response, or an incomplete one.
class HttpFailure : public Error {
public:
    HttpFailure(const std::string& message, bool may_pass, std::string hint = {})
        : Error(ErrorCode::failed, message, std::move(hint)), may_pass_(may_pass) {}
    // A transient failure that is known to last at most `duration`.
    HttpFailure(const std::string& message, std::chrono::seconds duration, std::string hint)
        : Error(ErrorCode::failed, message, std::move(hint)),
          may_pass_(true),
          duration_(duration) {}

    // Whether a retry may succeed. False for an untrusted certificate, for example.
    bool may_pass() const noexcept { return may_pass_; }
    std::optional<std::chrono::seconds> duration() const noexcept { return duration_; }

private:
    bool may_pass_;
    std::optional<std::chrono::seconds> duration_;
};

class HttpConnection;
struct TlsContext;

class HttpClient {
public:
    explicit HttpClient(HttpOptions options);
    HttpClient(const HttpClient&) = delete;
    HttpClient& operator=(const HttpClient&) = delete;
    ~HttpClient();

    // Throws HttpFailure, and what while_waiting throws.
    HttpAnswer exchange(const HttpRequest& request);

private:
    std::unique_ptr<HttpConnection> connection_to(const HttpRequest& request);
    TlsContext& tls();

    const HttpOptions options_;
    std::mutex mutex_;  // guards the following members
    std::unique_ptr<TlsContext> tls_;
    std::vector<std::unique_ptr<HttpConnection>> idle_;
};

}  // namespace hot_backup
