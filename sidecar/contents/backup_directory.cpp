#include "sidecar/contents/backup_directory.hpp"

#include <algorithm>
#include <set>

namespace hot_backup {
namespace {

constexpr std::uint64_t extent_cache_bytes = std::uint64_t{16} << 20;
constexpr std::size_t extent_cache_entries = 256;

std::string_view first_component(std::string_view path) {
    return path.substr(0, path.find('/'));
}

}  // namespace

// A directory that the node kept outside its data directory replaces what is left of it inside.
BackupDirectory::BackupDirectory(const Repository& repository, const std::string& backup_id,
                                 BeforeRead before_read)
    : before_read_(std::move(before_read)), reader_(repository, backup_id) {
    constexpr std::string_view data = "data/";
    auto manifest = repository.read_manifest(backup_id);
    std::set<std::string, std::less<>> outside;
    while (auto entry = manifest.next_file()) {
        if (entry->kind != "data" && entry->kind != "directory") {
            continue;
        }
        const bool inside = entry->path.starts_with(data);
        if (!inside) {
            outside.emplace(first_component(entry->path));
        }
        auto path = entry->path.substr(inside ? data.size() : 0);
        files_.insert_or_assign(std::move(path), File{std::move(*entry)});
    }
    std::erase_if(files_, [&](const auto& file) {
        return file.second.entry.path.starts_with(data) &&
               outside.contains(first_component(file.first));
    });
}

std::vector<DataFile> BackupDirectory::list(std::string_view directory) const {
    const auto prefix = std::string(directory) + '/';
    std::vector<DataFile> found;
    for (auto file = files_.lower_bound(prefix);
         file != files_.end() && file->first.starts_with(prefix); ++file) {
        if (file->second.entry.kind == "data") {
            found.push_back({file->first, file->second.entry.size});
        }
    }
    return found;
}

std::optional<DataFile> BackupDirectory::find(std::string_view path) const {
    const auto file = files_.find(path);
    if (file == files_.end() || file->second.entry.kind != "data") {
        return std::nullopt;
    }
    return DataFile{file->first, file->second.entry.size};
}

bool BackupDirectory::has_directory(std::string_view directory) const {
    const auto file = files_.find(directory);
    return file != files_.end() && file->second.entry.kind == "directory";
}

std::string_view BackupDirectory::read(const DataFile& file, std::uint64_t offset,
                                       std::uint64_t size) {
    auto& stored = files_.at(file.path);
    const auto& extents = stored.entry.extents;
    auto& ends = stored.ends;
    while (ends.size() < extents.size()) {
        ends.push_back((ends.empty() ? 0 : ends.back()) + extents[ends.size()].size);
    }
    joined_.clear();
    auto number = static_cast<std::size_t>(std::ranges::upper_bound(ends, offset) - ends.begin());
    for (; number < extents.size() && joined_.size() < size; ++number) {
        const auto begin = ends[number] - extents[number].size;
        const auto piece = content_of(stored, extents[number])
                               .substr(offset + joined_.size() - begin, size - joined_.size());
        if (joined_.empty() && (piece.size() == size || number + 1 == extents.size())) {
            return piece;
        }
        joined_ += piece;
    }
    return joined_;
}

std::string_view BackupDirectory::content_of(const File& file, const Extent& extent) {
    if (const auto cached = std::ranges::find(cache_, &extent, &CachedExtent::extent);
        cached != cache_.end()) {
        cache_.splice(cache_.begin(), cache_, cached);
        return cached->content;
    }
    before_read_(extent.size);
    const auto content = reader_.read(file.entry.path, extent);
    std::string buffer;
    while (!cache_.empty() && (cached_bytes_ + content.size() > extent_cache_bytes ||
                               cache_.size() >= extent_cache_entries)) {
        cached_bytes_ -= cache_.back().content.size();
        // Memory of the same size is reused, which saves its page faults.
        if (cache_.back().content.size() == content.size()) {
            buffer = std::move(cache_.back().content);
        }
        cache_.pop_back();
    }
    buffer = content;
    cached_bytes_ += content.size();
    cache_.push_front({&extent, std::move(buffer)});
    return cache_.front().content;
}

}  // namespace hot_backup
