// Helpers for tests in which a stand-in plays an S3 store.
#pragma once

#include "sidecar/base/error.hpp"
#include "sidecar/storage/s3/s3_store.hpp"
#include "tests/s3/stand_in.hpp"
#include "tests/s3/variables.hpp"

#include <algorithm>
#include <ctime>

namespace scripted_store {

using namespace hot_backup;

inline constexpr std::chrono::milliseconds silence{300};

// The store for which a stand-in stands in.
inline S3Place place_of(const StandIn& server) {
    const Variables set{{"AWS_ENDPOINT_URL_S3", server.url()},
                        {"AWS_ACCESS_KEY_ID", "id"},
                        {"AWS_SECRET_ACCESS_KEY", "hidden"}};
    S3Place place = s3_place_from_environment("s3://backups/p");
    place.silence = silence;
    return place;
}

inline StandInAnswer refusal(int status, const std::string& code, const std::string& more = {}) {
    return {
        .status = status,
        .body = "<?xml version=\"1.0\"?>\n<Error><Code>" + code + "</Code>" + more + "</Error>"};
}

// Gives each answer once, then the last one again and again.
inline StandIn::Handler in_turn(std::vector<StandInAnswer> answers) {
    return [answers = std::move(answers), next = std::size_t{0}](const StandInRequest&) mutable {
        return answers[std::min(next++, answers.size() - 1)];
    };
}

inline std::string http_date(std::time_t time) {
    char text[64];
    std::strftime(text, sizeof text, "%a, %d %b %Y %H:%M:%S GMT", std::gmtime(&time));
    return text;
}

inline std::string error_of(const std::function<void()>& action) {
    try {
        action();
    } catch (const Error& error) {
        return std::string(error.what()) + " | " + error.hint();
    }
    return "none";
}

// The answer to a PUT.
inline StandInAnswer stored() {
    return {.headers = {{"ETag", "\"tag\""}}};
}

// The answer to a HEAD.
inline StandInAnswer described(std::size_t size, std::map<std::string, std::string> headers = {}) {
    headers.insert({{"Content-Length", std::to_string(size)},
                    {"ETag", "\"tag\""},
                    {"Last-Modified", http_date(std::time(nullptr))}});
    return {.headers = headers};
}

inline StandInAnswer upload_begun() {
    return {.body =
                "<InitiateMultipartUploadResult><UploadId>one</UploadId></"
                "InitiateMultipartUploadResult>",
            .headers = {{"Date", http_date(std::time(nullptr))}}};
}

inline StandInAnswer upload_completed() {
    return {
        .body =
            "<CompleteMultipartUploadResult><ETag>tag-1</ETag></CompleteMultipartUploadResult>"};
}

// What an entry of a listing holds.
inline std::string entry(const std::string& key, const std::string& more = {}) {
    return "<Key>p/" + key +
           "</Key><Size>1</Size><LastModified>2026-12-24T18:00:00.000Z</LastModified>" + more;
}

// A page with one object; the last unless it has a token for the `next`.
inline StandInAnswer page(const std::string& object, const std::string& next = {}) {
    return {.body = "<ListBucketResult><EncodingType>url</EncodingType><Contents>" + object +
                    "</Contents><IsTruncated>" + (next.empty() ? "false" : "true") +
                    "</IsTruncated><NextContinuationToken>" + next +
                    "</NextContinuationToken></ListBucketResult>"};
}

}  // namespace scripted_store
