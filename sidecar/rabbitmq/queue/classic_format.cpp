#include "sidecar/rabbitmq/queue/classic_format.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/crypto.hpp"
#include "sidecar/rabbitmq/zlib_checksums.hpp"

namespace hot_backup {

ClassicMessageId classic_message_id(std::string_view bytes) {
    ClassicMessageId id{};
    bytes.copy(id.data(), id.size());
    return id;
}

std::string hashed_directory_name(std::string_view text) {
    std::string number = md5(text);
    std::string digits;
    while (number.find_first_not_of('\0') != std::string::npos) {
        unsigned remainder = 0;
        for (char& byte : number) {
            remainder = remainder * 256 + static_cast<unsigned char>(byte);
            byte = static_cast<char>(remainder / 36);
            remainder %= 36;
        }
        digits.insert(0, 1, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ"[remainder]);
    }
    return digits;
}

bool is_all_zeros(std::string_view bytes) {
    return bytes.find_first_not_of('\0') == std::string_view::npos;
}

V2Slot::V2Slot(std::string_view bytes)
    : is_unacknowledged(bytes[0] == 1),
      is_persistent((bytes[1] & 1) != 0),
      store(bytes[3]),
      id(classic_message_id(bytes.substr(4))),
      offset(load_big_endian<8>(&bytes[4])),
      size(static_cast<std::uint32_t>(load_big_endian<4>(&bytes[12]))),
      expiry(load_big_endian<8>(&bytes[24])) {}

bool is_queue_store_record(std::string_view record, std::uint32_t size) {
    if (record.size() != queue_store_header + size || load_big_endian<4>(record.data()) != size) {
        return false;
    }
    const bool has_checksum = (record[4] & 1) != 0;
    return !has_checksum || load_big_endian<2>(&record[5]) ==
                                (crc32_of(record.substr(queue_store_header)) & 0xFFFFU);
}

V1Entry::Kind v1_kind_of(char first_byte, bool is_journal) {
    using Kind = V1Entry::Kind;
    constexpr std::array in_journal{Kind::publication, Kind::publication, Kind::delivery,
                                    Kind::acknowledgement};
    constexpr std::array in_segment{Kind::invalid, Kind::mark, Kind::publication,
                                    Kind::publication};
    return (is_journal ? in_journal : in_segment).at(static_cast<unsigned char>(first_byte) / 64U);
}

std::optional<V1Entry> v1_entry_at(std::string_view bytes, bool is_journal) {
    constexpr std::size_t publication_size = 32;
    V1Entry entry{.header_size = is_journal ? std::size_t{8} : std::size_t{2}};
    if (bytes.size() < entry.header_size) {
        return std::nullopt;
    }
    const std::uint64_t head = from_big_endian(bytes.substr(0, entry.header_size));
    const std::size_t sequence_bits = entry.header_size * 8 - 2;
    const std::uint64_t prefix = head >> sequence_bits;
    entry.kind = v1_kind_of(bytes.front(), is_journal);
    entry.sequence = head - (prefix << sequence_bits);
    if (entry.kind != V1Entry::Kind::publication) {
        return entry;
    }
    bytes.remove_prefix(entry.header_size);
    if (bytes.size() < publication_size) {
        return std::nullopt;
    }
    entry.header_size += publication_size;
    entry.is_persistent = prefix == (is_journal ? 0U : 3U);
    entry.id = classic_message_id(bytes);
    entry.expiry = load_big_endian<8>(&bytes[16]);
    entry.term_size = static_cast<std::uint32_t>(load_big_endian<4>(&bytes[28]));
    return entry;
}

std::string v1_journal_delivery(std::uint64_t sequence) {
    return to_big_endian(std::uint64_t{2} << 62U | sequence, 8);
}

}  // namespace hot_backup
