// Request signing: AWS Signature Version 4, for AWS and compatible services:
// https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <string_view>

namespace hot_backup {

struct AccessKey {
    std::string id;
    std::string secret;
    std::string token;  // empty for keys that do not expire

    bool operator==(const AccessKey&) const = default;
};

// The parts of a request to sign: all of its fields, with the names and values that are sent.
struct SignedRequest {
    std::string method;
    std::string path;                            // encoded
    std::map<std::string, std::string> query;    // not encoded
    std::map<std::string, std::string> headers;  // names in lower case; host is among them
    std::string service = "s3";
};

// The query as it is sent and signed.
std::string canonical_query(const std::map<std::string, std::string>& query);

// Adds the headers x-amz-date, x-amz-content-sha256, x-amz-security-token and authorization.
// `payload_digest` is hexadecimal.
void sign(SignedRequest& request, const AccessKey& key, std::string_view region,
          std::string_view payload_digest, std::chrono::sys_seconds time);

}  // namespace hot_backup
