#include "sidecar/storage/http/store_answer.hpp"

#include "sidecar/base/timestamp.hpp"

#include <algorithm>
#include <charconv>

namespace hot_backup {

std::optional<XmlElement> xml_in(const HttpAnswer& answer) {
    try {
        return parse_xml(answer.body);
    } catch (const Error&) {
        // HTML from something on the way to the store, a part of a document, or nothing at all.
        return std::nullopt;
    }
}

std::optional<XmlElement> error_document_in(const HttpAnswer& answer) {
    // Spares a long listing from being parsed twice.
    auto document = answer.body.contains("Error") ? xml_in(answer) : std::nullopt;
    return document && document->name == "Error" ? document : std::nullopt;
}

std::optional<std::uint64_t> size_in(const std::string& text) {
    std::uint64_t size = 0;
    const char* end = text.data() + text.size();
    const auto read = std::from_chars(text.data(), end, size);
    return read.ec == std::errc() && read.ptr == end ? std::optional(size) : std::nullopt;
}

std::string tag_in(std::string text) {
    std::erase(text, '"');
    return text;
}

bool is_requested_range(const HttpAnswer& answer, std::uint64_t offset, std::size_t size) {
    const std::string range = answer.header("content-range");
    const std::uint64_t end = offset + answer.received;
    const std::string expected =
        "bytes " + std::to_string(offset) + '-' + std::to_string(end - 1) + '/';
    return range.starts_with(expected) &&
           (answer.received == size ||
            (answer.received < size && size_in(range.substr(expected.size())) == end));
}

std::optional<Error> clock_error(const HttpAnswer& answer, bool is_named) {
    // AWS, Azure and Google allow a quarter of an hour.
    static constexpr std::chrono::minutes bad_clock{10};
    const auto date = parse_http_date(answer.header("date"));
    const auto ahead =
        date ? std::chrono::round<std::chrono::minutes>(now() - *date) : std::chrono::minutes(0);
    if (!is_named && (answer.status != 403 || std::chrono::abs(ahead) < bad_clock)) {
        return std::nullopt;
    }
    const std::string difference = date ? std::to_string(std::chrono::abs(ahead).count()) +
                                              " minutes " +
                                              (ahead.count() < 0 ? "behind" : "ahead of")
                                        : "too far from";
    return Error(ErrorCode::failed,
                 "the system clock is " + difference + " the object storage's clock",
                 "Correct the clock. `timedatectl` shows whether it is synchronized.");
}

std::string as_part(const std::string& text) {
    static constexpr std::size_t longest = 300;
    std::string part = text.substr(0, longest);
    std::replace_if(
        part.begin(), part.end(), [](char letter) { return letter >= 0 && letter < ' '; }, ' ');
    while (part.ends_with('.') || part.ends_with(' ')) {
        part.pop_back();
    }
    return part;
}

}  // namespace hot_backup
