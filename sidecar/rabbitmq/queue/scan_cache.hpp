// Scan cache: what the queue readers found in a node's files, kept for its next backup so that only
// what changed is scanned again.
#pragma once

#include "sidecar/rabbitmq/queue/data_directory.hpp"

#include <algorithm>
#include <any>
#include <map>

namespace hot_backup {

// Caches one value of a fixed type for each path. References stay valid until forget_deleted().
class ScanCache {
public:
    // The caller must check whether the cached value is still valid.
    template <class Value>
    Value& value_of(const std::string& path) {
        auto& value = files_[path].value;
        return value.has_value() ? std::any_cast<Value&>(value) : value.emplace<Value>();
    }

    // A `Scan` has `records`, ordered by their `end()` in the file. Keeps only the records in the
    // file's unchanged prefix; the caller appends the rest.
    template <class Scan>
    Scan& resume(DataDirectory& data, const DataFile& file) {
        auto& scan = value_of<Scan>(file.path);
        auto& known = files_[file.path].blocks;
        const auto blocks = data.blocks(file);
        const auto changed = std::ranges::mismatch(known, blocks).in1;
        const auto unchanged = changed == known.begin() ? 0 : std::prev(changed)->end;
        while (!scan.records.empty() && scan.records.back().end() > unchanged) {
            scan.records.pop_back();
        }
        known.assign(blocks.begin(), blocks.end());
        return scan;
    }

    void forget_deleted(const DataDirectory& data) {
        std::erase_if(files_, [&](const auto& file) {
            return !data.find(file.first) && !data.has_directory(file.first);
        });
    }

private:
    struct File {
        std::vector<FileBlock> blocks;
        std::any value;
    };
    std::map<std::string, File> files_;
};

}  // namespace hot_backup
