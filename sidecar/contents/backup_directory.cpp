#include "sidecar/contents/backup_directory.hpp"

#include "sidecar/rabbitmq/queue/transient_export.hpp"

#include <algorithm>
#include <array>
#include <set>

namespace hot_backup {
namespace {

constexpr std::uint64_t extent_cache_bytes = std::uint64_t{16} << 20;
constexpr std::size_t extent_cache_entries = 256;
constexpr std::uint64_t most_kept_bytes = std::uint64_t{256} << 20;

std::string_view first_component(std::string_view path) {
    return path.substr(0, path.find('/'));
}

// Whether the readers need the bytes at this offset to open a queue. A wrong answer costs only time
// or memory.
bool is_in_queue_index(std::string_view path, std::uint64_t offset) {
    constexpr std::uint64_t usual_segment_index = 8 + 4096 * 32;
    if (path.ends_with(".segment")) {
        return path.find("quorum/") != std::string_view::npos && offset < usual_segment_index;
    }
    constexpr std::array<std::string_view, 6> endings{".qi",    ".idx",         "journal.jif",
                                                      ".index", "snapshot.dat", "config"};
    return std::ranges::any_of(endings, [&](auto ending) { return path.ends_with(ending); });
}

// How much of an extent's end is worth keeping for the next backup. When a file grows, up to its
// last MiB is stored anew, and the first record there usually begins in the extent before.
std::uint64_t bytes_to_keep(const FileEntry& file, std::uint64_t offset, std::uint64_t size) {
    constexpr std::uint64_t stored_anew = std::uint64_t{1} << 20;
    constexpr std::uint64_t usual_record = std::uint64_t{64} << 10;
    if (is_in_queue_index(file.path, offset)) {
        return size;
    }
    return size > 4 * usual_record && file.size - (offset + size) < stored_anew ? usual_record : 0;
}

}  // namespace

// A directory that the node kept outside its data directory replaces what is left of it inside.
BackupDirectory::BackupDirectory(const Repository& repository, const std::string& backup_id,
                                 BeforeRead before_read, NodeCache* node)
    : before_read_(std::move(before_read)), node_(node), reader_(repository, backup_id) {
    constexpr std::string_view data = "data/";
    auto manifest = repository.read_manifest(backup_id);
    std::set<std::string, std::less<>> outside;
    while (auto entry = manifest.next_file()) {
        if (entry->kind != "data" && entry->kind != "directory" && entry->kind != transient_kind) {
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
    if (node_ != nullptr) {
        forget_deleted();
    }
}

void BackupDirectory::forget_deleted() {
    node_->scans.forget_deleted(*this);
    NodeCache::Extents kept;
    node_->kept_bytes = 0;
    for (const auto& [path, file] : files_) {
        std::uint64_t offset = 0;
        for (const auto& extent : file.entry.extents) {
            if (bytes_to_keep(file.entry, offset, extent.size) > 0) {
                if (auto cached = node_->kept.extract(extent.digest.bytes)) {
                    node_->kept_bytes += cached.mapped().size();
                    kept.insert(std::move(cached));
                }
            }
            offset += extent.size;
        }
    }
    node_->kept = std::move(kept);
}

std::vector<DataFile> BackupDirectory::list(std::string_view directory) const {
    const auto prefix = std::string(directory) + '/';
    std::vector<DataFile> found;
    for (auto file = files_.lower_bound(prefix);
         file != files_.end() && file->first.starts_with(prefix); ++file) {
        if (file->second.entry.kind != "directory") {
            found.push_back({file->first, file->second.entry.size});
        }
    }
    return found;
}

std::optional<DataFile> BackupDirectory::find(std::string_view path) const {
    const auto file = files_.find(path);
    if (file == files_.end() || file->second.entry.kind == "directory") {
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
    const auto& parts = blocks_of(stored);
    joined_.clear();
    auto number = static_cast<std::size_t>(
        std::ranges::upper_bound(parts, offset, {}, &FileBlock::end) - parts.begin());
    for (; number < extents.size() && joined_.size() < size; ++number) {
        const auto begin = parts[number].end - extents[number].size;
        const auto piece = content_from(stored, number, offset + joined_.size() - begin)
                               .substr(0, size - joined_.size());
        if (joined_.empty() && (piece.size() == size || number + 1 == extents.size())) {
            return piece;
        }
        joined_ += piece;
    }
    return joined_;
}

std::span<const FileBlock> BackupDirectory::blocks(const DataFile& file) {
    return blocks_of(files_.at(file.path));
}

const std::vector<FileBlock>& BackupDirectory::blocks_of(File& file) {
    if (file.blocks.empty()) {
        std::uint64_t end = 0;
        for (const auto& extent : file.entry.extents) {
            file.blocks.push_back({end += extent.size, extent.digest});
        }
    }
    return file.blocks;
}

// Of the file's extent `number`, from `offset` in it to its end.
std::string_view BackupDirectory::content_from(const File& file, std::size_t number,
                                               std::uint64_t offset) {
    const auto& extent = file.entry.extents[number];
    const auto keep =
        node_ != nullptr
            ? bytes_to_keep(file.entry, file.blocks[number].end - extent.size, extent.size)
            : 0;
    if (keep == 0) {
        return content_of(file, extent).substr(offset);
    }
    const auto cached = node_->kept.find(extent.digest.bytes);
    if (cached != node_->kept.end() && extent.size - offset <= cached->second.size()) {
        return std::string_view(cached->second)
            .substr(cached->second.size() - (extent.size - offset));
    }
    const auto content = content_of(file, extent);
    if (cached == node_->kept.end() && node_->kept_bytes + keep <= most_kept_bytes) {
        node_->kept_bytes += keep;
        node_->kept.emplace(extent.digest.bytes, content.substr(content.size() - keep));
    }
    return content.substr(offset);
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
