// The client of S3 against a real server, over https: what a repository does with its store, and
// what happens to a server at night.
#include "sidecar/base/error.hpp"
#include "sidecar/storage/s3/s3_client.hpp"
#include "sidecar/storage/s3/s3_store.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/harness/wait.hpp"
#include "tests/s3/stand_in.hpp"
#include "tests/s3/variables.hpp"

#include <catch2/catch.hpp>

#include <atomic>
#include <csignal>
#include <future>

namespace server_cases {

using namespace hot_backup;
using Catch::Contains;
using harness::S3Server;

namespace {

// Selects the server that all cases share. Skips the case if SeaweedFS is not installed.
S3Server& use_server() {
    S3Server::skip_unless_installed();
    static S3Server server;
    const Variables clean;
    server.select();
    return server;
}

S3Place place(const std::string& prefix) {
    return s3_place_from_environment("s3://" + std::string(S3Server::bucket) + '/' + prefix);
}

// Another text for each part, so that none can stand for another one.
std::string part(std::size_t size, int number) {
    std::string text;
    while (text.size() < size) {
        text += std::to_string(number) + ':' + std::to_string(text.size()) + ' ';
    }
    text.resize(size);
    return text;
}

std::string error_of(const S3Place& where) {
    try {
        open_s3_store(where)->find("a");
    } catch (const Error& error) {
        return std::string(error.what()) + " | " + error.hint();
    }
    return "none";
}

}  // namespace

TEST_CASE("an upload that was left is aborted") {
    use_server();
    const auto store = open_s3_store(place("uploads"));
    auto left = store->begin_upload("left");
    left->put_part(0, "x");
    store->abort_uploads("");
    CHECK_THROWS_AS(left->complete(), Error);
    CHECK(!store->find("left"));
}

TEST_CASE("an upload survives the death of the server") {
    S3Server& server = use_server();
    const auto store = open_s3_store(place("death"));
    static constexpr int parts = 6;
    std::atomic<int> written{0};
    auto uploading = std::async(std::launch::async, [&] {
        const auto upload = store->begin_upload("pack");
        for (int n = 0; n < parts; ++n) {
            upload->put_part(static_cast<std::size_t>(n), part(store->part_size(), n));
            ++written;
        }
        upload->complete();
    });
    harness::wait_for("two parts", std::chrono::minutes(1), [&] { return written >= 2; });
    server.kill();
    CHECK(written < parts);
    server.start();
    uploading.get();
    for (int n = 0; n < parts; ++n) {
        std::string buffer(store->part_size(), '-');
        CHECK(store->read("pack", static_cast<std::uint64_t>(n) * buffer.size(), buffer) ==
              buffer.size());
        CHECK((buffer == part(buffer.size(), n)));
    }
}

TEST_CASE("a server that sleeps for longer than a time-out is waited for") {
    S3Server& server = use_server();
    S3Place where = place("sleep");
    where.silence = std::chrono::seconds(1);
    const auto asleep_since = std::chrono::steady_clock::now();
    where.while_waiting = [&] {
        if (std::chrono::steady_clock::now() - asleep_since > 3 * where.silence) {
            server.signal(SIGCONT);
        }
    };
    const auto store = open_s3_store(where);
    server.signal(SIGSTOP);
    store->put("a", "b");
    CHECK(std::chrono::steady_clock::now() - asleep_since > 3 * where.silence);
    CHECK(store->find("a")->size == 1);
}

TEST_CASE("what is written can be locked for some days") {
    use_server();
    S3Place where = place("lock");
    where.bucket = "locked";
    S3Client client(where);
    client.call({.purpose = "make",
                 .method = "PUT",
                 .is_bucket = true,
                 .headers = {{"x-amz-bucket-object-lock-enabled", "true"}}});
    const auto store = open_s3_store(where);
    store->put("small", "x");
    const auto upload = store->begin_upload("large");
    upload->put_part(0, "x");
    upload->complete();
    for (const char* key : {"small", "large"}) {
        const StoreTime until = store->now() + std::chrono::days(2);
        store->retain(key, until);
        CHECK(store->find(key)->retained_until == until);
        CHECK_THROWS_WITH(store->retain(key, until - std::chrono::days(1)),
                          Contains("object lock"));
        const auto answer = client.call(
            {.purpose = "look at", .method = "GET", .key = key, .query = {{"retention", ""}}});
        CHECK_THAT(answer.body, Contains("<Mode>COMPLIANCE</Mode>"));
    }
}

TEST_CASE("who is not who he says is refused at once") {
    S3Server& server = use_server();
    const S3Place right = place("trust");
    CHECK(error_of(right) == "none");
    S3Place stranger = right;
    stranger.ca_file.clear();
    CHECK_THAT(error_of(stranger), Contains("is not trusted") && Contains("AWS_CA_BUNDLE"));
    ::setenv("SSL_CERT_FILE", server.ca_file().c_str(), 1);
    CHECK(error_of(stranger) == "none");
    ::unsetenv("SSL_CERT_FILE");
    const harness::TempDir authorities;
    std::filesystem::copy(server.ca_file(), authorities.path());
    REQUIRE(harness::run("openssl", {"rehash", authorities.path()}).exit_code == 0);
    ::setenv("SSL_CERT_DIR", authorities.path().c_str(), 1);
    CHECK(error_of(stranger) == "none");
    ::unsetenv("SSL_CERT_DIR");
    S3Place other_name = right;
    // This machine, by a name that is not in the certificate.
    other_name.endpoint = "https://127.1:" + std::to_string(server.port());
    CHECK_THAT(error_of(other_name), Contains("ostname mismatch"));

    ::setenv("AWS_SECRET_ACCESS_KEY", "wrong", 1);
    try {
        open_s3_store(right)->list("");
        FAIL("a wrong secret was taken");
    } catch (const Error& error) {
        CHECK_THAT(error.what(), Contains("SignatureDoesNotMatch"));
        CHECK_THAT(error.hint(), Contains("Check the secret access key"));
    }
}

TEST_CASE("the way to the store may lead through a proxy") {
    S3Server& server = use_server();
    const StandIn proxy([&](const StandInRequest& request) {
        return request.method == "CONNECT"
                   ? StandInAnswer{.headers = {{"Content-Length", "0"}}, .tunnel_to = server.port()}
                   : StandInAnswer{.status = 400};
    });
    // Also an address of this machine, but not one that needs no proxy.
    const std::string host = "[::ffff:127.0.0.1]:" + std::to_string(server.port());
    ::setenv("AWS_ENDPOINT_URL_S3", ("https://" + host).c_str(), 1);
    ::setenv("HTTPS_PROXY", proxy.url().c_str(), 1);
    CHECK(error_of(place("proxy")) == "none");
    REQUIRE(proxy.requests().size() == 1);
    CHECK(proxy.requests()[0].target == host);
}

}  // namespace server_cases
