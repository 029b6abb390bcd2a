// Field bytes: encodes and decodes the numbers and strings in AMQP 0-9-1 message properties.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace hot_backup {

inline constexpr std::size_t longest_short_string = 255;

// Throws Error failed to report malformed message properties.
[[noreturn]] void refuse_properties();

// Reads encoded fields from bytes that must outlive it. Calls refuse_properties() on an overrun.
class FieldReader {
public:
    explicit FieldReader(std::string_view bytes) : rest_(bytes) {}

    std::string_view take(std::size_t count);
    std::uint64_t number(std::size_t bytes);
    std::string_view short_string() { return take(number(1)); }
    std::string_view long_string() { return take(number(4)); }

    // A value of a table or an array, with its type code.
    std::string_view field_value();

    bool at_end() const noexcept { return rest_.empty(); }
    std::string_view rest() const noexcept { return rest_; }

private:
    std::string_view rest_;
};

// Appends `bytes` with a four-byte length prefix.
void append_long_string(std::string& out, std::string_view bytes);

// Values of a table or an array, with their type codes.
std::string number_field(char code, std::uint64_t bits, std::size_t bytes);
std::string sized_field(char code, std::string_view content);

// `name` has at most longest_short_string bytes.
void append_table_row(std::string& table, std::string_view name, std::string_view value);

}  // namespace hot_backup
