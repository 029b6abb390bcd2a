// Clean start: recovers the classic queues of a restored node and writes their shutdown files, so
// that RabbitMQ does not read each message when it starts. docs/internals/consistency.md, "Clean
// start", explains why the result is that of its own crash recovery.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

struct CleanStart {
    // The number of messages in queues that need no crash recovery.
    std::uint64_t messages = 0;
    std::uint64_t incomplete = 0;  // persistent index entries without a stored message
    // For each vhost that is left unchanged because of an irregular file: the file and the reason.
    std::vector<std::string> skipped;
};

struct CleanStartCallbacks {
    std::function<void(const std::filesystem::path&)> created = [](const auto&) {};
    std::function<void()> interrupt = [] {};
};

// Runs after NodeRepairs. Does nothing unless the exactness tests cover `rabbitmq_version`. Error
// failed: an I/O error, after which the directory must be discarded. Memory: 40 to 80 bytes for
// each message in the largest shared store.
CleanStart prepare_clean_start(const std::filesystem::path& data_directory,
                               std::string_view rabbitmq_version,
                               const CleanStartCallbacks& callbacks);

}  // namespace hot_backup
