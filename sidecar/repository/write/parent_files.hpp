// Parent files: the files of the node's previous backup, which a new one need not store again.
//
// A backup takes extents only from the newest backup of its node that is in the repository when it
// begins. Older versions rely on that when they free space.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// Among all `manifests`, the newest backup of the node, or part of one. Nothing when there is none,
// or one that may be newer cannot be read: to build on an older one would break the run.
std::optional<std::string> newest_of_node(const Repository& repository,
                                          const std::vector<std::string>& manifests,
                                          std::string_view node);

class ParentFiles {
public:
    // Reads all of it; errors as of ManifestReader. Needs the lock, so that the backup stays.
    // Memory: some 700 bytes a file.
    explicit ParentFiles(ManifestReader manifest);
    // Extents that are not to be used any more get the digest of nothing, Digest{}, which no
    // content has. To be called before the backup is shared.
    void leave(const std::function<bool(const FileEntry&, const Extent&)>& is_left);

    // Leaves the extents in packs that are missing, short, damaged or in cold storage; and all
    // lists, if one of them is in such a pack. Returns those packs, without the ones in cold
    // storage.
    std::set<std::string> leave_unusable(const Repository& repository);

    const std::string& id() const noexcept { return id_; }
    // Null when it does not have the file. Safe in any thread.
    const FileEntry* find(std::string_view path) const;
    // By path, with those that its lists say to be gone.
    const std::vector<ListedFile>& listed() const noexcept { return listed_; }
    const std::vector<FileList>& lists() const noexcept { return lists_; }

private:
    std::string id_;
    std::vector<FileList> lists_;
    std::vector<ListedFile> listed_;
};

}  // namespace hot_backup
