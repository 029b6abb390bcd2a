// Stopped directory: the files of a stopped node, read in place. Nothing changes, not even their
// access times (noatime_read.hpp).
#pragma once

#include "sidecar/base/descriptor.hpp"
#include "sidecar/rabbitmq/queue/data_directory.hpp"

#include <array>
#include <filesystem>
#include <functional>
#include <map>
#include <set>

namespace hot_backup {

class StoppedDirectory final : public DataDirectory {
public:
    // Lists all files. `before_read` is called before each read from the disk, and may throw.
    // Error failed, here and from read(): the disk or the permissions do not allow it, or a
    // symbolic link leads out of the directory.
    explicit StoppedDirectory(std::filesystem::path root, std::function<void()> before_read = {});

    // The empty `directory` is the data directory itself.
    std::vector<DataFile> list(std::string_view directory) const override;
    std::optional<DataFile> find(std::string_view path) const override;
    bool has_directory(std::string_view directory) const override;
    std::string_view read(const DataFile& file, std::uint64_t offset, std::uint64_t size) override;

private:
    struct Window {
        std::string path;
        Descriptor descriptor;
        std::uint64_t offset = 0;
        std::string bytes;
    };

    void follow(const std::string& link);
    Window& window_of(const std::string& path);

    std::filesystem::path root_;
    std::function<void()> before_read_;
    std::map<std::string, std::uint64_t, std::less<>> sizes_;
    std::set<std::string, std::less<>> directories_;
    std::array<Window, 8> windows_;  // a reader alternates between a few files
    std::size_t oldest_window_ = 0;
};

}  // namespace hot_backup
