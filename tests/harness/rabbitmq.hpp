// The RabbitMQ release under test. HOT_BACKUP_TEST_RABBITMQ selects it:
//
//   3.13.7    a conda-forge release that `sh tests/packages.sh rabbitmq 3.13.7` has installed
//   4.3       Debian testing's; tests/watched.sh installs it, and compiles the plugin for it
//   debian    the package rabbitmq-server of this system
//   /a/path   the directory with `sbin` and `plugins` of any other installation
//   not set   the release in tests/default_rabbitmq if it is installed, otherwise `debian`
#pragma once

#include "sidecar/base/rabbitmq_version.hpp"

#include <filesystem>
#include <string>
#include <vector>

namespace harness {

// The directory with `sbin` and `plugins`. The first call puts the release's commands and its
// Erlang first in PATH, where brokers and the sandboxes of the program look for them.
const std::filesystem::path& rabbitmq_home();
// The same for the package of the system behind a launcher (ProcessOptions), if there is one.
std::filesystem::path rabbitmq_home(const std::vector<std::string>& launcher);

// Another release, for a test with brokers of two: "debian", or a version from conda-forge.
struct Release {
    std::filesystem::path home;
    std::string path;  // a PATH that finds its Erlang first
};
Release find_release(const std::string& release);
// The newest release with mirrored queues that is installed here; empty if there is none.
std::string rabbitmq_of_mirrored_queues();

hot_backup::RabbitmqVersion rabbitmq_version(const std::filesystem::path& home,
                                             const std::vector<std::string>& launcher = {});
hot_backup::RabbitmqVersion tested_version();

// Streams exist from RabbitMQ 3.9 on. Tests leave them out on older releases.
bool has_streams();
std::vector<std::string> queue_types();

// Quorum queues are read from their files from RabbitMQ 3.10 on, and from a sandbox before.
bool has_quorum_reader();

// From RabbitMQ 3.13 on.
bool has_undo_log();

// The line of rabbitmq.conf that limits the quorum queues' write-ahead log. RabbitMQ 4.3 accepts
// the earlier name, but ignores it.
std::string wal_size_setting(std::size_t bytes);

// Ra's settings that put the write-ahead log into `directory`. None for RabbitMQ 4.1, which cannot
// restart with such a log (https://github.com/rabbitmq/ra/issues/560).
std::vector<std::string> separate_wal_settings(const std::filesystem::path& directory);

// "mnesia" up to RabbitMQ 4.2, "khepri" from 4.0 on.
std::vector<std::string> metadata_stores();
bool has_metadata_store(const std::string& store);

}  // namespace harness
