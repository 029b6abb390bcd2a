#include "sidecar/contents/backup_directory.hpp"

#include "sidecar/base/cache_size.hpp"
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

// A directory that the node kept outside its data directory replaces what is left of it inside.
BackupDirectory::BackupDirectory(const Repository& repository, const std::string& backup_id,
                                 BeforeRead before_read, NodeCache* node)
    : before_read_(std::move(before_read)),
      node_(node),
      table_(repository.read_manifest(backup_id).read_table(node != nullptr ? node->files
                                                                            : FileTable())),
      extents_(
          {repository, backup_id}, [this](FileExtent read) { count_read(read); },
          [this](FileExtent read) { return successor_of(read); }) {
    constexpr std::string_view data = "data/";
    std::vector<File> outside;
    files_.reserve(table_.files.size());
    for (const auto* entry : table_.files) {
        const std::string_view kind = entry->kind;
        const std::string_view path = entry->path;
        if (kind == "data" || kind == "directory" || kind == transient_kind ||
            kind == wal_index_kind || kind == message_log_kind) {
            const bool inside = path.starts_with(data);
            (inside ? files_ : outside)
                .push_back({path.substr(inside ? data.size() : 0), entry, kind == "directory"});
        }
    }
    std::set<std::string_view> roots;
    for (const auto& file : outside) {
        roots.insert(first_component(file.path));
    }
    std::erase_if(files_,
                  [&](const File& file) { return roots.contains(first_component(file.path)); });
    const auto middle = files_.insert(files_.end(), outside.begin(), outside.end());
    std::ranges::inplace_merge(files_, middle, {}, &File::path);
    if (node_ != nullptr) {
        max_kept_bytes_ = node_->files.lists.empty() ? most_kept_of_first_backup : most_kept_bytes;
        forget_deleted();
        node_->files = table_;
    }
}

// The two tables have the same entry for a file unless its list was rewritten.
void BackupDirectory::forget_deleted() {
    auto current = table_.files.begin();
    bool lost_files = false;
    for (const auto* before : node_->files.files) {
        while (current != table_.files.end() && *current != before &&
               (*current)->path < before->path) {
            ++current;
        }
        if (current != table_.files.end() && *current == before) {
            ++current;
            continue;
        }
        const bool remains = current != table_.files.end() && (*current)->path == before->path;
        lost_files = lost_files || !remains;
        const auto still_kept = remains ? digests_to_keep(**current) : DigestSet();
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

const BackupDirectory::File* BackupDirectory::find_file(std::string_view path) const {
    const auto file = std::ranges::lower_bound(files_, path, {}, &File::path);
    return file != files_.end() && file->path == path ? &*file : nullptr;
}

const BackupDirectory::File& BackupDirectory::file_of(const DataFile& file) const {
    const auto* found = find_file(file.path);
    return found != nullptr ? *found : throw std::out_of_range(file.path);
}

std::vector<DataFile> BackupDirectory::list(std::string_view directory) const {
    const auto prefix = std::string(directory) + '/';
    std::vector<DataFile> found;
    for (auto file = std::ranges::lower_bound(files_, std::string_view(prefix), {}, &File::path);
         file != files_.end() && file->path.starts_with(prefix); ++file) {
        if (!file->is_directory) {
            found.push_back({std::string(file->path), file->entry->size});
        }
    }
    return found;
}

std::optional<DataFile> BackupDirectory::find(std::string_view path) const {
    const auto* file = find_file(path);
    if (file == nullptr || file->is_directory) {
        return std::nullopt;
    }
    return DataFile{std::string(path), file->entry->size};
}

bool BackupDirectory::has_directory(std::string_view directory) const {
    const auto* file = find_file(directory);
    return file != nullptr && file->is_directory;
}

// Calls `consume(number, offset, size)` for the part of each extent that the range covers.
template <class Consume>
void BackupDirectory::for_each_piece(const File& file, std::uint64_t offset, std::uint64_t size,
                                     Consume consume) {
    const auto& parts = blocks_of(file);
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
    return blocks_of(file_of(file));
}

const std::vector<FileBlock>& BackupDirectory::blocks_of(const File& file) {
    if (file.blocks.empty()) {
        std::uint64_t end = 0;
        for (const auto& extent : file.entry->extents) {
            file.blocks.push_back({end += extent.size, extent.digest});
        }
    }
    return file.blocks;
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
