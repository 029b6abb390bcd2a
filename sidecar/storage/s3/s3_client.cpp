#include "sidecar/storage/s3/s3_client.hpp"

#include "sidecar/base/crypto.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/timestamp.hpp"

#include <algorithm>
#include <array>
#include <random>
#include <thread>

namespace hot_backup {
namespace {

using Clock = std::chrono::steady_clock;

// For a store that has never answered.
constexpr std::chrono::seconds first_patience{30};
// AWS allows a quarter of an hour.
constexpr std::chrono::minutes bad_clock{10};
// A doubtful answer that comes this often is not transient.
constexpr int most_doubts = 5;

HttpOptions http_options(const S3Place& place) {
    return {place.ca_file, place.silence, place.while_waiting};
}

// Pauses that grow, up to some seconds, until the time is over.
class Pauses {
public:
    explicit Pauses(const std::function<void()>& while_waiting) : while_waiting_(while_waiting) {}

    // Whether there is time for another try: so long after the first one began.
    bool wait(std::chrono::milliseconds patience) {
        static constexpr std::chrono::milliseconds longest{5000};
        static constexpr std::chrono::milliseconds breath{100};
        // Not all clients of a store shall come back at the same moment.
        std::minstd_rand random{std::random_device()()};
        const std::chrono::milliseconds pause{
            std::uniform_int_distribution<long>(next_.count() / 2, next_.count())(random)};
        next_ = std::min(next_ * 2, longest);
        const auto go_on = Clock::now() + pause;
        if (go_on >= begin_ + patience) {
            return false;
        }
        while (Clock::now() < go_on) {
            if (while_waiting_) {
                while_waiting_();
            }
            std::this_thread::sleep_for(std::min<Clock::duration>(breath, go_on - Clock::now()));
        }
        return true;
    }

private:
    const Clock::time_point begin_ = Clock::now();
    const std::function<void()>& while_waiting_;
    std::chrono::milliseconds next_{50};
};

// How far this machine's clock is ahead of the store's.
std::optional<std::chrono::minutes> clock_difference(const HttpAnswer& answer) {
    const auto date = parse_http_date(answer.header("date"));
    if (!date) {
        return std::nullopt;
    }
    return std::chrono::round<std::chrono::minutes>(std::chrono::system_clock::now() - *date);
}

constexpr const char* not_s3_hint =
    "Check that the endpoint is an S3 service, and what a proxy in front of it answers.";

struct Advice {
    std::string_view code;
    const char* hint;
};

const char* hint_for(const std::string& code) {
    static constexpr std::array<Advice, 9> advice{{
        {"AccessDenied", "Check what this access key may do with the bucket."},
        {"AllAccessDisabled", "The account of the store is closed."},
        {"AuthorizationHeaderMalformed", "AWS_REGION has to name the region of the bucket."},
        {"ExpiredToken", "Get a new session token."},
        {"InvalidAccessKeyId", "Check AWS_ACCESS_KEY_ID: the store does not know that key."},
        {"InvalidToken", "AWS_SESSION_TOKEN does not belong to this access key."},
        {"NoSuchBucket", "Create the bucket, or check its name."},
        {"QuotaExceeded",
         "The bucket or its user has no room left: `prune` there, or raise the quota."},
        {"SignatureDoesNotMatch", "Check AWS_SECRET_ACCESS_KEY."},
    }};
    const auto found = std::find_if(advice.begin(), advice.end(),
                                    [&code](const Advice& one) { return one.code == code; });
    return found == advice.end() ? "" : found->hint;
}

// A sentence of the store's as a part of ours.
std::string as_part(const std::string& text) {
    static constexpr std::size_t longest = 300;
    std::string part = text.substr(0, longest);
    std::replace_if(
        part.begin(), part.end(), [](char letter) { return letter >= 0 && letter < ' '; }, ' ');
    while (part.ends_with('.') || part.ends_with(' ')) {
        part.pop_back();
    }
    return part;
}

std::optional<XmlElement> error_document_in(const HttpAnswer& answer) {
    // Spares a long listing from being parsed twice.
    auto document = answer.body.find("Error") == std::string::npos ? std::nullopt : xml_in(answer);
    return document && document->name == "Error" ? document : std::nullopt;
}

}  // namespace

std::optional<XmlElement> xml_in(const HttpAnswer& answer) {
    try {
        return parse_xml(answer.body);
    } catch (const Error&) {
        // HTML from something on the way to the store, a part of a document, or nothing at all.
        return std::nullopt;
    }
}

std::string s3_code_in(const HttpAnswer& answer) {
    const auto error = error_document_in(answer);
    return error ? (*error)["Code"] : "";
}

HttpUrl bucket_server(const S3Place& place, const std::string& region) {
    const std::string endpoint =
        place.endpoint.empty()
            ? "https://s3." + region + ".amazonaws.com" + (region.starts_with("cn-") ? ".cn" : "")
            : place.endpoint;
    auto url = parse_http_url(endpoint);
    if (!url) {
        throw Error(ErrorCode::usage, "there is no store at " + endpoint);
    }
    if (!place.path_style) {
        url->host = place.bucket + '.' + url->host;
    }
    return *url;
}

S3Client::S3Client(const S3Place& place)
    : place_(place),
      http_(http_options(place)),
      credentials_(http_options(place), place.region),
      server_{bucket_server(place, place.region), place.region} {}

S3Client::Server S3Client::server() {
    const std::lock_guard lock(mutex_);
    return server_;
}

HttpRequest S3Client::signed_request(const S3Request& request, const Server& server,
                                     const AccessKey& key, const std::string& digest) const {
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
    sign(to_sign, key, server.region, digest,
         std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now()));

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
    static constexpr std::array<unsigned, 6> statuses{408, 429, 500, 502, 503, 504};
    static constexpr std::array<std::string_view, 6> codes{"InternalError",  "OperationAborted",
                                                           "RequestTimeout", "ServiceUnavailable",
                                                           "SlowDown",       "TooManyRequests"};
    return std::find(statuses.begin(), statuses.end(), answer.status) != statuses.end() ||
           std::find(codes.begin(), codes.end(), complaint.code) != codes.end();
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

std::string S3Client::subject(const S3Request& request) const {
    return std::string("cannot ") + request.purpose + " s3://" + place_.bucket + '/' +
           place_.prefix + request.key;
}

S3Refusal S3Client::refusal(const S3Request& request, const HttpAnswer& answer,
                            const Complaint& complaint) const {
    if (complaint.code == "InvalidObjectState") {
        return {ErrorCode::failed,
                subject(request) + ": it is in cold storage (InvalidObjectState)",
                "Restore the object with `aws s3api restore-object`, then try again. Exclude the "
                "repository from lifecycle rules that archive objects.",
                answer.status, complaint.code};
    }
    const auto ahead = clock_difference(answer);
    if (complaint.code == "RequestTimeTooSkewed" ||
        (answer.status == 403 && ahead && std::chrono::abs(*ahead) >= bad_clock)) {
        const std::string difference = ahead ? std::to_string(std::chrono::abs(*ahead).count()) +
                                                   " minutes " +
                                                   (ahead->count() < 0 ? "behind" : "ahead of")
                                             : "too far from";
        return {ErrorCode::failed,
                subject(request) + ": the clock of this machine is " + difference +
                    " that of the store",
                "Set the clock; `timedatectl` says whether it is synchronized.", answer.status,
                complaint.code};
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
    const char* hint = hint_for(complaint.code);
    if (*hint == '\0' && answer.status == 403) {
        hint = hint_for("AccessDenied");
    } else if (*hint == '\0' && answer.status >= 500) {
        hint = "See whether the store has space left, and what its own log says.";
    } else if (answer.status == 404 && complaint.code.empty()) {
        hint = not_s3_hint;
    }
    return {is_absent ? ErrorCode::not_found : ErrorCode::failed,
            subject(request) + ": the store refuses it (" + reason + ')', hint, answer.status,
            complaint.code};
}

S3Refusal S3Client::unproven(const S3Request& request, const HttpAnswer& answer,
                             const std::string& doubt) const {
    return {ErrorCode::failed,
            subject(request) + ": the store's answer (" + std::to_string(answer.status) +
                ") is invalid: " + as_part(doubt),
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
    Pauses pauses(place_.while_waiting);
    const auto may_wait = [&] {
        return pauses.wait(has_answered_
                               ? patience
                               : std::min<std::chrono::milliseconds>(patience, first_patience));
    };
    Server current = server();
    for (int detours = 0, doubts = 0;;) {
        try {
            const AccessKey key = credentials_.key();
            HttpAnswer answer = http_.exchange(signed_request(request, current, key, digest));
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
                if (++doubts == most_doubts || !may_wait()) {
                    throw unproven(request, answer, doubt);
                }
                continue;
            }
            // AWS says to retry an error behind a 200. A 404 without a code is not S3's.
            const bool is_doubtful =
                answer.status / 100 == 2 || (answer.status == 404 && complaint->code.empty());
            static constexpr int most_detours = 5;
            const bool has_ended =
                complaint->code == "ExpiredToken" || complaint->code == "TokenRefreshRequired";
            if (detours < most_detours &&
                (follow(answer, *complaint, current) || (has_ended && credentials_.replace(key)))) {
                ++detours;
            } else if (!(may_pass(answer, *complaint) || (is_doubtful && ++doubts < most_doubts)) ||
                       !may_wait()) {
                throw refusal(request, answer, *complaint);
            }
        } catch (const HttpFailure& failure) {
            // What worked before may work again: a name that is unknown, a wrong certificate.
            if (!(failure.may_pass() || has_answered_) || !may_wait()) {
                throw HttpFailure(subject(request) + ": " + failure.what(), failure.may_pass(),
                                  failure.hint());
            }
        }
    }
}

}  // namespace hot_backup
