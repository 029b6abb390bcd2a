// Unicode: byte order marks, UTF-16, normalization and width.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

inline constexpr std::string_view utf8_byte_order_mark = "\xEF\xBB\xBF";
inline constexpr std::string_view utf16le_byte_order_mark = "\xFF\xFE";
inline constexpr std::string_view utf16be_byte_order_mark = "\xFE\xFF";

// Returns nothing if `bytes` is not well-formed UTF-16.
std::optional<std::string> utf16_to_utf8(std::string_view bytes, bool big_endian);

// The rule for every text file that users write: it is UTF-8, or UTF-16 with a byte order mark. The
// decoder drops the mark and converts UTF-16 to UTF-8. It does not validate UTF-8.
class TextDecoder {
public:
    // The text of the file's next bytes, valid until the next call and as long as `bytes`. A
    // character that is incomplete waits for the next call.
    std::string_view decode(std::string_view bytes, bool is_last);
    // Whether the text has ended early, at malformed UTF-16.
    bool has_failed() const noexcept { return has_failed_; }

private:
    enum class Encoding { unknown, utf8, utf16le, utf16be };

    void read_byte_order_mark(bool is_last);

    Encoding encoding_ = Encoding::unknown;
    std::string waiting_;
    std::string text_;
    bool has_failed_ = false;
};

// The same for a whole file. Malformed UTF-16 stays as it is: a password may be any bytes.
std::string decode_text_file(std::string_view bytes);
// Encodes valid UTF-8 text as Windows PowerShell does: in UTF-16LE, with a byte order mark.
std::string to_utf16_file(std::string_view text);

enum class NormalForm { nfc, nfd, nfkc, nfkd };
// Bytes that are not well-formed UTF-8 are returned unchanged.
std::string normalize(std::string_view text, NormalForm form);

// The columns that the text takes in a terminal. A byte that is not UTF-8 takes one.
std::size_t display_width(std::string_view text);

}  // namespace hot_backup
