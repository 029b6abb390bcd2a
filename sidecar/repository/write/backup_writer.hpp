// Backup writer: writes one backup to a repository, files into packs and the manifest last.
// docs/internals/format.md, "Invariants".
//
//     Lock lock(repository.file_system(), repository.directory(), "create");
//     BackupWriter writer(repository, lock);
//     auto snapshot = writer.add_file("metadata/snapshot", "metadata");
//     snapshot.append(bytes); ...
//     snapshot.close();
//     const Summary summary = writer.publish(std::move(what_the_node_said));
//
// The backup is invisible until publish() returns. Any call may throw Error; the backup then cannot
// be published, and the destructor removes what was written. The next writer garbage-collects
// whatever it cannot remove.
//
// A part of a cluster backup is written in the same way, but after publish() it is in doubt until
// Repository::publish_cluster(). Only withdraw() removes it, when the cluster backup is known to
// have failed.
//
// One thread uses a writer at a time, except for store(). Memory: one pack buffer, one buffer for
// each storing thread, and the list of files and extents (about 500 bytes per file and 64 per
// extent, 150 if compressed).
#pragma once

#include "sidecar/repository/format/codec.hpp"
#include "sidecar/repository/maintenance/garbage_collection.hpp"
#include "sidecar/repository/write/file_list_writer.hpp"

#include <functional>
#include <mutex>
#include <set>

namespace hot_backup {

inline constexpr std::uint64_t default_extent_size = std::uint64_t{64} << 10;

class BackupWriter;

// A file of the backup that is being written. Ends with close(); a file that is given up before
// makes the whole backup unpublishable. Outlived by its BackupWriter.
class FileWriter {
public:
    FileWriter(FileWriter&& other) noexcept;
    FileWriter& operator=(FileWriter&&) = delete;
    ~FileWriter();

    void append(std::string_view bytes);
    // The file is part of the backup.
    void close();
    // Bytes appended so far.
    std::uint64_t size() const noexcept { return entry_.size + gathered_.size(); }

private:
    friend class BackupWriter;
    FileWriter(BackupWriter& backup, FileEntry entry, const FileEntry* earlier)
        : backup_(&backup), entry_(std::move(entry)), earlier_(earlier) {}

    // The extent that the earlier backup has of this file for the same bytes at the same place;
    // null when there is none. The offsets of all calls ascend.
    const Extent* earlier_extent(std::uint64_t offset, std::string_view bytes);

    BackupWriter* backup_;  // null when moved from or closed
    FileEntry entry_;
    std::string gathered_;           // the last bytes, less than an extent
    const FileEntry* earlier_;       // null: there was no such file
    std::size_t next_extent_ = 0;    // of the earlier file
    std::uint64_t next_offset_ = 0;  // where that begins
};

class BackupWriter {
public:
    struct Options {
        std::uint64_t pack_size = default_pack_size;
        std::uint64_t extent_size = default_extent_size;  // of files that are streamed
        // The ID of the cluster backup that this is a part of; empty: it is a backup of its own.
        std::string cluster_backup = {};
        Compression compression = Compression::none;
        // Makes the ID unique among the parts, also across repositories.
        std::optional<LockShare> share = {};
    };

    // Sweeps the repository and chooses the ID, of a part one above that of the cluster backup.
    // Repository and lock outlive the writer. Error failed: the ID of the cluster backup is taken
    // here.
    BackupWriter(const Repository& repository, const Lock& lock, Timestamp started = now());
    BackupWriter(const Repository& repository, const Lock& lock, Timestamp started,
                 Options options);
    ~BackupWriter();
    BackupWriter(const BackupWriter&) = delete;
    BackupWriter& operator=(const BackupWriter&) = delete;

    const std::string& id() const noexcept { return id_; }
    const Repository& repository() const noexcept { return repository_; }
    const GcResult& collected() const noexcept { return collected_; }
    // Describes the space that could not be freed; complete after publish().
    std::optional<std::string> cleanup_warning() const { return collected_.housekeeping.warning(); }
    // Its lists, and of files that are streamed its extents, are named again where they are the
    // same. Before the first file. Null: all is stored.
    void build_upon(std::shared_ptr<const ParentFiles> earlier) { earlier_ = std::move(earlier); }

    // Begins a file. The one before is closed. Error failed when the path is no path of a backup or
    // is taken.
    FileWriter add_file(std::string path, std::string kind, std::optional<Origin> origin = {});

    // Stores bytes (1 to max_extent_size) as an extent of their own. For files whose parts are
    // stored out of order, or again and again: add_entry() names the extents that count. May be
    // called by several threads at once, as long as none uses another function and no FileWriter is
    // open: they hash and compress side by side, the pack is written by one at a time. What is
    // stored and never named becomes a hole in the pack.
    Extent store(std::string_view bytes) { return store_in(packs_, bytes); }

    // Returns whether this part can write shared packs, which store_shared() requires.
    bool begin_shared();
    Extent store_shared(std::string_view bytes) { return store_in(shared_.value(), bytes); }
    // Makes them durable. Other parts may name them from then on, so only garbage collection
    // removes them.
    void offer_shared(const std::function<void()>& after_sync);
    // A file of extents that store() returned or an earlier backup has, a directory or a symbolic
    // link. Errors as of add_file(), and when the format does not allow it: problem_of().
    void add_entry(FileEntry entry);

    // Makes the backup durable, then visible. Fills in `started`, `finished`, `files`, `bytes`,
    // `stored_bytes` and `packs`, and returns the whole. `after_sync` is called after each sync but
    // the last: a sync may take long on a busy disk, and who has a connection answers it there.
    // What it throws ends the backup. Error locked: the lock was removed meanwhile; failed: a part
    // of `summary` or of an origin is beyond what a manifest can say. The summary of a part has
    // `part`, and that of a backup of its own has none.
    Summary publish(
        Summary summary, Timestamp finished = now(),
        const std::function<void()>& after_sync = [] {});
    // After publish().
    const PublishedManifest& published() const noexcept { return published_; }
    // After publish() of a part: the packs that had a damage record then.
    const std::vector<std::string>& damaged_packs() const noexcept { return damaged_packs_; }

    // After publish() of a part: removes it again. Error failed: the manifest of its cluster backup
    // is here.
    void withdraw();

private:
    friend class FileWriter;
    enum class State { idle, writing_file, failed, published, withdrawn };
    class Step;

    void append(FileWriter& file, std::string_view bytes);
    void append_extent(FileWriter& file, std::string_view bytes);
    void close(FileWriter& file);
    void check_kind(const Summary& summary) const;
    void fill_in(Summary& summary) const;
    Extent store_in(PackWriter& packs, std::string_view bytes);
    // Those that no other part can name.
    std::vector<PackSize> private_packs() const;
    void punch_unnamed(const std::function<void()>& after_each);
    void publish_manifest(const Summary& summary, const std::function<void()>& after_sync);
    // Only a manifest that this program can read is published.
    ManifestReader read_back(OpenFile& file) const;
    Error not_readable(const char* reason) const;
    void discard();

    const Repository& repository_;
    FileSystem& file_system_;
    const Lock& lock_;
    Timestamp started_;
    Options options_;
    std::shared_ptr<const ParentFiles> earlier_;
    GcResult collected_;
    std::string id_;
    PackWriter packs_;
    std::optional<PackWriter> shared_;
    bool is_offered_ = false;
    FileSet files_;
    FileSet::const_iterator after_last_entry_ = files_.end();  // where the next one mostly belongs
    std::vector<FileList> lists_;
    std::mutex store_mutex_;  // of packs_ and state_, while store() runs
    State state_ = State::idle;
    // What ended store() in one thread is the error of all others too.
    std::optional<Error> store_error_;
    PublishedManifest published_;
    std::vector<std::string> damaged_packs_;
    bool manifest_may_be_visible_ = false;
};

}  // namespace hot_backup
