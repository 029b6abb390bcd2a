// Source node: files that are backed up as `create` does it, without a broker; and the other
// commands, as their code in cli/ calls the repository.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <map>
#include <string>

namespace safety_test {

using Files = std::map<std::string, std::string>;

struct SourceNode {
    explicit SourceNode(std::string node_name);

    // `on_id` learns the ID before anything is published. Returns it.
    std::string back_up(
        const hot_backup::Repository& repository, hot_backup::Timestamp time, bool full = false,
        const std::function<void(const std::string&)>& on_id = [](const std::string&) {}) const;

    std::string name;
    std::string identity = "identity";
    Files files;
    std::uint64_t pack_size = 1 << 20;
};

// Whether the backup can be read, and is these files byte for byte.
bool restores(const hot_backup::Repository& repository, const std::string& id, const Files& files);

// Returns those that were refused or found damaged.
std::vector<std::string> copy_backups(const hot_backup::Repository& source,
                                      const hot_backup::Repository& target,
                                      const std::vector<std::string>& ids);

void delete_one(const hot_backup::Repository& repository, const std::string& id);

}  // namespace safety_test
