// Data directory: the queue readers' only access to a node's files, wherever those are kept.
#pragma once

#include "sidecar/base/checksum.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

struct DataFile {
    std::string path;  // relative, as in a restored node: "stream/NAME/00000000000000000000.index"
    std::uint64_t size = 0;
};

// A part of a file, from the end of the previous one.
struct FileBlock {
    std::uint64_t end = 0;
    Digest digest;
    bool operator==(const FileBlock&) const = default;
};

class ScanCache;

// Read-only access to the files of one node. Not thread-safe.
class DataDirectory {
public:
    DataDirectory() = default;
    DataDirectory(const DataDirectory&) = delete;
    DataDirectory& operator=(const DataDirectory&) = delete;
    virtual ~DataDirectory() = default;

    // The regular files below `directory`, at any depth, ordered by path.
    virtual std::vector<DataFile> list(std::string_view directory) const = 0;
    virtual std::optional<DataFile> find(std::string_view path) const = 0;
    virtual bool has_directory(std::string_view directory) const = 0;

    // Returns fewer than `size` bytes only where the file ends, so a length from a file may be
    // passed unchecked. Valid until the next call. Small reads near each other are cheap. Error
    // damaged: the bytes are not what was backed up.
    virtual std::string_view read(const DataFile& file, std::uint64_t offset,
                                  std::uint64_t size) = 0;

    // A file's block digests, which are known without reading it, and the scan results of earlier
    // backups. Both are available only when successive backups of a node are read.
    virtual std::span<const FileBlock> blocks(const DataFile& /*file*/) { return {}; }
    virtual ScanCache* scan_cache() { return nullptr; }
    // Scan results for files that queues share. Available when several queues are read.
    virtual ScanCache* shared_scans() { return scan_cache(); }
};

// Adds the names and the blocks of the files below `directory`.
void add_fingerprint(Checksum& sum, DataDirectory& data, std::string_view directory);
void add_fingerprint(Checksum& sum, DataDirectory& data, const std::vector<DataFile>& files);

// The files directly in `directory` that are named by a number and `suffix`, ordered by number.
struct NumberedFile {
    std::uint64_t number = 0;
    DataFile file;
};
std::vector<NumberedFile> numbered_files(const DataDirectory& data, std::string_view directory,
                                         std::string_view suffix);

}  // namespace hot_backup
