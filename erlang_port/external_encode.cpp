#include "erlang_port/external_bytes.hpp"
#include "erlang_port/external_term.hpp"
#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"

#include <algorithm>
#include <cmath>
#include <new>
#include <utility>

namespace erlang {
namespace {

// libei grows its buffer by a constant, so a long term moves to the output in pieces of this size.
constexpr int encoded_piece_size = 4096;
// libei's lengths have the type int. RabbitMQ's largest message has 512 MiB.
constexpr std::size_t max_encoded_length = 2'000'000'000;

// libei encodes an integer of 29 to 32 bits as a big one. Erlang does not, and stored files and
// fingerprints depend on its bytes.
bool libei_widens(std::int64_t value) {
    constexpr std::int64_t limit = std::int64_t{1} << 27;
    return std::in_range<std::int32_t>(value) && (value < -limit || value >= limit);
}

// Appends terms to a string with ei_x_encode_*.
class Encoder {
public:
    explicit Encoder(std::string& out) : out_(out) {
        if (ei_x_new(&piece_) != 0) {
            throw std::bad_alloc();
        }
    }
    Encoder(const Encoder&) = delete;
    Encoder& operator=(const Encoder&) = delete;
    ~Encoder() { ei_x_free(&piece_); }

    void message(const Term& whole) {
        require(ei_x_encode_version(&piece_));
        item(whole);
    }

    void item(const Term& whole) {
        term(whole);
        flush();
    }

private:
    void term(const Term& term) {
        std::visit([this](const auto& value) { put(value); }, term.value());
        if (piece_.index >= encoded_piece_size) {
            flush();
        }
    }

    void put(const Atom& atom) {
        require(ei_x_encode_atom_len_as(&piece_, atom.name.data(), length_of(atom.name),
                                        ERLANG_UTF8, ERLANG_UTF8),
                "an atom is too long, or not valid UTF-8");
    }

    void put(std::int64_t value) {
        if (libei_widens(value)) {
            std::string external(1, static_cast<char>(Tag::integer));
            hot_backup::append_big_endian(external, static_cast<std::uint64_t>(value), 4);
            append(external);
        } else {
            require(ei_x_encode_longlong(&piece_, value));
        }
    }

    void put(const BigInteger& big) {
        std::vector<std::uint16_t> digits((big.magnitude.size() + 1) / 2);
        for (std::size_t i = 0; i < big.magnitude.size(); ++i) {
            digits[i / 2] |= static_cast<std::uint16_t>(big.magnitude[i] << (i % 2 * 8));
        }
        erlang_big number{static_cast<unsigned>(length_of(big.magnitude)), big.negative ? 1 : 0,
                          digits.data()};
        require(ei_x_encode_big(&piece_, &number));
    }

    void put(double value) {
        // Whether libei checks this depends on how it was built.
        if (!std::isfinite(value)) {
            fail("a float is not finite");
        }
        require(ei_x_encode_double(&piece_, value));
    }

    void put(const Binary& binary) {
        const int length = length_of(binary.bytes);
        if (length < encoded_piece_size) {
            require(ei_x_encode_binary(&piece_, binary.bytes.data(), length));
            return;
        }
        // A large body is encoded in place, or it would be in memory once more.
        flush();
        int size = 0;
        require(ei_encode_binary(nullptr, &size, binary.bytes.data(), length));
        const auto start = out_.size();
        out_.resize(start + static_cast<std::size_t>(size));
        int index = 0;
        require(ei_encode_binary(&out_[start], &index, binary.bytes.data(), length));
    }

    void put(const BitString& bits) {
        const auto whole_bytes = static_cast<std::size_t>(length_of(bits.bytes) - 1);
        require(ei_x_encode_bitstring(&piece_, bits.bytes.data(), 0,
                                      8 * whole_bytes + bits.bits_in_last_byte));
    }

    void put(const Tuple& tuple) {
        require(ei_x_encode_tuple_header(&piece_, length_of(tuple.elements)));
        terms(tuple.elements);
    }

    void put(const List& list) {
        if (is_string(list)) {
            std::string bytes;
            for (const auto& element : list.elements) {
                bytes.push_back(static_cast<char>(*element.as<std::int64_t>()));
            }
            require(ei_x_encode_string_len(&piece_, bytes.data(), length_of(bytes)));
            return;
        }
        if (!list.elements.empty()) {
            require(ei_x_encode_list_header(&piece_, length_of(list.elements)));
            terms(list.elements);
        }
        if (list.proper()) {
            require(ei_x_encode_empty_list(&piece_));
        } else {
            terms(list.tail);
        }
    }

    void put(const Map& map) {
        require(ei_x_encode_map_header(&piece_, length_of(map.pairs)));
        for (const auto& [key, value] : map.pairs) {
            term(key);
            term(value);
        }
    }

    void put(const Opaque& opaque) { append(opaque.external); }

    // Erlang sends a list of bytes as a string when its length fits.
    static bool is_string(const List& list) {
        return list.proper() && !list.elements.empty() &&
               list.elements.size() <= max_string_length &&
               std::all_of(list.elements.begin(), list.elements.end(), [](const Term& element) {
                   const auto* value = element.as<std::int64_t>();
                   return value != nullptr && *value >= 0 && *value <= 255;
               });
    }

    void terms(const std::vector<Term>& elements) {
        for (const auto& element : elements) {
            term(element);
        }
    }

    void append(std::string_view external) {
        require(ei_x_append_buf(&piece_, external.data(), length_of(external)));
    }

    void flush() {
        out_.append(piece_.buff, static_cast<std::size_t>(piece_.index));
        piece_.index = 0;
    }

    static int length_of(const auto& elements) {
        if (elements.size() > max_encoded_length) {
            fail("an element is too long");
        }
        return static_cast<int>(elements.size());
    }

    void require(int status, const char* reason = "rejected by erl_interface") const {
        if (status == 0) {
            return;
        }
        if (piece_.buff == nullptr) {
            throw std::bad_alloc();
        }
        fail(reason);
    }

    [[noreturn]] static void fail(const char* reason) {
        throw hot_backup::Error(hot_backup::ErrorCode::failed,
                                std::string("cannot encode an Erlang term: ") + reason,
                                "If the value came from a backup, verify the backup. Otherwise "
                                "check the names in the command.");
    }

    std::string& out_;
    ei_x_buff piece_{};
};

}  // namespace

void encode_message(const Term& term, std::string& out) {
    Encoder(out).message(term);
}

void encode_item(const Term& term, std::string& out) {
    Encoder(out).item(term);
}

}  // namespace erlang
