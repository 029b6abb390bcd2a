// JSON reader: parses a line in place. A backup reads a line for each file of its parent, and
// `list` several for each backup: building nlohmann's tree for them would take half of their time.
//
// It finds the boundaries of values. nlohmann/json validates and decodes everything except plain
// ASCII and integers.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

namespace hot_backup {

// A JSON value, which keeps its line alive. Getters return nothing for a value of another type.
class JsonValue {
public:
    // Returns nothing for invalid JSON, or for more than 64 levels of nesting.
    static std::optional<JsonValue> parse(std::string_view line);

    // The value's raw JSON text.
    std::string_view source() const;
    bool is_object() const { return source().front() == '{'; }
    bool is_array() const { return source().front() == '['; }

    std::optional<std::string_view> text() const;
    std::optional<std::uint64_t> number() const;
    std::optional<std::int64_t> signed_number() const;
    std::vector<JsonValue> items() const;
    // Looks up an object member. If the key is duplicated, the last one wins.
    std::optional<JsonValue> member(std::string_view key) const;

private:
    class Line;
    JsonValue(std::shared_ptr<const Line> line, std::size_t index)
        : line_(std::move(line)), index_(index) {}

    std::shared_ptr<const Line> line_;
    std::size_t index_;
};

}  // namespace hot_backup
