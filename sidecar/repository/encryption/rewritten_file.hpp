// Rewritten file: copy-on-write for an existing encrypted file. The copy replaces it at sync().
//
// A partially written block is unreadable. Overwriting one in place could lose it on power failure,
// including other backups' data in it, and expose a torn write to readers. So unchanged data is
// copied sequentially to a new file, which takes over the name. Readers that have the old file open
// keep reading it.
#pragma once

#include "sidecar/repository/encryption/encrypted_file.hpp"

#include <memory>
#include <string>

namespace hot_backup {

class RewrittenFile final : public OpenFile {
public:
    // `file` is the non-empty file at `path`. `below` must outlive this object.
    RewrittenFile(FileSystem& below, std::unique_ptr<OpenFile> file, Path path,
                  std::shared_ptr<const MasterKeys> masters);

    void append(std::string_view bytes) override { write_at(size(), bytes); }
    void write_at(std::uint64_t offset, std::string_view bytes) override;
    std::size_t read_at(std::uint64_t offset, std::span<char> buffer) override;
    FileStatus status() override;
    void clear() override;
    void sync() override;
    void write_behind(std::uint64_t window) override;
    void read_from_disk() noexcept override { old_->read_from_disk(); }
    bool try_lock() override { return old_->try_lock(); }

private:
    std::uint64_t size();
    // Copies the old content to the new file, up to offset `end`.
    void carry_over(std::uint64_t end);

    FileSystem& below_;
    Path path_;
    std::shared_ptr<const MasterKeys> masters_;
    std::unique_ptr<EncryptedFile> old_;
    std::unique_ptr<NewFile> new_;  // created by the first write
    std::uint64_t carried_ = 0;     // new_ is complete up to this offset
    std::string buffer_;
};

}  // namespace hot_backup
