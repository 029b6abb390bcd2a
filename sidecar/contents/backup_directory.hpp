// Backup directory: the files of one node of a backup, read at any offset without restoring them.
#pragma once

#include "sidecar/contents/extent_cache.hpp"
#include "sidecar/contents/extent_excerpts.hpp"
#include "sidecar/contents/node_cache.hpp"
#include "sidecar/rabbitmq/queue/data_directory.hpp"

#include <functional>
#include <map>
#include <set>

namespace hot_backup {

// The path that a file of a backup has in the node's data directory.
std::string_view data_path_of(const FileEntry& file);

// Extents of the files that queues share are offered to the scratch cache, so that each queue can
// read its part without another download or decompression.
//
// Memory: the list of the files, an ExtentCache, and ExtentExcerpts if expect() is used.
class BackupDirectory final : public DataDirectory {
public:
    // Called with the size of each extent before it is read from the repository, and with 0 at
    // intervals while the scratch cache is read. May throw.
    using BeforeRead = std::function<void(std::uint64_t bytes)>;

    // The repository and `node` outlive it. One directory at a time may use a NodeCache.
    BackupDirectory(const Repository& repository, const std::string& backup_id,
                    BeforeRead before_read, NodeCache* node = nullptr);

    std::vector<DataFile> list(std::string_view directory) const override;
    std::optional<DataFile> find(std::string_view path) const override;
    bool has_directory(std::string_view directory) const override;
    std::string_view read(const DataFile& file, std::uint64_t offset, std::uint64_t size) override;
    std::span<const FileBlock> blocks(const DataFile& file) override;
    ScanCache* scan_cache() override { return node_ != nullptr ? &node_->scans : nullptr; }
    ScanCache* shared_scans() override { return node_ != nullptr ? &node_->scans : &own_scans_; }

    // All files of the backup, including those that are not the node's.
    const FileTable& table() const noexcept { return table_; }

    // Has the storage fetch the first files below these directories, and returns their stored size.
    std::uint64_t prefetch(const std::vector<std::string>& directories,
                           std::uint64_t most_bytes) const;

    // Whether the files that queues share have been read more often than one queue needs.
    bool rereads() const noexcept;
    // Announces a later read; it is ignored unless queues share the file. False: there is no room.
    bool expect(const DataFile& file, std::uint64_t offset, std::uint64_t size);
    void forget_expected() { excerpts_ = {}; }

private:
    struct File {
        std::string_view path;
        const FileEntry* entry = nullptr;
        std::vector<FileBlock> blocks = {};  // its extents
    };
    // The extent that was read last, or pages of it.
    struct Window {
        std::string_view path;
        std::uint64_t offset = 0;
        std::string_view content;
    };

    std::string path_in_backup(std::string_view path) const;
    const FileEntry* find_entry(std::string_view path) const;
    const File& file_of(const DataFile& file);
    template <class Consume>
    void for_each_piece(const File& file, std::uint64_t offset, std::uint64_t size,
                        Consume consume);
    void forget_deleted();
    void count_read(FileExtent read);
    FileExtent successor_of(FileExtent read) const;
    std::string_view read_piece(const File& file, std::size_t number, std::uint64_t offset,
                                std::uint64_t size);
    std::optional<std::string_view> read_scratch(const File& file, std::size_t number,
                                                 std::uint64_t offset, std::uint64_t size);

    BeforeRead before_read_;
    NodeCache* node_;
    std::uint64_t max_kept_bytes_ = 0;
    FileTable table_;
    // Directories that the node kept outside its data directory. They replace what is left inside.
    std::set<std::string_view> outside_;
    std::map<std::string_view, File> opened_;  // by path
    ExtentCache extents_;
    Window window_;
    std::string joined_;  // buffer for a read that spans extents

    // Caches and read counters for the files that queues share.
    ScanCache own_scans_;
    std::string scratch_pages_;
    std::uint64_t sequential_bytes_ = 0;  // read from the scratch cache without a gap
    std::uint64_t unreported_scratch_bytes_ = 0;
    ExtentExcerpts excerpts_;
    std::map<const Extent*, int> times_read_;
    std::uint64_t reread_bytes_ = 0;
};

}  // namespace hot_backup
