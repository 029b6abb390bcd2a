// S3 client: sends signed requests to one bucket, retries transient failures and follows redirects
// to the bucket's region. A rejected request becomes an Error with a hint.
//
// Thread-safe.
#pragma once

#include "sidecar/storage/s3/credentials.hpp"
#include "sidecar/storage/s3/http_client.hpp"
#include "sidecar/storage/s3/s3_store.hpp"

#include <atomic>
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
    unsigned expected = 0;  // a status of refusal that is an answer, too
};

// The store does not do what it was asked for.
class S3Refusal : public Error {
public:
    S3Refusal(ErrorCode error_code, const std::string& message, std::string hint, unsigned status)
        : Error(error_code, message, std::move(hint)), status_(status) {}

    unsigned status() const noexcept { return status_; }

private:
    unsigned status_;
};

// Where the bucket of a place is reached, when it is in that region.
HttpUrl bucket_server(const S3Place& place, const std::string& region);

class S3Client {
public:
    explicit S3Client(const S3Place& place);

    const S3Place& place() const noexcept { return place_; }

    // Answers with the status 2xx or the expected one. Throws S3Refusal for others and HttpFailure
    // when the time is over, or when there is no sense in trying again.
    HttpAnswer call(const S3Request& request);
    // The same with another patience than the place's.
    HttpAnswer call(const S3Request& request, std::chrono::milliseconds patience);

private:
    // What a store says in the body of a refusal.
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
                               const std::string& digest) const;
    // Whether the bucket turned out to be elsewhere.
    bool follow(const HttpAnswer& answer, const Complaint& complaint, Server& server);
    std::string subject(const S3Request& request) const;
    S3Refusal refusal(const S3Request& request, const HttpAnswer& answer,
                      const Complaint& complaint) const;

    const S3Place place_;
    HttpClient http_;
    Credentials credentials_;
    std::atomic<bool> has_answered_{false};
    std::mutex mutex_;
    Server server_;  // under mutex_
};

}  // namespace hot_backup
