// Backup directory: the files of one node of a backup, read at any offset without restoring them.
#pragma once

#include "sidecar/contents/node_cache.hpp"
#include "sidecar/rabbitmq/queue/data_directory.hpp"
#include "sidecar/repository/file_reader.hpp"

#include <functional>
#include <list>
#include <map>

namespace hot_backup {

// Memory: the list of the files, and a cache of 16 MiB.
class BackupDirectory final : public DataDirectory {
public:
    // Called with the size of each extent before it is read. May throw.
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

private:
    struct File {
        FileEntry entry;
        std::vector<FileBlock> blocks = {};  // its extents, from the first use on
    };
    struct CachedExtent {
        const Extent* extent = nullptr;
        std::string content;
    };

    static const std::vector<FileBlock>& blocks_of(File& file);
    void forget_deleted();
    std::string_view content_from(const File& file, std::size_t number, std::uint64_t offset);
    std::string_view content_of(const File& file, const Extent& extent);

    BeforeRead before_read_;
    NodeCache* node_;
    std::map<std::string, File, std::less<>> files_;  // directories too
    ExtentReader reader_;
    std::list<CachedExtent> cache_;  // the last used one first
    std::uint64_t cached_bytes_ = 0;
    std::string joined_;  // of a read that spans extents
};

}  // namespace hot_backup
