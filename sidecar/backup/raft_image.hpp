// Raft image: the files of a node's quorum queues as a new backup has them. They are read from the
// node, which only appends to its logs.
#pragma once

#include "sidecar/contents/node/live_directory.hpp"
#include "sidecar/repository/write/backup_writer.hpp"

namespace hot_backup {

class RaftImage final : public DataDirectory {
public:
    // The entries outlive it.
    explicit RaftImage(const std::vector<FileEntry>& files);

    std::vector<DataFile> list(std::string_view directory) const override;
    std::optional<DataFile> find(std::string_view path) const override;
    bool has_directory(std::string_view directory) const override;
    // Error failed: the node has deleted or replaced the file.
    std::string_view read(const DataFile& file, std::uint64_t offset, std::uint64_t size) override;

    const FileEntry& entry_of(const DataFile& file) const { return *files_.at(file.path); }

private:
    void open(const DataFile& file);

    std::map<std::string_view, const FileEntry*> files_;
    // The one file that is open.
    std::string open_path_;
    std::optional<LiveDirectory> live_;
    DataFile live_file_;
};

}  // namespace hot_backup
