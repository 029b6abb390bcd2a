// Extent collector: gathers exactly the extents that many backups name in some packs.
//
// Consecutive backups of a node share most of their file lists, so each list is parsed once, and
// only what later lists supersede is looked at again for each backup.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <map>
#include <string>
#include <vector>

namespace hot_backup {

class ExtentCollector {
public:
    ExtentCollector(const Repository& repository, const std::vector<std::string>& packs);

    // Fastest with the oldest first. Errors as of ManifestReader; some extents may be added then.
    void add(const std::string& manifest_id);
    // By offset, each once.
    std::vector<Extent> take(const std::string& pack);
    // Whether the backup names a wanted extent of the packs. Order and errors as of add(), which is
    // not called on the same collector.
    bool names_any(const std::string& manifest_id,
                   const std::function<bool(const Extent&)>& is_wanted);

private:
    struct File {
        Digest path;
        std::vector<Extent> extents;  // in the packs that are wanted
    };
    struct ParsedList {
        FileList list;
        std::vector<Digest> paths;  // sorted; none of a first list, which supersedes nothing
        std::vector<File> pending;  // that no backup was seen to have yet
    };
    struct Collected {
        std::vector<Extent> extents;
        std::size_t distinct = 0;  // when duplicates were last removed
    };

    ParsedList parse(const FileList& list, bool is_first, const std::string& manifest_id) const;
    // Parses those that the node's last backup did not have.
    std::vector<ParsedList>& lists_of(ManifestReader& manifest);
    static bool is_superseded(const File& file, std::span<const ParsedList> later);
    void collect(const Extent& extent);

    const Repository& repository_;
    std::map<std::string, Collected> packs_;
    std::map<std::string, std::vector<ParsedList>> lists_;  // of each node's last backup
};

}  // namespace hot_backup
