// Encrypted file system: wraps another file system, encrypting the files in a repository's backup
// directories on write and decrypting them on read.
//
// Higher layers are unaware of encryption. The lock, repository.json, the keys and all paths
// outside the repository pass through unchanged.
#pragma once

#include "sidecar/repository/encryption/master_keys.hpp"
#include "sidecar/storage/file_system.hpp"

#include <memory>

namespace hot_backup {

class EncryptedFileSystem final : public FileSystem {
public:
    // `below` outlives it.
    EncryptedFileSystem(FileSystem& below, Path repository,
                        std::shared_ptr<const MasterKeys> masters)
        : below_(below), repository_(std::move(repository)), masters_(std::move(masters)) {}

    std::unique_ptr<OpenFile> create(const Path& path) override;
    std::unique_ptr<NewFile> new_file(const Path& path, Writers writers = Writers::one) override;
    std::unique_ptr<OpenFile> open(const Path& path, OpenMode mode = OpenMode::read) override;
    std::optional<FileStatus> status(const Path& path) override;
    std::vector<std::string> list(const Path& directory) override { return below_.list(directory); }
    Space space(const Path& path) override { return below_.space(path); }
    void make_directory(const Path& path) override { below_.make_directory(path); }
    // Deallocates only the blocks that are entirely within the ranges.
    bool punch_holes(const Path& path, const std::vector<ByteRange>& ranges) override;
    void remove(const Path& path) override { below_.remove(path); }
    void remove_together(std::span<const Path> paths) override { below_.remove_together(paths); }
    std::size_t removals_at_once() const noexcept override { return below_.removals_at_once(); }
    void inherit_owner(const Path& path) override { below_.inherit_owner(path); }
    void sync_directory(const Path& directory) override { below_.sync_directory(directory); }
    void sync_parent(const Path& path) override { below_.sync_parent(path); }
    bool probe(const Path& path) override { return below_.probe(path); }
    bool is_called(const Path& path, OpenFile& file) override {
        return below_.is_called(path, file);
    }
    std::uint64_t used(const Path& directory) override { return below_.used(directory); }
    unsigned reads_at_once() const noexcept override { return below_.reads_at_once(); }
    void prefetch(const Path& path, ByteRange range) override;
    FileSystem& back_end() noexcept override { return below_.back_end(); }

private:
    bool is_encrypted(const Path& path) const;

    FileSystem& below_;
    Path repository_;
    std::shared_ptr<const MasterKeys> masters_;
};

}  // namespace hot_backup
