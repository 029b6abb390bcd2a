// An encrypted file that is there and is written to: a copy takes its place at sync().
//
// A block is only whole as a whole. Written anew in its place it would be lost when the power goes,
// with what other backups have in it, and a reader could meet half of it. So what stays is carried
// over into a new file, in order, and that gets the name. Who has the old one open goes on reading
// that.
#pragma once

#include "sidecar/repository/encryption/encrypted_file.hpp"

#include <memory>
#include <string>

namespace hot_backup {

class RewrittenFile final : public OpenFile {
public:
    // `file` is that at `path`, and holds something. `below` outlives this.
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
    // Brings what was there over, up to this offset.
    void carry_over(std::uint64_t end);

    FileSystem& below_;
    Path path_;
    std::shared_ptr<const MasterKeys> masters_;
    std::unique_ptr<EncryptedFile> old_;
    std::unique_ptr<NewFile> new_;  // from the first write on
    std::uint64_t carried_ = 0;     // up to here new_ has all
    std::string buffer_;
};

}  // namespace hot_backup
