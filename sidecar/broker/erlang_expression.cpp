#include "sidecar/broker/erlang_expression.hpp"

#include "sidecar/base/text.hpp"

#include <algorithm>
#include <array>
#include <cctype>

namespace hot_backup {
namespace {

// By how much the first of `parts` changes the depth of brackets and blocks.
int nesting_step(std::span<const ErlangPart> parts) {
    constexpr std::array opening{"(", "[", "{", "begin", "case", "if", "receive", "try"};
    constexpr std::array closing{")", "]", "}", "end"};
    const auto is_at = [&](std::size_t at, std::string_view text) {
        return at < parts.size() && parts[at].text == text;
    };
    const auto is_first = [&](std::string_view text) { return is_at(0, text); };
    // `fun m:f/1` has no end. A fun with a body may have a name.
    const bool opens_fun = is_first("fun") && (is_at(1, "(") || is_at(2, "("));
    if (opens_fun || std::ranges::any_of(opening, is_first)) {
        return 1;
    }
    return std::ranges::any_of(closing, is_first) ? -1 : 0;
}

// The scanner takes each byte of the file for a character of Latin-1, and returns it in UTF-8.
std::string bytes_in_file(const std::string& scanned) {
    std::string bytes;
    for (const char32_t character : code_points(scanned)) {
        if (character <= 0xFF) {
            bytes += static_cast<char>(character);
        } else {
            append_utf8(bytes, character);  // from an escape sequence
        }
    }
    return bytes;
}

}  // namespace

std::optional<std::string> ErlangExpression::word() const {
    if (parts_.size() != 1) {
        return std::nullopt;
    }
    const auto first = static_cast<unsigned char>(parts_.front().text.front());
    const bool is_word = std::islower(first) != 0 || std::isdigit(first) != 0 || first == '\'';
    return is_word ? std::optional(name_of_atom(parts_.front().text)) : std::nullopt;
}

std::optional<std::string> ErlangExpression::text() const {
    constexpr std::array forms{"S", "<<S>>", "<<S/utf8>>", "<<>>", "~S", "~bS", "~sS"};
    std::string form;
    std::string content;
    for (const auto& part : parts_) {
        form += part.string ? "S" : part.text == "S" ? "variable" : part.text;
        content += part.string.value_or("");
    }
    const bool is_text = std::ranges::contains(forms, form);
    return is_text ? std::optional(bytes_in_file(content)) : std::nullopt;
}

std::optional<std::vector<ErlangExpression>> ErlangExpression::elements(
    std::string_view open, std::string_view close) const {
    if (parts_.size() < 2 || parts_.front().text != open || parts_.back().text != close) {
        return std::nullopt;
    }
    const auto inner = parts_.subspan(1, parts_.size() - 2);
    std::vector<ErlangExpression> found;
    std::size_t begin = 0;
    int depth = 0;
    for (std::size_t at = 0; at < inner.size() && depth >= 0; ++at) {
        depth += nesting_step(inner.subspan(at));
        if (depth == 0 && inner[at].text == ",") {
            found.emplace_back(inner.subspan(begin, at - begin));
            begin = at + 1;
        }
    }
    if (!inner.empty()) {
        found.emplace_back(inner.subspan(begin));
    }
    return depth == 0 ? std::optional(found) : std::nullopt;
}

std::optional<ErlangExpression::Options> ErlangExpression::options() const {
    const auto entries = list();
    if (!entries) {
        return map_options();
    }
    Options found;
    for (const auto& entry : *entries) {
        const auto pair = entry.tuple();
        // An entry that is computed could be any option.
        if (!pair && !entry.word()) {
            return std::nullopt;
        }
        if (pair && pair->size() == 2) {
            found.insert_or_assign(pair->front().word().value_or(""), pair->back());
        }
    }
    return found;
}

std::optional<ErlangExpression::Options> ErlangExpression::map_options() const {
    const bool is_map = !parts_.empty() && parts_.front().text == "#";
    const auto entries = is_map ? ErlangExpression(parts_.subspan(1)).tuple() : std::nullopt;
    if (!entries) {
        return std::nullopt;
    }
    Options found;
    for (const auto& entry : *entries) {
        if (entry.parts_.size() < 3 || entry.parts_[1].text != "=>") {
            return std::nullopt;
        }
        found.insert_or_assign(ErlangExpression(entry.parts_.first(1)).word().value_or(""),
                               ErlangExpression(entry.parts_.subspan(2)));
    }
    return found;
}

std::string ErlangExpression::source() const {
    std::string written;
    for (const auto& part : parts_) {
        written += part.text;
    }
    return written;
}

}  // namespace hot_backup
