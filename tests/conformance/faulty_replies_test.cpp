// Faulty replies: a relay in front of a real server spoils each request of each operation in turn.
// The operation has the right result or fails; it never reports "empty", "missing" or "done".
#include "tests/conformance/backend.hpp"

#include <catch2/catch.hpp>

#include <limits>

namespace faulty_replies_cases {

using namespace hot_backup;
using namespace std::chrono_literals;
using conformance::Backend;

namespace {

struct Fault {
    const char* name;
    bool is_transient;  // a retry must overcome it
    std::function<StandInAnswer(const StandInRequest&)> answer;
};

std::vector<Fault> faults_in_front_of(Backend& backend) {
    const auto instead = [](int status, const std::string& body) {
        return [=](const StandInRequest& request) {
            return StandInAnswer{.status = status, .body = request.method == "HEAD" ? "" : body};
        };
    };
    const auto altered = [&backend](void (*alter)(StandInAnswer&)) {
        return [&backend, alter](const StandInRequest& request) {
            auto answer = backend.forward(request);
            alter(answer);
            return answer;
        };
    };
    return {
        {"busy", true, instead(503, "")},
        {"carried out, but not answered", true,
         altered([](StandInAnswer& answer) { answer.cut_after = 0; })},
        {"the connection ends in the body", true, altered([](StandInAnswer& answer) {
             if (!answer.body.empty()) {
                 answer.headers["Content-Length"] = std::to_string(answer.body.size());
                 answer.body.resize(answer.body.size() / 2);
                 answer.cut_after = std::numeric_limits<std::size_t>::max();
             }
         })},
        {"half of the body, with a length to match", false,
         altered([](StandInAnswer& answer) { answer.body.resize(answer.body.size() / 2); })},
        {"200 and nothing else", false, instead(200, "")},
        {"200 and an error", false, instead(200, "<Error><Code>InternalError</Code></Error>")},
        {"200 and a login page", false, instead(200, "<html><body>Please log in</body></html>")},
        {"404 from a proxy", false, instead(404, "<html>no such route")}};
}

// Uses `faulty`, and checks what that reports against `direct`. The objects a and b exist.
using Operation = void (*)(ObjectStore& faulty, ObjectStore& direct);

std::string content_of(ObjectStore& store, const std::string& key) {
    std::string buffer(100, '-');
    buffer.resize(store.read(key, 0, buffer));
    return buffer;
}

void check_holds(ObjectStore& store, const std::string& key, const std::string& content) {
    REQUIRE(store.find(key));
    CHECK(content_of(store, key) == content);
}

std::map<std::string, Operation> operations() {
    return {{"find",
             [](ObjectStore& faulty, ObjectStore&) {
                 const auto object = faulty.find("a");
                 CHECK((object && object->size == 12));
             }},
            {"read",
             [](ObjectStore& faulty, ObjectStore&) {
                 const auto content = content_of(faulty, "a");
                 CHECK(content == "content of a");
             }},
            {"list",
             [](ObjectStore& faulty, ObjectStore&) {
                 const auto listing = faulty.list("");
                 CHECK(listing.objects.size() == 2);
             }},
            {"put",
             [](ObjectStore& faulty, ObjectStore& direct) {
                 faulty.put("a", "CONTENT OF A");
                 check_holds(direct, "a", "CONTENT OF A");
             }},
            {"upload",
             [](ObjectStore& faulty, ObjectStore& direct) {
                 const auto upload = faulty.begin_upload("a");
                 upload->put_part(0, "CONTENT OF A");
                 upload->complete();
                 check_holds(direct, "a", "CONTENT OF A");
             }},
            {"remove",
             [](ObjectStore& faulty, ObjectStore& direct) {
                 faulty.remove({"a"});
                 CHECK_FALSE(direct.find("a"));
             }},
            {"remove several", [](ObjectStore& faulty, ObjectStore& direct) {
                 faulty.remove({"a", "b"});
                 CHECK(direct.list("").objects.empty());
             }}};
}

// Spoils request `first`, counted from 0, and if `lasts` all later ones. Returns whether there was
// such a request.
bool run_with_fault(Backend& backend, Operation operation, const Fault& fault, int first,
                    bool lasts) {
    const auto prefix = backend.new_prefix();
    const auto direct = backend.open(prefix);
    direct->put("a", "content of a");
    direct->put("b", "content of b");
    std::atomic<int> requests = 0;
    const StandIn relay([&](const StandInRequest& request) {
        const int number = requests++;
        return number == first || (lasts && number > first) ? fault.answer(request)
                                                            : backend.forward(request);
    });
    try {
        operation(*backend.open_through(relay, prefix, lasts ? 0s : 60s), *direct);
    } catch (const Error& error) {
        INFO(error.what());
        CHECK(error.code() == ErrorCode::failed);
        CHECK(requests > first);
        CHECK((lasts || !fault.is_transient));
    }
    return requests > first;
}

}  // namespace

TEST_CASE("no faulty reply gives a wrong result, and a transient one is overcome") {
    auto& backend = Backend::under_test();
    for (const auto& [name, operation] : operations()) {
        // Known after the first run that meets no fault, which need not be repeated.
        int requests = std::numeric_limits<int>::max();
        for (const auto& fault : faults_in_front_of(backend)) {
            for (const bool lasts : {false, true}) {
                for (int first = 0; first < requests; ++first) {
                    INFO(name << ", request " << first << (lasts ? " and later: " : ": ")
                              << fault.name);
                    if (!run_with_fault(backend, operation, fault, first, lasts)) {
                        CHECK(first > 0);
                        requests = first;
                        break;
                    }
                }
            }
        }
    }
}

}  // namespace faulty_replies_cases
