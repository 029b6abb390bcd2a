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
    // Returns nothing for invalid JSON, for more than 64 levels of nesting, and as soon as it has
    // read more than 500,000 values plus one for every 8 bytes. Only lists of packs and extents get
    // that long in a repository, and they have at least 10 bytes for each value.
    static std::optional<JsonValue> parse(std::string_view line);
    // The same, but the members appear empty except for their source(), so they may be of any
    // width.
    static std::optional<JsonValue> parse_shallow(std::string_view line);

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
