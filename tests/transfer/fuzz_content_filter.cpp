// libFuzzer: the filter never fails on a message, and an ID file yields IDs or an Error.
// Input: the size of the properties in one byte, the properties, and the body or ID file.
#include "sidecar/base/text.hpp"
#include "sidecar/base/unicode.hpp"
#include "sidecar/transfer/messages/content_filter.hpp"
#include "sidecar/transfer/messages/json_escapes.hpp"

#include <cstdlib>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace hot_backup;
    if (size == 0 || data[0] >= size) {
        return 0;
    }
    const std::string input(reinterpret_cast<const char*>(data) + 1, size - 1);
    const Message message{"", "", input.substr(0, data[0]), input.substr(data[0])};
    for (const auto& choice :
         {MessageChoice{.text = "7"}, {.text = "É", .ignore_case = true}, {.headers = {"a=7"}}}) {
        if (const ContentFilter filter(choice); filter.test(message).matches) {
            filter.excerpt(message);
        }
    }
    if (is_utf8(message.body) && !is_utf8(resolve_json_escapes(message.body).value_or(""))) {
        std::abort();
    }
    try {
        parse_id_file(decode_text_file(message.body), "ids");
    } catch (const Error& error) {
        if (error.code() != ErrorCode::usage) {
            std::abort();
        }
    }
    return 0;
}
