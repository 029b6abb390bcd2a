// How long each credential service is retried, on a simulated clock.
#include "sidecar/storage/azure/managed_identity.hpp"
#include "sidecar/storage/google/google_place.hpp"
#include "sidecar/storage/http/metadata_service.hpp"
#include "sidecar/storage/http/retries.hpp"
#include "sidecar/storage/s3/credentials.hpp"
#include "tests/clouds/support.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

namespace outage_cases {

using namespace hot_backup;
using namespace clouds_test;
using namespace std::chrono_literals;

const StandInAnswer dropped{.cut_after = 0};

// When the last attempt is made, if the service never recovers from the last of `answers`.
std::chrono::nanoseconds retried_for(const std::function<void()>& sign_in,
                                     const std::vector<StandInAnswer>& answers) {
    const StandIn service(in_turn(answers));
    const MetadataAt enabled(service);
    std::chrono::steady_clock::time_point time;
    std::chrono::nanoseconds last_attempt{};
    const std::atomic<bool> has_answered = false;
    const std::function<void()> while_waiting;
    Retries retries(5min, has_answered, while_waiting,
                    {[&] { return time; }, [&](std::chrono::nanoseconds pause) { time += pause; }});
    const auto attempt = [&] {
        last_attempt = time.time_since_epoch();
        sign_in();
        return HttpAnswer();
    };
    CHECK_THROWS_AS(retries.run("cannot list", attempt), Error);
    CHECK_FALSE(service.requests().empty());
    return last_attempt;
}

TEST_CASE("Azure's metadata service is retried throughout an update") {
    const auto azure = [] { managed_identity("")({}); };
    CHECK(retried_for(azure, {{.status = 410}}) == 75s);
    CHECK(retried_for(azure, {{.status = 404, .body = "{}"}}) == 75s);
    CHECK(retried_for(azure, {{.status = 410}, {.status = 503}, dropped}) == 75s);
    CHECK(retried_for(azure, {{.status = 404, .body = "<html>"}}) == brief_outage);
    CHECK(retried_for(azure, {{.status = 400}}) == 0s);
}

TEST_CASE("Google's metadata server gets time to start") {
    const auto google = [] { google_place_from_environment("gs://b").dialect.token_source({}); };
    CHECK(retried_for(google, {dropped}) >= brief_outage);
    CHECK(retried_for(google, {{.status = 404}}) == 0s);
}

TEST_CASE("a metadata service is not waited for without a sign that it exists") {
    const auto outside = [] {
        HttpRequest request;
        request.url = parse_http_url(std::getenv("AZURE_POD_IDENTITY_AUTHORITY_HOST")).value();
        ask_metadata_service({}, request, metadata_startup_time(false), "");
    };
    CHECK(retried_for(outside, {dropped}) == 0s);
    const Variables pod{{"KUBERNETES_SERVICE_HOST", "127.0.0.1"}};
    CHECK(metadata_startup_time(false) == brief_outage);
    CHECK(metadata_startup_time(false, true) == 30s);
}

TEST_CASE(
    "EC2's metadata service is retried when it is overloaded, but not when it is turned off") {
    const auto ec2 = [] { Credentials({}, "r").key(); };
    CHECK(retried_for(ec2, {{.status = 429}}) == 30s);
    CHECK(retried_for(ec2, {{.status = 503}}) == 30s);
    CHECK(retried_for(ec2, {dropped}) == brief_outage);
    CHECK(retried_for(ec2, {{.status = 403}}) == 0s);
}

TEST_CASE("STS is retried briefly when it cannot validate a web identity") {
    const harness::TempDir files;
    harness::write_file(files / "token", "token");
    const auto sts = [&] { assume_role_with_web_identity({{}, "r"}, {"role"}, files / "token"); };
    const auto rejected = [](const std::string& code) {
        return StandInAnswer{400, "<Response><Error><Code>" + code + "</Code></Error></Response>"};
    };
    CHECK(retried_for(sts, {rejected("InvalidIdentityToken")}) == brief_outage);
    CHECK(retried_for(sts, {rejected("AccessDenied")}) == 0s);
}

}  // namespace outage_cases
