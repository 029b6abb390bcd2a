// Listing reader: lists the queues of many backups, and parses only what differs between them.
//
// Backups share most of their file lists, often their metadata, and the statistics of idle queues.
// Thread-safe.
#pragma once

#include "sidecar/base/memo.hpp"
#include "sidecar/contents/history/backup_listing.hpp"
#include "sidecar/repository/maintenance/backup_set.hpp"

namespace hot_backup {

class ListingReader {
public:
    // Throws like read_statistics(), StoredSnapshot and list_queues().
    BackupListing read(const BackupSet& backup);

private:
    // The metadata and statistics files, by path. An empty value: a list marks the file as deleted.
    using Files = std::map<std::string_view, std::optional<FileEntry>>;

    struct Statistics {
        struct Line {
            std::size_t begin = 0;
            std::size_t size = 0;
            std::optional<std::size_t> position = {};  // in the catalogue
            RecordedDepth depth = {};
        };
        std::string text;
        std::vector<Line> lines;
    };

    Files find_files(const BackedUpNode& node);
    void add_depths(const BackedUpNode& node, const FileEntry& file, BackupListing& listing);

    Memo<Files> list_extents_{1024};
    Memo<QueueCatalogue> catalogues_{4};
    Memo<Statistics> last_statistics_{8};  // of each node
};

// The metadata still has the queues of a missing node, but listings omit them: their messages
// cannot be restored.
std::set<QueueName> queues_of_missing_nodes(const BackupSet& backup);

}  // namespace hot_backup
