#include "sidecar/backup/raft_image.hpp"

namespace hot_backup {

RaftImage::RaftImage(const std::vector<FileEntry>& files) {
    constexpr std::string_view data = "data/";
    const auto root_of = [](std::string_view path) { return path.substr(0, path.find('/')); };
    std::set<std::string_view> separate;
    for (const auto& file : files) {
        if (file.kind == "data" && file.path.starts_with("quorum")) {
            separate.insert(root_of(file.path));
            files_.emplace(file.path, &file);
        }
    }
    // As for a reader, a separate disk replaces what is left in the data directory.
    for (const auto& file : files) {
        if (file.kind == "data" && file.path.starts_with("data/quorum")) {
            const auto path = std::string_view(file.path).substr(data.size());
            if (!separate.contains(root_of(path))) {
                files_.emplace(path, &file);
            }
        }
    }
}

std::vector<DataFile> RaftImage::list(std::string_view directory) const {
    const auto prefix = std::string(directory) + '/';
    std::vector<DataFile> found;
    for (auto file = files_.lower_bound(prefix);
         file != files_.end() && file->first.starts_with(prefix); ++file) {
        found.push_back({std::string(file->first), file->second->size});
    }
    return found;
}

std::optional<DataFile> RaftImage::find(std::string_view path) const {
    const auto file = files_.find(path);
    if (file == files_.end()) {
        return std::nullopt;
    }
    return DataFile{std::string(path), file->second->size};
}

bool RaftImage::has_directory(std::string_view directory) const {
    return !list(directory).empty();
}

std::string_view RaftImage::read(const DataFile& file, std::uint64_t offset, std::uint64_t size) {
    if (file.path != open_path_) {
        open(file);
    }
    return live_->read(live_file_, offset, size);
}

void RaftImage::open(const DataFile& file) {
    const Path origin = entry_of(file).origin.value_or(Origin()).path;
    open_path_.clear();
    live_.emplace(LiveDirectory::Roots{{"data", origin.parent_path()}});
    const auto found = live_->find(origin.filename().string());
    if (!found || found->size < file.size) {
        throw Error(ErrorCode::failed, "the node no longer has " + file.path);
    }
    live_file_ = {found->path, file.size};
    open_path_ = file.path;
}

}  // namespace hot_backup
