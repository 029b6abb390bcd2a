// Cluster view: a node's repository, plus the cluster backups that only the other nodes list
// because this node was down, has joined later, or has lost its disk.
//
// The manifest and the annotations of such a backup are borrowed from a repository that has them.
// So the code that selects backups sees one repository. The view lies above encryption.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <map>

namespace hot_backup {

class ClusterView final : public FileSystem {
public:
    // Without `own`, there is no repository in `directory`, and the view does not create one. A
    // backup is not borrowed if one of the repositories has deleted its part.
    ClusterView(const Path& directory, std::optional<Repository> own,
                const std::vector<Repository>& members);

    // The merged repository, valid while the view exists. Its ID is empty if the node has none.
    const Repository& repository() const noexcept { return view_; }
    bool has_borrowed() const noexcept { return !lenders_.empty(); }

    std::optional<FileStatus> status(const Path& path) override;
    std::vector<std::string> list(const Path& directory) override;
    std::unique_ptr<OpenFile> open(const Path& path, OpenMode mode) override;
    std::unique_ptr<NewFile> new_file(const Path& path, Writers writers) override;

    std::unique_ptr<OpenFile> create(const Path& path) override { return own().create(path); }
    Space space(const Path& path) override { return own().space(path); }
    void make_directory(const Path& path) override { own().make_directory(path); }
    bool punch_holes(const Path&, const std::vector<ByteRange>&) override { return false; }
    void remove(const Path& path) override { own().remove(path); }
    void inherit_owner(const Path& path) override { own().inherit_owner(path); }
    void sync_directory(const Path& path) override { own().sync_directory(path); }
    void sync_parent(const Path& path) override { own().sync_parent(path); }
    bool is_called(const Path& path, OpenFile& file) override {
        return own().is_called(path, file);
    }
    unsigned reads_at_once() const noexcept override {
        return own_ ? own_->file_system().reads_at_once() : 0;
    }
    void prefetch(const Path& path, ByteRange range) override {
        const auto [file_system, there] = locate(path);
        file_system.prefetch(there, range);
    }
    FileSystem& back_end() noexcept override {
        return own_ ? own_->file_system().back_end() : *this;
    }

private:
    void borrow_from(const Repository& member, const std::vector<Repository>& all);
    // Error not_found: the node has no repository.
    FileSystem& own() const;
    // The file system that has a file of the view, and its path there.
    std::pair<FileSystem&, Path> locate(const Path& path) const;

    const std::optional<Repository> own_;
    const Repository view_;
    std::map<Path, Repository> lenders_;  // by the file's path in the view
};

}  // namespace hot_backup
