// The examples of AWS:
// https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html
#include "sidecar/storage/s3/signature.hpp"
#include "sidecar/base/crypto.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/storage/http/http_url.hpp"

#include <catch2/catch.hpp>

namespace signature_cases {

using namespace hot_backup;

namespace {

std::string signature_of(SignedRequest request, std::string_view payload = {}) {
    const AccessKey key{"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", ""};
    const auto time =
        std::chrono::floor<std::chrono::seconds>(*parse_timestamp("2013-05-24T00:00:00Z"));
    request.headers["host"] = "examplebucket.s3.amazonaws.com";
    sign(request, key, "us-east-1", to_hex(sha256(payload)), time);
    const std::string& header = request.headers.at("authorization");
    return header.substr(header.rfind('=') + 1);
}

}  // namespace

TEST_CASE("requests are signed as AWS does it") {
    CHECK(signature_of({.method = "GET",
                        .path = "/test.txt",
                        .query = {},
                        .headers = {{"range", "bytes=0-9"}}}) ==
          "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
    CHECK(signature_of({.method = "PUT",
                        .path = '/' + percent_encode("test$file.text", true),
                        .query = {},
                        .headers = {{"date", "Fri, 24 May 2013 00:00:00 GMT"},
                                    {"x-amz-storage-class", "REDUCED_REDUNDANCY"}}},
                       "Welcome to Amazon S3.") ==
          "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd");
    CHECK(
        signature_of({.method = "GET", .path = "/", .query = {{"lifecycle", ""}}, .headers = {}}) ==
        "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543");
    CHECK(signature_of({.method = "GET",
                        .path = "/",
                        .query = {{"max-keys", "2"}, {"prefix", "J"}},
                        .headers = {}}) ==
          "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7");
}

}  // namespace signature_cases
