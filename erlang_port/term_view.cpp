#include "erlang_port/term_view.hpp"

#include "erlang_port/external_bytes.hpp"
#include "erlang_port/external_term.hpp"
#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"

#include <string>

namespace erlang {
namespace {

Tag first_tag(std::string_view bytes) {
    return static_cast<Tag>(bytes.front());
}

std::uint64_t number_after_tag(std::string_view bytes, std::size_t size) {
    return hot_backup::from_big_endian(bytes.substr(1, size));
}

[[noreturn]] void not_the_type(const char* name) {
    throw hot_backup::Error(hot_backup::ErrorCode::failed,
                            std::string("an Erlang term is not the expected ") + name);
}

// The length of `terms` terms that of_message() has checked. The common types are not checked
// again.
std::size_t checked_length(std::string_view bytes, std::size_t start, std::size_t terms = 1) {
    using hot_backup::load_big_endian;
    auto at = start;
    for (std::size_t pending = terms; pending > 0; --pending) {
        const char* const after_tag = bytes.data() + at + 1;
        switch (static_cast<Tag>(bytes[at])) {
            case Tag::nil:
                at += 1;
                break;
            case Tag::small_integer:
                at += 2;
                break;
            case Tag::integer:
                at += 5;
                break;
            case Tag::small_big:
                at += 3 + load_big_endian<1>(after_tag);
                break;
            case Tag::small_atom_utf8:
                at += 2 + load_big_endian<1>(after_tag);
                break;
            case Tag::atom:
                at += 3 + load_big_endian<2>(after_tag);
                break;
            case Tag::binary:
                at += 5 + load_big_endian<4>(after_tag);
                break;
            case Tag::small_tuple:
                pending += load_big_endian<1>(after_tag);
                at += 2;
                break;
            case Tag::list:
                pending += load_big_endian<4>(after_tag) + 1;
                at += 5;
                break;
            case Tag::map:
                pending += 2 * load_big_endian<4>(after_tag);
                at += 5;
                break;
            case Tag::new_pid:
                at += 1 + checked_length(bytes, at + 1) + 12;
                break;
            default:
                at += check_term(bytes, at).length;
        }
    }
    return at - start;
}

}  // namespace

TermView TermView::of_message(std::string_view bytes) {
    if (bytes.empty() || bytes.front() != version_byte) {
        malformed_term("not the version byte 131", 0);
    }
    return TermView(bytes.substr(1, check_term(bytes, 1).length));
}

TermView::Type TermView::type() const noexcept {
    switch (first_tag(bytes_)) {
        case Tag::atom:
        case Tag::small_atom:
        case Tag::atom_utf8:
        case Tag::small_atom_utf8:
            return Type::atom;
        case Tag::small_integer:
        case Tag::integer:
        case Tag::small_big:
            return Type::integer;
        case Tag::binary:
            return Type::binary;
        case Tag::small_tuple:
        case Tag::large_tuple:
            return Type::tuple;
        case Tag::nil:
        case Tag::string:
        case Tag::list:
            return Type::list;
        case Tag::map:
            return Type::map;
        case Tag::pid:
        case Tag::new_pid:
            return Type::pid;
        default:
            return Type::other;
    }
}

void TermView::expect(Type wanted, const char* name) const {
    if (type() != wanted) {
        not_the_type(name);
    }
}

TermView TermView::take(std::size_t& position) const {
    const TermView term(bytes_.substr(position, checked_length(bytes_, position)));
    position += term.bytes_.size();
    return term;
}

bool TermView::is_atom(std::string_view name) const {
    return type() == Type::atom && atom() == name;
}

std::string_view TermView::atom() const {
    expect(Type::atom, "atom");
    const auto tag = first_tag(bytes_);
    return bytes_.substr(tag == Tag::small_atom || tag == Tag::small_atom_utf8 ? 2 : 3);
}

std::int64_t TermView::integer() const {
    expect(Type::integer, "integer");
    int index = 0;
    long long value = 0;
    if (ei_decode_longlong(bytes_.data(), &index, &value) != 0) {
        not_the_type("64-bit integer");
    }
    return value;
}

std::string_view TermView::binary() const {
    expect(Type::binary, "binary");
    return bytes_.substr(5);
}

std::size_t TermView::arity() const {
    expect(Type::tuple, "tuple");
    return number_after_tag(bytes_, first_tag(bytes_) == Tag::small_tuple ? 1 : 4);
}

TermView TermView::operator[](std::size_t position) const {
    const auto count = arity();
    if (position >= count) {
        not_the_type("longer tuple");
    }
    std::size_t at = first_tag(bytes_) == Tag::small_tuple ? 2 : 5;
    at += checked_length(bytes_, at, position);
    return position + 1 == count ? TermView(bytes_.substr(at)) : take(at);
}

TermView TermView::after(TermView element) const {
    auto at =
        static_cast<std::size_t>(element.bytes_.data() - bytes_.data()) + element.bytes_.size();
    if (at == bytes_.size()) {
        not_the_type("longer tuple");
    }
    return take(at);
}

bool TermView::is_record(std::string_view name) const {
    return type() == Type::tuple && arity() > 0 && (*this)[0].is_atom(name);
}

std::optional<TermView> TermView::for_each(const std::function<void(TermView)>& consume) const {
    expect(Type::list, "list");
    TermView rest = *this;
    while (first_tag(rest.bytes_) == Tag::list) {
        std::size_t at = 5;
        for (auto left = number_after_tag(rest.bytes_, 4); left > 0; --left) {
            consume(rest.take(at));
        }
        rest = TermView(rest.bytes_.substr(at));
    }
    if (first_tag(rest.bytes_) == Tag::string) {
        for (const char byte : rest.bytes_.substr(3)) {
            consume(TermView(item_of_byte(byte)));
        }
    }
    return rest.type() == Type::list ? std::nullopt : std::optional(rest);
}

void TermView::for_each_pair(const std::function<void(TermView, TermView)>& consume) const {
    expect(Type::map, "map");
    std::size_t at = 5;
    for (auto left = number_after_tag(bytes_, 4); left > 0; --left) {
        const auto key = take(at);
        consume(key, take(at));
    }
}

std::optional<TermView> TermView::find(std::string_view atom_key) const {
    expect(Type::map, "map");
    std::size_t at = 5;
    for (auto left = number_after_tag(bytes_, 4); left > 0; --left) {
        const auto key = take(at);
        if (const auto value = take(at); key.is_atom(atom_key)) {
            return value;
        }
    }
    return std::nullopt;
}

}  // namespace erlang
