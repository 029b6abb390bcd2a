// Rejections that do not state their cause: those of a HEAD, and Ceph's 403 for a missing key.
#include "tests/harness/temp_dir.hpp"
#include "tests/s3/scripted_store.hpp"

#include <catch2/catch.hpp>

namespace head_cases {

using namespace scripted_store;
using Catch::Contains;

bool is_listing(const StandInRequest& request) {
    return request.target.find("list-type=2") != std::string::npos;
}

StandInAnswer reply(const StandInRequest& request, StandInAnswer answer) {
    answer.headers["Date"] = http_date(std::time(nullptr));
    if (request.method == "HEAD") {
        answer.body.clear();
    }
    return answer;
}

TEST_CASE("a denied key is missing only if a listing does not have it") {
    std::atomic<bool> may_list = true;
    const StandIn server([&](const StandInRequest& request) {
        return reply(request, is_listing(request) && may_list ? page(entry("ab"))
                                                              : refusal(403, "AccessDenied"));
    });
    const auto store = open_s3_store(place_of(server));
    std::string buffer(1, '-');
    CHECK_FALSE(store->find("a"));
    CHECK(server.requests().size() == 2);
    CHECK_THROWS_MATCHES(store->read("a", 0, buffer), Error,
                         Catch::Predicate<Error>([](const Error& error) {
                             return error.code() == ErrorCode::not_found;
                         }));
    CHECK_NOTHROW(store->now());

    const auto check_denied = [&](const std::string& key) {
        CHECK_THAT(error_of([&] { store->find(key); }), Contains("403 AccessDenied"));
        CHECK_THAT(error_of([&] { store->read(key, 0, buffer); }), Contains("s3:GetObject"));
    };
    check_denied("ab");
    may_list = false;
    check_denied("a");
}

TEST_CASE("a key that is rejected at a HEAD is explained, and read again") {
    const auto [status, code] =
        GENERATE(table<int, std::string>({{400, "ExpiredToken"}, {403, "InvalidAccessKeyId"}}));
    const bool asks_time = GENERATE(false, true);
    const StandIn server([rejected = refusal(status, code)](const StandInRequest& request) {
        if (request.headers.at("authorization").find("=old/") != std::string::npos) {
            return reply(request, rejected);
        }
        return reply(request, is_listing(request)        ? page(entry("a"))
                              : request.method == "HEAD" ? described(1)
                                                         : StandInAnswer{.body = "x"});
    });
    const S3Place place = place_of(server);
    const harness::TempDir files;
    const Variables set{{"AWS_SHARED_CREDENTIALS_FILE", files / "credentials"}};
    const auto store = open_s3_store(place);
    const auto error_with_key = [&](const std::string& id) {
        harness::write_file(files / "credentials",
                            "[default]\naws_access_key_id = " + id + "\naws_secret_access_key = s");
        return error_of([&] { asks_time ? store->now() : store->find("a").value().written; });
    };
    CHECK_THAT(error_with_key("old"), Contains(code));
    CHECK(error_with_key("new") == "none");
}

}  // namespace head_cases
