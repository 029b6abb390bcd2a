#include "sidecar/base/json_fields.hpp"

namespace hot_backup {
namespace {

[[noreturn]] void bad(const char* key, const char* problem) {
    throw BadField(std::string("\"") + key + "\" " + problem);
}

}  // namespace

Fields::Fields(JsonValue object) : object_(std::move(object)) {
    if (!object_.is_object()) {
        throw BadField("expected a JSON object");
    }
}

JsonValue Fields::member(const char* key) const {
    auto found = object_.member(key);
    if (!found) {
        bad(key, "is missing");
    }
    return std::move(*found);
}

std::string_view Fields::view(const char* key) const {
    const auto text = member(key).text();
    if (!text) {
        bad(key, "is not a string");
    }
    return *text;
}

std::uint64_t Fields::number(const char* key, std::uint64_t max) const {
    const auto number = member(key).number();
    if (!number) {
        bad(key, "is not an integer");
    }
    if (*number > max) {
        bad(key, "is too large");
    }
    return *number;
}

std::int64_t Fields::offset(const char* key) const {
    const auto number = member(key).signed_number();
    if (!number) {
        bad(key, member(key).number() ? "is too large" : "is not an integer");
    }
    return *number;
}

bool Fields::boolean(const char* key) const {
    const auto word = member(key).source();
    if (word != "true" && word != "false") {
        bad(key, "is not a boolean");
    }
    return word == "true";
}

Timestamp Fields::time(const char* key) const {
    const auto time = parse_timestamp(view(key));
    if (!time) {
        bad(key, "is not a timestamp");
    }
    return *time;
}

Digest Fields::digest(const char* key) const {
    const auto digest = Digest::from_hex(view(key));
    if (!digest) {
        bad(key, "is not a digest");
    }
    return *digest;
}

std::vector<JsonValue> Fields::array(const char* key) const {
    const JsonValue value = member(key);
    if (!value.is_array()) {
        bad(key, "is not an array");
    }
    return value.items();
}

Fields Fields::object(const char* key) const {
    const JsonValue value = member(key);
    if (!value.is_object()) {
        bad(key, "is not an object");
    }
    return Fields(value);
}

Json Fields::json() const {
    return Json::parse(object_.source());
}

Fields parse_object(std::string_view line) {
    auto value = JsonValue::parse(line);
    if (!value || !value->is_object()) {
        throw BadField("a line is not a JSON object, or has too many values");
    }
    return Fields(std::move(*value));
}

}  // namespace hot_backup
