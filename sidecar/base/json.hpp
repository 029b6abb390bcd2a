// JSON library: the only place that includes nlohmann/json.
#pragma once

#include <nlohmann/json.hpp>

#include <string>
#include <string_view>

namespace hot_backup {

using Json = nlohmann::json;
// Keeps the order in which keys are written.
using OrderedJson = nlohmann::ordered_json;

// One line of JSON. Bytes that are not UTF-8 (a path may hold any) become U+FFFD instead of an
// exception.
template <class AnyJson>
std::string to_line(const AnyJson& json) {
    return json.dump(-1, ' ', false, AnyJson::error_handler_t::replace);
}

// For the short answers of other services. The result is_discarded() if the text is invalid or has
// more than 256 KiB, because a tree takes many times the memory of its text.
inline Json parse_small_json(std::string_view text) {
    constexpr std::size_t largest = 256 << 10;
    return text.size() > largest ? Json(Json::value_t::discarded)
                                 : Json::parse(text, nullptr, false);
}

}  // namespace hot_backup
