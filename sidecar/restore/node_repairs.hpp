// What the files of a node need before RabbitMQ starts on them that did not stop in an orderly way,
// or that come from another place: each of its recoveries has holes, and some files have paths in
// them.
#pragma once

#include "sidecar/definitions/stray_binding.hpp"
#include "sidecar/restore/relocation.hpp"

#include <functional>
#include <set>
#include <string>
#include <vector>

namespace hot_backup {

class NodeRepairs {
public:
    // Of the node that wrote the files. `interrupt` is called between them.
    NodeRepairs(std::string rabbitmq_version, Relocation relocation,
                std::function<void()> interrupt);

    // Takes note of a file: its path within a backup says what it is, and it lies at `place`.
    void note(const std::string& path, const Path& place);

    // `directory` is the data directory, which is called `later` when the node is started. What is
    // not there any more is passed over. Returns what was taken out of the metadata.
    std::vector<StrayBinding> run(const Path& directory, const Path& later,
                                  const std::string& node) const;

private:
    bool cannot_read_its_latin1() const;
    // `later` is the file's path when the node is started.
    void rewrite_ra_config(const Path& place, const Path& later) const;

    const std::string rabbitmq_version_;
    const Relocation relocation_;
    const std::function<void()> interrupt_;
    std::vector<Path> ra_configs_;
    std::vector<Path> message_stores_;
    std::vector<Path> queue_indexes_;
    std::set<Path> streams_;
};

}  // namespace hot_backup
