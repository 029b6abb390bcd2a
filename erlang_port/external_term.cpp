#include "erlang_port/external_term.hpp"

#include "erlang_port/external_bytes.hpp"
#include "sidecar/base/error.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <ranges>
#include <utility>
#include <vector>

namespace erlang {
namespace {

using hot_backup::Error;
using hot_backup::ErrorCode;

constexpr const char* large_term_hint =
    "RabbitMQ does not write such records. If the term came from a backup, verify the backup; "
    "otherwise check the broker's log.";

// What ei_get_type() reports. It gives all forms of an atom one tag, and likewise floats and pids.
struct TermHeader {
    Tag tag;
    std::size_t size;  // in bytes or elements
};

TermHeader header_at(const char* item) {
    const int index = 0;
    int tag = 0;
    int size = 0;
    ei_get_type(item, &index, &tag, &size);
    return {static_cast<Tag>(tag), static_cast<unsigned>(size)};
}

// Builds a term with ei_decode_*. These do not look for the end of the bytes, so check_term() must
// have accepted them.
class Decoder {
public:
    Decoder(std::string_view bytes, int start) : bytes_(bytes), index_(start) {}

    Term term() {
        std::vector<Term> one;
        append_term(one);
        return std::move(one.front());
    }

private:
    // Builds the term in its final place: moving a Term costs about as much as decoding it.
    void append_term(std::vector<Term>& out) {
        const auto [tag, size] = header_at(bytes_.data() + index_);
        switch (tag) {
            case Tag::small_integer:
            case Tag::integer:
            case Tag::small_big:
            case Tag::large_big:
                out.emplace_back(integer(size));
                return;
            case Tag::old_float:
                out.emplace_back(floating_point());
                return;
            case Tag::atom:
                out.emplace_back(atom(size));
                return;
            case Tag::binary:
                out.emplace_back(binary(size));
                return;
            case Tag::bit_binary:
                out.emplace_back(bit_string());
                return;
            case Tag::small_tuple:
            case Tag::large_tuple:
                out.emplace_back(Tuple{terms(arity(ei_decode_tuple_header))});
                return;
            case Tag::nil:
                arity(ei_decode_list_header);
                out.emplace_back(List{});
                return;
            case Tag::string:
                out.emplace_back(string(size));
                return;
            case Tag::list:
                out.emplace_back(list());
                return;
            case Tag::map:
                out.emplace_back(map());
                return;
            case Tag::pid:
                out.emplace_back(opaque(Opaque::Kind::pid));
                return;
            case Tag::port:
            case Tag::v4_port:  // unknown to the libei of OTP 23
                out.emplace_back(opaque(Opaque::Kind::port));
                return;
            case Tag::reference:
            case Tag::new_reference:
                out.emplace_back(opaque(Opaque::Kind::reference));
                return;
            default:
                out.emplace_back(opaque(Opaque::Kind::fun));
                return;
        }
    }

    Term integer(std::size_t digit_bytes) {
        long long value = 0;
        const bool fits = ei_decode_longlong(bytes_.data(), &index_, &value) == 0;
        return fits ? Term(std::int64_t{value}) : big_integer(digit_bytes);
    }

    Term big_integer(std::size_t digit_bytes) {
        std::vector<std::uint16_t> digits((digit_bytes + 1) / 2);
        erlang_big decoded{static_cast<unsigned>(digit_bytes), 0, digits.data()};
        require(ei_decode_big(bytes_.data(), &index_, &decoded));
        BigInteger big{decoded.is_neg != 0, {}};
        for (const auto digit : digits) {
            big.magnitude.push_back(static_cast<std::uint8_t>(digit));
            big.magnitude.push_back(static_cast<std::uint8_t>(digit >> 8U));
        }
        while (!big.magnitude.empty() && big.magnitude.back() == 0) {
            big.magnitude.pop_back();
        }
        return big;
    }

    // libei reads the old form with sscanf(), so it gets a copy that ends with a zero byte.
    Term floating_point() {
        std::array<char, 1 + old_float_length + 1> item{};
        bytes_.copy(item.data(), item.size() - 1, position());
        int length = 0;
        double value = 0;
        require(ei_decode_double(item.data(), &length, &value));
        index_ += length;
        return value;
    }

    Atom atom(std::size_t stored_length) {
        std::array<char, MAXATOMLEN_UTF8> name;
        erlang_char_encoding stored{};
        erlang_char_encoding decoded{};
        require(ei_decode_atom_as(bytes_.data(), &index_, name.data(), MAXATOMLEN_UTF8, ERLANG_UTF8,
                                  &stored, &decoded));
        // libei returns no length, and a name may contain zero bytes. A Latin-1 character beyond
        // ASCII has become two bytes.
        auto length = stored_length;
        if (stored == ERLANG_LATIN1 && decoded != ERLANG_ASCII) {
            const auto latin1 = bytes_.substr(position() - stored_length, stored_length);
            const auto is_beyond_ascii = [](char byte) { return (byte & 0x80) != 0; };
            length += static_cast<std::size_t>(std::ranges::count_if(latin1, is_beyond_ascii));
        }
        return Atom{std::string(name.data(), length)};
    }

    Binary binary(std::size_t length) {
        const char* first = nullptr;
        require(ei_decode_bitstring(bytes_.data(), &index_, &first, nullptr, nullptr));
        return {std::string(first, length)};
    }

    Term bit_string() {
        const char* first = nullptr;
        std::size_t bits = 0;
        require(ei_decode_bitstring(bytes_.data(), &index_, &first, nullptr, &bits));
        const auto last_bits = static_cast<std::uint8_t>(bits % 8);
        if (last_bits == 0) {
            return Binary{std::string(first, bits / 8)};
        }
        std::string bytes(first, bits / 8 + 1);
        bytes.back() = static_cast<char>(static_cast<unsigned char>(bytes.back()) &
                                         static_cast<unsigned char>(0xff00U >> last_bits));
        return BitString{std::move(bytes), last_bits};
    }

    std::vector<Term> terms(std::size_t count) {
        if (++nesting_ > max_nesting) {
            throw Error(ErrorCode::failed,
                        "an Erlang term is nested more than " + std::to_string(max_nesting) +
                            " levels deep",
                        large_term_hint);
        }
        std::vector<Term> result;
        result.reserve(count);
        for (std::size_t i = 0; i < count; ++i) {
            append_term(result);
        }
        --nesting_;
        return result;
    }

    Term string(std::size_t length) {
        std::string bytes(length, '\0');
        require(ei_decode_string(bytes_.data(), &index_, bytes.data()));
        List list;
        list.elements.reserve(bytes.size());
        for (const char byte : bytes) {
            list.elements.emplace_back(std::int64_t{static_cast<unsigned char>(byte)});
        }
        return list;
    }

    Term list() {
        List list;
        list.elements = terms(arity(ei_decode_list_header));
        if (header_at(bytes_.data() + index_).tag == Tag::nil) {
            arity(ei_decode_list_header);
            return list;
        }
        auto tail = terms(1);
        if (auto* end = std::get_if<List>(&tail.front().value())) {
            // A list whose tail is a list is one list, in whatever pieces it was sent.
            list.elements.append_range(std::views::as_rvalue(end->elements));
            list.tail = std::move(end->tail);
        } else if (list.elements.empty()) {
            return std::move(tail.front());
        } else {
            list.tail = std::move(tail);
        }
        return list;
    }

    Term map() {
        Map map;
        auto keys_and_values = terms(2 * arity(ei_decode_map_header));
        map.pairs.reserve(keys_and_values.size() / 2);
        for (std::size_t i = 0; i < keys_and_values.size(); i += 2) {
            map.pairs.emplace_back(std::move(keys_and_values[i]),
                                   std::move(keys_and_values[i + 1]));
        }
        return map;
    }

    // libei would write an identifier back in another form, and ei_skip_term() recurses without a
    // limit into the variables of a fun.
    Term opaque(Opaque::Kind kind) {
        const auto external = bytes_.substr(position(), check_term(bytes_, position()).length);
        index_ += static_cast<int>(external.size());
        return Opaque{kind, std::string(external)};
    }

    // Moves past the header of a tuple, list or map.
    std::size_t arity(int (*decode_header)(const char*, int*, int*)) {
        int count = 0;
        require(decode_header(bytes_.data(), &index_, &count));
        return static_cast<std::size_t>(count);
    }

    void require(int status) const {
        if (status != 0) {
            malformed_term("rejected by erl_interface", position());
        }
    }

    std::size_t position() const noexcept { return static_cast<std::size_t>(index_); }

    std::string_view bytes_;
    int index_;
    std::size_t nesting_ = 0;
};

Term decode(std::string_view bytes, int start, const CheckedTerm& checked) {
    // libei's offsets have the type int.
    if (std::cmp_greater(bytes.size(), std::numeric_limits<int>::max())) {
        throw Error(ErrorCode::failed, "an Erlang term takes 2 GiB or more", large_term_hint);
    }
    if (checked.terms > max_terms) {
        throw Error(ErrorCode::failed,
                    "an Erlang term has more than " + std::to_string(max_terms) + " elements",
                    large_term_hint);
    }
    return Decoder(bytes, start).term();
}

}  // namespace

Term decode_message(std::string_view message) {
    return decode(message, 1, check_message(message));
}

std::string node_of(const Opaque& pid) {
    constexpr std::size_t after_tag = 1;
    const auto node = check_term(pid.external, after_tag).length;
    const auto name = decode_item(std::string_view(pid.external).substr(after_tag, node));
    return name.as<Atom>() != nullptr ? name.as<Atom>()->name : std::string();
}

Term decode_item(std::string_view item) {
    const auto checked = check_term(item);
    if (checked.length != item.size()) {
        malformed_term("trailing bytes", checked.length);
    }
    return decode(item, 0, checked);
}

ListReader::ListReader(std::string_view message) : message_(message) {
    if (message.empty() || message.front() != version_byte) {
        malformed_term("expected version byte 131", 0);
    }
    if (message.size() < 2) {
        malformed_term("truncated", message.size());
    }
    const auto tag = static_cast<Tag>(message[1]);
    const std::size_t header = tag == Tag::list ? 6 : tag == Tag::string ? 4 : 2;
    if (message.size() < header) {
        malformed_term("truncated", message.size());
    }
    needs_tail_ = tag == Tag::list;
    string_ = tag == Tag::string;
    if (!needs_tail_ && !string_ && tag != Tag::nil) {
        malformed_term("expected a list", 1);
    }
    remaining_ = header_at(message.data() + 1).size;
    position_ = header;
}

std::optional<std::string_view> ListReader::next() {
    if (remaining_ > 0) {
        --remaining_;
        if (string_) {
            return string_item();
        }
        const auto start = position_;
        position_ += check_term(message_, start).length;
        return message_.substr(start, position_ - start);
    }
    if (needs_tail_) {
        if (position_ >= message_.size() || message_[position_] != static_cast<char>(Tag::nil)) {
            malformed_term("expected the end of the list", position_);
        }
        ++position_;
        needs_tail_ = false;
    }
    if (position_ != message_.size()) {
        malformed_term("trailing bytes", position_);
    }
    return std::nullopt;
}

std::string_view ListReader::string_item() {
    if (position_ >= message_.size()) {
        malformed_term("truncated", message_.size());
    }
    return item_of_byte(message_[position_++]);
}

}  // namespace erlang
