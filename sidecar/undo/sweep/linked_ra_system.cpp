#include "sidecar/undo/sweep/linked_ra_system.hpp"

#include "sidecar/base/file_text.hpp"

namespace hot_backup {

LinkedRaSystem::LinkedRaSystem(const SweepRequest& request, const MemberLinks& links,
                               const std::set<std::string>& uids) {
    for (const auto& wal : request.wals) {
        add_numbered(system_.directory(), wal.path, ".wal");
    }
    for (const auto& uid : uids) {
        snapshots_[uid] = links.snapshots_of(uid);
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

std::optional<fifo::State> LinkedRaSystem::state_between(const std::string& uid,
                                                         std::uint64_t first,
                                                         std::uint64_t end) const {
    const auto& snapshots = snapshots_.at(uid);
    for (auto link = std::make_reverse_iterator(snapshots.lower_bound(end));
         link != snapshots.rend() && link->first >= first; ++link) {
        const auto content = text_of_file(link->second);
        if (const auto snapshot = parse_ra_snapshot({link->second, content.size()}, content)) {
            return fifo::decode_state(erlang::TermView::of_message(state_in_ra_snapshot(content)),
                                      snapshot->machine_version, snapshot->index);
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
