#include "sidecar/base/json_value.hpp"

#include "sidecar/base/json.hpp"

#include <algorithm>
#include <charconv>
#include <cstring>
#include <forward_list>

namespace hot_backup {
namespace {

template <class Number>
std::optional<Number> whole_number_in(std::string_view text) {
    Number number = 0;
    const char* end = text.data() + text.size();
    const auto [stop, error] = std::from_chars(text.data(), end, number);
    return error == std::errc{} && stop == end ? std::optional(number) : std::nullopt;
}

// Whether all of it is ASCII without control characters and escapes. Looks at eight bytes at once.
bool is_plain(std::string_view text) {
    constexpr std::uint64_t each_byte = 0x0101010101010101;
    constexpr std::uint64_t blanks = ' ' * each_byte;
    std::uint64_t seen = 0;
    const auto look = [&](std::size_t at, std::size_t size) {
        std::uint64_t word = blanks;
        std::memcpy(&word, text.data() + at, size);
        seen |= word | (word - blanks);  // a byte below the blank gets its highest bit
    };
    std::size_t at = 0;
    for (; at + sizeof seen <= text.size(); at += sizeof seen) {
        look(at, sizeof seen);
    }
    look(at, text.size() - at);
    return (seen & 0x80 * each_byte) == 0 && !text.contains('\\');
}

}  // namespace

class JsonValue::Line {
public:
    // Values are stored in document order: an object or array precedes its contents.
    struct Value {
        std::string_view key;
        std::string_view source;
        std::string_view text;
        std::size_t next = 0;  // the first value that is not within this one
    };

    static constexpr unsigned deepest = 64;

    // Values below `kept_depth` are only validated.
    Line(std::string_view line, unsigned kept_depth)
        : line_(line), rest_(line_), kept_depth_(kept_depth) {
        values_.reserve(std::min(line.size() / 16, free_values));
    }

    bool read() { return read_value({}, 0) && !skip_blanks(); }
    const Value& operator[](std::size_t index) const { return values_[index]; }

private:
    static constexpr std::size_t free_values = 500'000;
    static constexpr std::size_t least_value_size = 8;

    bool is_too_wide() const {
        return values_.size() > free_values + (line_.size() - rest_.size()) / least_value_size;
    }

    // Skips whitespace, and returns whether any input remains.
    bool skip_blanks() {
        while (!rest_.empty() &&
               (rest_[0] == ' ' || rest_[0] == '\n' || rest_[0] == '\t' || rest_[0] == '\r')) {
            rest_.remove_prefix(1);
        }
        return !rest_.empty();
    }

    bool take(char sign) {
        const bool is_next = skip_blanks() && rest_.front() == sign;
        rest_.remove_prefix(is_next ? 1 : 0);
        return is_next;
    }

    bool read_value(std::string_view key, unsigned depth) {
        if (depth > deepest || is_too_wide() || !skip_blanks()) {
            return false;
        }
        const std::size_t index = values_.size();
        values_.emplace_back();
        const char* begin = rest_.data();
        std::string_view text;
        const bool is_good = take('"')   ? read_text(text, depth)
                             : take('{') ? read_items('}', depth)
                             : take('[') ? read_items(']', depth)
                                         : read_word();
        values_[index] = {key, {begin, rest_.data()}, text, values_.size()};
        if (depth > kept_depth_) {
            values_.pop_back();
        }
        return is_good;
    }

    bool read_items(char end, unsigned depth) {
        if (take(end)) {
            return true;
        }
        do {
            std::string_view key;
            if (end == '}' && !(take('"') && read_text(key, depth + 1) && take(':'))) {
                return false;
            }
            if (!read_value(key, depth + 1)) {
                return false;
            }
        } while (take(','));
        return take(end);
    }

    // Reads a string, starting after its opening quote.
    bool read_text(std::string_view& text, unsigned depth) {
        std::size_t size = is_plain_ ? rest_.find('"') : 0;
        while (size < rest_.size() && rest_[size] != '"') {
            size += rest_[size] == '\\' ? 2U : 1U;
        }
        if (size >= rest_.size()) {
            return false;
        }
        text = rest_.substr(0, size);
        rest_.remove_prefix(size + 1);
        return is_plain_ || is_plain(text) || decode(text, depth);
    }

    bool decode(std::string_view& text, unsigned depth) {
        const Json json =
            Json::parse(std::string_view(text.data() - 1, text.size() + 2), nullptr, false);
        if (json.is_string() && depth <= kept_depth_) {
            text = decoded_.emplace_front(json.get<std::string>());
        }
        return json.is_string();
    }

    // A number, true, false or null.
    bool read_word() {
        const auto end = std::ranges::find_if_not(rest_, [](char sign) {
            return (sign >= '0' && sign <= '9') || (sign >= 'a' && sign <= 'z') || sign == '-' ||
                   sign == '+' || sign == '.' || sign == 'E';
        });
        const std::string_view word(rest_.begin(), end);
        rest_.remove_prefix(word.size());
        return word == "0" || (!word.starts_with('0') && whole_number_in<std::uint64_t>(word)) ||
               !Json::parse(word, nullptr, false).is_discarded();
    }

    const std::string line_;
    const bool is_plain_ = is_plain(line_);
    std::string_view rest_;
    const unsigned kept_depth_;
    std::vector<Value> values_;
    std::forward_list<std::string> decoded_;
};

std::optional<JsonValue> JsonValue::parse(std::string_view line) {
    auto parsed = std::make_shared<Line>(line, Line::deepest);
    return parsed->read() ? std::optional(JsonValue(std::move(parsed), 0)) : std::nullopt;
}

std::optional<JsonValue> JsonValue::parse_shallow(std::string_view line) {
    auto parsed = std::make_shared<Line>(line, 1U);
    return parsed->read() ? std::optional(JsonValue(std::move(parsed), 0)) : std::nullopt;
}

std::string_view JsonValue::source() const {
    return (*line_)[index_].source;
}

std::optional<std::string_view> JsonValue::text() const {
    return source().front() == '"' ? std::optional((*line_)[index_].text) : std::nullopt;
}

std::optional<std::uint64_t> JsonValue::number() const {
    return whole_number_in<std::uint64_t>(source());
}

std::optional<std::int64_t> JsonValue::signed_number() const {
    return whole_number_in<std::int64_t>(source());
}

std::vector<JsonValue> JsonValue::items() const {
    const Line& line = *line_;
    const std::size_t end = is_array() ? line[index_].next : 0;
    std::vector<JsonValue> found;
    for (std::size_t index = index_ + 1; index < end; index = line[index].next) {
        found.push_back({line_, index});
    }
    return found;
}

std::optional<JsonValue> JsonValue::member(std::string_view key) const {
    const Line& line = *line_;
    const std::size_t end = is_object() ? line[index_].next : 0;
    std::size_t found = 0;
    for (std::size_t index = index_ + 1; index < end; index = line[index].next) {
        found = line[index].key == key ? index : found;
    }
    return found > 0 ? std::optional(JsonValue(line_, found)) : std::nullopt;
}

}  // namespace hot_backup
