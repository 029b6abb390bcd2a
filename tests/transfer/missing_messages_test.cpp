#include "sidecar/transfer/messages/missing_messages.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"

#include <catch2/catch.hpp>

namespace missing_messages_cases {

using namespace hot_backup;

namespace {

using Places = std::vector<std::uint64_t>;

Message plain(const std::string& body, std::optional<std::uint64_t> received = {},
              const BasicProperties& properties = BasicProperties()) {
    return {.exchange = "x",
            .routing_key = "key",
            .properties = properties.encode(),
            .body = body,
            .received = received};
}

Message with_header(const std::string& name, const std::string& value, std::uint64_t received = 1) {
    BasicProperties properties;
    properties.prepend_header(name, value);
    return plain("a", received, properties);
}

// plain("a", 1) after these queues have dead-lettered it, one after the other.
Message dead_letter(const std::vector<std::string_view>& queues) {
    std::vector<MessageDeath> deaths;
    for (const auto queue : queues) {
        deaths.insert(deaths.begin(),
                      {queue, "rejected", deaths.empty() ? "x" : "dlx", {"key"}, 1, 0, {}});
    }
    auto message = with_header("x-death", deaths_field(deaths));
    message.exchange = "dlx";
    return message;
}

class Listed final : public MessageSource {
public:
    explicit Listed(std::vector<Message> messages) : messages_(std::move(messages)) {}
    std::optional<Message> next() override {
        return given == messages_.size() ? std::nullopt : std::optional(messages_[given++]);
    }
    std::size_t given = 0;

private:
    std::vector<Message> messages_;
};

// The numbers of the backup's messages that are missing.
Places subtract(std::vector<Message> backup, std::vector<Message> live,
                PresentCounts* present = nullptr, const IdentityRules& rules = {.queues = {"q"}}) {
    const auto sent = decode_identity_rules(encode_identity_rules(rules));
    std::deque<Fingerprint> fingerprints;
    for (auto& message : live) {
        std::string bytes;
        Fingerprint::of(stable_identity_of(message, sent)).append_to(bytes);
        fingerprints.push_back(Fingerprint::decode(bytes));
    }
    Listed source(backup);
    MissingMessages missing(source, {"q", std::move(fingerprints), rules}, [] {});
    Places places;
    while (const auto message = missing.next()) {
        CHECK(message->body == backup[source.given - 1].body);
        CHECK(message->stored.has_value() == backup[source.given - 1].stored.has_value());
        places.push_back(source.given);
    }
    if (present != nullptr) {
        *present = missing.present();
    }
    return places;
}

}  // namespace

TEST_CASE("a message is missing unless the live queue has its content and time of arrival") {
    PresentCounts present;
    CHECK(subtract({plain("a", 1), plain("b", 1), plain("a", 2), plain("c", 3)},
                   {plain("c", 3), plain("a", 2), plain("a", 9), plain("new", 1)},
                   &present) == Places{1, 2});
    CHECK(present.messages == 2);
    CHECK(present.by_content == 0);
    CHECK(subtract({plain("a", 1)}, {}) == Places{1});

    BasicProperties named;
    named.message_id = "7";
    CHECK(subtract({plain("a", 1), plain("a", 1, named)}, {plain("a", 1, named)}) == Places{1});
}

TEST_CASE("equal messages are counted") {
    constexpr std::size_t many = 30'000;
    CHECK(subtract(std::vector(many, plain("a", 1)), std::vector(many - 2, plain("a", 1))) ==
          Places{many - 1, many});
    CHECK(subtract({plain("a", 1)}, {plain("a", 1), plain("a", 1)}).empty());
}

TEST_CASE("without a time of arrival on either side, messages match by content") {
    PresentCounts present;
    CHECK(subtract({plain("a"), plain("a"), plain("a"), plain("b")}, {plain("a", 5), plain("a", 6)},
                   &present) == Places{3, 4});
    CHECK(present.by_content == 2);
    CHECK(subtract({plain("a", 1), plain("a", 2), plain("a", 3)}, {plain("a"), plain("a", 1)},
                   &present) == Places{3});
    CHECK(present.by_content == 1);
}

TEST_CASE("what a restore into another release changes makes no message missing") {
    BasicProperties before;
    before.headers = MessageHeaders{{"b", "t\1"}, {"a", "t\1"}};
    BasicProperties after;
    after.headers = MessageHeaders{{"a", "t\1"}, {"b", "t\1"}, {"x-delivery-count", "b\1"}};
    after.delivery_mode = std::uint8_t{2};
    CHECK(subtract({plain("a", 1, before)}, {plain("a", 1, after)}).empty());
}

TEST_CASE("fields that only AMQP 1.0 has count where both sides have them") {
    using namespace std::string_literals;
    // Properties with a subject, and a data section.
    const auto record = [](const std::string& front, char subject) {
        return message_of_record(front + "\x00\x53\x73\xc0\x07\x04\x40\x40\x40\xa1\x01"s + subject +
                                     "\x00\x53\x75\xa0\x01!"s,
                                 "log", {4, 2, 5});
    };
    const auto durable_header = "\x00\x53\x70\xc0\x02\x01\x41"s;
    REQUIRE(record("", 'a').body == "!");
    CHECK(subtract({record("", 'a'), record("", 'b')}, {record(durable_header, 'b')}) == Places{1});

    auto converted = record("", 'a');
    converted.stored.reset();
    CHECK(subtract({record("", 'a')}, {converted}).empty());
    CHECK(subtract({converted}, {record("", 'a')}).empty());
}

TEST_CASE("a retry keeps a message's identity, but dead letters of different queues differ") {
    CHECK(subtract({plain("a", 1)}, {dead_letter({"q", "retry"})}).empty());
    CHECK(subtract({dead_letter({"delay"})}, {dead_letter({"delay", "q", "retry"})}).empty());
    CHECK(subtract({dead_letter({"a"}), dead_letter({"b"})}, {dead_letter({"b"})}) == Places{1});
    CHECK(subtract({dead_letter({"delay", "a"})}, {dead_letter({"delay", "b"})}) == Places{1});
    auto other_key = plain("a", 1);
    other_key.routing_key = "other";
    CHECK(subtract({other_key}, {dead_letter({"q", "retry"})}) == Places{1});
}

TEST_CASE("a publisher's headers distinguish messages, whatever their names") {
    for (const auto* name : {"x-opt-id", "x-death", "CC"}) {
        CHECK(subtract({with_header(name, sized_field('A', "b1"))},
                       {with_header(name, sized_field('A', "b2"))}) == Places{1});
    }
}

TEST_CASE("a comparison by content recognizes a message that was restored over AMQP") {
    BasicProperties properties;
    properties.user_id = "app";
    auto restored = with_header("x-original-user-id", sized_field('S', "app"), 9);
    restored.exchange = "";
    restored.routing_key = "q";
    PresentCounts present;
    CHECK(subtract(std::vector(2, plain("a", {}, properties)), {restored}, &present) == Places{2});
    CHECK(present.rerouted == 1);
    CHECK(subtract({plain("a", 1, properties)}, {restored}).empty());
    auto direct = restored;
    direct.received = 1;
    CHECK(subtract({direct}, {restored}) == Places{1});
}

TEST_CASE("an application's IDs are compared as text, and counted") {
    const auto numbered = with_header("id", "s\xff\xfe");
    const auto empty = with_header("id", sized_field('S', ""));
    PresentCounts present;
    CHECK(subtract({numbered, numbered, empty, plain("b", 1)},
                   {with_header("id", sized_field('S', "-2"), 9),
                    with_header("id", sized_field('S', ""), 9), plain("b", 1)},
                   &present, IdentityRules{.key = MessageKey::parse("header:id")}) == Places{2, 3});
    CHECK(present.doubts.without_id == 2);
    CHECK(present.doubts.other_body == 0);
    for (const auto* text : {"", "id", "header:"}) {
        CHECK_THROWS_AS(MessageKey::parse(text), Error);
    }
}

}  // namespace missing_messages_cases
