// The formats that `import` reads.
#include "sidecar/transfer/messages/message_input.hpp"

#include "sidecar/base/unicode.hpp"
#include "sidecar/transfer/messages/properties_json.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/transfer/split_json.hpp"

#include <catch2/catch.hpp>

#include <fstream>
#include <random>

namespace message_input_cases {

namespace {

using namespace std::string_literals;
using namespace hot_backup;
using Catch::Contains;
using Texts = std::vector<std::string>;

struct Read {
    std::vector<Message> messages;
    Texts bodies;
    Texts places;
    std::string error;
};

Read read_all(MessageInput& input) {
    Read read;
    try {
        while (input.advance()) {
            if (auto message = input.read("queue", nullptr)) {
                read.bodies.push_back(message->body);
                read.places.push_back(input.place(read.bodies.size()));
                read.messages.push_back(std::move(*message));
            }
        }
    } catch (const Error& error) {
        CHECK_FALSE(error.hint().empty());
        read.error = input.place(read.bodies.size() + 1) + ": " + error.what();
    }
    return read;
}

Read read_json(const std::string& text) {
    return read_all(*open_json_input(split_json::in_blocks(text, 3), std::nullopt));
}

Message only_message(const std::string& text) {
    const auto read = read_json(text);
    REQUIRE(read.error == "");
    REQUIRE(read.messages.size() == 1);
    return read.messages.front();
}

std::string properties_text(const Message& message) {
    return to_line(properties_json(message.properties));
}

TEST_CASE("lines, arrays and pretty-printed objects are read") {
    const Texts bodies{"a", "}\"]\\"};
    const std::string first = R"({"body":"a"})";
    const std::string second = R"({"body":"}\"]\\"})";
    const auto lines = read_json("\xEF\xBB\xBF" + first + "\r\n\n" + second);
    CHECK(lines.bodies == bodies);
    CHECK(lines.places == Texts{"line 1", "line 3"});
    const auto array = read_json("[" + first + ",\n" + second + "]\n");
    CHECK(array.bodies == bodies);
    CHECK(array.places == Texts{"message 1 (line 1)", "message 2 (line 2)"});
    const auto pretty = read_json("{\n  \"body\": \"a\"\n}\n" + OrderedJson::parse(second).dump(2));
    CHECK(pretty.bodies == bodies);
    CHECK(pretty.places == Texts{"message 1 (line 1)", "message 2 (line 4)"});
    CHECK(read_json(first + second).places == Texts{"line 1", "message 2 (line 1)"});
    CHECK(read_json("[" + first + "][]\n[" + second + "]").bodies == bodies);
    for (const char* empty : {"", " \n", "[ ]"}) {
        CHECK(read_json(empty).error == "");
        CHECK(read_json(empty).bodies.empty());
    }
}

TEST_CASE("input is read in UTF-16, and from concatenated files") {
    const std::string line = "{\"body\":\"é\xF0\x9F\x90\x87\"}\r\n";
    const std::string marked = std::string(utf8_byte_order_mark) + line;
    for (const auto& file : {marked, to_utf16_file(line)}) {
        CHECK(read_json(file + file).bodies == Texts(2, "é\xF0\x9F\x90\x87"));
        CHECK(split_json::is_consistent(file + file + '\xD8', 1));
    }
}

std::string repeated(const std::string& item, std::size_t count) {
    std::string text = item;
    for (; count > 1; --count) {
        text += ',' + item;
    }
    return text;
}

TEST_CASE("wide properties are rejected before the parser reaches their end") {
    constexpr PropertyLimit limit{131'072};
    // A syntax error follows, which must not be reached.
    for (const char* item : {"[]", "{}", "0"}) {
        const std::string wide = R"({"a":[)" + repeated(item, 300'000) + ",?";
        CHECK_THROWS_WITH(read_message(R"({"payload":"x","properties":{"headers":)" + wide, "q",
                                       nullptr, nullptr, limit),
                          Contains("frame_max of 131072"));
        CHECK_THROWS_WITH(read_rabtap_files(R"({"Headers":)" + wide, "", "q", limit),
                          Contains("frame_max"));
        CHECK_THROWS_WITH(read_dumped_message("", R"({"headers":)" + wide, "q", limit),
                          Contains("frame_max"));
    }
    const std::string fields = "{" + repeated(R"("$a":0)", 300'000) + ",?";
    CHECK_THROWS_WITH(parse_message(fields, limit), Contains("frame_max"));
    CHECK_THROWS_WITH(parse_message(fields, {.omits_all = true}), Contains("too many fields"));
}

TEST_CASE("other wide fields take no room in the tree") {
    const std::string wide = "[" + repeated("[0]", 600'000) + "]";
    const std::string body = R"({"$values":)" + wide + R"(,"$type":"list"})";
    const std::string line = R"({"properties":{"headers":{"a":1}},"body":)" + body + "}";
    CHECK(read_message(line, "q", nullptr, nullptr, {4096})->body == body);
    CHECK(to_line(parse_message(line, {.omits_all = true})) ==
          R"({"properties":{},"body":{"$values":[],"$type":"list"}})");
    const std::string unknown = R"({"body":"","items":)" + wide + "}";
    CHECK(parse_message(unknown, {}).at("items").size() == 16);
    CHECK_THROWS_WITH(read_message(unknown, "q", nullptr), Contains(R"(unknown field "items")"));
}

TEST_CASE("the widest headers that fit a frame are imported as they were exported") {
    constexpr std::size_t count = 20'000;
    for (const std::string& headers :
         {R"({"a":[)" + repeated("null", count) + "]}",
          R"({"a":[)" + repeated(R"({"$int8":1})", count) + "]}",
          R"({"a":[)" + repeated(R"({"":null})", count) + "]}",
          R"({"$table":[)" + repeated(R"(["",null])", count) + "]}",
          R"({"$table":[)" + repeated(R"([{"$base64":"/w=="},null])", count) + "]}"}) {
        const Message message{"", "q", properties_bytes({{"headers", OrderedJson::parse(headers)}}),
                              ""};
        const auto read = read_message(message_line(1, message, nullptr), "q", nullptr, nullptr,
                                       {message.properties.size()});
        CHECK(read->properties == message.properties);
    }
}

TEST_CASE("input that is cut off anywhere is an error") {
    const std::string text = R"([{"body":"a\\"}, {"body":{"b":[1]}} ])";
    for (std::size_t size = 1; size < text.size(); ++size) {
        CAPTURE(size);
        CHECK_THAT(read_json(text.substr(0, size)).error, Contains("the input ends inside"));
    }
}

TEST_CASE("malformed input is reported at its place") {
    const std::string good = "{\"body\":\"a\"}\n";
    const auto error_of = [](const std::string& text) { return read_json(text).error; };
    CHECK(error_of(good + "hello") == "line 2: expected a JSON object");
    CHECK(error_of("[1]") == "message 1 (line 1): expected a JSON object");
    CHECK(error_of("[" + good + ",]") == "message 2 (line 2): expected a JSON object");
    CHECK_THAT(error_of("[" + good + good + "]"), Contains("expected a comma"));
    CHECK_THAT(error_of(good + "{\"body\":\"a\"\n" + good),
               Contains("(line 2): invalid JSON: a closing brace"));
    CHECK_THAT(error_of(good + "{\"body\":\"a\n" + good),
               Contains("line 2: invalid JSON: a string"));
    CHECK_THAT(error_of("{\"body\":a}"), Contains("invalid JSON at byte 9"));
    CHECK_THAT(error_of(to_utf16_file(good) + "x"), Contains("line 2: the input is not UTF-8"));
    CHECK_THAT(error_of(to_utf16_file(good).substr(2)), Contains("not UTF-8"));
    CHECK(error_of("{\"body\":\"\xFC\"}") ==
          "line 1: invalid JSON: byte 10 of the object is not UTF-8");
    CHECK_THAT(error_of(R"({"error":"not_found","reason":"no queue"})"), Contains("no queue"));
}

TEST_CASE("an endless array is read one object at a time") {
    std::size_t blocks = 0;
    JsonSplitter splitter([&] { return std::string_view(blocks++ == 0 ? "[{}" : ",{}"); }, 2);
    for (std::size_t count = 1; count < 1000; ++count) {
        REQUIRE(splitter.next() == "{}");
        REQUIRE(blocks == count);
    }
    JsonSplitter endless([] { return std::string_view("{\"a\":"); }, 1000);
    CHECK_THROWS_WITH(endless.next(), Contains("larger than any message"));
}

TEST_CASE("a JSON body keeps its numbers and strings as written") {
    CHECK(
        only_message(R"({"body": { "id": 123456789012345678901234, "a \" b": [1.10, "\\", " "] }})")
            .body == R"({"id":123456789012345678901234,"a \" b":[1.10,"\\"," "]})");
    CHECK(only_message(R"({"body":[]})").body == "[]");
    CHECK(only_message(R"({"payload":{"id":1}})").body == R"({"id":1})");
    CHECK_THAT(read_json(R"({"body":{"$base46":"AA=="}})").error, Contains("invalid \"body\""));
}

TEST_CASE("null is absent, and an expiration may be a number") {
    const auto message = only_message(R"({"body":"","exchange":null,"routing_key":null,
        "properties":{"correlation_id":null,"headers":null,"expiration":60000}})");
    CHECK(message.routing_key == "queue");
    CHECK(properties_text(message) == R"({"expiration":"60000"})");
    CHECK_FALSE(is_persistent(message.properties));
    CHECK(is_persistent(only_message(R"({"body":"","properties":null})").properties));
    for (const std::string value : {"-1", "1.5", "true"}) {
        CHECK_THAT(read_json(R"({"body":"","properties":{"expiration":)" + value + "}}").error,
                   Contains("invalid \"expiration\"") && Contains("got " + value));
    }
}

TEST_CASE("only delivery mode 2 is persistent") {
    for (const int mode : {1, 2}) {
        const OrderedJson properties{{"content_type", "a"},
                                     {"content_encoding", "b"},
                                     {"headers", {{"c", 2}}},
                                     {"delivery_mode", mode}};
        CHECK(is_persistent(properties_bytes(properties)) == (mode == 2));
    }
    CHECK_FALSE(is_persistent(properties_bytes({{"priority", 2}})));
}

TEST_CASE("messages of the management API are read") {
    const auto read = read_json(R"json([
        {"payload_bytes":3,"redelivered":true,"exchange":"shop","routing_key":"k","message_count":1,
         "properties":[],"payload":"é!","payload_encoding":"string"},
        {"payload_bytes":4,"payload":"AP8B\nAg==","payload_encoding":"base64",
         "properties":{"delivery_mode":2,"headers":{"raw":"Not UTF-8, base64 is: /w==",
            "nested":{"$ref":1},"x-death":[{"count":1,"time":1795332761}]}}},
        {"payload":"","properties":{"headers":[]}}])json");
    REQUIRE(read.error == "");
    REQUIRE(read.bodies == Texts{"é!", "\0\xFF\1\2"s, ""});
    CHECK(read.messages[0].exchange == "shop");
    CHECK(read.messages[0].routing_key == "k");
    CHECK(properties_text(read.messages[0]) == "{}");
    CHECK(properties_text(read.messages[1]) ==
          R"({"headers":{"raw":{"$base64":"/w=="},"nested":{"$table":[["$ref",1]]},)"
          R"("x-death":[{"count":{"$int64":1},"time":{"$timestamp":1795332761}}]},)"
          R"("delivery_mode":2})");
    CHECK(properties_text(read.messages[2]) == R"({"headers":{}})");
}

TEST_CASE("a truncated or malformed payload is rejected") {
    const auto error_of = [](const std::string& text) { return read_json(text).error; };
    CHECK(error_of(R"({"payload":"ab","payload_bytes":3})") ==
          R"(line 1: the payload is truncated: it has 2 bytes, but "payload_bytes" is 3)");
    CHECK_THAT(error_of(R"({"payload":"AP8B","payload_encoding":"base64","payload_bytes":4})"),
               Contains("truncated"));
    CHECK_THAT(error_of(R"({"payload":"ab","payload_bytes":1})"), Contains("has 2 bytes"));
    CHECK_THAT(error_of(R"({"payload":"a","payload_encoding":"base64"})"), Contains("not valid"));
    CHECK_THAT(error_of(R"({"payload":"a","payload_encoding":"hex"})"), Contains("got \"hex\""));
    CHECK_THAT(error_of(R"({"payload_bytes":1})"), Contains("missing field \"payload\""));
    CHECK_THAT(error_of(R"({"payload":"a","headers":{}})"), Contains("unknown field \"headers\""));
    CHECK_THAT(error_of(R"({"payload":"a","body":"b"})"), Contains("unknown field \"payload\""));
}

struct Dump {
    harness::TempDir directory;

    void write(const std::string& name, const std::string& content) const {
        std::ofstream(directory.path() / name) << content;
    }
    void describe(const std::string& name, const std::string& json) const {
        write(name + "-headers+properties.json", json);
    }
    Read read() const { return read_all(*open_dump_directory(directory.path())); }
};

TEST_CASE("bodies of rabbitmq-dump-queue are read in numerical order") {
    const Dump dump;
    dump.write("other", "");
    CHECK_THROWS_WITH(dump.read(), Contains("has no files of rabbitmq-dump-queue"));
    dump.write("msg-10000", "last");
    dump.write("msg-9999", "\0\xFF"s);
    dump.write("msg-0000", "");
    const auto read = dump.read();
    REQUIRE(read.bodies == Texts{"", "\0\xFF"s, "last"});
    CHECK(read.places.back() == "msg-10000");
    CHECK(is_persistent(read.messages[0].properties));
    dump.write("msg-0001.gz", "");
    CHECK_THROWS_WITH(dump.read(), Contains("unexpected file msg-0001.gz"));
}

TEST_CASE("headers and properties of rabbitmq-dump-queue are read") {
    const Dump dump;
    dump.write("msg-0000", "a");
    dump.describe(
        "msg-0000",
        to_utf16_file(R"({"headers":null,"properties":{"delivery_mode":0,"priority":0}})"));
    dump.write("msg-0001", "b");
    CHECK_THROWS_WITH(dump.read(), Contains("no file msg-0001-headers+properties.json"));
    dump.describe("msg-0001", R"({"headers":{"x-death":[{"count":2,"time":"2026-11-22T07:32:41Z"}]},
        "properties":{"delivery_mode":2,"exchange":"shop","priority":5,
                      "timestamp":"2026-11-22 08:32:41 +0100 CET"}})");
    dump.describe("msg-0002", R"({"properties":{"timestamp":"58861-10-30 08:43:20 +0000 UTC"}})");
    CHECK_THROWS_WITH(dump.read(), Catch::EndsWith("has no file msg-0002"));
    dump.write("msg-0002", "c");
    const auto read = dump.read();
    REQUIRE(read.error == "");
    CHECK(properties_text(read.messages.at(0)) == "{}");
    CHECK(read.messages.at(1).exchange == "shop");
    CHECK(read.messages.at(1).routing_key.empty());
    CHECK(properties_text(read.messages.at(1)) ==
          R"({"headers":{"x-death":[{"count":{"$int64":2},"time":{"$timestamp":1795332761}}]},)"
          R"("delivery_mode":2,"priority":5,"timestamp":1795332761})");
    CHECK(properties_text(read.messages.at(2)) == R"({"timestamp":1795332761000})");
    dump.describe("msg-0002", R"({"properties":{},"extra":1})");
    CHECK(dump.read().error == "msg-0002: unknown field \"extra\"");
}

TEST_CASE("mutated input gives messages or an error, however it is divided into blocks") {
    const std::string original =
        R"([{"payload":"AP8B","payload_encoding":"base64","payload_bytes":3,"properties":)"
        R"({"headers":{"x-death":[{"count":1,"time":"2026-11-22T07:32:41Z"}],"a":{"$b":[]}}}},)"
        "\n"
        R"({"body":{"a":["\\\"",1]},"properties":{"expiration":5}},)"
        R"({"headers":{"x-death":[1]},"properties":{"timestamp":"2026-11-22 08:32:41 +0100 CET"}}])";
    const Texts snippets{"{",  "}",    "[",  "]",  "\"", "\\", ":",     ",",
                         "\n", "null", "{}", "[]", "",   "9",  "1e999", "\xEF\xBB\xBF"};
    for (unsigned seed = 0; seed < 3000; ++seed) {
        std::mt19937 random(seed);
        auto text = original;
        for (auto left = random() % 4; left > 0; --left) {
            const auto at = random() % text.size();
            const auto length = random() % 4;
            text.replace(at, length, snippets[random() % snippets.size()]);
        }
        CAPTURE(seed, text);
        REQUIRE(split_json::is_consistent(text, 1 + random() % 9));
    }
}

}  // namespace

TEST_CASE("null headers of the management API become null again") {
    InputChanges changes;
    const auto message =
        read_message(
            R"({"payload":"undefined","properties":{"type":"undefined","headers":{"eta":"undefined","limit":["undefined",1]}}})",
            "queue", nullptr, &changes)
            .value();
    CHECK(properties_text(message) ==
          R"({"headers":{"eta":null,"limit":[null,1]},"type":"undefined"})");
    CHECK(changes.nulls == 2);
}

TEST_CASE("rabtap's messages are read from JSON and from its directories") {
    const auto saved = [](const std::string& body,
                          const std::string& time = "0001-01-01T00:00:00Z") {
        return R"({"Headers":{"a":"undefined"},"ContentType":"","DeliveryMode":0,"Priority":0,"MessageID":"m","DeliveryTag":1,)"
               R"("Redelivered":false,"Exchange":"x","RoutingKey":"","XRabtapReceivedTimestamp":"2026-01-01T00:00:00.5Z","Timestamp":")" +
               time + R"(","Body":")" + body + "\"}";
    };
    const auto message = only_message(saved("b25l"));
    CHECK(message.exchange + '|' + message.routing_key + '|' + message.body == "x||one");
    CHECK(properties_text(message) ==
          R"({"headers":{"a":"undefined"},"delivery_mode":2,"message_id":"m"})");
    CHECK_THAT(properties_text(only_message(saved("", "1970-01-01T01:01:00+01:00"))),
               Contains(R"("timestamp":60)"));
    CHECK_THAT(read_json(saved("?")).error, Contains("base64"));
    CHECK_THAT(read_json(R"({"Body":"","RoutingKey":"","Typo":1})").error, Contains("Typo"));

    const harness::TempDir directory;
    std::ofstream(directory / "rabtap-12.json") << saved("dHdv");
    std::ofstream(directory / "rabtap-11.json") << saved("b25l");
    CHECK(read_all(*open_dump_directory(directory.path())).bodies == Texts{"one", "two"});
    std::ofstream(directory / "rabtap-11.dat") << "raw";
    const auto incomplete = read_all(*open_dump_directory(directory.path()));
    CHECK(incomplete.bodies == Texts{"raw"});
    CHECK_THAT(incomplete.error, Contains("rabtap-12.dat"));
}

}  // namespace message_input_cases
