#include "sidecar/repository/write/backup_writer.hpp"

#include "sidecar/base/json_fields.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/format/byte_ranges.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/maintenance/garbage_collection.hpp"
#include "sidecar/repository/object_lock.hpp"
#include "sidecar/repository/pack_damage.hpp"
#include "sidecar/repository/write/packed.hpp"
#include "sidecar/repository/write/publication.hpp"
#include "sidecar/storage/object/cache_control.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// From `id` on. The milliseconds belong to the ranks in turn, so no two parts choose the same.
std::string first_id_of_share(std::string id, const LockShare& share) {
    for (;;) {
        const Timestamp time = time_of_backup(id);
        const auto number = time.time_since_epoch() / std::chrono::milliseconds(1);
        if (static_cast<std::uint64_t>(number) % share.parts == share.rank) {
            return id;
        }
        id = next_backup_id(time, id);
    }
}

// Of a new backup, after what earlier ones left is gone.
std::string choose_id(const Repository& repository, const Lock& lock, Timestamp started,
                      const BackupWriter::Options& options, GcResult& collected) {
    const auto& cluster_backup = options.cluster_backup;
    if (!lock.group().empty() && lock.group() != cluster_backup) {
        throw Error(ErrorCode::failed,
                    "the repository is locked for parts of cluster backup " + lock.group(),
                    bug_hint);
    }
    const auto first_free_id = [&](const std::string& chosen) {
        collected = collect_garbage(repository, lock);
        if (!cluster_backup.empty() && repository.has_backup(cluster_backup)) {
            throw Error(ErrorCode::failed,
                        "repository " + repository.directory().string() +
                            " has a backup with the ID of the cluster backup, " + cluster_backup,
                        "Retry the backup: it will get a new ID.");
        }
        return next_backup_id(started, std::max({collected.last_id, cluster_backup, chosen}));
    };
    if (const auto& share = lock.share()) {
        return first_id_of_share(first_free_id({}), *share);
    }
    std::string id;
    lock.exclusively([&] {
        // Leases first: who gives one up meanwhile has published its manifest by then.
        id = first_id_of_share(first_free_id(lock.last_chosen_by_others()),
                               options.share.value_or(LockShare()));
        lock.choose(id);
    });
    return id;
}

Error unusable_path(const std::string& path) {
    return {ErrorCode::failed, "cannot store \"" + path + "\": invalid or duplicate file name",
            "File names must be unique and valid UTF-8. Rename the file, then retry the backup."};
}

constexpr std::uint64_t longest_streamed_extent = std::uint64_t{4} << 20;

// Of the extent that begins at this offset of a streamed file: by the offset alone, so that a later
// backup has the same ones. They grow with the file, or the list of them would.
std::uint64_t extent_size_at(std::uint64_t offset, std::uint64_t size) {
    while (size < longest_streamed_extent && offset >= 256 * size) {
        size *= 2;
    }
    return size;
}

}  // namespace

FileWriter::FileWriter(FileWriter&& other) noexcept
    : backup_(std::exchange(other.backup_, nullptr)),
      entry_(std::move(other.entry_)),
      gathered_(std::move(other.gathered_)),
      earlier_(other.earlier_),
      next_extent_(other.next_extent_),
      next_offset_(other.next_offset_) {}

FileWriter::~FileWriter() {
    if (backup_ != nullptr) {
        backup_->state_ = BackupWriter::State::failed;
    }
}

void FileWriter::append(std::string_view bytes) {
    backup_->append(*this, bytes);
}

void FileWriter::close() {
    backup_->close(*this);
    backup_ = nullptr;
}

const Extent* FileWriter::earlier_extent(std::uint64_t offset, std::string_view bytes) {
    if (earlier_ == nullptr) {
        return nullptr;
    }
    const auto& extents = earlier_->extents;
    while (next_extent_ < extents.size() && next_offset_ < offset) {
        next_offset_ += extents[next_extent_].size;
        ++next_extent_;
    }
    if (next_extent_ == extents.size() || next_offset_ != offset) {
        return nullptr;
    }
    const Extent& extent = extents[next_extent_];
    return extent.size == bytes.size() && extent.digest == checksum(bytes) ? &extent : nullptr;
}

// One step of writing a backup: unless it is seen to its end, the backup has failed.
class BackupWriter::Step {
public:
    Step(BackupWriter& writer, State expected) : writer_(writer) {
        const State found = writer.state_;
        if (found == State::published || found == State::withdrawn) {
            throw Error(ErrorCode::failed, "backup " + writer.id_ + " is already published",
                        bug_hint);
        }
        writer.state_ = State::failed;
        if (writer.store_error_) {
            throw Error(*writer.store_error_);
        }
        if (found != expected) {
            throw Error(ErrorCode::failed,
                        "backup " + writer.id_ + " was aborted before it was complete",
                        "Fix the preceding error, then retry the backup.");
        }
    }
    void done(State next) { writer_.state_ = next; }

private:
    BackupWriter& writer_;
};

BackupWriter::BackupWriter(const Repository& repository, const Lock& lock, Timestamp started)
    : BackupWriter(repository, lock, started, Options{}) {}

BackupWriter::BackupWriter(const Repository& repository, const Lock& lock, Timestamp started,
                           Options options)
    : repository_(repository),
      file_system_(repository.file_system()),
      lock_(lock),
      started_(started),
      options_(std::move(options)),
      id_(choose_id(repository, lock, started, options_, collected_)),
      packs_(file_system_, repository.packs(), id_, options_.pack_size) {}

BackupWriter::~BackupWriter() {
    if (state_ != State::published && state_ != State::withdrawn) {
        try {
            discard();
        } catch (const Error&) {
            // The next writer sweeps what is left.
        }
    }
}

FileWriter BackupWriter::add_file(std::string path, std::string kind,
                                  std::optional<Origin> origin) {
    Step step(*this, State::idle);
    if (!is_path_in_backup(path) || files_.contains(path)) {
        throw unusable_path(path);
    }
    FileEntry entry;
    entry.path = std::move(path);
    entry.kind = std::move(kind);
    entry.origin = std::move(origin);
    const FileEntry* earlier = earlier_ ? earlier_->find(entry.path) : nullptr;
    step.done(State::writing_file);
    return {*this, std::move(entry), earlier};
}

bool BackupWriter::begin_shared() {
    // Such a pack would look older than a backup that has never seen it.
    if (!options_.share ||
        (!collected_.manifests.empty() && collected_.manifests.back() >= options_.cluster_backup)) {
        return false;
    }
    shared_.emplace(file_system_, repository_.packs(), options_.cluster_backup, options_.pack_size,
                    first_shared_pack * static_cast<unsigned>(options_.share->rank + 1));
    return true;
}

void BackupWriter::offer_shared(const std::function<void()>& after_sync) {
    Step step(*this, State::idle);
    shared_->finish(after_sync);
    is_offered_ = true;
    step.done(State::idle);
}

std::vector<PackSize> BackupWriter::private_packs() const {
    auto packs = packs_.packs();
    if (shared_ && !is_offered_) {
        packs.append_range(shared_->packs());
    }
    return packs;
}

Extent BackupWriter::store_in(PackWriter& packs, std::string_view bytes) {
    Packed packed(bytes, options_.compression);
    const std::lock_guard lock(store_mutex_);
    Step step(*this, State::idle);
    try {
        if (bytes.empty() || bytes.size() > max_extent_size) {
            throw Error(ErrorCode::failed,
                        "an extent cannot have " + std::to_string(bytes.size()) + " bytes",
                        bug_hint);
        }
        Extent extent = std::move(packed).store(packs);
        step.done(State::idle);
        return extent;
    } catch (const Error& error) {
        store_error_ = error;
        throw;
    }
}

void BackupWriter::add_entry(FileEntry entry) {
    Step step(*this, State::idle);
    if (const std::string problem = problem_of(entry, id_); !problem.empty()) {
        if (!is_path_in_backup(entry.path)) {
            throw unusable_path(entry.path);
        }
        throw Error(ErrorCode::failed, "cannot store \"" + entry.path + "\": " + problem, bug_hint);
    }
    const std::size_t before = files_.size();
    const auto added = files_.insert(after_last_entry_, std::move(entry));
    if (files_.size() == before) {
        throw unusable_path(added->path);
    }
    after_last_entry_ = std::next(added);
    step.done(State::idle);
}

void BackupWriter::append(FileWriter& file, std::string_view bytes) {
    Step step(*this, State::writing_file);
    std::uint64_t extent_size = extent_size_at(file.entry_.size, options_.extent_size);
    while (file.gathered_.size() + bytes.size() >= extent_size) {
        const std::size_t part = extent_size - file.gathered_.size();
        if (file.gathered_.empty()) {
            append_extent(file, bytes.substr(0, part));
        } else {
            file.gathered_ += bytes.substr(0, part);
            append_extent(file, file.gathered_);
            file.gathered_.clear();
        }
        bytes.remove_prefix(part);
        extent_size = extent_size_at(file.entry_.size, options_.extent_size);
    }
    file.gathered_ += bytes;
    step.done(State::writing_file);
}

void BackupWriter::append_extent(FileWriter& file, std::string_view bytes) {
    FileEntry& entry = file.entry_;
    const Extent* earlier = file.earlier_extent(entry.size, bytes);
    entry.extents.push_back(earlier != nullptr ? *earlier
                                               : Packed(bytes, options_.compression).store(packs_));
    entry.size += bytes.size();
}

void BackupWriter::close(FileWriter& file) {
    Step step(*this, State::writing_file);
    if (!file.gathered_.empty()) {
        append_extent(file, file.gathered_);
    }
    files_.insert(std::move(file.entry_));
    step.done(State::idle);
}

Summary BackupWriter::publish(Summary summary, Timestamp finished,
                              const std::function<void()>& after_sync) {
    Step step(*this, State::idle);
    check_kind(summary);
    try {
        if (shared_ && !is_offered_) {
            shared_->end_pack();
            after_sync();
        }
        lists_ = write_lists(repository_, packs_, files_, earlier_.get(), id_, after_sync);
        packs_.finish(after_sync);
        punch_unnamed(after_sync);
        summary.finished = finished;
        fill_in(summary);
        publish_manifest(summary, after_sync);
    } catch (const Error& error) {
        if (error.code() == ErrorCode::not_found) {
            // A writer that took over the lock has collected our files as garbage.
            lock_.throw_unless_held();
        }
        throw;
    }
    confirm_publication(repository_, lock_, id_);
    step.done(State::published);
    return summary;
}

void BackupWriter::withdraw() {
    if (state_ != State::published || options_.cluster_backup.empty()) {
        throw Error(ErrorCode::failed,
                    "backup " + id_ + " is not an in-doubt part of a cluster backup", bug_hint);
    }
    if (repository_.has_cluster(options_.cluster_backup)) {
        throw Error(ErrorCode::failed,
                    "part " + id_ + " belongs to cluster backup " + options_.cluster_backup +
                        ", which is published",
                    "To remove it, delete the cluster backup.");
    }
    discard();
    state_ = State::withdrawn;
}

void BackupWriter::check_kind(const Summary& summary) const {
    const auto named = summary.part ? summary.part->cluster_backup : std::string();
    if (named != options_.cluster_backup || summary.part.has_value() == named.empty()) {
        throw Error(ErrorCode::failed,
                    "backup " + id_ + " does not belong to the cluster backup in its summary",
                    bug_hint);
    }
}

void BackupWriter::fill_in(Summary& summary) const {
    if (summary.part) {
        summary.kind = part_kind;
    }
    summary.started = started_;
    add_up(files_, summary);
    summary.packs = packs_.packs();
    if (shared_) {
        summary.shared_bytes = 0;
        for (const PackSize& pack : shared_->packs()) {
            *summary.shared_bytes += pack.bytes - pack_header_size;
        }
    }
}

// What a later pass has copied again, or the node has deleted meanwhile.
void BackupWriter::punch_unnamed(const std::function<void()>& after_each) {
    constexpr std::uint64_t disk_block = 4096;
    RangesByPack named;
    for_each_extent(files_, lists_, [&](const Extent& extent) {
        if (const auto owner = backup_of_pack(extent.pack.text());
            owner != id_ && owner != options_.cluster_backup) {
            return;
        }
        auto& ranges = named[extent.pack];
        // Most of them touch, so joining keeps them few.
        if (ranges.size() == ranges.capacity()) {
            ranges = joined(std::move(ranges));
            ranges.reserve(2 * ranges.size() + 100);
        }
        ranges.push_back({extent.offset, extent.stored_size()});
    });
    for (const PackSize& pack : private_packs()) {
        auto gaps = gaps_between(joined(std::move(named[pack.name])), pack_header_size, pack.bytes);
        std::erase_if(gaps, [](const ByteRange& gap) { return gap.size < disk_block; });
        if (!gaps.empty()) {
            lock_.throw_unless_held();
            collected_.housekeeping.attempt(
                [&] { file_system_.punch_holes(repository_.pack_path(pack.name), gaps); });
            after_each();
        }
    }
}

void BackupWriter::publish_manifest(const Summary& summary,
                                    const std::function<void()>& after_sync) {
    const auto used = uses_of(files_, lists_);
    // A verification needs no lock to record damage.
    refresh_listing(file_system_, repository_.annotations());
    if (summary.part) {
        damaged_packs_.append_range(AnnotationIndex(repository_).damaged_packs());
    }
    for (const PackUse& use : used) {
        if (backup_of_pack(use.pack) != id_ && has_damage_record(repository_, use.pack)) {
            throw Error(ErrorCode::failed,
                        "backup " + id_ + " was not published: it needs pack " + use.pack +
                            ", which is corrupt",
                        "Retry the backup: it will not use that pack.");
        }
    }
    const auto file = file_system_.new_file(repository_.manifest_path(id_));
    const Digest digest = write_manifest(file->content(), id_, summary, lists_, used);
    published_ = {digest, file->content().status().size};
    file->commit([&] {
        after_sync();
        auto manifest = read_back(file->content());
        repository_.upgrade(lock_);
        retain_backup(repository_, *file, manifest, earlier_ ? earlier_->id() : "", [&] {
            after_sync();
            lock_.throw_unless_held();
        });
        lock_.throw_unless_held();
        manifest_may_be_visible_ = true;
    });
}

// What was taken over from the earlier backup was read when that was.
ManifestReader BackupWriter::read_back(OpenFile& file) const {
    const auto open_pack = [this](const std::string& name) { return repository_.open_pack(name); };
    try {
        ManifestReader manifest(
            file_system_, ChecksummedTextReader(repository_.manifest_path(id_), read_whole(file)),
            id_);
        auto lists = manifest.lists();
        if (!lists.empty() && backup_of_pack(lists.back().extents.front().pack.text()) == id_) {
            lists.erase(lists.begin(), lists.end() - 1);
            FileListsReader files(open_pack, std::move(lists), id_);
            while (files.next()) {
            }
        }
        return manifest;
    } catch (const BadField& bad) {
        throw not_readable(bad.what());
    } catch (const Error& error) {
        if (error.code() != ErrorCode::damaged) {
            throw;
        }
        lock_.throw_unless_held();
        throw not_readable(error.what());
    }
}

Error BackupWriter::not_readable(const char* reason) const {
    return {ErrorCode::failed,
            "backup " + id_ + " was not published, because it could not be read back: " + reason,
            "Check the clocks of this host and the node, then retry the backup. If this happens "
            "again, report it."};
}

void BackupWriter::discard() {
    // Without the lock, another writer is at work here.
    lock_.throw_unless_held();
    if (manifest_may_be_visible_) {
        // While a manifest may still name them, also after a power cut, the packs stay.
        file_system_.remove(repository_.manifest_path(id_));
        file_system_.sync_directory(repository_.manifests());
    }
    for (const PackSize& pack : private_packs()) {
        file_system_.remove(repository_.pack_path(pack.name));
    }
}

}  // namespace hot_backup
