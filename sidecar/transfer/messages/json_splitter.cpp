#include "sidecar/transfer/messages/json_splitter.hpp"

#include "sidecar/base/error.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr const char* accepted_json =
    "The input must be JSON objects, one for each message, or an array of them.";

bool is_json_space(char byte) {
    return byte == ' ' || byte == '\n' || byte == '\r' || byte == '\t';
}

[[noreturn]] void throw_truncated(const std::string& what) {
    throw Error(ErrorCode::failed, "the input ends inside a JSON " + what,
                "It is probably truncated. Export the messages again.");
}

// JSON has no zero bytes, but UTF-16 without a byte order mark has.
[[noreturn]] void throw_not_utf8() {
    throw Error(ErrorCode::failed, "the input is not UTF-8: it has a zero byte",
                "Save it as UTF-8.");
}

}  // namespace

std::optional<std::string> JsonSplitter::next() {
    if (!seek_object()) {
        return std::nullopt;
    }
    std::string object = "{";
    char previous = '{';
    for (std::size_t depth = 1; depth > 0;) {
        if (!fill()) {
            throw_truncated("object");
        }
        const char byte = rest_.front();
        append(object, 1);
        if (byte == '"') {
            read_string(object);
        } else if (byte == '{' || byte == '[') {
            // Without this check, a line that lacks its brace would swallow the rest of the input.
            if (previous != ':' && previous != ',' && previous != '[') {
                throw Error(ErrorCode::failed,
                            "invalid JSON: a closing brace or a comma is missing", accepted_json);
            }
            ++depth;
        } else if (byte == '}' || byte == ']') {
            --depth;
        } else if (byte == '\0') {
            throw_not_utf8();
        } else if (byte == '\n') {
            ++line_;
            is_own_line_ = false;
        }
        previous = is_json_space(byte) ? previous : byte;
    }
    previous_line_ = line_;
    return object;
}

bool JsonSplitter::fill() {
    while (rest_.empty() && !ended_ && !decoder_.has_failed()) {
        const auto bytes = source_();
        ended_ = bytes.empty();
        rest_ = decoder_.decode(bytes, ended_);
    }
    if (rest_.empty() && decoder_.has_failed()) {
        throw Error(ErrorCode::failed, "the input is not UTF-8 or well-formed UTF-16",
                    "It is probably truncated or corrupt. Export the messages again.");
    }
    return !rest_.empty();
}

char JsonSplitter::take() {
    const char byte = rest_.front();
    rest_.remove_prefix(1);
    return byte;
}

// Consumes everything up to and including the next object's opening brace.
bool JsonSplitter::seek_object() {
    for (;;) {
        const bool in_array = expect_ != Expect::value;
        first_line_ = line_;
        is_own_line_ = !in_array && line_ != previous_line_;
        if (!fill()) {
            if (in_array) {
                throw_truncated("array");
            }
            return false;
        }
        const char byte = take();
        if (is_json_space(byte)) {
            line_ += byte == '\n' ? 1U : 0U;
        } else if (byte == '{' && expect_ != Expect::comma) {
            expect_ = in_array ? Expect::comma : Expect::value;
            return true;
        } else if (byte == '[' && !in_array) {
            expect_ = Expect::first_element;
        } else if (byte == ',' && expect_ == Expect::comma) {
            expect_ = Expect::element;
        } else if (byte == ']' && in_array && expect_ != Expect::element) {
            expect_ = Expect::value;
        } else if (byte == utf8_byte_order_mark.front() && !in_array) {
            skip_byte_order_mark();
        } else if (byte == '\0') {
            throw_not_utf8();
        } else {
            throw Error(ErrorCode::failed,
                        expect_ == Expect::comma ? "invalid JSON: expected a comma or ]"
                                                 : "expected a JSON object",
                        accepted_json);
        }
    }
}

// Concatenated files have marks between their objects.
void JsonSplitter::skip_byte_order_mark() {
    for (const char expected : utf8_byte_order_mark.substr(1)) {
        if (!fill() || take() != expected) {
            throw Error(ErrorCode::failed, "expected a JSON object", accepted_json);
        }
    }
}

// Reads from after the opening quote through the closing one.
void JsonSplitter::read_string(std::string& object) {
    for (bool escaped = false; fill();) {
        const auto stop = std::ranges::find_if(rest_, [&](char byte) {
            const bool ends = byte == '\n' || (byte == '"' && !escaped);
            escaped = byte == '\\' && !escaped;
            return ends;
        });
        if (stop == rest_.end()) {
            append(object, rest_.size());
            continue;
        }
        if (*stop == '\n') {
            throw Error(ErrorCode::failed, "invalid JSON: a string has no closing quote",
                        "Write a line break inside a string as \\n.");
        }
        append(object, static_cast<std::size_t>(stop - rest_.begin()) + 1);
        return;
    }
    throw_truncated("string");
}

void JsonSplitter::append(std::string& object, std::size_t count) {
    if (object.size() + count > longest_) {
        throw Error(ErrorCode::failed, "the JSON object is larger than any message",
                    "Put large bodies into separate files: see --body-dir.");
    }
    object.append(rest_.data(), count);
    rest_.remove_prefix(count);
}

}  // namespace hot_backup
