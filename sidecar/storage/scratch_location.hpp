// Scratch location: where a command keeps its temporary files.
#pragma once

#include "sidecar/storage/file_system.hpp"

namespace hot_backup {

// When the scratch cache stores what it is offered.
enum class ScratchUse {
    none,
    after_rereading,  // for commands that usually need it only once, such as counts
    at_once
};

struct ScratchOptions {
    ScratchUse use = ScratchUse::none;
    std::optional<std::string> directory = {};  // from --scratch
};

// TMPDIR, or else /var/tmp, because /tmp is often in memory. In a container with a read-only root,
// the parent of RabbitMQ's data directories (RABBITMQ_MNESIA_BASE).
Path default_scratch_parent();

// `chosen`, or else the first of those defaults that is not in memory. Error failed: there is none.
Path scratch_directory_on_disk(const std::optional<std::string>& chosen);

// Whether files in the directory take memory instead of disk space.
bool is_in_memory(const Path& directory);

}  // namespace hot_backup
