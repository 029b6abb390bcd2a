// Compares what JsonValue reads with what nlohmann/json reads.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/base/json_value.hpp"

#include <algorithm>

namespace same_json {

using hot_backup::Json;
using hot_backup::JsonValue;

inline bool is_same(const JsonValue& ours, const Json& theirs) {
    const auto items = ours.items();
    if (theirs.is_array()) {
        return ours.is_array() &&
               std::equal(items.begin(), items.end(), theirs.begin(), theirs.end(), is_same);
    }
    if (theirs.is_object()) {
        for (const auto& [key, value] : theirs.items()) {
            if (!ours.member(key) || !is_same(*ours.member(key), value)) {
                return false;
            }
        }
        return ours.is_object() && items.empty() &&
               (theirs.contains("no such key") || !ours.member("no such key"));
    }
    if (theirs.is_string()) {
        return ours.text() == theirs.get<std::string>() && !ours.number();
    }
    if (theirs.is_number_unsigned()) {
        return ours.number() == theirs.get<std::uint64_t>() && !ours.text();
    }
    if (theirs.is_number_integer()) {
        return ours.signed_number() == theirs.get<std::int64_t>() && !ours.number();
    }
    return Json::parse(ours.source()) == theirs && !ours.number() && !ours.signed_number();
}

}  // namespace same_json
