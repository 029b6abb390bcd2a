#include "tests/restore/message_store_double.hpp"

#include <algorithm>
#include <set>

namespace message_store_double {
namespace {

constexpr std::size_t length_size = 8;
constexpr std::size_t identifier_size = 16;

std::string number(std::uint64_t value, int bytes) {
    std::string text;
    for (int shift = 8 * (bytes - 1); shift >= 0; shift -= 8) {
        text += static_cast<char>(value >> shift & 0xFFU);
    }
    return text;
}

std::uint64_t length_at(const std::string& file, std::uint64_t at) {
    std::uint64_t value = 0;
    for (std::size_t n = 0; n < length_size; ++n) {
        value = value << 8U | static_cast<std::uint8_t>(file.at(at + n));
    }
    return value;
}

std::string identifier_at(const std::string& file, std::uint64_t at) {
    return file.substr(at + length_size, identifier_size);
}

void find(const std::string& file, std::uint64_t at, const Messages& referred, Messages& found) {
    const std::string identifier = identifier_at(file, at);
    if (referred.contains(identifier)) {
        found.emplace(identifier, file.substr(at + length_size + identifier_size,
                                              length_at(file, at) - identifier_size));
    }
}

// From byte to byte. `wanted`: whether only what a queue refers to counts as a message.
Messages scan(const std::string& file, const Messages& referred, bool wanted) {
    Messages found;
    std::set<std::string> seen;
    for (std::uint64_t at = 0; file.size() - at >= length_size;) {
        const std::uint64_t left = file.size() - at - length_size;
        const std::uint64_t length = length_at(file, at);
        if (length >= identifier_size && length < left &&
            file[at + length_size + length] == '\xFF') {
            const std::string identifier = identifier_at(file, at);
            if ((!wanted || referred.contains(identifier)) && seen.insert(identifier).second) {
                find(file, at, referred, found);
                at += length_size + length + 1;
                continue;
            }
        } else if (left <= length && length < file.size() - at) {
            return found;  // reads on, and is at the end of the file
        }
        ++at;
    }
    return found;
}

}  // namespace

std::string message(const std::string& identifier, const std::string& body) {
    // {m, <<Body>>}
    const std::string term = "\x83h\x02w\x01mm" + number(body.size(), 4) + body;
    return number(identifier_size + term.size(), length_size) + identifier + term + '\xFF';
}

std::uint64_t StoreFile::below(std::uint64_t limit) {
    return std::uniform_int_distribution<std::uint64_t>(0, limit - 1)(random_);
}

std::string StoreFile::random_bytes(std::size_t size) {
    std::string bytes(size, '\0');
    // A quarter are marks: what happens once in many files happens in one here.
    std::ranges::generate(bytes, [this] {
        const auto byte = random_() % 1024;
        return byte < 256 ? '\xFF' : static_cast<char>(byte & 0xFFU);
    });
    return bytes;
}

void StoreFile::write() {
    const std::string added =
        message(random_bytes(identifier_size), random_bytes(4096 + below(9000)));
    places_.push_back({content_.size(), added.size()});
    content_ += added;
}

void StoreFile::remove_any() {
    places_.erase(places_.begin() + static_cast<std::ptrdiff_t>(below(places_.size())));
}

void StoreFile::compact(bool blank, bool truncate) {
    std::uint64_t end = 0;
    for (const Place& place : places_) {
        if (blank) {
            std::fill_n(content_.begin() + static_cast<std::ptrdiff_t>(end), place.offset - end,
                        '\0');
        }
        end = place.offset + place.size;
    }
    end = 0;
    for (std::size_t next = 0; next < places_.size();) {
        const Place last = places_.back();
        if (last.size <= places_[next].offset - end) {
            content_.replace(end, last.size, content_.substr(last.offset, last.size));
            places_.pop_back();
            places_.insert(places_.begin() + static_cast<std::ptrdiff_t>(next), {end, last.size});
        }
        end = places_[next].offset + places_[next].size;
        ++next;
    }
    if (truncate) {
        content_.resize(end);
    }
}

Messages StoreFile::referred() const {
    Messages all;
    for (const Place& place : places_) {
        all.emplace(identifier_at(content_, place.offset),
                    content_.substr(place.offset + length_size + identifier_size,
                                    place.size - length_size - identifier_size - 1));
    }
    return all;
}

Messages found_by_3_13_0(const std::string& file, const Messages& referred) {
    Messages found;
    for (std::uint64_t at = 0; file.size() - at > length_size;) {
        const std::uint64_t length = length_at(file, at);
        if (length == 0 || length >= file.size() - at - length_size) {
            break;
        }
        if (file[at + length_size + length] == '\xFF' && length >= identifier_size) {
            find(file, at, referred, found);
        }
        at += length_size + length + 1;
    }
    return found;
}

Messages found_by_3_13_7(const std::string& file, const Messages& referred) {
    return scan(file, referred, false);
}

Messages found_by_4_0_5(const std::string& file, const Messages& referred) {
    return scan(file, referred, true);
}

}  // namespace message_store_double
