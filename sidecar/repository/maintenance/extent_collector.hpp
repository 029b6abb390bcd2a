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

    // Adds a backup; fastest oldest first. Throws like ManifestReader, maybe after a partial add.
    void add(const std::string& manifest_id);
    // Returns the pack's extents, sorted by offset, without duplicates.
    std::vector<Extent> take(const std::string& pack);
    // Whether the backup references a wanted extent of the packs. Order and errors are as for
    // add(), which must not be called on the same collector.
    bool names_any(const std::string& manifest_id,
                   const std::function<bool(const Extent&)>& is_wanted);

private:
    struct File {
        Digest path;
        std::vector<Extent> extents;  // in the packs that are wanted
    };
    struct ParsedList {
        FileList list;
        std::vector<Digest> paths;  // sorted; empty for a first list, which supersedes nothing
        std::vector<File> pending;  // files not yet seen in any backup
    };
    struct Collected {
        std::vector<Extent> extents;
        std::size_t distinct = 0;  // the count after the last deduplication
    };

    ParsedList parse(const FileList& list, bool is_first, const std::string& manifest_id) const;
    // Returns the manifest's lists, parsing only those that the node's last backup lacked.
    std::vector<ParsedList>& lists_of(ManifestReader& manifest);
    static bool is_superseded(const File& file, std::span<const ParsedList> later);
    void collect(const Extent& extent);

    const Repository& repository_;
    std::map<std::string, Collected> packs_;
    std::map<std::string, std::vector<ParsedList>> lists_;  // of each node's last backup
};

}  // namespace hot_backup
