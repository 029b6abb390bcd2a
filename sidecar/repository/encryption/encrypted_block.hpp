// Encrypted block: the unit that encrypted files consist of. docs/internals/format.md, "Encrypted
// files".
//
// Each block is self-describing, so damage to one affects no other. Its integrity can be checked
// without a key. The key is needed to read it, and proves that a key holder wrote it for this
// position in this file.
#pragma once

#include "sidecar/base/error.hpp"
#include "sidecar/repository/encryption/master_keys.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

// The stored size, overhead and payload size of every block except a file's last.
inline constexpr std::size_t block_size = 65536;
inline constexpr std::size_t block_overhead = 80;
inline constexpr std::size_t block_content = block_size - block_overhead;

// Convert between a file's encrypted size and its plaintext size.
std::uint64_t content_size(std::uint64_t stored_size);
std::uint64_t stored_size(std::uint64_t content_size);

// Identifies a file's encryption key, which is derived from a master key and the file's salt.
struct FileKey {
    std::uint32_t master = 0;
    std::string salt;
    bool operator==(const FileKey&) const = default;
};

// A file is encrypted with a master key that the key ring does not have.
class UnknownMasterKey : public Error {
public:
    using Error::Error;
};

// The block header, which is readable without a key.
struct BlockHead {
    FileKey key;
    bool last = false;  // the last block of its file
};

// Returns nothing if the block is corrupt. Error failed: a newer version wrote it.
std::optional<BlockHead> read_block_head(std::string_view stored);
// Whether the block is all zeros: it was deallocated or never written.
bool is_hole(std::string_view stored);

// Encrypts and decrypts the blocks of one file. One thread at a time uses it.
class BlockCipher {
public:
    // For a new file, with the newest master key.
    explicit BlockCipher(const MasterKeys& masters);
    // For an existing file. Error failed: its master key is not in `masters`.
    BlockCipher(const MasterKeys& masters, FileKey key);

    const FileKey& key() const noexcept { return key_; }

    // Encrypts `content` into `stored` as block `number`, counted from 0.
    void seal(std::uint64_t number, bool last, std::string_view content, std::string& stored);
    // Decrypts into `content`, which must fit the payload. False: not block `number` of this file.
    bool open(std::uint64_t number, std::string_view stored, char* content);

private:
    FileKey key_;
    AuthenticatedCipher cipher_;
};

// Encrypts a file of a known size whose content comes in pieces.
class BlockStream {
public:
    using Sink = std::function<void(std::string_view)>;

    // `sink` receives the encrypted blocks.
    BlockStream(const MasterKeys& masters, std::uint64_t size, Sink sink)
        : cipher_(masters), left_(size), sink_(std::move(sink)) {}

    // Appends plaintext. All calls together must supply exactly `size` bytes.
    void take(std::string_view bytes);

private:
    BlockCipher cipher_;
    std::uint64_t left_;
    Sink sink_;
    std::uint64_t number_ = 0;
    std::string content_;
    std::string stored_;
};

}  // namespace hot_backup
