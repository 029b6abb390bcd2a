#include "sidecar/contents/backup_directory.hpp"

#include "sidecar/base/cache_size.hpp"
#include "sidecar/contents/shared_lists.hpp"
#include "sidecar/message_log/slice_table.hpp"
#include "sidecar/rabbitmq/queue/transient_export.hpp"
#include "sidecar/rabbitmq/queue/wal_scan.hpp"
#include "sidecar/storage/scratch_cache.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <set>
#include <stdexcept>

namespace hot_backup {
namespace {

constexpr std::uint64_t most_kept_bytes = std::uint64_t{64} << 20;
constexpr std::uint64_t most_kept_of_first_backup = std::uint64_t{8} << 20;
constexpr std::string_view data_prefix = "data/";

std::string_view first_component(std::string_view path) {
    return path.substr(0, path.find('/'));
}

bool is_data_file(const FileEntry& entry) {
    const std::string_view kind = entry.kind;
    return kind == "data" || kind == transient_kind || kind == wal_index_kind ||
           kind == message_log_kind;
}

bool is_data_directory(const FileEntry& entry) {
    return entry.kind == "directory";
}

// Skips each directory by a binary search, because a period opens thousands of backups with
// thousands of files each.
std::set<std::string_view> roots_outside(const FileTable& table) {
    std::set<std::string_view> roots;
    const auto files = table.files();
    for (auto next = files.begin(); next != files.end();) {
        const FileEntry& entry = **next++;
        if (!is_data_file(entry) && !is_data_directory(entry)) {
            continue;
        }
        const auto root = first_component(entry.path);
        const auto prefix = std::string(root) + '/';
        if (prefix != data_prefix) {
            roots.insert(root);
        }
        if (entry.path.starts_with(prefix)) {
            const auto is_below = [&](const auto* file) { return file->path.starts_with(prefix); };
            next = std::partition_point(next, files.end(), is_below);
        }
    }
    return roots;
}

// Whether the readers need the bytes at this offset to open a queue. A wrong answer costs only time
// or memory.
bool is_in_queue_index(std::string_view path, std::uint64_t offset) {
    constexpr std::uint64_t usual_segment_index = 8 + 4096 * 32;
    if (path.ends_with(".segment")) {
        return path.contains("quorum/") && offset < usual_segment_index;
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

using DigestSet = std::set<NodeCache::Extents::key_type>;

DigestSet digests_to_keep(const FileEntry& file) {
    DigestSet digests;
    std::uint64_t offset = 0;
    for (const auto& extent : file.extents) {
        if (bytes_to_keep(file, offset, extent.size) > 0) {
            digests.insert(extent.digest.bytes);
        }
        offset += extent.size;
    }
    return digests;
}

bool is_shared_by_queues(std::string_view path) {
    return path.ends_with(".wal") || path.ends_with(".rdq") || path.ends_with(".sqs");
}

// "dir/0042.segment" for "dir/0041.segment". Empty if the file has no number.
std::string next_numbered_path(std::string_view path) {
    const auto name = path.rfind('/') + 1;
    std::uint64_t number = 0;
    const auto [rest, error] =
        std::from_chars(path.data() + name, path.data() + path.size(), number);
    if (error != std::errc()) {
        return {};
    }
    const auto width = static_cast<std::size_t>(rest - path.data()) - name;
    auto digits = std::to_string(number + 1);
    digits.insert(0, width - std::min(width, digits.size()), '0');
    return std::string(path).replace(name, width, digits);
}

// Whether the extent is only the index at the start of a Raft segment, or is in an index file.
bool is_index_extent(FileExtent part) {
    return is_in_queue_index(part.file->path,
                             part.number == 0 ? part.extent().size - 1 : UINT64_MAX);
}

}  // namespace

std::string_view data_path_of(const FileEntry& file) {
    const std::string_view path = file.path;
    return path.substr(path.starts_with(data_prefix) ? data_prefix.size() : 0);
}

BackupDirectory::BackupDirectory(const Repository& repository, const std::string& backup_id,
                                 BeforeRead before_read, NodeCache* node)
    : before_read_(std::move(before_read)),
      node_(node),
      table_(read_sharing_lists(repository.read_manifest(backup_id))),
      outside_(roots_outside(table_)),
      extents_(
          {repository, backup_id}, [this](FileExtent read) { count_read(read); },
          [this](FileExtent read) { return successor_of(read); }) {
    if (node_ != nullptr) {
        max_kept_bytes_ = node_->files.lists.empty() ? most_kept_of_first_backup : most_kept_bytes;
        forget_deleted();
        node_->files = table_;
    }
}

void BackupDirectory::forget_deleted() {
    bool lost_files = false;
    for (const auto [before, after] : changes_between(node_->files, table_)) {
        if (before == nullptr) {
            continue;
        }
        lost_files = lost_files || after == nullptr;
        const auto still_kept = after != nullptr ? digests_to_keep(*after) : DigestSet();
        for (const auto& digest : digests_to_keep(*before)) {
            if (const auto kept = node_->kept.find(digest);
                kept != node_->kept.end() && !still_kept.contains(digest)) {
                node_->kept_bytes -= kept->second.size();
                node_->kept.erase(kept);
            }
        }
    }
    if (lost_files) {
        node_->scans.forget_deleted(*this);
    }
}

std::string BackupDirectory::path_in_backup(std::string_view path) const {
    return std::string(outside_.contains(first_component(path)) ? "" : data_prefix).append(path);
}

const FileEntry* BackupDirectory::find_entry(std::string_view path) const {
    return table_.find(path_in_backup(path));
}

const BackupDirectory::File& BackupDirectory::file_of(const DataFile& file) {
    if (const auto known = opened_.find(file.path); known != opened_.end()) {
        return known->second;
    }
    const auto* entry = find_entry(file.path);
    if (entry == nullptr) {
        throw std::out_of_range(file.path);
    }
    const auto path = data_path_of(*entry);
    auto& opened = opened_[path] = {path, entry};
    std::uint64_t end = 0;
    for (const auto& extent : entry->extents) {
        opened.blocks.push_back({end += extent.size, extent.digest});
    }
    return opened;
}

std::vector<DataFile> BackupDirectory::list(std::string_view directory) const {
    const auto prefix = path_in_backup(directory) + '/';
    const auto files = table_.files();
    std::vector<DataFile> found;
    for (auto file = std::ranges::lower_bound(files, prefix, {}, &FileEntry::path);
         file != files.end() && (*file)->path.starts_with(prefix); ++file) {
        if (is_data_file(**file)) {
            found.push_back({std::string(data_path_of(**file)), (*file)->size});
        }
    }
    return found;
}

std::optional<DataFile> BackupDirectory::find(std::string_view path) const {
    const auto* entry = find_entry(path);
    if (entry == nullptr || !is_data_file(*entry)) {
        return std::nullopt;
    }
    return DataFile{std::string(path), entry->size};
}

bool BackupDirectory::has_directory(std::string_view directory) const {
    const auto* entry = find_entry(directory);
    return entry != nullptr && is_data_directory(*entry);
}

// Calls `consume(number, offset, size)` for the part of each extent that the range covers.
template <class Consume>
void BackupDirectory::for_each_piece(const File& file, std::uint64_t offset, std::uint64_t size,
                                     Consume consume) {
    const auto& parts = file.blocks;
    auto number = static_cast<std::size_t>(
        std::ranges::upper_bound(parts, offset, {}, &FileBlock::end) - parts.begin());
    for (; number < parts.size() && size > 0; ++number) {
        const auto rest = parts[number].end - offset;
        const auto piece = std::min(size, rest);
        consume(number, file.entry->extents[number].size - rest, piece);
        offset += piece;
        size -= piece;
    }
}

std::string_view BackupDirectory::read(const DataFile& file, std::uint64_t offset,
                                       std::uint64_t size) {
    if (const auto start = offset - window_.offset; start < window_.content.size() &&
                                                    size <= window_.content.size() - start &&
                                                    file.path == window_.path) {
        return window_.content.substr(start, size);
    }
    const auto& stored = file_of(file);
    size = std::min(size, stored.entry->size - std::min(offset, stored.entry->size));
    // Reusing the buffer saves page faults, but it may have held a large snapshot.
    if (joined_.capacity() / 2 > size || joined_.capacity() < size) {
        std::string().swap(joined_);
    }
    joined_.clear();
    std::string_view bytes = joined_;
    for_each_piece(stored, offset, size, [&](auto number, auto start, auto length) {
        bytes = read_piece(stored, number, start, length);
        if (length < size) {
            joined_.reserve(size);
            bytes = joined_ += bytes;
        }
    });
    return bytes;
}

std::span<const FileBlock> BackupDirectory::blocks(const DataFile& file) {
    return file_of(file).blocks;
}

std::string_view BackupDirectory::read_piece(const File& file, std::size_t number,
                                             std::uint64_t offset, std::uint64_t size) {
    const auto& extent = file.entry->extents[number];
    if (const auto excerpt = excerpts_.find(extent, offset, size)) {
        return *excerpt;
    }
    const auto begin = file.blocks[number].end - extent.size;
    auto keep = node_ != nullptr ? bytes_to_keep(*file.entry, begin, extent.size) : 0;
    if (keep > 0) {
        if (const auto kept = node_->kept.find(extent.digest.bytes); kept != node_->kept.end()) {
            const std::string_view tail = kept->second;
            if (extent.size - offset <= tail.size()) {
                return tail.substr(tail.size() - (extent.size - offset), size);
            }
            keep = 0;
        }
    }
    const bool uses_scratch =
        is_shared_by_queues(file.path) && !extents_.contains({file.entry, number});
    if (uses_scratch) {
        if (const auto bytes = read_scratch(file, number, offset, size)) {
            return *bytes;
        }
    }
    window_ = {};
    const auto content = extents_.content_of({file.entry, number});
    if (uses_scratch) {
        scratch_cache().offer(extent.digest, content);
    }
    window_ = {file.path, begin, content};
    excerpts_.fill(extent, content);
    if (keep > 0 && node_->files.lists == table_.lists &&
        node_->kept_bytes + keep <= max_kept_bytes_) {
        node_->kept_bytes += keep;
        node_->kept.emplace(extent.digest.bytes, content.substr(content.size() - keep));
    }
    return content.substr(offset, size);
}

// While reads are sequential, each fetches more than the one before.
std::optional<std::string_view> BackupDirectory::read_scratch(const File& file, std::size_t number,
                                                              std::uint64_t offset,
                                                              std::uint64_t size) {
    constexpr std::uint64_t bytes_between_reports = std::uint64_t{4} << 20;
    constexpr std::uint64_t max_lead = std::uint64_t{128} << 10;
    if (unreported_scratch_bytes_ >= bytes_between_reports) {
        unreported_scratch_bytes_ = 0;
        before_read_(0);
    }
    const auto& extent = file.entry->extents[number];
    const auto begin = file.blocks[number].end - extent.size;
    const auto last = std::exchange(window_, {});
    const bool continues = last.path == file.path && begin + offset >= last.offset &&
                           begin + offset <= last.offset + last.content.size();
    sequential_bytes_ = continues ? sequential_bytes_ + last.content.size() : 0;
    const auto lead = std::min({sequential_bytes_ / 8, max_lead, extent.size - offset - size});
    const auto start = scratch_cache().read(extent.digest, {offset, size + lead}, scratch_pages_);
    if (!start) {
        return std::nullopt;
    }
    unreported_scratch_bytes_ += scratch_pages_.size();
    window_ = {file.path, begin + *start, scratch_pages_};
    return window_.content.substr(offset - *start, size);
}

// Messages continue in the file with the next number.
FileExtent BackupDirectory::successor_of(FileExtent read) const {
    if (is_index_extent(read)) {
        return {};
    }
    if (++read.number == read.file->extents.size()) {
        read = {table_.find(next_numbered_path(read.file->path)), 0};
        if (read.file == nullptr || read.file->extents.empty()) {
            return {};
        }
        read.number = is_index_extent(read) ? 1 : 0;
    }
    const bool is_needed =
        read.number < read.file->extents.size() && !scratch_cache().contains(read.extent().digest);
    return is_needed ? read : FileExtent();
}

void BackupDirectory::count_read(FileExtent read) {
    constexpr int passes_of_one_queue = 3;  // the scan, the replay and the messages
    const auto& extent = read.extent();
    if (is_shared_by_queues(read.file->path) && ++times_read_[&extent] > passes_of_one_queue) {
        reread_bytes_ += extent.size;
    }
    before_read_(extent.size);
}

std::uint64_t BackupDirectory::prefetch(const std::vector<std::string>& directories,
                                        std::uint64_t most_bytes) const {
    std::vector<const Extent*> wanted;
    std::uint64_t bytes = 0;
    for (const auto& directory : directories) {
        for (const auto& file : list(directory)) {
            for (const auto& extent : find_entry(file.path)->extents) {
                if (bytes + extent.stored_size() > most_bytes) {
                    break;
                }
                bytes += extent.stored_size();
                wanted.push_back(&extent);
            }
        }
    }
    extents_.prefetch(std::move(wanted));
    return bytes;
}

bool BackupDirectory::rereads() const noexcept {
    return reread_bytes_ >= cache_size(std::uint64_t{16} << 20);
}

bool BackupDirectory::expect(const DataFile& file, std::uint64_t offset, std::uint64_t size) {
    bool fits = true;
    if (is_shared_by_queues(file.path)) {
        const auto& stored = file_of(file);
        window_ = {};
        for_each_piece(stored, offset, size, [&](auto number, auto start, auto length) {
            fits = excerpts_.expect(stored.entry->extents[number], start, length);
        });
    }
    return fits;
}

}  // namespace hot_backup
