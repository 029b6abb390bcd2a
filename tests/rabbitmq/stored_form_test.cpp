// Stored forms become what an AMQP 0-9-1 consumer gets.
#include "sidecar/rabbitmq/message/stored_form.hpp"
#include "sidecar/rabbitmq/message/message_identity.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace stored_form_cases {
namespace {

using namespace std::string_literals;
using namespace hot_backup;
using erlang::binary;
using erlang::list;
using erlang::Term;
using erlang::tuple;
using Pairs = std::vector<std::pair<Term, Term>>;
using Rows = std::vector<std::pair<std::string, std::string>>;

constexpr RabbitmqVersion v3_10{3, 10, 8};
constexpr RabbitmqVersion v3_13{3, 13, 7};
constexpr RabbitmqVersion v4_0{4, 0, 5};
constexpr RabbitmqVersion v4_2{4, 2, 5};

Term name(const char* text) {
    return erlang::Atom{text};
}

Term whole(std::int64_t value) {
    return value;
}

std::string encoded(const Term& term) {
    std::string bytes;
    erlang::encode_message(term, bytes);
    return bytes;
}

std::string container(const char* module, const Term& data, Pairs annotations = {}) {
    annotations.emplace_back(name("x"), binary("orders"));
    annotations.emplace_back(name("rk"), list({binary("key"), binary("copy")}));
    return encoded(tuple({name("mc"), name(module), data, erlang::Map{std::move(annotations)}}));
}

Term content(const Term& decoded, const Term& bytes) {
    return tuple({name("content"), whole(60), decoded, bytes, name("none"),
                  list({binary("dy"), binary("bo")})});
}

std::string text(std::string_view value) {
    return sized_field('S', value);
}

Rows headers_of(const Message& message) {
    Rows rows;
    const auto properties = BasicProperties::decode(message.properties);
    for (const auto& header : properties.headers.value_or(MessageHeaders{})) {
        rows.emplace_back(header.name, header.value);
    }
    return rows;
}

// AMQP 1.0 values with a length of one byte.
std::string sized(char code, const std::string& bytes) {
    return std::string{code, static_cast<char>(bytes.size())} + bytes;
}

std::string utf8(const std::string& bytes) {
    return sized('\xa1', bytes);
}

std::string section(char descriptor, char code, const std::vector<std::string>& items) {
    std::string bytes(1, static_cast<char>(items.size()));
    for (const auto& item : items) {
        bytes += item;
    }
    return std::string{0, 0x53, descriptor} + sized(code, bytes);
}

const std::string null_value(1, '\x40');
const std::string data_section = "\0\x53\x75"s + sized('\xa0', "body");
const std::string uuid = "\x98"s + std::string(16, '\x11');
const std::string uuid_urn = "urn:uuid:11111111-1111-1111-1111-111111111111";

std::string bare_message() {
    return section('\x73', '\xc0',
                   {uuid, null_value, null_value, utf8("subject"), utf8("/queues/a%2Fb")}) +
           section('\x74', '\xc1',
                   {utf8("small"), "\x54\xff", utf8("id"), uuid, utf8("decimal"), "\x74wxyz",
                    utf8("array"), sized('\xe0', "\2\x50\1\2")}) +
           data_section;
}

std::string basic_sample() {
    std::vector<Term> fields(15, name("undefined"));
    fields[0] = name("P_basic");
    fields[3] =
        list({tuple({binary("z"), name("double"), 0.5}),
              tuple({binary("a"), name("array"), list({tuple({name("byte"), whole(-1)})})})});
    fields[4] = whole(2);
    return encoded(tuple(
        {name("basic_message"),
         tuple({name("resource"), binary("/"), name("exchange"), binary("orders")}),
         list({binary("key")}), content(tuple(fields), name("none")), binary(""), name("true")}));
}

std::string dead_sample() {
    const auto death =
        tuple({name("death"), binary("first"), list({binary("k")}), whole(3),
               erlang::Map{Pairs{{name("first_time"), whole(5000)}, {name("ttl"), whole(7)}}}});
    BasicProperties properties;
    properties.expiration = "7";
    properties.headers = {{"x-death", text("stale")}, {"a", text("1")}, {"a", text("2")}};
    return container(
        "mc_amqpl", content(name("none"), binary(properties.encode())),
        {{name("deaths"), list({tuple({tuple({binary("q"), name("expired")}), death})})},
         {name("ttl"), name("undefined")},
         {binary("x-first-death-queue"), binary("q")}});
}

std::string amqp_sample() {
    const auto annotation =
        tuple({tuple({name("symbol"), binary("x-opt")}), tuple({name("ushort"), whole(9)})});
    return container("mc_amqp",
                     tuple({name("v1"), list({annotation}), binary(bare_message()), whole(0),
                            whole(0), whole(0), whole(0x75)}),
                     {{name("p"), whole(5)}, {name("ts"), whole(1'700'000'000'999)}});
}

std::string mqtt_sample() {
    const erlang::Map properties{
        Pairs{{name("Correlation-Data"), binary("\xff")},
              {name("Response-Topic"), binary("a/b")},
              {name("User-Property"), list({tuple({binary("k"), binary("v")})})}}};
    return container("mc_mqtt",
                     tuple({name("mqtt_msg"), name("false"), whole(0), binary("t"), name("false"),
                            whole(1), list({binary("bo"), binary("dy")}), properties, whole(0)}));
}

std::string legacy_record() {
    return section('\x72', '\xc1',
                   {sized('\xa3', "x-exchange"), utf8("orders"), sized('\xa3', "x-routing-key"),
                    utf8("key"), sized('\xa3', "x-basic-delivery-mode"), "\x50\2"}) +
           section('\x74', '\xc1', {utf8("x-basic-type"), utf8("order")}) + data_section;
}

}  // namespace

TEST_CASE("the identity of a message is its content and the time of its arrival") {
    const auto identity = [](const char* subject, Pairs annotations) {
        const auto bare =
            section('\x73', '\xc0', {null_value, null_value, null_value, utf8(subject)}) +
            data_section;
        const auto data =
            tuple({name("v1"), list({}), binary(bare), whole(0), whole(0), whole(0), whole(0x75)});
        return identity_of(
            message_of_term(container("mc_amqp", data, std::move(annotations)), v4_2));
    };
    const auto first = identity("a", {{name("rts"), whole(7)}, {name("id"), binary("one")}});
    CHECK(first.received == 7);
    CHECK(first == identity("a", {{name("id"), binary("another")}, {name("rts"), whole(7)}}));
    CHECK(first.content == identity("a", {}).content);
    CHECK(first != identity("a", {{name("rts"), whole(8)}}));
    CHECK(first != identity("b", {{name("rts"), whole(7)}}));
    CHECK(identity_of({"ab", "c", "", ""}) != identity_of({"a", "bc", "", ""}));
}

TEST_CASE("a basic_message with only decoded properties keeps its headers in their order") {
    const auto message = message_of_term(basic_sample(), v3_10);
    CHECK(message.exchange == "orders");
    CHECK(message.routing_key == "key");
    CHECK(message.body == "body");
    CHECK(headers_of(message) == Rows{{"z", number_field('d', 0x3FE0'0000'0000'0000, 8)},
                                      {"a", sized_field('A', "b\xff")}});
    CHECK_FALSE(message.stored);
}

TEST_CASE("a plain container needs no stored form, and is durable by default from 4.0") {
    const auto term = container("mc_amqpl", content(name("none"), binary("\0\0"s)));
    CHECK(message_of_term(term, v3_13).properties == "\0\0"s);
    CHECK(message_of_term(term, v4_0).properties == "\x10\0\2"s);
    CHECK_FALSE(message_of_term(term, v4_0).stored);
}

TEST_CASE("a timestamp in nanoseconds survives its annotation of more than 64 bits") {
    // 1000 * 2^62
    const auto large = erlang::decode_item("\x6e\x09\0"s + std::string(8, '\0') + "\xfa");
    const auto term =
        container("mc_amqpl", content(name("none"), binary("\0\0"s)), {{name("ts"), large}});
    CHECK(BasicProperties::decode(message_of_term(term, v4_2).properties).timestamp ==
          std::uint64_t{1} << 62U);
}

TEST_CASE("a dead letter gets x-death from its annotations and keeps its stored form") {
    const auto message = message_of_term(dead_sample() + "more", v4_2);
    CHECK(headers_of(message) ==
          Rows{{"a", text("1")},
               {"x-death", deaths_field({{"q", "expired", "first", {"k"}, 3, 5000, 7}})},
               {"x-first-death-queue", text("q")}});
    CHECK_FALSE(BasicProperties::decode(message.properties).expiration);
    REQUIRE(message.stored);
    CHECK(message.stored->bytes == dead_sample());
    CHECK(form_name(*message.stored) == "mc_amqpl");
}

TEST_CASE("an AMQP 1.0 container is converted, also with values that RabbitMQ cannot convert") {
    const auto message = message_of_term(amqp_sample(), v4_2);
    const auto properties = BasicProperties::decode(message.properties);
    CHECK(message.body == "body");
    CHECK(properties.message_id == uuid_urn);
    CHECK(properties.reply_to == "a/b");
    CHECK(properties.priority == 5);
    CHECK(properties.timestamp == 1'700'000'000U);
    CHECK(headers_of(message) == Rows{{"array", sized_field('A', "B\1B\2")},
                                      {"id", text(uuid_urn)},
                                      {"small", "I\xff\xff\xff\xff"},
                                      {"x-opt", "u\0\x09"s}});
    CHECK(message.stored);
    CHECK(BasicProperties::decode(message_of_term(amqp_sample(), v4_0).properties).reply_to ==
          "/queues/a%2Fb");
}

TEST_CASE("an MQTT container is converted") {
    const auto message = message_of_term(mqtt_sample(), v3_13);
    CHECK(message.body == "body");
    CHECK(BasicProperties::decode(message.properties).delivery_mode == 1);
    CHECK(headers_of(message) == Rows{{"k", text("v")},
                                      {"x-correlation-id", text("\xff")},
                                      {"x-reply-to-topic", text("a.b")}});
    CHECK(message.stored);
}

TEST_CASE("a stream record is converted by the rules of its broker") {
    const auto old = message_of_record(legacy_record(), "events", v3_10);
    CHECK(old.exchange == "orders");
    CHECK(old.routing_key == "key");
    CHECK(old.properties == "\x10\x20\2\5order");
    CHECK_FALSE(old.stored);
    CHECK(message_of_record(bare_message(), "events", v3_10).stored);

    const auto upgraded = message_of_record(legacy_record(), "events", v4_2);
    CHECK(headers_of(upgraded) == Rows{{"x-basic-type", text("order")}});
    CHECK(upgraded.stored);
}

TEST_CASE("a body that is no data section stays encoded") {
    const auto record = "\0\x53\x77"s + utf8("value");
    const auto message = message_of_record(record, "events", v4_2);
    CHECK(message.routing_key == "events");
    CHECK(message.body == record);
    CHECK(BasicProperties::decode(message.properties).type == "amqp-1.0");
}

TEST_CASE("a record that is no AMQP 1.0 message becomes the body") {
    for (const auto& record : {""s, "plain"s, data_section.substr(0, 6)}) {
        const auto message = message_of_record(record, "events", v4_2);
        CHECK(message.body == record);
        CHECK_FALSE(message.stored);
    }
}

TEST_CASE("deep nesting and huge arrays of empty elements are bounded") {
    const auto compound = [](char code, char count, const std::string& items) {
        return sized_field(code, std::string{0, 0, 0, count} + items);
    };
    auto deep = null_value;
    for (int level = 0; level < 5000; ++level) {
        deep = compound('\xd0', 1, deep);
    }
    const auto huge = sized_field('\xf0', "\xff\xff\xff\xff\x40");
    const auto message = message_of_record(
        "\0\x53\x74"s + compound('\xd1', 4, utf8("deep") + deep + utf8("huge") + huge) +
            data_section,
        "events", v4_2);
    CHECK(message.body == "body");
    CHECK(headers_of(message).size() == 1);
    CHECK(message.properties.size() < 1000);
}

TEST_CASE("an unknown stored form is refused") {
    CHECK_THROWS_AS(message_of_term(container("mc_other", list({})), v4_2), Error);
    CHECK_THROWS_AS(message_of_term(encoded(whole(1)), v4_2), Error);
}

TEST_CASE("a damaged term throws nothing but Error, and a damaged record nothing") {
    std::mt19937 random(1);
    const auto damaged = [&](std::string bytes) {
        for (auto changes = 1 + random() % 3; changes > 0; --changes) {
            bytes[random() % bytes.size()] = static_cast<char>(random());
        }
        return bytes;
    };
    const std::vector terms{basic_sample(), dead_sample(), amqp_sample(), mqtt_sample()};
    const std::vector records{legacy_record(), bare_message()};
    unsigned refused = 0;
    constexpr unsigned rounds = 8000;
    for (unsigned round = 0; round < rounds; ++round) {
        const auto version = random() % 2 == 0 ? v3_10 : v4_2;
        const auto record = damaged(records[round % records.size()]);
        BasicProperties::decode(message_of_record(record, "events", version).properties);
        try {
            message_of_term(damaged(terms[round % terms.size()]), version);
        } catch (const Error&) {
            ++refused;
        }
    }
    CHECK(refused > 0);
    CHECK(refused < rounds);
}

}  // namespace stored_form_cases
