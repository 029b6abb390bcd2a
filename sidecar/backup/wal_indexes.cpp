#include "sidecar/backup/wal_indexes.hpp"

#include "sidecar/backup/raft_image.hpp"
#include "sidecar/rabbitmq/queue/ra_log.hpp"
#include "sidecar/repository/file_reader.hpp"
#include "sidecar/undo/log/raft_outline.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Empty if the parent has none, or only in extents that must not be used.
std::string earlier_wal_index(const Repository& repository, const ParentFiles* parent,
                              const std::string& path) try {
    const auto* entry = parent != nullptr ? parent->find(path) : nullptr;
    std::string bytes;
    if (entry != nullptr && !std::ranges::contains(entry->extents, Digest{}, &Extent::digest)) {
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

// Empty if the node has deleted a log meanwhile, or if that is unreadable.
std::string try_indexing(const std::function<std::string()>& build) try {
    return build();
} catch (const Error&) {
    return {};
}

}  // namespace

void write_wal_indexes(BackupWriter& writer, const Repository& repository,
                       const ParentFiles* parent, const std::vector<FileEntry>& files,
                       const Summary& summary, std::chrono::steady_clock::time_point deadline) {
    constexpr std::uint64_t always_scanned = std::uint64_t{64} << 20;
    RaftImage image(files);
    const auto goes_on = [&](std::uint64_t scanned) {
        return scanned < always_scanned || std::chrono::steady_clock::now() < deadline;
    };
    const auto add = [&](const std::string& path, const auto& build) {
        const auto earlier = earlier_wal_index(repository, parent, path);
        if (const auto bytes = try_indexing([&] { return build(earlier); }); !bytes.empty()) {
            auto stored = writer.add_file(path, std::string(wal_index_kind));
            stored.append(bytes);
            stored.close();
        }
    };
    for (const auto& log : ra_write_ahead_logs(image, "quorum/" + summary.node)) {
        if (log.size > min_indexed_wal) {
            add(wal_index_path(log.path), [&](std::string_view earlier) {
                return WalScan::build_index(image, log, earlier, goes_on);
            });
        }
    }
    const auto is_unchanged = [&](const DataFile& segment) {
        const auto& entry = image.entry_of(segment);
        const auto* before = parent != nullptr ? parent->find(entry.path) : nullptr;
        return before != nullptr && std::ranges::equal(before->extents, entry.extents, {},
                                                       &Extent::digest, &Extent::digest);
    };
    add(std::string(raft_outline_path), [&](std::string_view earlier) {
        const auto outline = build_raft_outline({image, summary.node, summary.identity.timeline,
                                                 summary.instant, is_unchanged, goes_on},
                                                parse_raft_outline(earlier));
        return outline.members.empty() ? std::string() : encode_raft_outline(outline);
    });
}

}  // namespace hot_backup
