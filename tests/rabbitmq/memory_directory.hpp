// A DataDirectory in memory, for the tests of the queue readers.
#pragma once

#include "sidecar/rabbitmq/queue/data_directory.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace harness {

class MemoryDirectory final : public hot_backup::DataDirectory {
public:
    using DataFile = hot_backup::DataFile;

    std::map<std::string, std::string> files;  // contents by path
    std::set<std::string> files_read;
    std::uint64_t bytes_read = 0;
    hot_backup::ScanCache* scans = nullptr;

    hot_backup::ScanCache* shared_scans() override { return scans; }

    std::vector<DataFile> list(std::string_view directory) const override {
        std::vector<DataFile> found;
        for (const auto& [path, content] : files) {
            if (directory.empty() || path.starts_with(std::string(directory) + '/')) {
                found.push_back({path, content.size()});
            }
        }
        return found;
    }

    std::optional<DataFile> find(std::string_view path) const override {
        const auto file = files.find(std::string(path));
        if (file == files.end()) {
            return std::nullopt;
        }
        return DataFile{file->first, file->second.size()};
    }

    bool has_directory(std::string_view directory) const override {
        return !list(directory).empty();
    }

    // Frees the previous result, so that the sanitizers notice a view that was kept too long.
    std::string_view read(const DataFile& file, std::uint64_t offset, std::uint64_t size) override {
        files_read.insert(file.path);
        const std::string_view content = files.at(file.path);
        const auto part = content.substr(std::min<std::uint64_t>(offset, content.size()), size);
        bytes_read += part.size();
        last_read_ = std::vector<char>(part.begin(), part.end());
        return {last_read_.data(), last_read_.size()};
    }

private:
    std::vector<char> last_read_;
};

}  // namespace harness
