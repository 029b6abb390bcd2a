// Live directory: the files of a running node, read in place: docs/internals/consistency.md,
// "Reading a live queue".
//
// A file is pinned when it is first listed: it stays open, and keeps the size that it had then. So
// what the node deletes or appends afterwards does not disturb a reader. The files of a directory
// are pinned by name, and before its subdirectories. That is the direction in which RabbitMQ moves
// data (write-ahead log, segments, snapshots), so nothing escapes by moving.
#pragma once

#include "sidecar/base/descriptor.hpp"
#include "sidecar/rabbitmq/queue/data_directory.hpp"

#include <array>
#include <filesystem>
#include <functional>
#include <map>
#include <set>
#include <tuple>

namespace hot_backup {

class LiveDirectory final : public DataDirectory {
public:
    // Directories of the node by their role: "data", and any of "quorum", "quorum_wal", "stream".
    using Roots = std::map<std::string, std::string, std::less<>>;
    // Whether a subdirectory, by its relative path, is left out of listings.
    using Hidden = std::function<bool(std::string_view directory)>;

    // `scans`, if any, outlives it, and serves successive views of one node.
    explicit LiveDirectory(Roots roots, Hidden hidden = {}, ScanCache* scans = nullptr)
        : roots_(std::move(roots)), hidden_(std::move(hidden)), scans_(scans) {}

    // Adds a file that exists only in memory.
    void add_file(const std::string& path, const std::string& content) {
        files_.insert_or_assign(path, File{Descriptor(), content.size(), content});
    }

    std::vector<DataFile> list(std::string_view directory) const override;
    std::optional<DataFile> find(std::string_view path) const override;
    bool has_directory(std::string_view directory) const override;
    // Error failed: the message store has rewritten the file since its first read.
    std::string_view read(const DataFile& file, std::uint64_t offset, std::uint64_t size) override;
    // One block, derived from the file's status; only for message store files not changed recently.
    std::span<const FileBlock> blocks(const DataFile& file) override;
    ScanCache* shared_scans() override { return scans_; }

private:
    using Stamp = std::tuple<std::int64_t, std::int64_t, std::int64_t>;  // size, mtime
    struct File {
        Descriptor descriptor;
        std::uint64_t size = 0;
        std::optional<std::string> content = {};  // a copy, if the file is about to be overwritten
        std::optional<Stamp> first_read = {};     // message store files only
        FileBlock block = {};
    };
    struct Window {
        std::string path;
        std::uint64_t offset = 0;
        std::string bytes;
    };

    std::filesystem::path resolve(std::string_view path) const;
    bool is_listed(std::string_view path) const;
    void pin_directory(const std::string& directory) const;
    void pin_file(const std::string& path, bool copy) const;
    static Stamp stamp_of(const std::string& path, const File& file);
    void fill(Window& window, File& file, std::uint64_t size);

    Roots roots_;
    Hidden hidden_;
    ScanCache* scans_;
    mutable std::map<std::string, File, std::less<>> files_;
    mutable std::set<std::string, std::less<>> listed_;
    std::array<Window, 4> windows_;  // a reader alternates between a few files
    std::size_t oldest_window_ = 0;
};

}  // namespace hot_backup
