#include "sidecar/repository/encryption/encrypted_block.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/checksum.hpp"
#include "sidecar/base/error.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::string_view block_magic = "RHBBLOCK";
constexpr std::uint32_t block_version = 1;
constexpr std::uint32_t last_flag = 1;

constexpr std::size_t version_offset = 8;
constexpr std::size_t flags_offset = 12;
constexpr std::size_t master_offset = 16;
constexpr std::size_t salt_offset = 20;
constexpr std::size_t salt_size = 16;
// The bytes before the nonce are authenticated together with the block number.
constexpr std::size_t nonce_offset = salt_offset + salt_size;
constexpr std::size_t content_offset = nonce_offset + AuthenticatedCipher::nonce_size;
constexpr std::size_t block_digest_size = 16;
static_assert(content_offset + AuthenticatedCipher::tag_size + block_digest_size == block_overhead);

std::uint32_t number_in(std::string_view bytes, std::size_t offset) {
    return static_cast<std::uint32_t>(from_big_endian(bytes.substr(offset, 4)));
}

std::string context_of(std::string_view head, std::uint64_t number) {
    std::string context(head.substr(0, nonce_offset));
    append_big_endian(context, number, 8);
    return context;
}

AuthenticatedCipher cipher_for(const MasterKeys& masters, const FileKey& key) {
    const auto master = masters.find(key.master);
    if (master == masters.end()) {
        throw UnknownMasterKey(
            ErrorCode::failed,
            "master key " + std::to_string(key.master) + " is not among those that this key opens",
            "The master key may have just been rotated: try again. If the error persists, the "
            "repository's keys/ directory is older than its other files.");
    }
    return AuthenticatedCipher(
        derive_key(master->second.bytes(), key.salt, "rabbitmq-hot-backup file"));
}

}  // namespace

std::uint64_t content_size(std::uint64_t stored_size) {
    const std::uint64_t rest = stored_size % block_size;
    return stored_size / block_size * block_content +
           (rest > block_overhead ? rest - block_overhead : 0);
}

std::uint64_t stored_size(std::uint64_t content_size) {
    const std::uint64_t rest = content_size % block_content;
    return content_size / block_content * block_size + (rest > 0 ? rest + block_overhead : 0);
}

std::optional<BlockHead> read_block_head(std::string_view stored) {
    if (stored.size() <= block_overhead || !stored.starts_with(block_magic)) {
        return std::nullopt;
    }
    const std::string_view digest = stored.substr(stored.size() - block_digest_size);
    const Digest found = checksum(stored.substr(0, stored.size() - block_digest_size));
    if (!std::equal(found.bytes.begin(), found.bytes.end(), digest.begin(),
                    [](auto one, char two) { return one == static_cast<std::uint8_t>(two); })) {
        return std::nullopt;
    }
    if (const auto version = number_in(stored, version_offset); version != block_version) {
        throw Error(ErrorCode::failed,
                    "an encrypted block has format version " + std::to_string(version) +
                        ", but this version supports " + std::to_string(block_version),
                    "Upgrade rabbitmq-hot-backup: a newer version wrote this repository.");
    }
    return BlockHead{
        {number_in(stored, master_offset), std::string(stored.substr(salt_offset, salt_size))},
        (number_in(stored, flags_offset) & last_flag) != 0};
}

bool is_hole(std::string_view stored) {
    return std::ranges::all_of(stored, [](char byte) { return byte == 0; });
}

BlockCipher::BlockCipher(const MasterKeys& masters)
    : BlockCipher(masters, {masters.rbegin()->first, random_bytes(salt_size)}) {}

BlockCipher::BlockCipher(const MasterKeys& masters, FileKey key)
    : key_(std::move(key)), cipher_(cipher_for(masters, key_)) {}

void BlockCipher::seal(std::uint64_t number, bool last, std::string_view content,
                       std::string& stored) {
    stored = block_magic;
    append_big_endian(stored, block_version, 4);
    append_big_endian(stored, last ? last_flag : 0, 4);
    append_big_endian(stored, key_.master, 4);
    stored += key_.salt;
    const std::string context = context_of(stored, number);
    const std::string nonce = random_bytes(AuthenticatedCipher::nonce_size);
    stored += nonce;
    stored.resize(content_offset + content.size() + AuthenticatedCipher::tag_size);
    cipher_.seal(nonce, context, content, stored.data() + content_offset);
    const Digest digest = checksum(stored);
    stored.append(digest.bytes.begin(), digest.bytes.end());
}

bool BlockCipher::open(std::uint64_t number, std::string_view stored, char* content) {
    const std::string_view sealed =
        stored.substr(content_offset, stored.size() - content_offset - block_digest_size);
    return cipher_.open(stored.substr(nonce_offset, AuthenticatedCipher::nonce_size),
                        context_of(stored, number), sealed, content);
}

void BlockStream::take(std::string_view bytes) {
    while (!bytes.empty()) {
        const auto part = bytes.substr(0, block_content - content_.size());
        content_ += part;
        bytes.remove_prefix(part.size());
        left_ -= part.size();
        if (content_.size() == block_content || left_ == 0) {
            cipher_.seal(number_++, left_ == 0, content_, stored_);
            sink_(stored_);
            content_.clear();
        }
    }
}

}  // namespace hot_backup
