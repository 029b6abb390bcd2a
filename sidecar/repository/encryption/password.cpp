#include "sidecar/repository/encryption/password.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/base/unicode.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::string up_to_line_break(std::string_view bytes) {
    return std::string(bytes.substr(0, bytes.find_first_of("\r\n")));
}

}  // namespace

std::string password_line(std::string_view input) {
    return up_to_line_break(decode_text_file(input));
}

std::string canonical_password(std::string_view input) {
    return normalize(password_line(input), NormalForm::nfkc);
}

std::vector<std::string> password_variants(std::string_view input) {
    std::vector<std::string> variants;
    const auto add = [&](std::string variant) {
        if (!variant.empty() && !std::ranges::contains(variants, variant)) {
            variants.push_back(std::move(variant));
        }
    };
    add(canonical_password(input));
    add(up_to_line_break(input));
    const std::string line = password_line(input);
    const std::string composed = normalize(line, NormalForm::nfc);
    for (const auto& form :
         {line, composed, normalize(line, NormalForm::nfd), normalize(line, NormalForm::nfkc),
          normalize(line, NormalForm::nfkd)}) {
        add(form);
        add(std::string(utf8_byte_order_mark) + form);
    }
    if (is_utf8(line)) {
        add(up_to_line_break(to_utf16_file(composed)));
    }
    return variants;
}

bool is_short_password(std::string_view input) {
    const std::string password = canonical_password(input);
    return (is_utf8(password) ? count_code_points(password) : password.size()) <
           minimum_password_length;
}

}  // namespace hot_backup
