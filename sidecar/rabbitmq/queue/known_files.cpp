#include "sidecar/rabbitmq/queue/known_files.hpp"

#include "sidecar/rabbitmq/queue/queue_contents.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

struct KnownFile {
    DirectoryKind kind;
    std::string_view pattern;  // '#' is a decimal number, and '*' the rest of a path component
};

constexpr auto known_files = [] {
    using enum DirectoryKind;
    return std::to_array<KnownFile>({
        {classic_queue, "#.qi"},
        {classic_queue, "#.qs"},
        {classic_queue, "#.idx"},
        {classic_queue, "journal.jif"},
        {classic_queue, ".queue_name"},

        {shared_store, "#.rdq"},
        {shared_store, "#.rdt"},
        {shared_store, "#.sqs"},
        // Written at a clean shutdown.
        {shared_store, "clean.dot"},
        {shared_store, "clean.dot.tmp"},
        {shared_store, "file_summary.ets"},
        {shared_store, "msg_store_index.ets"},

        {raft_member, "#.segment"},
        {raft_member, "config"},
        {raft_member, "config.tmp"},
        {raft_member, "snapshots/*/snapshot.dat"},
        {raft_member, "checkpoints/*/snapshot.dat"},
        // Ra 3. The segments keep all live entries until a compaction is complete.
        {raft_member, "#.compacting"},
        {raft_member, "#.compaction_group"},
        {raft_member, "#.link"},
        {raft_member, "snapshots/*/accepting"},
        {raft_member, "snapshots/*/indexes"},
        {raft_member, "checkpoints/*/indexes"},
        {raft_member, "recovery_checkpoint/*/snapshot.dat"},
        {raft_member, "recovery_checkpoint/*/indexes"},

        {raft_system, "#.wal"},
        {raft_system, "#.tmp"},  // the next write-ahead log, with only its header
        // Dets appends a suffix while it repairs a table.
        {raft_system, "meta.dets*"},
        {raft_system, "names.dets*"},
        {raft_system, "segment_name_upgrade_marker"},
        {raft_system, "writers.snapshot"},
        {raft_system, "writers.snapshot.tmp"},
        {raft_wal, "#.wal"},
        {raft_wal, "#.tmp"},

        {stream, "#.segment"},
        {stream, "#.index"},
    });
}();

// The first match counts.
constexpr auto known_directories = std::to_array<KnownFile>({
    {DirectoryKind::classic_queue, "msg_stores/vhosts/*/queues/*/"},
    {DirectoryKind::shared_store, "msg_stores/vhosts/*/msg_store_*/"},
    {DirectoryKind::raft_member, "quorum/*/*/"},
    {DirectoryKind::raft_system, "quorum/*/"},
    {DirectoryKind::raft_wal, "quorum_wal/*/"},
    {DirectoryKind::raft_wal, "quorum_wal/"},
    {DirectoryKind::stream, "stream/*/"},
});

// Deleted files that are still open on NFS or FUSE, and the metadata of a copy made with macOS.
constexpr std::array<std::string_view, 4> file_system_artifacts{".nfs*", ".fuse_hidden*", "._*",
                                                                ".DS_Store"};

// The rest of a path that begins with the pattern.
std::optional<std::string_view> after_file_pattern(std::string_view path,
                                                   std::string_view pattern) {
    for (const char symbol : pattern) {
        std::size_t size = path.starts_with(symbol) ? 1 : 0;
        if (symbol == '#') {
            size = std::min(path.find_first_not_of("0123456789"), path.size());
        } else if (symbol == '*') {
            size = std::min(path.find('/'), path.size());
        }
        if (size == 0 && symbol != '*') {
            return std::nullopt;
        }
        path.remove_prefix(size);
    }
    return path;
}

bool matches_file_pattern(std::string_view path, std::string_view pattern) {
    return after_file_pattern(path, pattern) == "";
}

bool is_unknown_file(std::string_view path, DirectoryKind kind) {
    if ((kind == DirectoryKind::raft_system && !matches_file_pattern(path, "*")) ||
        (kind == DirectoryKind::raft_wal && !matches_file_pattern(path, "#.*"))) {
        return false;
    }
    const auto is_known = [&](const KnownFile& known) {
        return known.kind == kind && matches_file_pattern(path, known.pattern);
    };
    const auto is_artifact = [&](std::string_view pattern) {
        return matches_file_pattern(path.substr(path.rfind('/') + 1), pattern);
    };
    return std::ranges::none_of(known_files, is_known) &&
           std::ranges::none_of(file_system_artifacts, is_artifact);
}

}  // namespace

bool is_unknown_queue_file(std::string_view path) {
    for (const auto& [kind, pattern] : known_directories) {
        if (const auto rest = after_file_pattern(path, pattern)) {
            return is_unknown_file(*rest, kind);
        }
    }
    return false;
}

void require_known_files(const DataDirectory& data, std::string_view directory,
                         DirectoryKind kind) {
    for (const auto& file : data.list(directory)) {
        if (is_unknown_file(std::string_view(file.path).substr(directory.size() + 1), kind)) {
            throw UnsupportedQueue("the unknown file " + file.path + " may contain its messages");
        }
    }
}

}  // namespace hot_backup
