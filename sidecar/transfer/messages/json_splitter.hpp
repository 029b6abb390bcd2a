// JSON splitter: finds the objects in a stream of JSON Lines, pretty-printed objects or arrays of
// objects. It holds one object at a time, so an array may be larger than the memory.
//
// It only finds boundaries. The caller parses each object.
#pragma once

#include "sidecar/base/unicode.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

class JsonSplitter {
public:
    // Returns the next bytes, which stay valid until the next call; none at the end of the input.
    using Source = std::function<std::string_view()>;

    // `longest`: the size limit of one object, in bytes.
    JsonSplitter(Source source, std::size_t longest)
        : source_(std::move(source)), longest_(longest) {}

    // The text of the next object, as soon as its last byte has arrived; nothing at the end. Error
    // failed: the input has something else, or ends inside an object or an array.
    std::optional<std::string> next();

    // The line on which the last object or the error begins, from 1.
    std::uint64_t line() const noexcept { return first_line_; }
    // Whether line() identifies the object: false in an array, and for a multi-line object.
    bool is_own_line() const noexcept { return is_own_line_; }

private:
    enum class Expect { value, first_element, element, comma };

    bool fill();
    char take();
    bool seek_object();
    void skip_byte_order_mark();
    void read_string(std::string& object);
    void append(std::string& object, std::size_t count);

    Source source_;
    std::size_t longest_;
    TextDecoder decoder_;
    std::string_view rest_;
    bool ended_ = false;
    Expect expect_ = Expect::value;
    std::uint64_t line_ = 1;
    std::uint64_t first_line_ = 1;
    std::uint64_t previous_line_ = 0;  // on which the previous object ended
    bool is_own_line_ = true;
};

}  // namespace hot_backup
