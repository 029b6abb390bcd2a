// Builds a backup upon the one before it, without the engine's reasons not to.
#pragma once

#include "sidecar/repository/write/backup_writer.hpp"

namespace repository_test {

// Returns that one; null when the node has none.
inline std::shared_ptr<const hot_backup::ParentFiles> build_upon_newest(
    const hot_backup::Repository& repository, hot_backup::BackupWriter& writer,
    std::string_view node) {
    const auto id = newest_of_node(repository, writer.collected().manifests, node);
    auto earlier =
        id ? std::make_shared<hot_backup::ParentFiles>(repository.read_manifest(*id)) : nullptr;
    writer.build_upon(earlier);
    return earlier;
}

}  // namespace repository_test
