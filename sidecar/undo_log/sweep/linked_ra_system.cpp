#include "sidecar/undo_log/sweep/linked_ra_system.hpp"

#include "sidecar/base/file_text.hpp"

namespace hot_backup {

LinkedRaSystem::LinkedRaSystem(const SweepRequest& request, const MemberLinks& links,
                               const std::set<std::string>& uids)
    : links_(links) {
    for (const auto& wal : request.wals) {
        add_numbered(system_.directory(), wal.path, ".wal");
    }
    for (const auto& uid : uids) {
        for (const auto& segment : links.segments_of(uid)) {
            add_numbered(system_.directory() + '/' + uid, segment, ".segment");
        }
    }
}

void LinkedRaSystem::add_numbered(const std::string& directory, const std::string& link,
                                  const char* suffix) {
    if (const auto file = disk_.find(link)) {
        const auto path = directory + '/' + std::to_string(files_.size()) + suffix;
        files_.emplace(path, *file);
    }
}

std::optional<std::pair<RaSnapshot, std::string>> LinkedRaSystem::snapshot_before(
    const std::string& uid, std::uint64_t index) const {
    const auto paths = links_.snapshots_of(uid);
    for (auto path = paths.rbegin(); path != paths.rend(); ++path) {
        auto content = text_of_file(*path);
        const auto snapshot = parse_ra_snapshot({*path, content.size()}, content);
        if (snapshot && snapshot->index < index) {
            return std::pair(*snapshot, std::move(content));
        }
    }
    return std::nullopt;
}

std::vector<DataFile> LinkedRaSystem::list(std::string_view directory) const {
    const auto prefix = std::string(directory) + '/';
    std::vector<DataFile> listed;
    for (auto file = files_.lower_bound(prefix);
         file != files_.end() && file->first.starts_with(prefix); ++file) {
        listed.push_back({file->first, file->second.size});
    }
    return listed;
}

std::optional<DataFile> LinkedRaSystem::find(std::string_view path) const {
    const auto file = files_.find(path);
    if (file == files_.end()) {
        return std::nullopt;
    }
    return DataFile{file->first, file->second.size};
}

bool LinkedRaSystem::has_directory(std::string_view directory) const {
    return !list(directory).empty();
}

std::string_view LinkedRaSystem::read(const DataFile& file, std::uint64_t offset,
                                      std::uint64_t size) {
    return disk_.read(files_.at(file.path), offset, size);
}

}  // namespace hot_backup
