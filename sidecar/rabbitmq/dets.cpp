#include "sidecar/rabbitmq/dets.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/crypto.hpp"
#include "sidecar/base/error.hpp"

#include <bit>

namespace hot_backup {
namespace {

constexpr std::uint64_t dets_version = 9;
constexpr std::uint64_t dets_cookie = 0xABCDEF;
constexpr std::uint64_t dets_in_use = 0x12345678;
// After the header, and the hash index of an empty table.
constexpr std::size_t dets_first_block = 5432;

bool has_dets_signature(std::string_view file) {
    return table_word(file, 4) == dets_cookie && table_word(file, 16) == dets_version;
}

}  // namespace

std::string_view table_bytes(std::string_view file, std::uint64_t offset, std::uint64_t size) {
    if (offset > file.size() || size > file.size() - offset) {
        throw Error(ErrorCode::failed, "it is truncated, or a pointer is out of range");
    }
    return file.substr(offset, size);
}

std::uint64_t table_word(std::string_view file, std::uint64_t offset) {
    return from_big_endian(table_bytes(file, offset, 4));
}

DetsState dets_state(std::string_view file) {
    if (file.size() < dets_first_block || !has_dets_signature(file) || table_word(file, 8) > 1) {
        return DetsState::invalid;
    }
    const auto digest = file.substr(168, 16);
    if (digest != std::string(16, '\0') && digest != md5(file.substr(12, 156))) {
        return DetsState::invalid;
    }
    return table_word(file, 8) == 1 ? DetsState::closed : DetsState::unclosed;
}

std::uint64_t dets_object_count(std::string_view file) {
    return table_word(file, 32);
}

// The header is followed by pointers to parts, each with 512 pointers to segments, each with 256
// slots of `Size:32 Pointer:32`. A slot leads to `Size:32 Status:32` and its objects, each after a
// size that includes itself.
std::vector<std::string_view> objects_of_dets_set(std::string_view file) {
    constexpr std::uint64_t header_size = 312;
    constexpr std::uint64_t segment_slots = 256;
    constexpr std::uint64_t part_segments = 512;
    std::vector<std::string_view> found;
    const auto slots = table_word(file, 24);
    if (!has_dets_signature(file) || slots > file.size() / 8) {
        throw Error(ErrorCode::failed, "it is not a version 9 Dets file");
    }
    std::uint64_t bytes_read = 0;
    for (std::uint64_t slot = 0; slot < slots; ++slot) {
        const auto segment = slot / segment_slots;
        const auto part = table_word(file, header_size + 4 * (segment / part_segments));
        const auto entry =
            table_word(file, part + 4 * (segment % part_segments)) + 8 * (slot % segment_slots);
        auto objects = table_bytes(file, table_word(file, entry + 4), table_word(file, entry));
        bytes_read += objects.size();
        if (bytes_read > file.size()) {
            throw Error(ErrorCode::failed, "its slots overlap");
        }
        for (std::uint64_t at = 8; at < objects.size();) {
            const auto size = table_word(objects, at);
            // A size below 4 wraps around, and is refused.
            found.push_back(table_bytes(objects, at + 4, size - 4));
            at += size;
        }
    }
    return found;
}

// Finds the blocks `Size:32 InUse:32` without the index, as Erlang's repair does. Each object in a
// block follows a size that includes itself.
std::vector<std::string_view> scan_dets_objects(std::string_view file) {
    std::vector<std::string_view> objects;
    for (std::size_t at = dets_first_block; at + 8 <= file.size(); at += 16) {
        if (table_word(file, at + 4) != dets_in_use) {
            continue;
        }
        const auto block = file.substr(at, table_word(file, at));
        std::size_t used = 8;
        while (used + 4 < block.size() && block[used + 4] == erlang::version_byte) {
            const auto size = table_word(block, used);
            if (size <= 4 || size > block.size() - used) {
                break;
            }
            objects.push_back(block.substr(used + 4, size - 4));
            used += size;
        }
        at += (used - 1) / 16 * 16;
    }
    return objects;
}

std::string unclosed_dets_set(const std::vector<erlang::Term>& rows) {
    std::string file;
    const std::uint64_t count = rows.size();
    // Free lists, cookie, closed, type, version, M, next, key position, objects, keys, fewest and
    // most slots, hash method, N.
    for (const auto word : std::initializer_list<std::uint64_t>{
             0, dets_cookie, 0, 1, dets_version, 256, 256, 1, count, count, 256, 1U << 25U, 1, 0}) {
        append_big_endian(file, word, 4);
    }
    file.resize(dets_first_block);
    for (const auto& row : rows) {
        std::string object;
        erlang::encode_message(row, object);
        auto block = to_big_endian(object.size() + 12, 4) + to_big_endian(dets_in_use, 4) +
                     to_big_endian(object.size() + 4, 4) + object;
        block.resize(std::bit_ceil(block.size()));
        file += block;
    }
    return file;
}

}  // namespace hot_backup
