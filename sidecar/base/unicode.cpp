#include "sidecar/base/unicode.hpp"

#include "sidecar/base/text.hpp"

#include <utf8proc.h>
#include <boost/locale/encoding_utf.hpp>

#include <array>
#include <cstdint>
#include <cstdlib>
#include <iterator>
#include <memory>
#include <new>
#include <utility>

namespace hot_backup {
namespace {

const utf8proc_uint8_t* code_units(std::string_view text) {
    return reinterpret_cast<const utf8proc_uint8_t*>(text.data());
}

// Converts whole characters, and removes them from `bytes`. False at a malformed one.
bool convert_utf16(std::string_view& bytes, bool big_endian, std::string& text) {
    namespace utf = boost::locale::utf;
    std::u16string units(bytes.size() / 2, u'\0');
    for (std::size_t n = 0; n < units.size(); ++n) {
        const auto first = static_cast<std::uint8_t>(bytes[2 * n]);
        const auto second = static_cast<std::uint8_t>(bytes[2 * n + 1]);
        units[n] = static_cast<char16_t>(big_endian ? first << 8 | second : second << 8 | first);
    }
    for (auto next = units.cbegin();;) {
        const auto begin = next;
        const auto point = utf::utf_traits<char16_t>::decode(next, units.cend());
        if (point == utf::incomplete || point == utf::illegal) {
            bytes.remove_prefix(2 * static_cast<std::size_t>(begin - units.cbegin()));
            return point == utf::incomplete;
        }
        utf::utf_traits<char>::encode(point, std::back_inserter(text));
    }
}

}  // namespace

std::optional<std::string> utf16_to_utf8(std::string_view bytes, bool big_endian) {
    std::string text;
    if (!convert_utf16(bytes, big_endian, text) || !bytes.empty()) {
        return std::nullopt;
    }
    return text;
}

std::string_view TextDecoder::decode(std::string_view bytes, bool is_last) {
    if (encoding_ == Encoding::utf8) {
        return bytes;
    }
    text_.clear();
    waiting_ += bytes;
    if (encoding_ == Encoding::unknown) {
        read_byte_order_mark(is_last);
    }
    if (encoding_ == Encoding::utf8) {
        text_.swap(waiting_);
    } else if (encoding_ != Encoding::unknown && !has_failed_) {
        std::string_view rest = waiting_;
        const bool is_well_formed = convert_utf16(rest, encoding_ == Encoding::utf16be, text_);
        has_failed_ = !is_well_formed || (is_last && !rest.empty());
        waiting_.erase(0, waiting_.size() - rest.size());
    }
    return text_;
}

// The encoding stays unknown while the bytes may still become a mark.
void TextDecoder::read_byte_order_mark(bool is_last) {
    constexpr std::array marks{std::pair(utf8_byte_order_mark, Encoding::utf8),
                               std::pair(utf16le_byte_order_mark, Encoding::utf16le),
                               std::pair(utf16be_byte_order_mark, Encoding::utf16be)};
    for (const auto& [mark, encoding] : marks) {
        if (waiting_.starts_with(mark)) {
            waiting_.erase(0, mark.size());
            encoding_ = encoding;
            return;
        }
        if (mark.starts_with(waiting_) && !is_last) {
            return;
        }
    }
    encoding_ = Encoding::utf8;
}

std::string decode_text_file(std::string_view bytes) {
    TextDecoder decoder;
    const auto text = decoder.decode(bytes, true);
    return std::string(decoder.has_failed() ? bytes : text);
}

std::string to_utf16_file(std::string_view text) {
    std::string bytes(utf16le_byte_order_mark);
    for (const char16_t unit : boost::locale::conv::utf_to_utf<char16_t>(std::string(text))) {
        bytes += static_cast<char>(unit & 0xFFU);
        bytes += static_cast<char>(unit >> 8U);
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
