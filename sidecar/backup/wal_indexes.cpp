#include "sidecar/backup/wal_indexes.hpp"

#include "sidecar/contents/node/live_directory.hpp"
#include "sidecar/rabbitmq/queue/wal_scan.hpp"
#include "sidecar/repository/file_reader.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Empty if the parent has none, or only in extents that must not be used.
std::string earlier_wal_index(const Repository& repository, const ParentFiles* parent,
                              const std::string& path) try {
    const auto* entry = parent != nullptr ? parent->find(path) : nullptr;
    std::string bytes;
    if (entry != nullptr && std::ranges::count(entry->extents, Digest{}, &Extent::digest) == 0) {
        for (FileReader reader(repository, *entry); const auto piece = reader.next();) {
            bytes += *piece;
        }
    }
    return bytes;
} catch (const Error& error) {
    if (error.code() == ErrorCode::interrupted) {
        throw;
    }
    return {};
}

// Nothing if the node has deleted the log meanwhile, or if it is unreadable.
std::optional<std::string> index_live_wal(const Path& origin, std::uint64_t size,
                                          std::string_view earlier,
                                          std::chrono::steady_clock::time_point deadline) try {
    LiveDirectory node({{"data", origin.parent_path()}});
    const auto log = node.find(origin.filename().string());
    if (!log || log->size < size) {
        return std::nullopt;
    }
    return WalScan::build_index(node, {log->path, size}, earlier, [&](std::uint64_t scanned) {
        return scanned < 2 * min_indexed_wal || std::chrono::steady_clock::now() < deadline;
    });
} catch (const Error&) {
    return std::nullopt;
}

}  // namespace

void write_wal_indexes(BackupWriter& writer, const Repository& repository,
                       const ParentFiles* parent, const std::vector<FileEntry>& files,
                       std::chrono::steady_clock::time_point deadline) {
    constexpr std::string_view data = "data/";
    std::map<std::string, const FileEntry*> logs;  // by the path of the index
    for (const auto& file : files) {
        const bool inside = file.path.starts_with(data);
        const auto path = std::string_view(file.path).substr(inside ? data.size() : 0);
        if (file.size > min_indexed_wal && path.starts_with("quorum") && path.ends_with(".wal")) {
            // As for a reader, a separate disk replaces what is left in the data directory.
            auto& log = logs[wal_index_path(path)];
            log = inside && log != nullptr ? log : &file;
        }
    }
    for (const auto& [path, log] : logs) {
        if (const auto index =
                index_live_wal(log->origin.value_or(Origin()).path, log->size,
                               earlier_wal_index(repository, parent, path), deadline)) {
            auto stored = writer.add_file(path, std::string(wal_index_kind));
            stored.append(*index);
            stored.close();
        }
    }
}

}  // namespace hot_backup
