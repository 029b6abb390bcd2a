#include "sidecar/transfer/messages/message_json.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/byte_scan.hpp"
#include "sidecar/base/checksum.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/json_value.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"
#include "sidecar/transfer/messages/field_json.hpp"
#include "sidecar/transfer/messages/foreign_properties.hpp"
#include "sidecar/transfer/messages/properties_json.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <vector>

namespace hot_backup {
namespace {

// docs/internals/protocol.md, "Delivering"
constexpr std::size_t longest_body = std::size_t{512} << 20U;
constexpr std::size_t longest_json_text = 2 * longest_body;

// Throws if the program that printed the input has reported its failure there.
void check_not_an_error(const OrderedJson& json) {
    const auto type = json.find("message_type");
    const bool is_ours = type != json.end() && *type == "error";
    if (is_ours || (json.contains("error") && json.contains("reason"))) {
        const auto reason = json.find(is_ours ? "message" : "reason");
        throw Error(ErrorCode::failed,
                    "the export has failed: " +
                        (reason == json.end() ? std::string() : text_of(*reason, longest_body)),
                    "Fix that error first.");
    }
}

void check_fields(const OrderedJson& json, const std::vector<std::string>& expected,
                  const std::vector<std::string>& also_accepted) {
    for (const auto& [key, value] : json.items()) {
        if (!std::ranges::contains(expected, key) && !std::ranges::contains(also_accepted, key)) {
            throw_invalid_message("unknown field " + json_excerpt(key) + "; expected " +
                                  joined(expected, ", "));
        }
    }
}

// The field as it is written in `text`, without white space: parsing would round long numbers.
std::string compact_field(const std::string& text, const char* name) {
    const auto object = JsonValue::parse_shallow(text);
    const auto field = object ? object->member(name) : std::nullopt;
    if (!field) {
        throw_invalid_message("it is nested too deeply: write it as a string");
    }
    std::string compact;
    bool in_string = false;
    bool escaped = false;
    for (const char byte : field->source()) {
        if (in_string || !std::string_view(" \t\r\n").contains(byte)) {
            compact += byte;
        }
        in_string = in_string != (byte == '"' && !escaped);
        escaped = byte == '\\' && !escaped;
    }
    return compact;
}

std::string body_of(const OrderedJson& body, const std::string& text, const BodyDirectory* bodies) {
    const bool is_typed =
        body.is_object() && body.size() == 1 && body.begin().key().starts_with('$');
    if (body.is_structured() && !is_typed) {
        return compact_field(text, "body");
    }
    if (!body.contains("$file")) {
        return text_of(body, longest_body);
    }
    const auto& name = body["$file"];
    if (bodies == nullptr || !name.is_string()) {
        throw_invalid_message("it is in a file: name its directory with --body-dir");
    }
    return bodies->read(name.get<std::string>());
}

std::string within_limit(std::string body) {
    if (body.size() > longest_body) {
        throw_invalid_message("the body is larger than RabbitMQ's limit of 512 MiB");
    }
    return body;
}

// Null counts as absent.
const OrderedJson* find_field(const OrderedJson& json, const char* name) {
    const auto found = json.find(name);
    return found == json.end() || found->is_null() ? nullptr : &*found;
}

// A message without its body.
Message envelope_of(const OrderedJson& json, const std::string& queue) {
    const auto name = [&](const char* field, const std::string& otherwise) {
        const auto* value = find_field(json, field);
        return value == nullptr
                   ? otherwise
                   : in_field(field, [&] { return text_of(*value, longest_short_string); });
    };
    const auto* properties = find_field(json, "properties");
    const std::string persistent("\x10\0\2", 3);
    return {name("exchange", ""), name("routing_key", queue),
            properties == nullptr ? persistent : properties_bytes(*properties), ""};
}

std::string payload_of(const OrderedJson& json, const std::string& text) {
    const auto* payload = find_field(json, "payload");
    if (payload == nullptr) {
        throw_invalid_message("missing field \"payload\"");
    }
    auto body = in_field("payload", [&] {
        return payload->is_structured() ? compact_field(text, "payload")
                                        : text_of(*payload, longest_json_text);
    });
    const auto* encoding = find_field(json, "payload_encoding");
    if (encoding == nullptr || *encoding == "string") {
        return body;
    }
    if (*encoding != "base64") {
        throw_invalid_message(R"("payload_encoding" must be "string" or "base64", got )" +
                              json_excerpt(*encoding));
    }
    std::erase_if(body, [](char byte) { return byte == '\n' || byte == '\r'; });
    auto bytes = from_base64(body);
    if (!bytes) {
        throw_invalid_message("\"payload\" is not valid base64");
    }
    return std::move(*bytes);
}

// The API shortens a payload on request, and then only payload_bytes has its real size.
void check_payload_size(const OrderedJson& expected, std::size_t size) {
    const auto bytes =
        in_field("payload_bytes", [&] { return whole_number_of(expected, longest_json_text); });
    if (bytes != size) {
        throw Error(
            ErrorCode::failed,
            std::string(size < bytes ? "the payload is truncated: it has " : "the payload has ") +
                std::to_string(size) + " bytes, but \"payload_bytes\" is " + std::to_string(bytes),
            "Get the messages again without \"truncate\". If you edited the payload, remove "
            "\"payload_bytes\".");
    }
}

// As the management API's "get messages" and rabbitmqadmin print it.
Message management_message(OrderedJson json, const std::string& text, const std::string& queue,
                           InputChanges* changes) {
    check_fields(json, {"payload", "payload_encoding", "properties", "exchange", "routing_key"},
                 {"payload_bytes", "redelivered", "message_count"});
    if (const auto properties = json.find("properties"); properties != json.end()) {
        const auto nulls =
            properties->contains("headers") ? restore_nulls(properties->at("headers")) : 0;
        if (changes != nullptr) {
            changes->nulls += nulls;
        }
        *properties = from_management_properties(std::move(*properties));
    }
    auto message = envelope_of(json, queue);
    message.body = within_limit(payload_of(json, text));
    if (const auto* size = find_field(json, "payload_bytes")) {
        check_payload_size(*size, message.body.size());
    }
    return message;
}

Message rabtap_message(const OrderedJson& json, const std::string& queue) {
    auto message = envelope_of(from_rabtap_message(json), queue);
    if (const auto* body = find_field(json, "Body")) {
        auto bytes =
            from_base64(in_field("Body", [&] { return text_of(*body, longest_json_text); }));
        if (!bytes) {
            throw_invalid_message("\"Body\" is not valid base64");
        }
        message.body = within_limit(std::move(*bytes));
    }
    return message;
}

const char* message_state_name(MessageState state) {
    constexpr std::array names{"ready", "unacknowledged", "dead_letter", "delayed"};
    return names.at(static_cast<std::size_t>(state));
}

// Covers what a user can edit. The unordered JSON type sorts the keys at every level.
std::string view_checksum(const Message& message) {
    std::string fields;
    append_long_string(fields, message.exchange);
    append_long_string(fields, message.routing_key);
    append_long_string(fields, nlohmann::json(properties_json(message.properties)).dump());
    Checksum sum;
    sum.update(fields);
    sum.update(message.body);
    return sum.digest().hex();
}

// Like text_json().
void append_text_json(std::string& line, std::string_view bytes) {
    if (is_utf8(bytes)) {
        append_json_string(line, bytes);
    } else {
        line.append(R"({"$base64":")").append(to_base64(bytes)).append("\"}");
    }
}

void append_stored_form(std::string& line, const Message& message) {
    const auto& [encoding, bytes] = *message.stored;
    line.append(R"({"encoding":")")
        .append(encoding == StoredForm::Encoding::term ? "term" : "record")
        .append(R"(","data":")");
    const auto at = message.body.empty() ? std::nullopt : find_body(*message.stored, message.body);
    if (at) {
        line.append(to_base64(bytes.substr(0, *at) + bytes.substr(*at + message.body.size())))
            .append(R"(","body_at":)")
            .append(std::to_string(*at));
    } else {
        line.append(to_base64(bytes)).append("\"");
    }
    line.append(R"(,"checksum":")").append(view_checksum(message)).append("\"}");
}

// Returns nothing if `message` was edited after its stored form was printed.
std::optional<StoredForm> stored_form_of(const OrderedJson& json, const Message& message) {
    const auto text = [&](const char* key) -> const std::string& {
        const auto found = json.find(key);
        if (found == json.end() || !found->is_string()) {
            throw_invalid_message(std::string("\"stored\" has no string \"") + key + '"');
        }
        return found->get_ref<const std::string&>();
    };
    if (text("checksum") != view_checksum(message)) {
        return std::nullopt;
    }
    const auto& encoding = text("encoding");
    if (encoding != "term" && encoding != "record") {
        throw_invalid_message(R"(the encoding of "stored" must be "term" or "record")");
    }
    auto bytes = from_base64(text("data"));
    if (!bytes) {
        throw_invalid_message(R"(the data of "stored" is not base64)");
    }
    if (const auto at = json.find("body_at"); at != json.end()) {
        bytes->insert(whole_number_of(*at, bytes->size()), message.body);
    }
    return StoredForm{
        encoding == "term" ? StoredForm::Encoding::term : StoredForm::Encoding::record,
        std::move(*bytes)};
}

}  // namespace

std::string message_line(std::uint64_t number, const Message& message,
                         const BodyDirectory* bodies) {
    constexpr std::size_t usual_overhead = 512;
    const auto name = std::to_string(number);
    std::string line;
    line.reserve(usual_overhead + (bodies == nullptr ? message.size() / 3 * 4 : 0));
    line.append(R"({"number":)").append(name);
    append_text_json(line.append(R"(,"exchange":)"), message.exchange);
    append_text_json(line.append(R"(,"routing_key":)"), message.routing_key);
    line.append(R"(,"properties":)").append(to_line(properties_json(message.properties)));
    line.append(R"(,"body":)");
    if (bodies == nullptr) {
        append_text_json(line, message.body);
    } else {
        bodies->write(name, message.body);
        line.append(R"({"$file":")").append(name).append("\"}");
    }
    if (message.state != MessageState::ready) {
        append_json_string(line.append(R"(,"state":)"), message_state_name(message.state));
    }
    if (message.received) {
        line.append(R"(,"received":)").append(std::to_string(*message.received));
    }
    if (message.stored) {
        append_stored_form(line.append(R"(,"stored":)"), message);
    }
    line += '}';
    return line;
}

std::optional<Message> read_message(const std::string& text, const std::string& queue,
                                    const BodyDirectory* bodies, InputChanges* changes,
                                    PropertyLimit limit) {
    auto json = parse_message(text, limit);
    check_not_an_error(json);
    if (const auto type = json.find("message_type"); type != json.end() && *type != "message") {
        return std::nullopt;
    }
    if (!json.contains("body") && (json.contains("payload") || json.contains("payload_bytes"))) {
        return management_message(std::move(json), text, queue, changes);
    }
    if (!json.contains("body") && json.contains("Body") && json.contains("RoutingKey")) {
        return rabtap_message(json, queue);
    }
    check_fields(json, {"body", "properties", "exchange", "routing_key"},
                 {"number", "message_type", "state", "received", "stored"});
    if (!json.contains("body")) {
        throw_invalid_message("missing field \"body\"");
    }
    auto message = envelope_of(json, queue);
    message.body =
        in_field("body", [&] { return within_limit(body_of(json["body"], text, bodies)); });
    if (const auto* received = find_field(json, "received")) {
        message.received = in_field(
            "received", [&] { return whole_number_of(*received, std::uint64_t{1} << 53U); });
    }
    if (const auto stored = json.find("stored"); stored != json.end()) {
        message.stored = stored_form_of(*stored, message);
        if (!message.stored && changes != nullptr) {
            ++changes->edited;
        }
    }
    return message;
}

Message read_dumped_message(std::string body, const std::optional<std::string>& metadata,
                            const std::string& queue, PropertyLimit limit) {
    auto message = envelope_of(
        metadata ? from_dump_metadata(parse_message(*metadata, limit)) : OrderedJson::object(),
        queue);
    message.body = within_limit(std::move(body));
    return message;
}

Message read_rabtap_files(const std::string& metadata, std::optional<std::string> body,
                          const std::string& queue, PropertyLimit limit) {
    auto message = rabtap_message(parse_message(metadata, limit), queue);
    if (body) {
        message.body = within_limit(std::move(*body));
    }
    return message;
}

}  // namespace hot_backup
