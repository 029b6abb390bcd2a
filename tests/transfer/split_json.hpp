// What must hold for any input of `import`: shared by the fuzzer and the seeded test.
#pragma once

#include "sidecar/base/error.hpp"
#include "sidecar/transfer/messages/json_splitter.hpp"
#include "sidecar/transfer/messages/message_json.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace split_json {

inline hot_backup::JsonSplitter::Source in_blocks(std::string_view text, std::size_t size) {
    return [text, size]() mutable {
        const auto block = text.substr(0, size);
        text.remove_prefix(block.size());
        return block;
    };
}

struct Split {
    std::vector<std::string> objects;
    std::string error;
    bool operator==(const Split&) const = default;
};

inline Split split(std::string_view text, std::size_t block_size) {
    Split result;
    // UTF-16 may grow by half.
    hot_backup::JsonSplitter splitter(in_blocks(text, block_size), 2 * text.size());
    try {
        while (auto object = splitter.next()) {
            result.objects.push_back(std::move(*object));
        }
    } catch (const hot_backup::Error& error) {
        result.error = error.what();
    }
    return result;
}

// Exceptions other than Error escape.
inline void read_in_every_format(const std::string& object) {
    for (const bool as_dump : {false, true}) {
        try {
            if (as_dump) {
                hot_backup::read_dumped_message("", object, "queue");
            } else {
                hot_backup::read_message(object, "queue", nullptr);
            }
        } catch (const hot_backup::Error&) {
            // Rejecting it is correct too.
        }
    }
}

// The block size does not matter, and a valid array of objects yields exactly its elements.
inline bool is_consistent(std::string_view text, std::size_t block_size) {
    using hot_backup::Json;
    const auto found = split(text, block_size);
    std::ranges::for_each(found.objects, read_in_every_format);
    if (found != split(text, text.size())) {
        return false;
    }
    // nlohmann/json takes a zero byte for the end of its input.
    const auto whole = Json::parse(text, nullptr, false);
    if (text.find('\0') != std::string_view::npos || !whole.is_array() ||
        !std::ranges::all_of(whole, [](const Json& one) { return one.is_object(); })) {
        return true;
    }
    return found.error.empty() &&
           std::ranges::equal(whole, found.objects, [](const Json& one, const std::string& object) {
               return one == Json::parse(object);
           });
}

}  // namespace split_json
