// What belongs to this program and a sandbox broker needs, found by where the program lies: as
// unpacked, as installed, or as built.
#pragma once

#include "sidecar/storage/file_system.hpp"

namespace hot_backup {

// The directory that holds the plugin of this release, or the plugin itself if it came from the
// archive. Error failed when there is none.
Path own_plugins_directory();

// What to name in RABBITMQ_PLUGINS_DIR for that result. An unpacked archive is linked into
// `scratch`, because the plugins beside it may belong to another RabbitMQ than the sandbox's.
Path loadable_plugins_directory(const Path& plugins, const Path& scratch);

// The library that is preloaded into a sandbox broker (clock.cpp, loopback.cpp). Error failed when
// it is not there.
Path own_preloaded_library();

}  // namespace hot_backup
