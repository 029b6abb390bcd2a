// Backup directory: the files of one node of a backup, read at any offset without restoring them.
#pragma once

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

    // The repository outlives it.
    BackupDirectory(const Repository& repository, const std::string& backup_id,
                    BeforeRead before_read);

    std::vector<DataFile> list(std::string_view directory) const override;
    std::optional<DataFile> find(std::string_view path) const override;
    bool has_directory(std::string_view directory) const override;
    std::string_view read(const DataFile& file, std::uint64_t offset, std::uint64_t size) override;

private:
    struct File {
        FileEntry entry;
        std::vector<std::uint64_t> ends = {};  // of its extents, from the first read on
    };
    struct CachedExtent {
        const Extent* extent = nullptr;
        std::string content;
    };

    std::string_view content_of(const File& file, const Extent& extent);

    BeforeRead before_read_;
    std::map<std::string, File, std::less<>> files_;  // directories too
    ExtentReader reader_;
    std::list<CachedExtent> cache_;  // the last used one first
    std::uint64_t cached_bytes_ = 0;
    std::string joined_;  // of a read that spans extents
};

}  // namespace hot_backup
