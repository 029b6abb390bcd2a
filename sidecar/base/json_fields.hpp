// JSON fields: strict access to the members of a JSON object read from a repository.
#pragma once

#include "sidecar/base/checksum.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/base/json_value.hpp"
#include "sidecar/base/timestamp.hpp"

#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// A member is missing or is not what it must be. It does not know its file: who reads the file
// turns it into an Error.
class BadField : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

// Every getter throws BadField.
class Fields {
public:
    explicit Fields(JsonValue object);

    bool has(const char* key) const { return object_.member(key).has_value(); }
    bool is_null(const char* key) const { return member(key).source() == "null"; }
    std::string text(const char* key) const { return std::string(view(key)); }
    // From 0 to `max`.
    std::uint64_t number(const char* key, std::uint64_t max = INT64_MAX) const;
    // Below zero, too.
    std::int64_t offset(const char* key) const;
    bool boolean(const char* key) const;
    Timestamp time(const char* key) const;
    Digest digest(const char* key) const;
    std::vector<JsonValue> array(const char* key) const;
    Fields object(const char* key) const;
    // All of it, for passing it on.
    Json json() const;

private:
    JsonValue member(const char* key) const;
    std::string_view view(const char* key) const;

    JsonValue object_;
};

// The JSON object in `line`. Throws BadField.
Fields parse_object(std::string_view line);

}  // namespace hot_backup
