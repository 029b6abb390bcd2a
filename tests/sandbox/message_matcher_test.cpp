#include "sidecar/drill/message_matcher.hpp"

#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"

#include <catch2/catch.hpp>

namespace message_matcher_cases {

using namespace hot_backup;

namespace {

using Messages = std::vector<Message>;

// One message for each letter.
Messages messages(std::string_view bodies) {
    Messages all;
    for (const char body : bodies) {
        all.push_back({"", "key", BasicProperties().encode(), std::string(1, body)});
    }
    return all;
}

// "same", or the numbers of the expected and the found message.
std::string match(const Messages& files, const Messages& served, bool with_properties = true,
                  bool open_end = false) {
    MessageMatcher matcher([&](std::uint64_t position) { return files.at(position); }, files.size(),
                           with_properties);
    for (const auto& message : served) {
        matcher.accept(message);
    }
    const auto number = [](const Json& side) {
        return side.is_null() ? std::string("none") : side.at("number").dump();
    };
    const auto mismatch = matcher.finish(open_end);
    return mismatch ? number(mismatch->expected) + " " + number(mismatch->found) : "same";
}

Messages with_headers(const std::vector<std::string>& names) {
    BasicProperties properties;
    for (const auto& name : names) {
        properties.prepend_header(name, sized_field('S', "value"));
    }
    return {{"", "key", properties.encode(), "a"}};
}

}  // namespace

TEST_CASE("the first ready message that is lost, added, changed or moved is named") {
    const auto files = messages("abc");
    CHECK(match({}, {}) == "same");
    CHECK(match(files, messages("abc")) == "same");
    CHECK(match(files, messages("ac")) == "2 2");
    CHECK(match(files, messages("ab")) == "3 none");
    CHECK(match(files, messages("abcc")) == "none 4");
    CHECK(match(files, messages("abx")) == "3 3");
    CHECK(match(files, messages("bac")) == "1 1");
}

TEST_CASE("held and delayed messages come once and anywhere, waiting dead letters never") {
    auto files = messages("hahdx");
    files[0].state = MessageState::unacknowledged;
    files[3].state = MessageState::delayed;
    files[4].state = MessageState::dead_letter;
    for (const char* served : {"hahd", "dahh", "ahdh"}) {
        CHECK(match(files, messages(served)) == "same");
    }
    CHECK(match(files, messages("ahd")) == "1 none");
    CHECK(match(files, messages("hah")) == "4 none");
    CHECK(match(files, messages("hhad")) == "2 2");
    CHECK(match(files, messages("hahdx")) == "none 5");
}

TEST_CASE("properties count unless the broker converts the message or adds them itself") {
    CHECK(match(with_headers({"b", "a"}), with_headers({"a", "x-delivery-count", "b"})) == "same");
    CHECK(match(with_headers({}), with_headers({"x-acquired-count"})) == "same");
    auto files = with_headers({"a"});
    auto rerouted = files;
    rerouted[0].routing_key = "other";
    CHECK(match(files, rerouted) == "1 1");
    CHECK(match(files, with_headers({"b"})) == "1 1");
    CHECK(match(files, with_headers({"b"}), false) == "same");
    files[0].stored = StoredForm{};
    CHECK(match(files, with_headers({"b"})) == "same");
    CHECK(match(files, messages("b")) == "1 1");
}

TEST_CASE("an open end excuses another length, but no other message") {
    CHECK(match(messages("abc"), messages("ab"), false, true) == "same");
    CHECK(match(messages("ab"), messages("abc"), false, true) == "same");
    CHECK(match(messages("abc"), messages("ac"), false, true) == "2 2");
}

}  // namespace message_matcher_cases
