// Messages as lines of JSON, and exactly back.
#include "sidecar/transfer/messages/message_json.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

#include <array>
#include <limits>
#include <random>

namespace message_json_cases {

namespace {

using namespace std::string_literals;
using hot_backup::append_big_endian;
using hot_backup::append_long_string;
using hot_backup::Error;
using hot_backup::Message;
using hot_backup::OrderedJson;
using hot_backup::to_line;

#ifdef __OPTIMIZE__
constexpr unsigned rounds = 20'000;
#else
constexpr unsigned rounds = 3'000;
#endif

std::string row(const std::string& name, const std::string& value) {
    return static_cast<char>(name.size()) + name + value;
}

std::string number(char type, std::uint64_t value, unsigned bytes) {
    std::string out(1, type);
    append_big_endian(out, value, bytes);
    return out;
}

std::string sized(char type, const std::string& content) {
    std::string out(1, type);
    append_long_string(out, content);
    return out;
}

// Properties that have nothing but headers.
std::string with_headers(const std::string& rows) {
    std::string out = "\x20\0"s;
    append_long_string(out, rows);
    return out;
}

std::string line_of(const Message& message) {
    auto line = hot_backup::message_line(1, message, nullptr);
    REQUIRE(line == to_line(OrderedJson::parse(line)));
    return line;
}

Message back(const std::string& line) {
    auto message = hot_backup::read_message(line, "queue", nullptr);
    REQUIRE(message);
    return std::move(*message);
}

OrderedJson header_json(const std::string& value) {
    const Message message{"", "", with_headers(row("h", value)), ""};
    CHECK(back(line_of(message)).properties == message.properties);
    return OrderedJson::parse(line_of(message))["properties"]["headers"]["h"];
}

std::string json_of(const std::string& value) {
    return to_line(header_json(value));
}

void check_refused(const std::string& line, const std::string& reason) {
    CAPTURE(line);
    CHECK_THROWS_WITH(hot_backup::read_message(line, "queue", nullptr), Catch::Contains(reason));
}

TEST_CASE("every type of header has a notation, and comes back as it was") {
    CHECK(json_of("V") == "null");
    CHECK(json_of("t\1") == "true");
    CHECK(json_of(number('b', 0xF8, 1)) == R"({"$int8":-8})");
    CHECK(json_of(number('B', 208, 1)) == R"({"$uint8":208})");
    CHECK(json_of(number('s', 0xFFFF, 2)) == R"({"$int16":-1})");
    CHECK(json_of(number('u', 61600, 2)) == R"({"$uint16":61600})");
    CHECK(json_of(number('I', 0xFFFFFFFF, 4)) == "-1");
    CHECK(json_of(number('i', 3200000000U, 4)) == R"({"$uint32":3200000000})");
    CHECK(json_of(number('l', 3, 8)) == R"({"$int64":3})");
    CHECK(json_of(number('l', 64000000000, 8)) == "64000000000");
    CHECK(json_of(number('l', std::uint64_t{1} << 63U, 8)) ==
          R"({"$int64":"-9223372036854775808"})");
    CHECK(json_of(number('f', 0x3FC00000, 4)) == R"({"$float":1.5})");
    CHECK(json_of(number('d', 0xC002000000000000, 8)) == "-2.25");
    CHECK(json_of(number('d', 0x4008000000000000, 8)) == R"({"$double":3.0})");
    CHECK(json_of("D\2"s + number('\0', 12345, 4).substr(1)) == R"({"$decimal":"123.45"})");
    CHECK(json_of("D\3"s + number('\0', 5, 4).substr(1)) == R"({"$decimal":"0.005"})");
    CHECK(json_of(number('T', 1795332761, 8)) == R"({"$timestamp":1795332761})");
    CHECK(json_of(sized('S', "grüße")) == R"("grüße")");
    CHECK(json_of(sized('S', "\xFF")) == R"({"$base64":"/w=="})");
    CHECK(json_of(sized('x', "\0\xFF\1"s)) == R"({"$binary":"AP8B"})");
    CHECK(json_of(sized('A', "V" + sized('S', "a"))) == R"([null,"a"])");
    CHECK(json_of(sized('F', row("x", "t\0"s))) == R"({"x":false})");
}

TEST_CASE("a table that no object can be is a list of pairs") {
    CHECK(json_of(sized('F', row("a", "V") + row("a", "t\1"))) ==
          R"({"$table":[["a",null],["a",true]]})");
    CHECK(json_of(sized('F', row("$int8", "V"))) == R"({"$table":[["$int8",null]]})");
    CHECK(json_of(sized('F', row("\xFF", "V"))) == R"({"$table":[[{"$base64":"/w=="},null]]})");
    const Message message{"", "", with_headers(row("$int8", "V")), ""};
    CHECK(back(line_of(message)).properties == message.properties);
}

TEST_CASE("numbers that jq would round are texts, and both are read") {
    const auto headers = [](const std::string& value) {
        return back(R"({"body":"","properties":{"headers":{"h":)" + value + "}}}").properties;
    };
    CHECK(headers(R"({"$int64":"7"})") == headers(R"({"$int64":7})"));
    CHECK(headers(R"({"$double":3})") == headers("3.0"));
    CHECK(headers("2147483647") == with_headers(row("h", number('I', 2147483647, 4))));
    CHECK(headers("2147483648") == with_headers(row("h", number('l', 2147483648, 8))));
}

TEST_CASE("what is left out is that of a message to the queue that outlives a restart") {
    const auto message = back(R"({"body":"hello"})");
    CHECK(message.exchange.empty());
    CHECK(message.routing_key == "queue");
    CHECK(message.properties == "\x10\0\2"s);
    CHECK(message.body == "hello");
    CHECK(back(R"({"body":"","properties":{}})").properties == "\0\0"s);
}

TEST_CASE("lines that are no message are skipped, or say what is wrong") {
    CHECK_FALSE(
        hot_backup::read_message(R"({"message_type":"status","phase":"boot"})", "queue", nullptr));
    CHECK(back(R"({"message_type":"message","number":7,"body":"x"})").body == "x");
    check_refused(R"({"message_type":"error","message":"no room"})", "no room");
    check_refused("hello", "invalid JSON");
    check_refused("[1]", "expected a JSON object");
    check_refused("{\"body\":\"\xFF\"}", "invalid JSON");
    check_refused("{}", "missing field \"body\"");
    check_refused(R"({"bodi":"x"})", "unknown field \"bodi\"");
    check_refused(R"({"body":7})",
                  R"(invalid "body": expected a string or {"$base64": "..."}, got 7)");
    check_refused(R"({"body":{"$base64":"abc"}})", "expected a string");
    check_refused(R"({"body":{"$file":"1"}})", "--body-dir");
    check_refused(R"({"body":"","properties":{"contenttype":"x"}})",
                  "unknown property \"contenttype\"");
    check_refused(R"({"body":"","properties":{"priority":256}})", "from 0 to 255");
    check_refused(R"({"body":"","properties":{"headers":{"h":{"$int8":128}}}})", "$int8");
    check_refused(R"({"body":"","properties":{"headers":{"h":{"$int9":1}}}})",
                  "expected a known type");
    check_refused(R"({"body":"","properties":{"headers":{"h":{"$decimal":"1.2.3"}}}})", "$decimal");
    check_refused(R"({"body":"","properties":{"headers":{"h":{"$float":1e300}}}})", "$float");
    check_refused(R"({"body":"","properties":{"headers":[1]}})", "expected an object");
    check_refused(R"({"body":"","routing_key":")" + std::string(256, 'x') + "\"}",
                  "at most 255 bytes");
    check_refused(R"({"body":)" + std::string(100'000, '[') + std::string(100'000, ']') + "}",
                  "nested too deep");
}

TEST_CASE("what RabbitMQ takes from no publisher is refused") {
    check_refused(R"({"body":"","properties":{"delivery_mode":3}})", "delivery_mode");
    check_refused(R"({"body":"","properties":{"expiration":"soon"}})", "expiration");
    check_refused(R"({"body":"","properties":{"expiration":"-1"}})", "expiration");
    check_refused(R"({"body":"","properties":{"headers":{"CC":"a"}}})", "header CC");
    CHECK_NOTHROW(back(R"({"body":"","properties":{"expiration":"1000","headers":{"CC":["a"]}}})"));
}

TEST_CASE("bodies may be files, which lie in one directory") {
    const harness::TempDir directory;
    const hot_backup::BodyDirectory bodies(directory.path() / "bodies");
    bodies.make();
    bodies.make();
    const Message message{"", "", "\0\0"s, "\0\xFF any bytes"s};
    const auto line = hot_backup::message_line(17, message, &bodies);
    CHECK(OrderedJson::parse(line)["body"]["$file"] == "17");
    CHECK(hot_backup::read_message(line, "queue", &bodies)->body == message.body);
    CHECK_THROWS_WITH(bodies.make(), Catch::Contains("is not empty"));
    for (const char* name : {"", ".", "..", "../17", "/etc/hostname", "missing"}) {
        CAPTURE(name);
        CHECK_THROWS_AS(bodies.read(name), Error);
    }
}

// Properties and bodies of any content.
class RandomMessage {
public:
    explicit RandomMessage(unsigned seed) : random_(seed) {}

    Message make() {
        std::uint64_t flags = 0;
        std::string fields;
        for (unsigned place = 0; place < 14; ++place) {
            if (one_in(2)) {
                flags |= 1U << (15U - place);
                fields += field(place);
            }
        }
        std::string properties;
        append_big_endian(properties, flags, 2);
        return {bytes(20), bytes(20), properties + fields, bytes(300)};
    }

    bool one_in(unsigned count) { return random_() % count == 0; }
    std::size_t below(std::size_t size) { return random_() % size; }

private:
    std::string short_string(const std::string& text) {
        return static_cast<char>(text.size()) + text;
    }

    std::string field(unsigned place) {
        switch (place) {
            case 2:
                return sized('F', rows(0)).substr(1);
            case 3:
                return std::string(1, one_in(2) ? '\1' : '\2');
            case 4:
                return std::string(1, static_cast<char>(random_()));
            case 7:
                return short_string(std::to_string(random_()));
            case 9:
                return number('T', any_number(), 8).substr(1);
            default:
                return short_string(bytes(20));
        }
    }

    std::string bytes(std::size_t longest) {
        std::string text(below(longest + 1), '\0');
        const bool is_text = one_in(2);
        for (auto& byte : text) {
            byte = static_cast<char>(is_text ? random_() % 0x80 : random_());
        }
        return text;
    }

    std::uint64_t any_number() {
        const std::uint64_t high = random_();
        return (high << 32U | random_()) >> below(64);
    }

    std::string rows(unsigned depth) {
        std::string all;
        for (auto left = below(5); left > 0; --left) {
            all += short_string(one_in(20) ? "$int8" : bytes(8)) + value(depth);
        }
        return all;
    }

    std::string value(unsigned depth) {
        const auto type = "VtbBsuIilTSxfdDAF"[below(depth < 4 ? 17 : 15)];
        switch (type) {
            case 'V':
                return "V";
            case 't':
                return number('t', random_() % 2, 1);
            case 'b':
            case 'B':
                return number(type, random_(), 1);
            case 's':
            case 'u':
                return number(type, random_(), 2);
            case 'I':
            case 'i':
                return number(type, random_(), 4);
            case 'f':  // no exponent of infinity
                return number(type, random_() & 0xBFFFFFFFU, 4);
            case 'd':
                return number(type, any_number() & 0xBFFFFFFFFFFFFFFFU, 8);
            case 'D':
                return number(type, random_() % 256, 1) + number('\0', random_(), 4).substr(1);
            case 'A': {
                std::string elements;
                for (auto left = below(4); left > 0; --left) {
                    elements += value(depth + 1);
                }
                return sized('A', elements);
            }
            case 'F':
                return sized('F', rows(depth + 1));
            case 'S':
            case 'x':
                return sized(type, bytes(20));
            default:
                return number(type, any_number(), 8);
        }
    }

    std::mt19937 random_;
};

TEST_CASE("whatever a message holds comes back byte by byte") {
    for (unsigned seed = 0; seed < rounds; ++seed) {
        CAPTURE(seed);
        const auto message = RandomMessage(seed).make();
        const auto line = line_of(message);
        CAPTURE(line);
        REQUIRE(line.find('\n') == std::string::npos);
        const auto again = back(line);
        REQUIRE(again.exchange == message.exchange);
        REQUIRE(again.routing_key == message.routing_key);
        REQUIRE(again.properties == message.properties);
        REQUIRE(again.body == message.body);
    }
}

TEST_CASE("whatever a line holds is a message or an error") {
    constexpr std::array snippets{"{",
                                  "}",
                                  "[",
                                  "]",
                                  "\"",
                                  ":",
                                  ",",
                                  "$int64",
                                  "$table",
                                  "$decimal",
                                  "null",
                                  "-",
                                  "1e999",
                                  "\\u0000",
                                  "headers",
                                  "body",
                                  "\\ud800",
                                  "$base64",
                                  "9999999999999999999999"};
    for (unsigned seed = 0; seed < rounds; ++seed) {
        CAPTURE(seed);
        RandomMessage random(seed);
        auto line = line_of(random.make());
        for (auto left = 1 + random.below(4); left > 0; --left) {
            const auto place = random.below(line.size());
            line.replace(place, random.below(6), snippets[random.below(snippets.size())]);
        }
        try {
            // What was understood is said again in the same way.
            if (const auto message = hot_backup::read_message(line, "queue", nullptr)) {
                REQUIRE(back(line_of(*message)).properties == message->properties);
            }
        } catch (const Error& error) {
            REQUIRE_FALSE(std::string(error.what()).empty());
        }
    }
}

}  // namespace

TEST_CASE("the stored form comes back unless the line was edited") {
    using hot_backup::StoredForm;
    const auto bytes = GENERATE("before body after"s, "dy in pieces bo"s);
    Message message{"orders", "key", "\x20\0"s, "body"};
    append_long_string(message.properties, row("z", sized('S', "1")) + row("a", "V"));
    CHECK(OrderedJson::parse(hot_backup::message_line(1, message, nullptr)).size() == 5);
    message.stored = StoredForm{StoredForm::Encoding::record, bytes};
    message.state = hot_backup::MessageState::dead_letter;
    const auto json = OrderedJson::parse(hot_backup::message_line(1, message, nullptr));
    CHECK(json["state"] == "dead_letter");
    CHECK(json["stored"].contains("body_at") == bytes.starts_with("before"));

    hot_backup::InputChanges changes;
    const auto read_with = [&](const char* path, const OrderedJson& value) {
        auto changed = json;
        changed[OrderedJson::json_pointer(path)] = value;
        const auto sorted = nlohmann::json(changed).dump();
        return hot_backup::read_message(sorted, "queue", nullptr, &changes).value();
    };
    const auto same = read_with("/number", 7);
    REQUIRE(same.stored);
    CHECK(same.stored->bytes == bytes);
    CHECK(same.stored->encoding == StoredForm::Encoding::record);
    CHECK(changes.edited == 0);
    for (const char* path : {"/exchange", "/routing_key", "/properties/headers/z", "/body"}) {
        CHECK_FALSE(read_with(path, "edited").stored);
    }
    CHECK(changes.edited == 4);
    CHECK_THROWS_AS(read_with("/stored", 1), Error);
    CHECK_THROWS_AS(read_with("/stored/encoding", "other"), Error);
    CHECK_THROWS_AS(read_with("/stored/data", "?"), Error);
    CHECK_THROWS_AS(read_with("/stored/body_at", 1000), Error);
}

}  // namespace message_json_cases
