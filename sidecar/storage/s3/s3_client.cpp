#include "sidecar/storage/s3/s3_client.hpp"

#include "sidecar/base/crypto.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/storage/http/retries.hpp"
#include "sidecar/storage/s3/s3_hints.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

HttpOptions http_options(const S3Place& place) {
    return {place.ca_file, place.silence, place.while_waiting, place.dialect.ca_variable};
}

}  // namespace

std::string s3_code_in(const HttpAnswer& answer) {
    const auto error = error_document_in(answer);
    return error ? (*error)["Code"] : "";
}

HttpUrl bucket_server(const S3Place& place, const std::string& region) {
    const std::string endpoint =
        place.endpoint.empty() ? aws_s3_endpoint(region, place.variant) : place.endpoint;
    auto url = parse_http_url(endpoint);
    if (!url) {
        throw Error(ErrorCode::usage, "there is no object storage at " + endpoint);
    }
    if (!place.path_style) {
        url->host = place.bucket + '.' + url->host;
    }
    return *url;
}

S3Client::S3Client(const S3Place& place)
    : place_(place),
      http_(http_options(place)),
      credentials_(http_options(place), place.region, place.config),
      token_(place.dialect.token_source, http_options(place)),
      server_{bucket_server(place, place.region), place.region} {}

S3Client::Server S3Client::server() {
    const std::lock_guard lock(mutex_);
    return server_;
}

HttpRequest S3Client::signed_request(const S3Request& request, const Server& server,
                                     const AccessKey& key, const std::string& digest) {
    SignedRequest to_sign;
    to_sign.method = request.method;
    to_sign.path = place_.path_style ? '/' + percent_encode(place_.bucket) : "";
    if (!request.is_bucket) {
        to_sign.path += '/' + percent_encode(place_.prefix + request.key, true);
    } else if (to_sign.path.empty()) {
        to_sign.path = "/";
    }
    to_sign.query = request.query;
    to_sign.headers = request.headers;
    to_sign.headers["host"] = server.url.authority();
    if (place_.dialect.token_source) {
        to_sign.headers["authorization"] = token_.authorization();
    } else {
        sign(to_sign, key, server.region, digest,
             std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now()));
    }

    HttpRequest http;
    http.method = request.method;
    http.url = server.url;
    http.url.target = to_sign.path;
    if (!request.query.empty()) {
        http.url.target += '?' + canonical_query(request.query);
    }
    http.headers = std::move(to_sign.headers);
    http.body = request.body;
    http.into = request.into;
    return http;
}

std::optional<S3Client::Complaint> S3Client::complaint_in(const S3Request& request,
                                                          const HttpAnswer& answer) {
    const bool is_refusal = answer.status / 100 != 2;
    // Any request may begin with 200 and fail then. Only an object's content may be any text.
    if (!is_refusal && !request.into.empty()) {
        return std::nullopt;
    }
    if (const auto error = error_document_in(answer)) {
        return Complaint{(*error)["Code"], (*error)["Message"], (*error)["Region"]};
    }
    return is_refusal ? std::optional<Complaint>(std::in_place) : std::nullopt;
}

bool S3Client::may_pass(const HttpAnswer& answer, const Complaint& complaint) {
    // The first two mean that an upload was damaged or cut off on its way.
    static constexpr std::array<std::string_view, 8> codes{
        "BadDigest",      "ClientDisconnect",   "InternalError", "OperationAborted",
        "RequestTimeout", "ServiceUnavailable", "SlowDown",      "TooManyRequests"};
    return is_transient_status(answer.status) || std::ranges::contains(codes, complaint.code);
}

bool S3Client::follow(const HttpAnswer& answer, const Complaint& complaint, Server& current) {
    std::string region = answer.header("x-amz-bucket-region");
    if (region.empty()) {
        region = complaint.region;
    }
    if (!region.empty() && region != current.region) {
        const std::lock_guard lock(mutex_);
        server_ = {bucket_server(place_, region), region};
        current = server_;
        return true;
    }
    // For a while after a bucket was made, its name leads to another region.
    const auto other = parse_http_url(answer.header("location"));
    if (answer.status / 100 != 3 || !other || other->origin() == current.url.origin() ||
        other->tls != current.url.tls) {
        return false;
    }
    current.url = *other;
    return true;
}

bool S3Client::renew(const HttpRequest& sent, const AccessKey& key, const HttpAnswer& answer,
                     const Complaint& complaint) {
    if (place_.dialect.token_source) {
        return answer.status == 401 && token_.replace(sent.headers.at("authorization"));
    }
    static constexpr std::array<std::string_view, 4> codes{"ExpiredToken", "InvalidAccessKeyId",
                                                           "InvalidToken", "TokenRefreshRequired"};
    return std::ranges::contains(codes, complaint.code) && !place_.dialect.key &&
           credentials_.replace(key);
}

std::string S3Client::subject(const S3Request& request) const {
    return std::string("cannot ") + request.purpose + ' ' + place_.dialect.scheme + place_.bucket +
           '/' + place_.prefix + request.key;
}

S3Refusal S3Client::refusal(const S3Request& request, const HttpAnswer& answer,
                            const Complaint& complaint) {
    if (complaint.code == "InvalidObjectState") {
        return {ErrorCode::failed,
                subject(request) + ": it is in cold storage (InvalidObjectState)",
                "Restore the object with `aws s3api restore-object`, then try again. Exclude the "
                "repository from lifecycle rules that archive objects.",
                answer.status, complaint.code};
    }
    if (const auto clock = clock_error(answer, complaint.code == "RequestTimeTooSkewed")) {
        return {ErrorCode::failed, subject(request) + ": " + clock->what(), clock->hint(),
                answer.status, complaint.code};
    }
    std::string reason = std::to_string(answer.status);
    if (!complaint.code.empty()) {
        reason += ' ' + as_part(complaint.code);
    }
    if (!complaint.message.empty()) {
        reason += ", " + as_part(complaint.message);
    }
    // A bucket that disappears in the middle of the work does not make its objects missing.
    const bool is_absent =
        answer.status == 404 && (complaint.code == "NoSuchBucket"
                                     ? !has_seen_bucket_
                                     : !request.is_bucket && (complaint.code == "NoSuchKey" ||
                                                              complaint.code == "NoSuchVersion"));
    std::string hint = refusal_hint(place_, request, answer.status, complaint.code);
    if (const std::string source = answer.status == 403 ? credentials_.source() : "";
        !source.empty()) {
        hint += " The access key in use comes from " + source + '.';
        if (source.contains(local_settings_suffix)) {
            hint +=
                " To replace it, run `rabbitmq-hot-backup setup --replace --credentials-file "
                "FILE`.";
        }
    }
    return {is_absent ? ErrorCode::not_found : ErrorCode::failed,
            subject(request) + ": the object storage rejected the request (" + reason + ')',
            hint,
            answer.status,
            complaint.code,
            refusal_cause(answer.status, complaint.code)};
}

S3Refusal S3Client::missing_key(const S3Request& request) const {
    return {ErrorCode::not_found, subject(request) + ": it does not exist", {}, 404, "NoSuchKey"};
}

S3Refusal S3Client::unproven(const S3Request& request, const HttpAnswer& answer,
                             const std::string& doubt) const {
    return {ErrorCode::failed,
            subject(request) + ": invalid response from the object storage (" +
                std::to_string(answer.status) + "): " + as_part(doubt),
            not_s3_hint,
            answer.status,
            {}};
}

XmlElement S3Client::call_for_xml(S3Request request,
                                  const std::function<std::string(const XmlElement&)>& doubt) {
    std::optional<XmlElement> document;
    request.doubt = [&](const HttpAnswer& answer) -> std::string {
        document = xml_in(answer);
        return document ? doubt(*document) : "it is not a complete XML document";
    };
    call(request);
    return std::move(document).value();
}

HttpAnswer S3Client::call(const S3Request& request) {
    return call(request, place_.patience);
}

HttpAnswer S3Client::call(const S3Request& request, std::chrono::milliseconds patience) {
    const std::string digest = to_hex(sha256(request.body));
    const S3Dialect& dialect = place_.dialect;
    Retries retries(patience, has_answered_, place_.while_waiting);
    Server current = server();
    return retries.run(subject(request), [&]() -> std::optional<HttpAnswer> {
        const AccessKey key = dialect.token_source ? AccessKey()
                              : dialect.key        ? dialect.key()
                                                   : credentials_.key();
        const HttpRequest sent = signed_request(request, current, key, digest);
        HttpAnswer answer = http_.exchange(sent);
        has_answered_ = true;
        const auto complaint = complaint_in(request, answer);
        if (!complaint ||
            (answer.status == request.expected && complaint->code != "NoSuchBucket")) {
            const std::string doubt = request.doubt ? request.doubt(answer) : "";
            if (doubt.empty()) {
                if (!complaint) {
                    has_seen_bucket_ = true;
                }
                return answer;
            }
            if (!retries.after_doubt()) {
                throw unproven(request, answer, doubt);
            }
            return std::nullopt;
        }
        if ((follow(answer, *complaint, current) || renew(sent, key, answer, *complaint)) &&
            retries.after_detour()) {
            return std::nullopt;
        }
        // AWS says to retry an error behind a 200. A 404 without a code is not S3's.
        const bool is_doubtful =
            answer.status / 100 == 2 || (answer.status == 404 && complaint->code.empty());
        if (may_pass(answer, *complaint) ? retries.after_transient_failure()
                                         : is_doubtful && retries.after_doubt()) {
            return std::nullopt;
        }
        throw refusal(request, answer, *complaint);
    });
}

}  // namespace hot_backup
