// How AMQP 0-9-1 encodes numbers and strings in the properties of a message, both ways.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace hot_backup {

// Error failed: these bytes are no properties of a message.
[[noreturn]] void refuse_properties();

// Walks encoded bytes, which outlive it; beyond their end refuse_properties().
class FieldReader {
public:
    explicit FieldReader(std::string_view bytes) : rest_(bytes) {}

    std::string_view take(std::size_t count);
    std::uint64_t number(std::size_t bytes);
    std::string_view short_string() { return take(number(1)); }
    std::string_view long_string() { return take(number(4)); }

    bool at_end() const noexcept { return rest_.empty(); }
    std::string_view rest() const noexcept { return rest_; }

private:
    std::string_view rest_;
};

// With its length before it, which is a number of four bytes.
void append_long_string(std::string& out, std::string_view bytes);

}  // namespace hot_backup
