// Encrypted file: an open file that transparently encrypts writes and decrypts reads.
//
// Appends write each block once, in order. The final block is buffered until sync(), because only
// then is it known to be the last. Missing and all-zero blocks read as zeros.
#pragma once

#include "sidecar/repository/encryption/encrypted_block.hpp"
#include "sidecar/storage/file_system.hpp"

#include <memory>
#include <optional>
#include <string>

namespace hot_backup {

class EncryptedFile final : public OpenFile {
public:
    enum class Mode {
        read,
        // Like `read`, for copying into a replacement file: blocks that cannot be decrypted read as
        // zeros.
        salvage,
        // The file must be empty and have no other writer.
        write,
    };

    // `masters` outlives the file. `path` is for errors.
    EncryptedFile(std::unique_ptr<OpenFile> below, Path path,
                  std::shared_ptr<const MasterKeys> masters, Mode mode)
        : below_(std::move(below)),
          path_(std::move(path)),
          masters_(std::move(masters)),
          mode_(mode) {}

    void append(std::string_view bytes) override { write_at(size_, bytes); }
    void write_at(std::uint64_t offset, std::string_view bytes) override;
    std::size_t read_at(std::uint64_t offset, std::span<char> buffer) override;
    FileStatus status() override;
    void clear() override;
    void sync() override;
    void write_behind(std::uint64_t window) override { below_->write_behind(window); }
    void read_from_disk() noexcept override { below_->read_from_disk(); }
    bool try_lock() override { return below_->try_lock(); }

private:
    // A decrypted block.
    struct Block {
        std::uint64_t number = 0;
        std::string content;
    };
    // Encrypted blocks fetched during one read_at() call.
    struct Fetched {
        std::uint64_t first = 0;
        std::string bytes;
        std::uint64_t file_size = 0;  // encrypted size
    };

    std::uint64_t last_block() const noexcept { return (size_ - 1) / block_content; }
    // Makes block `number` the current write block.
    void turn_to(std::uint64_t number);
    void write_out();
    // Returns a block's stored bytes. If they are not in `fetched`, reads ahead up to `last`.
    std::string_view fetch(Fetched& fetched, std::uint64_t number, std::uint64_t last);
    void decrypt(Fetched& fetched, std::uint64_t number, std::string_view stored, char* content);
    // Returns why the block cannot be decrypted; empty on success.
    std::string try_to_decrypt(Fetched& fetched, std::uint64_t number, std::string_view stored,
                               char* content);
    // The file's cipher, keyed by its first block's header, or by `head` if that is unreadable.
    BlockCipher& cipher_for(Fetched& fetched, const BlockHead& head);

    std::unique_ptr<OpenFile> below_;
    Path path_;
    std::shared_ptr<const MasterKeys> masters_;
    Mode mode_;
    std::optional<BlockCipher> cipher_;
    std::optional<Block> looked_at_;  // the last partially read block

    // Write state.
    std::uint64_t size_ = 0;
    std::optional<Block> written_;
    bool dirty_ = false;                // written_ has unwritten changes
    std::optional<std::uint64_t> end_;  // the block that is stored as the last one
    std::uint64_t stored_end_ = 0;
    bool in_order_ = true;  // all writes to below_ were appends
    std::string stored_;
};

}  // namespace hot_backup
