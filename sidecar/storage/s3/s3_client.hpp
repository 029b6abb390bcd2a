// S3 client: sends signed requests to one bucket, retries transient failures and follows redirects
// to the bucket's region. A rejected request becomes an Error with a hint.
//
// A status alone proves nothing: S3 may report an error with status 200, and a proxy may answer in
// its place. So each request says what its answer must contain.
//
// Thread-safe.
#pragma once

#include "sidecar/storage/http/http_client.hpp"
#include "sidecar/storage/http/store_answer.hpp"
#include "sidecar/storage/s3/credentials.hpp"
#include "sidecar/storage/s3/s3_store.hpp"

#include <atomic>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace hot_backup {

struct S3Request {
    const char* purpose = "";  // for messages: cannot PURPOSE s3://...
    std::string method = {};
    std::string key = {};  // without the place's prefix
    bool is_bucket = false;
    std::map<std::string, std::string> query = {};
    std::map<std::string, std::string> headers = {};
    std::string_view body = {};
    std::span<char> into = {};
    unsigned expected = 0;  // an error status that is returned rather than thrown
    // Why an answer does not prove that the request was carried out; empty when it does. A doubtful
    // answer is retried a few times.
    std::function<std::string(const HttpAnswer&)> doubt = {};
};

// The store rejects a request, or does not prove that it carried it out. The code is not_found only
// when S3 itself says that there is no such object, or no such bucket from the first request on.
class S3Refusal : public Error {
public:
    S3Refusal(ErrorCode error_code, const std::string& message, std::string hint, unsigned status,
              std::string s3_code, ErrorCause cause = {})
        : Error(error_code, message, std::move(hint), cause),
          status_(status),
          s3_code_(std::move(s3_code)) {}

    unsigned status() const noexcept { return status_; }
    // Such as NoSuchKey; empty when the answer had none.
    const std::string& s3_code() const noexcept { return s3_code_; }
    // The status has many possible causes and no body names one, as after a HEAD.
    bool is_unexplained() const noexcept {
        return (status_ == 400 || status_ == 403) && s3_code_.empty();
    }

private:
    unsigned status_;
    std::string s3_code_;
};

// The code of the S3 error document in an answer; empty when there is none.
std::string s3_code_in(const HttpAnswer& answer);

// The URL of the bucket's server in the given region.
HttpUrl bucket_server(const S3Place& place, const std::string& region);

class S3Client {
public:
    explicit S3Client(const S3Place& place);

    const S3Place& place() const noexcept { return place_; }

    // Whether an answer has proven that the bucket exists.
    bool has_seen_bucket() const noexcept { return has_seen_bucket_; }

    // Returns a validated response with status 2xx or the expected status. Throws S3Refusal for
    // other responses, and HttpFailure on timeout or a permanent failure.
    HttpAnswer call(const S3Request& request);
    // The same, overriding the retry time of place().
    HttpAnswer call(const S3Request& request, std::chrono::milliseconds patience);
    // For a request that is answered with XML; `doubt` judges the document.
    XmlElement call_for_xml(S3Request request,
                            const std::function<std::string(const XmlElement&)>& doubt);

    // The error for a request whose key is proven not to exist.
    S3Refusal missing_key(const S3Request& request) const;

private:
    // The fields of an S3 error response.
    struct Complaint {
        std::string code;
        std::string message;
        std::string region;
    };
    struct Server {
        HttpUrl url;
        std::string region;
    };

    static std::optional<Complaint> complaint_in(const S3Request& request,
                                                 const HttpAnswer& answer);
    static bool may_pass(const HttpAnswer& answer, const Complaint& complaint);

    Server server();
    HttpRequest signed_request(const S3Request& request, const Server& server, const AccessKey& key,
                               const std::string& digest);
    // Whether the credentials had expired or were revoked, and there are new ones.
    bool renew(const HttpRequest& sent, const AccessKey& key, const HttpAnswer& answer,
               const Complaint& complaint);
    // Whether the bucket turned out to be elsewhere.
    bool follow(const HttpAnswer& answer, const Complaint& complaint, Server& server);
    std::string subject(const S3Request& request) const;
    S3Refusal refusal(const S3Request& request, const HttpAnswer& answer,
                      const Complaint& complaint);
    S3Refusal unproven(const S3Request& request, const HttpAnswer& answer,
                       const std::string& doubt) const;

    const S3Place place_;
    HttpClient http_;
    Credentials credentials_;
    BearerToken token_;
    std::atomic<bool> has_answered_{false};
    std::atomic<bool> has_seen_bucket_{false};
    std::mutex mutex_;
    Server server_;  // under mutex_
};

}  // namespace hot_backup
