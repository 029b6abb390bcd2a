// Message tree: parses the JSON of one imported message. A tree takes many times the memory of its
// text, so this one has only what a valid message needs.
#pragma once

#include "sidecar/base/json.hpp"

#include <cstdint>
#include <string>

namespace hot_backup {

struct PropertyLimit {
    std::uint64_t frame_max = 0;  // of the broker; 0 if it has no limit
    bool omits_all = false;       // for a caller that needs only the body
};

// The object in `text`. Apart from properties and headers, a field keeps only its first members,
// without their content: a body that is JSON must be taken from the text. Error failed: the JSON is
// invalid or too deep, or the properties are far larger than frame_max.
OrderedJson parse_message(const std::string& text, PropertyLimit limit);

[[noreturn]] void throw_properties_too_large(std::uint64_t frame_max);

}  // namespace hot_backup
