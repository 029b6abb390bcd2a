// Node repairs: prepares a node's files for startup after an unclean shutdown or a relocation. Each
// of RabbitMQ's recovery procedures misses some cases, and some files contain paths.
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
    // The version is that of the node that wrote the files. `interrupt` is called between files.
    NodeRepairs(std::string rabbitmq_version, Relocation relocation,
                std::function<void()> interrupt);

    // Registers the file stored at `place`. Its `path` within a backup determines its type.
    void note(const std::string& path, const Path& place);

    // Repairs the data `directory`, whose path will be `later` when the node starts. Skips files
    // that no longer exist. Returns the bindings removed from the metadata.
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
