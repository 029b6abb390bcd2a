#include "sidecar/base/byte_scan.hpp"

#include <array>
#include <cstdint>
#include <cstring>

namespace hot_backup {
namespace {

// The compiler maps this to SSE2 or NEON.
using ByteVector = signed char __attribute__((vector_size(16)));
constexpr std::size_t vector_bytes = sizeof(ByteVector);

ByteVector load_vector(const char* bytes) {
    ByteVector vector{};
    std::memcpy(&vector, bytes, vector_bytes);
    return vector;
}

bool any_lane(ByteVector lanes) {
    std::array<std::uint64_t, 2> halves{};
    std::memcpy(halves.data(), &lanes, vector_bytes);
    return (halves[0] | halves[1]) != 0;
}

std::size_t prefix_in_range(std::string_view bytes, signed char low, signed char high) {
    std::size_t at = 0;
    for (; at + vector_bytes <= bytes.size(); at += vector_bytes) {
        if (const auto vector = load_vector(&bytes[at]);
            any_lane((vector < low) | (vector > high))) {
            break;
        }
    }
    while (at < bytes.size() && bytes[at] >= low && bytes[at] <= high) {
        ++at;
    }
    return at;
}

struct JsonByte {
    std::array<char, 7> text;
    std::uint8_t size;
};

constexpr auto json_bytes = [] {
    constexpr std::string_view digits = "0123456789abcdef";
    constexpr std::string_view escaped = "\"\\\b\f\n\r\t";
    constexpr std::string_view letters = "\"\\bfnrt";
    std::array<JsonByte, 256> table{};
    for (std::size_t byte = 0; byte < table.size(); ++byte) {
        table[byte] = byte < ' '
                          ? JsonByte{{'\\', 'u', '0', '0', digits[byte / 16], digits[byte % 16]}, 6}
                          : JsonByte{{static_cast<char>(byte)}, 1};
    }
    for (std::size_t at = 0; at < escaped.size(); ++at) {
        table[static_cast<unsigned char>(escaped[at])] = {{'\\', letters[at]}, 2};
    }
    return table;
}();

}  // namespace

// Compares only where the first, middle and last byte match. If that is often in vain, memmem()
// takes over, which needs longer to start.
std::size_t find_bytes(std::string_view text, std::string_view wanted) noexcept {
    if (wanted.size() < 2 || text.size() < wanted.size()) {
        return text.find(wanted);
    }
    const auto last = wanted.size() - 1;
    const auto matches = [&](std::size_t start, std::size_t byte) {
        return load_vector(&text[start + byte]) == static_cast<signed char>(wanted[byte]);
    };
    constexpr int max_comparisons = 16;
    int comparisons = 0;
    std::size_t at = 0;
    for (; at + last + vector_bytes <= text.size(); at += vector_bytes) {
        const auto candidates = matches(at, 0) & matches(at, last / 2) & matches(at, last);
        if (!any_lane(candidates)) {
            continue;
        }
        if (++comparisons > max_comparisons) {
            const auto* found = static_cast<const char*>(
                ::memmem(&text[at], text.size() - at, wanted.data(), wanted.size()));
            return found == nullptr ? std::string_view::npos
                                    : static_cast<std::size_t>(found - text.data());
        }
        if (const auto lane = text.substr(at, last + vector_bytes).find(wanted);
            lane != std::string_view::npos) {
            return at + lane;
        }
    }
    return text.find(wanted, at);
}

std::size_t ascii_prefix(std::string_view bytes) noexcept {
    return prefix_in_range(bytes, 0, 0x7F);
}

std::size_t printable_ascii_prefix(std::string_view bytes) noexcept {
    return prefix_in_range(bytes, ' ', '~');
}

// Without a branch for each byte: in a JSON body, quotes are too frequent to predict.
void append_json_string(std::string& out, std::string_view text) {
    constexpr std::size_t step = 256;
    std::array<char, step * sizeof(JsonByte)> buffer{};
    out += '"';
    for (std::size_t at = 0; at < text.size(); at += step) {
        std::size_t size = 0;
        for (const char byte : text.substr(at, step)) {
            const auto& form = json_bytes[static_cast<unsigned char>(byte)];
            std::memcpy(&buffer[size], &form, sizeof form);
            size += form.size;
        }
        out.append(buffer.data(), size);
    }
    out += '"';
}

}  // namespace hot_backup
