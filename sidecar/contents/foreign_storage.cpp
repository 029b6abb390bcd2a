#include "sidecar/contents/foreign_storage.hpp"

#include "sidecar/rabbitmq/queue/known_files.hpp"

#include <algorithm>

namespace hot_backup {

std::optional<std::string> unknown_files_warning(std::span<const FileEntry> files) {
    const auto is_unknown = [](const FileEntry& file) {
        constexpr std::string_view root = "data/";
        const std::string_view path = file.path;
        return file.kind == "data" &&
               is_unknown_queue_file(path.substr(path.starts_with(root) ? root.size() : 0));
    };
    const auto first = std::ranges::find_if(files, is_unknown);
    if (first == files.end()) {
        return std::nullopt;
    }
    const auto others = std::ranges::count_if(files, is_unknown) - 1;
    return "unknown file " + first->path +
           (others > 0 ? " (and " + std::to_string(others) + " more)" : "") +
           ": it is in the backup, but only a booted broker can read the queues that use its "
           "directory. If RabbitMQ wrote it, upgrade rabbitmq-hot-backup; otherwise move it out of "
           "the data directory";
}

std::optional<std::string> tiered_streams_warning(const Summary& summary) {
    const auto plugin =
        std::ranges::find(summary.plugins, "rabbitmq_stream_s3", &PluginVersion::name);
    if (plugin == summary.plugins.end()) {
        return std::nullopt;
    }
    return "the plugin " + plugin->name +
           " moves stream segments to object storage: the backup has only those on local disk. "
           "Back up its bucket separately, and do not let a restored copy use the original bucket";
}

}  // namespace hot_backup
