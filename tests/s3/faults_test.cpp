// A store that fails in ways that a real one seldom does: what is tried again, what is not, and
// what is said then.
#include "sidecar/storage/s3/s3_store.hpp"

#include "tests/s3/scripted_store.hpp"

#include <catch2/catch.hpp>

#include <ctime>

namespace faults_cases {

using namespace scripted_store;
using Catch::Contains;

TEST_CASE("what may pass is tried again") {
    const StandIn server(in_turn({refusal(503, "SlowDown"),
                                  refusal(500, "InternalError"),
                                  {.status = 502, .body = "<html>"},
                                  refusal(400, "RequestTimeout"),
                                  {.is_silent = true},
                                  {.cut_after = 0},
                                  stored()}));
    open_s3_store(place_of(server))->put("a b", "content");
    const auto requests = server.requests();
    REQUIRE(requests.size() == 7);
    for (const auto& request : requests) {
        CHECK(request.method == "PUT");
        CHECK(request.target == "/backups/p/a%20b");
        CHECK(request.body == "content");
    }
}

TEST_CASE("an upload that was damaged on its way is repeated") {
    const StandIn server(
        in_turn({refusal(400, "BadDigest"), refusal(400, "ClientDisconnect"), stored()}));
    open_s3_store(place_of(server))->put("a", "content");
    CHECK(server.requests().size() == 3);
}

TEST_CASE("a connection is used again, and a new one made when it was closed") {
    bool close_it = false;
    const StandIn server([&](const StandInRequest&) {
        StandInAnswer answer = stored();
        if (close_it) {
            answer.cut_after = 1000;
        }
        return answer;
    });
    const auto store = open_s3_store(place_of(server));
    for (int n = 0; n < 5; ++n) {
        store->put("a", "b");
    }
    CHECK(server.connections() == 1);
    close_it = true;
    for (int n = 0; n < 3; ++n) {
        store->put("a", "b");
    }
    CHECK(server.connections() == 3);
}

TEST_CASE("an answer that was cut is asked for again, and comes whole") {
    const std::string content(300'000, 'x');
    const StandInAnswer whole{
        .status = 206, .body = content, .headers = {{"Content-Range", "bytes 5-300004/300005"}}};
    StandInAnswer cut = whole;
    cut.cut_after = 200'000;
    const StandIn server(in_turn({cut, whole}));
    std::string buffer(content.size() + 10, '-');
    CHECK(open_s3_store(place_of(server))->read("a", 5, buffer) == content.size());
    CHECK(buffer == content + "----------");
    CHECK(server.requests().at(0).headers.at("range") == "bytes=5-300014");
}

TEST_CASE("what will not get better is not tried again, and is said plainly") {
    const auto error_with = [](const StandInAnswer& answer) {
        const StandIn server([&](const StandInRequest&) { return answer; });
        const auto store = open_s3_store(place_of(server));
        const std::string error = error_of([&] { store->put("a", "b"); });
        CHECK(server.requests().size() == 1);
        CHECK_THAT(error, Contains("cannot write s3://backups/p/a") && !Contains("hidden"));
        return error;
    };
    CHECK_THAT(error_with(refusal(403, "AccessDenied", "<Message>Access Denied.</Message>")),
               Contains("(403 AccessDenied, Access Denied)") && Contains("bucket permissions"));
    CHECK_THAT(error_with(refusal(403, "SignatureDoesNotMatch")),
               Contains("Check the secret access key"));
    CHECK_THAT(error_with(refusal(404, "NoSuchBucket")), Contains("Create the bucket"));
    CHECK_THAT(error_with(refusal(403, "SecondLevelDomainForbidden")),
               Contains("path-style") && !Contains("bucket permissions"));
    CHECK_THAT(error_with({.status = 403, .body = "<html>no"}), Contains("(403)"));

    StandInAnswer late = refusal(403, "RequestTimeTooSkewed");
    late.headers["Date"] = http_date(std::time(nullptr) + 20 * 60);
    CHECK_THAT(error_with(late), Contains("is 20 minutes behind the object storage's clock"));
}

TEST_CASE("an endpoint that includes the bucket is named as the cause") {
    const StandIn server(in_turn({refusal(404, "NoSuchKey")}));
    CHECK_THAT(error_of([&] { open_s3_store(place_of(server))->list(""); }),
               Contains("include the bucket's name"));
}

TEST_CASE("the time for tries is limited, and they can be interrupted") {
    const StandIn server([](const StandInRequest&) { return StandInAnswer{.is_silent = true}; });
    S3Place place = place_of(server);
    place.patience = std::chrono::milliseconds(700);
    CHECK_THAT(error_of([&] { open_s3_store(place)->put("a", "b"); }),
               Contains("timed out waiting for a response"));
    CHECK(server.requests().size() >= 2);

    place.patience = place.silence = std::chrono::hours(1);
    place.while_waiting = [&server, before = server.requests().size()] {
        if (server.requests().size() > before) {
            throw Error(ErrorCode::interrupted, "interrupted");
        }
    };
    CHECK_THAT(error_of([&] { open_s3_store(place)->put("a", "b"); }), Contains("interrupted"));
}

TEST_CASE("a bucket in another region is found there") {
    StandInAnswer elsewhere = refusal(301, "PermanentRedirect");
    elsewhere.headers["x-amz-bucket-region"] = "eu-west-3";
    const StandIn server(
        in_turn({refusal(400, "AuthorizationHeaderMalformed", "<Region>eu-west-1</Region>"),
                 elsewhere, stored()}));
    const auto store = open_s3_store(place_of(server));
    store->put("a", "b");
    store->put("a", "b");
    const auto requests = server.requests();
    REQUIRE(requests.size() == 4);
    CHECK_THAT(requests[0].headers.at("authorization"), Contains("/us-east-1/s3/"));
    CHECK_THAT(requests[1].headers.at("authorization"), Contains("/eu-west-1/s3/"));
    CHECK_THAT(requests[3].headers.at("authorization"), Contains("/eu-west-3/s3/"));
}

namespace {

// A store that takes one upload, and loses the answer to its last request.
class LossyStore {
public:
    StandInAnswer operator()(const StandInRequest& request) {
        if (request.method == "POST" && request.target.ends_with("?uploads=")) {
            return upload_begun();
        }
        if (request.method == "PUT") {
            return {.headers = {{"ETag", "\"tag\""}}};
        }
        if (request.method == "HEAD") {
            return described(size_);
        }
        if (request.method == "POST" && !is_complete_) {
            is_complete_ = true;
            return {.cut_after = 0};
        }
        return refusal(404, "NoSuchUpload");
    }

    explicit LossyStore(std::size_t size) : size_(size) {}

private:
    std::size_t size_;
    bool is_complete_ = false;
};

}  // namespace

TEST_CASE("the lost answer to the end of an upload is settled by a look at the object") {
    const StandIn good(LossyStore(5));
    const auto store = open_s3_store(place_of(good));
    auto upload = store->begin_upload("a");
    upload->put_part(0, "hel");
    upload->put_part(1, "lo");
    upload->complete();
    upload.reset();
    CHECK(good.requests().back().method == "HEAD");
    CHECK_THAT(good.requests().at(3).body,
               Contains("<PartNumber>2</PartNumber><ETag>\"tag\"</ETag>"));

    const StandIn bad(LossyStore(4));
    const auto other_store = open_s3_store(place_of(bad));
    auto lost = other_store->begin_upload("a");
    lost->put_part(0, "hello");
    CHECK_THAT(error_of([&] { lost->complete(); }), Contains("NoSuchUpload"));
}

TEST_CASE("an upload that fails behind the status 200 is completed again") {
    const StandIn server(in_turn({upload_begun(),
                                  {.headers = {{"ETag", "1"}}},
                                  refusal(200, "InternalError"),
                                  upload_completed()}));
    const auto store = open_s3_store(place_of(server));
    const auto upload = store->begin_upload("a");
    upload->put_part(0, "hello");
    upload->complete();
    CHECK(server.requests().size() == 4);
}

TEST_CASE("an upload that nobody completes is forgotten by the store") {
    const StandIn server(in_turn({upload_begun(), {.status = 204}}));
    const auto store = open_s3_store(place_of(server));
    store->begin_upload("a").reset();
    CHECK(server.requests().back().method == "DELETE");
    CHECK(server.requests().back().target == "/backups/p/a?uploadId=one");
}

TEST_CASE("objects are deleted one by one where a store has no other way") {
    const StandIn server([](const StandInRequest& request) {
        return request.method == "POST" ? refusal(501, "NotImplemented")
                                        : StandInAnswer{.status = 204};
    });
    const auto store = open_s3_store(place_of(server));
    store->remove({"a", "b", "c"});
    store->remove({"d", "e"});
    CHECK(server.requests().size() == 6);
    CHECK(server.requests().back().target == "/backups/p/e");
}

TEST_CASE("what is left of several objects is deleted singly, and says why not") {
    const StandIn server([](const StandInRequest& request) {
        return request.method == "POST"
                   ? StandInAnswer{.body =
                                       "<DeleteResult><Error><Key>p/b</Key><Code>AccessDenied"
                                       "</Code></Error><Error><Key>p/c</Key><Code>NoSuchKey"
                                       "</Code></Error></DeleteResult>"}
                   : refusal(403, "AccessDenied");
    });
    const auto store = open_s3_store(place_of(server));
    CHECK_THAT(error_of([&] {
                   store->remove({"a", "b", "c"});
               }),
               Contains("cannot delete s3://backups/p/b"));
    CHECK(server.requests().at(0).headers.contains("content-md5"));
}

TEST_CASE("a long list comes in pages, and has an end") {
    const StandIn server(in_turn({page(entry("b+%2B"), "2/x"), page(entry("a"))}));
    const auto listing = open_s3_store(place_of(server))->list("");
    REQUIRE(listing.objects.size() == 2);
    CHECK(listing.objects[0].key == "a");
    CHECK(listing.objects[1].key == "b +");
    CHECK_THAT(server.requests().at(1).target, Contains("continuation-token=2%2Fx"));

    const StandIn endless([&](const StandInRequest&) { return page(entry("a"), "same"); });
    CHECK_THAT(error_of([&] { open_s3_store(place_of(endless))->list(""); }),
               Contains("no usable continuation token"));
}

TEST_CASE("only uploads below the prefix are aborted") {
    const StandIn server([](const StandInRequest& request) {
        return request.method == "DELETE"
                   ? StandInAnswer{.status = 204}
                   : StandInAnswer{.body =
                                       "<ListMultipartUploadsResult><Upload><Key>p/x/1</"
                                       "Key><UploadId>1</UploadId>"
                                       "</Upload><Upload><Key>other</Key><UploadId>2</UploadId>"
                                       "</Upload></ListMultipartUploadsResult>"};
    });
    open_s3_store(place_of(server))->abort_uploads("x/");
    CHECK(server.requests().size() == 2);
    CHECK(server.requests().back().target == "/backups/p/x/1?uploadId=1");
}

TEST_CASE("uploads are listed by prefix where the whole bucket cannot be") {
    const std::string root = "ListMultipartUploadsResult>";
    const StandInAnswer none{.body = '<' + root + "</" + root};
    const StandInAnswer many{.body = '<' + root + "<IsTruncated>true</IsTruncated></" + root};
    for (const StandInAnswer& first : {many, refusal(403, "AccessDenied")}) {
        const StandIn server(in_turn({first, none}));
        open_s3_store(place_of(server))->abort_uploads("");
        CHECK(server.requests().at(0).target == "/backups?uploads=");
        CHECK(server.requests().at(1).target == "/backups?prefix=p%2F&uploads=");
    }
    for (const StandInAnswer& no : {refusal(403, "AccessDenied"), refusal(501, "NotImplemented")}) {
        const StandIn server(in_turn({no}));
        CHECK_NOTHROW(open_s3_store(place_of(server))->abort_uploads(""));
    }
}

TEST_CASE("content always has its digest, which a default retention demands") {
    const StandIn server(in_turn({stored(), upload_begun(), stored(), upload_completed()}));
    const auto store = open_s3_store(place_of(server));
    store->put("a", "b");
    const auto upload = store->begin_upload("c");
    upload->put_part(0, "b");
    upload->complete();
    CHECK(server.requests().at(0).headers.at("content-md5") == "kutf/uauL+w61xx3dTFXjw==");
    CHECK(server.requests().at(2).headers.at("content-md5") == "kutf/uauL+w61xx3dTFXjw==");
}

TEST_CASE("a proxy is told the whole address") {
    const StandIn proxy(in_turn({stored()}));
    // Also an address of this machine, but not one that needs no proxy.
    const Variables set{{"AWS_ENDPOINT_URL_S3", "http://[::ffff:127.0.0.1]:9"},
                        {"HTTP_PROXY", "http://me:pass@127.0.0.1:" + std::to_string(proxy.port())},
                        {"AWS_ACCESS_KEY_ID", "id"},
                        {"AWS_SECRET_ACCESS_KEY", "hidden"}};
    open_s3_store(s3_place_from_environment("s3://backups"))->put("a", "b");
    const StandInRequest request = proxy.requests().at(0);
    CHECK(request.target == "http://[::ffff:127.0.0.1]:9/backups/a");
    CHECK(request.headers.at("proxy-authorization") == "Basic bWU6cGFzcw==");
}

}  // namespace faults_cases
