#include "sidecar/base/unicode.hpp"

#include "sidecar/base/text.hpp"

#include <utf8proc.h>

#include <cstdint>
#include <cstdlib>
#include <memory>
#include <new>

namespace hot_backup {
namespace {

constexpr std::uint32_t high_surrogates = 0xD800;
constexpr std::uint32_t low_surrogates = 0xDC00;
constexpr std::uint32_t surrogate_bits = 0x3FF;
constexpr std::uint32_t supplementary_planes = 0x10000;

const utf8proc_uint8_t* code_units(std::string_view text) {
    return reinterpret_cast<const utf8proc_uint8_t*>(text.data());
}

}  // namespace

std::optional<std::string> utf16_to_utf8(std::string_view bytes, bool big_endian) {
    const auto next_unit = [&] {
        const std::uint32_t high = static_cast<std::uint8_t>(bytes[big_endian ? 0 : 1]);
        const std::uint32_t low = static_cast<std::uint8_t>(bytes[big_endian ? 1 : 0]);
        bytes.remove_prefix(2);
        return high << 8U | low;
    };
    std::string text;
    while (bytes.size() >= 2) {
        std::uint32_t point = next_unit();
        if ((point & ~surrogate_bits) == high_surrogates) {
            const std::uint32_t second = bytes.size() >= 2 ? next_unit() : 0;
            if ((second & ~surrogate_bits) != low_surrogates) {
                return std::nullopt;
            }
            point = supplementary_planes +
                    ((point & surrogate_bits) << 10U | (second & surrogate_bits));
        } else if ((point & ~surrogate_bits) == low_surrogates) {
            return std::nullopt;
        }
        append_utf8(text, point);
    }
    return bytes.empty() ? std::optional(text) : std::nullopt;
}

std::string decode_text_file(std::string_view bytes) {
    if (bytes.starts_with(utf8_byte_order_mark)) {
        return std::string(bytes.substr(utf8_byte_order_mark.size()));
    }
    const bool big_endian = bytes.starts_with(utf16be_byte_order_mark);
    if (big_endian || bytes.starts_with(utf16le_byte_order_mark)) {
        return utf16_to_utf8(bytes.substr(2), big_endian).value_or(std::string(bytes));
    }
    return std::string(bytes);
}

std::string to_utf16_file(std::string_view text) {
    std::string bytes(utf16le_byte_order_mark);
    const auto append_unit = [&](std::uint32_t unit) {
        bytes += static_cast<char>(unit & 0xFFU);
        bytes += static_cast<char>(unit >> 8U);
    };
    while (!text.empty()) {
        utf8proc_int32_t decoded = 0;
        const auto length = utf8proc_iterate(code_units(text), std::ssize(text), &decoded);
        if (length <= 0) {
            break;
        }
        text.remove_prefix(static_cast<std::size_t>(length));
        const auto point = static_cast<std::uint32_t>(decoded);
        if (point < supplementary_planes) {
            append_unit(point);
        } else {
            append_unit(high_surrogates | (point - supplementary_planes) >> 10U);
            append_unit(low_surrogates | (point & surrogate_bits));
        }
    }
    return bytes;
}

std::string normalize(std::string_view text, NormalForm form) {
    if (text.empty() || !is_utf8(text)) {
        return std::string(text);
    }
    const bool composed = form == NormalForm::nfc || form == NormalForm::nfkc;
    const bool compatibility = form == NormalForm::nfkc || form == NormalForm::nfkd;
    int options = UTF8PROC_STABLE | (composed ? UTF8PROC_COMPOSE : UTF8PROC_DECOMPOSE);
    if (compatibility) {
        options |= UTF8PROC_COMPAT;
    }
    utf8proc_uint8_t* mapped = nullptr;
    const auto length = utf8proc_map(code_units(text), std::ssize(text), &mapped,
                                     static_cast<utf8proc_option_t>(options));
    const std::unique_ptr<utf8proc_uint8_t, void (*)(void*)> owner(mapped, std::free);
    if (length < 0) {
        throw std::bad_alloc();  // the only way in which well-formed text fails
    }
    return {reinterpret_cast<const char*>(mapped), static_cast<std::size_t>(length)};
}

std::size_t display_width(std::string_view text) {
    constexpr utf8proc_int32_t emoji_presentation = 0xFE0F;  // widens the preceding symbol
    std::size_t width = 0;
    while (!text.empty()) {
        utf8proc_int32_t point = 0;
        const auto length = utf8proc_iterate(code_units(text), std::ssize(text), &point);
        width += length <= 0 || point == emoji_presentation
                     ? 1
                     : static_cast<std::size_t>(utf8proc_charwidth(point));
        text.remove_prefix(length <= 0 ? 1 : static_cast<std::size_t>(length));
    }
    return width;
}

}  // namespace hot_backup
