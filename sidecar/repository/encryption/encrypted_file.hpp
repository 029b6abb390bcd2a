// One encrypted file, open: its content goes in and comes out as if it were plain.
//
// It is written in order as long as it is appended to, each block once: the last one is held back
// until sync(), for only then is it known to be the last. Blocks that are not there, or all zeros,
// read as zeros.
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
        // The same, of a file that will take the place of this one: what cannot be decrypted reads
        // as zeros.
        salvage,
        // It is empty, and nobody else writes to it.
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
    // Decrypted.
    struct Block {
        std::uint64_t number = 0;
        std::string content;
    };
    // As they are stored, of one call of read_at().
    struct Fetched {
        std::uint64_t first = 0;
        std::string bytes;
        std::uint64_t file_size = 0;  // stored
    };

    std::uint64_t last_block() const noexcept { return (size_ - 1) / block_content; }
    // Makes the block with this number the one that is written.
    void turn_to(std::uint64_t number);
    void write_out();
    // The stored bytes of a block, with those up to `last` where it has to be read.
    std::string_view fetch(Fetched& fetched, std::uint64_t number, std::uint64_t last);
    void decrypt(Fetched& fetched, std::uint64_t number, std::string_view stored, char* content);
    // What is wrong with the block; empty when nothing is.
    std::string try_to_decrypt(Fetched& fetched, std::uint64_t number, std::string_view stored,
                               char* content);
    // Of the file, by its first block, or else by this one.
    BlockCipher& cipher_for(Fetched& fetched, const BlockHead& head);

    std::unique_ptr<OpenFile> below_;
    Path path_;
    std::shared_ptr<const MasterKeys> masters_;
    Mode mode_;
    std::optional<BlockCipher> cipher_;
    std::optional<Block> looked_at_;  // the last one of which a part was read

    // Of a file that is written.
    std::uint64_t size_ = 0;
    std::optional<Block> written_;
    bool dirty_ = false;                // written_ is not stored as it is
    std::optional<std::uint64_t> end_;  // the block that is stored as the last one
    std::uint64_t stored_end_ = 0;
    bool in_order_ = true;  // it was only appended to below
    std::string stored_;
};

}  // namespace hot_backup
