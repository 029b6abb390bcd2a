// Disk guard: keeps every writer of this process from taking the space that a running node needs.
//
// A writer that knows its size calls require() first. Local files also call before_write(), so no
// writer can forget the guard. To both, a node's reserve looks like a full disk. Thread-safe.
#pragma once

#include "sidecar/storage/node_limits.hpp"

#include <atomic>
#include <mutex>
#include <set>

namespace hot_backup {

class DiskGuard {
public:
    // Returns nothing unless the node runs on this machine and answers.
    using Inquiry = std::function<std::optional<NodeLimits>(const std::string& node)>;
    // Returns the names of this machine's nodes, without their host.
    using NodeLister = std::function<std::vector<std::string>()>;

    // For a command that works for one node: protects only that one from now on.
    void protect(NodeLimits node);
    // For other commands: each named node is asked once, when the answer is first needed.
    void inquire_by(Inquiry inquiry, NodeLister lister = {});
    void name_node(const std::string& node);

    std::vector<NodeLimits> nodes();
    // Also asks the nodes that were not named, and returns one whose limits remain unknown.
    std::optional<std::string> find_unguarded_node();

    // Why `bytes` more do not fit at the existing `path`; nothing if they do. Frees the scratch
    // cache before it reports a shortage.
    std::optional<std::string> shortage(FileSystem& file_system, const Path& path,
                                        std::uint64_t bytes);
    // Throws SystemError ENOSPC: "there is not enough space PURPOSE: SHORTAGE".
    void require(FileSystem& file_system, const Path& path, std::uint64_t bytes,
                 const std::string& purpose, const std::string& hint);
    // Checks only every few megabytes, so locks and deletions still work inside the reserve.
    void before_write(const Path& file, std::uint64_t bytes);

private:
    bool ask(const std::string& node);

    std::mutex mutex_;
    Inquiry inquiry_;
    NodeLister lister_;
    std::set<std::string> named_;
    std::vector<std::string> unasked_;
    std::set<std::string> answered_;  // without their host
    std::vector<NodeLimits> nodes_;
    std::atomic<std::uint64_t> unchecked_bytes_ = 0;
};

DiskGuard& disk_guard();

}  // namespace hot_backup
