// Parent files: the files of the node's previous backup, which a new one need not store again.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// The node's newest backup or part among the `manifests` that name their node readably.
std::optional<std::string> newest_of_node(const Repository& repository,
                                          const std::vector<std::string>& manifests,
                                          std::string_view node);

class ParentFiles {
public:
    // Reads the entire manifest; throws like ManifestReader. Needs the lock, so that the backup is
    // not deleted. Memory: about 700 bytes per file.
    explicit ParentFiles(ManifestReader manifest);
    // Excludes the selected extents from reuse by setting their digest to Digest{}, which matches
    // no content. Call before the backup is shared.
    void leave(const std::function<bool(const FileEntry&, const Extent&)>& is_left);

    // Excludes the extents in packs that are missing, truncated, damaged or in cold storage; and
    // all lists, if one of them is in such a pack. Returns those packs, without the ones in cold
    // storage.
    std::set<std::string> leave_unusable(const Repository& repository);

    const std::string& id() const noexcept { return id_; }
    // Returns null if the parent lacks the file. Thread-safe.
    const FileEntry* find(std::string_view path) const;
    // The files in path order, including those that the lists mark as deleted.
    const std::vector<ListedFile>& listed() const noexcept { return listed_; }
    const std::vector<FileList>& lists() const noexcept { return lists_; }

private:
    std::string id_;
    std::vector<FileList> lists_;
    std::vector<ListedFile> listed_;
};

}  // namespace hot_backup
