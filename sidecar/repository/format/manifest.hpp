// Manifest: describes the contents of one backup and where they are stored.
// docs/internals/format.md, "ID.manifest".
//
// The reader is strict: it accepts only what the format allows, except that it ignores unknown
// keys. Reader and writer hold one file's line at a time.
#pragma once

#include "sidecar/base/timestamp.hpp"
#include "sidecar/repository/format/checksummed_text.hpp"
#include "sidecar/repository/format/coverage.hpp"
#include "sidecar/repository/format/data_identity.hpp"
#include "sidecar/repository/format/file_table.hpp"
#include "sidecar/repository/format/log_event.hpp"
#include "sidecar/repository/format/slice_summary.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

struct PluginVersion {
    std::string name;
    std::string version;
    bool operator==(const PluginVersion&) const = default;
};

struct SkippedTable {
    std::string table;
    std::string reason;
    bool operator==(const SkippedTable&) const = default;
};

struct MetadataSummary {
    std::string store;  // "mnesia" or "khepri"
    std::uint64_t activation_us = 0;
    std::uint64_t messages = 0;
    std::uint64_t items = 0;
    std::vector<std::string> tables;
    std::vector<SkippedTable> skipped;
    bool operator==(const MetadataSummary&) const = default;
};

struct Counts {
    std::uint64_t vhosts = 0;
    std::uint64_t users = 0;
    std::uint64_t queues = 0;
    std::uint64_t exchanges = 0;
    std::uint64_t bindings = 0;
    std::uint64_t policies = 0;
    bool operator==(const Counts&) const = default;
};

// What the node itself had counted in its queues: the sums of statistics/queues.
struct MessageTotals {
    std::uint64_t queues = 0;  // that it knew the messages of
    std::uint64_t ready = 0;
    std::uint64_t unacknowledged = 0;
    std::uint64_t bytes = 0;  // of both
    Timestamp counted;        // when it was asked
    bool operator==(const MessageTotals&) const = default;
};

// How the files were copied, and how long nothing of the node ran for it.
struct CutSummary {
    std::uint64_t acquisition_us = 0;  // until everything stood still
    std::uint64_t hold_us = 0;         // how long it stood
    std::uint64_t pause_us = 0;        // both: what clients may have felt
    std::uint64_t attempts = 1;        // stops, the last one included
    std::uint64_t passes = 0;          // copies of what had changed, before the stop
    std::uint64_t files = 0;           // looked at within the stop
    std::uint64_t memory_bytes = 0;    // read within the stop
    std::uint64_t tail_bytes = 0;      // read after it
    bool operator==(const CutSummary&) const = default;
};

// One node's share of a cluster backup. It is a backup only together with the manifest of the
// cluster backup: cluster_manifest.hpp.
struct PartSummary {
    std::string cluster_backup;  // the ID of the cluster backup
    std::string node;
    bool metadata = false;  // whether the metadata of the cluster is in this part
    bool operator==(const PartSummary&) const = default;
};

inline constexpr std::string_view part_kind = "part";

// The summary of any backup. In a cluster backup, totals cover all nodes, and a version is the
// highest of any node.
struct BackupSummary {
    std::string program;
    Timestamp started;
    Timestamp finished;
    Timestamp instant;
    std::string cluster;  // its name
    DataIdentity identity = {};
    std::string rabbitmq_version;
    std::string plugin_version;
    MetadataSummary metadata;  // this and the counts only where has_metadata()
    Counts counts;
    std::optional<MessageTotals> messages;
    std::optional<Coverage> coverage = {};  // none: its queues were not flushed
    std::optional<SliceSummary> message_log = {};
    // Why it was made from a stopped node's files without a boot; its metadata is then synthesized.
    std::optional<std::string> not_bootable = {};
    std::uint64_t files = 0;
    std::uint64_t bytes = 0;
    std::uint64_t stored_bytes = 0;
    std::vector<LogEvent> log;  // the events of its creation
    bool operator==(const BackupSummary&) const = default;
};

// The number of messages, without reading the queues: their own counts at the flush. A backup that
// lacks those has the broker's statistics, which lag and include omitted transient messages.
std::optional<std::uint64_t> estimate_messages(const BackupSummary& summary);

// The oldest moment at which any content was read: the instant, or the start of the transient
// export. A message that was confirmed before it is in the backup, unless the coverage says so.
Timestamp oldest_read(const BackupSummary& summary);

// What tells a published manifest from any other.
struct PublishedManifest {
    Digest digest;  // in its seal
    std::uint64_t bytes = 0;

    bool operator==(const PublishedManifest&) const = default;
};

// Adds the fields of one node's manifest.
struct Summary : BackupSummary {
    std::string kind = "full";  // of a part: part_kind
    std::string node;
    BackupStamp stamp = {};
    std::string erlang_version;
    std::vector<PluginVersion> plugins;
    std::string data_dir;
    std::string federation_name =
        {};  // the cluster's name for this node's links; empty: it has none
    std::optional<PartSummary> part;  // none: a backup of its own
    std::optional<CutSummary> cut;    // a bootable backup without one holds no messages
    std::vector<PackSize> packs;
    // What it added to shared packs. None: it was made without them.
    std::optional<std::uint64_t> shared_bytes = {};
    std::optional<PublishedManifest> relocated = {};  // the original of such a copy
    bool operator==(const Summary&) const = default;
};

// The undo log's files have the message log's kind, which a restore leaves out.
inline constexpr std::string_view undo_table_path = "message_log/undo-table";

// All but a part that leaves the metadata to another one.
bool has_metadata(const Summary& summary);

// The summary as one line of JSON, as the manifest has it: for who makes the manifest of a cluster
// backup, from the summaries of its parts.
std::string summary_text(const Summary& summary);
// Throws BadField.
Summary parse_summary(std::string_view text, std::string_view backup_id);

// What a backup added to the repository: all that is in the packs that it made.
std::uint64_t new_bytes(const Summary& summary);

// What the first line of a manifest says without the rest.
struct ManifestHead {
    std::string node;            // empty: only the summary says it
    std::string cluster_backup;  // of a part; else empty
};
// Such a line is shorter than this.
inline constexpr std::size_t longest_manifest_head = 2048;
// Nothing when it is no such line.
std::optional<ManifestHead> parse_manifest_head(std::string_view line);

// What a backup needs of a pack, its own or that of an earlier one.
struct PackUse {
    std::string pack;
    std::uint64_t bytes = 0;
    bool operator==(const PackUse&) const = default;
};

// Of the bytes by pack.
std::vector<PackUse> uses_of(const std::map<std::string, std::uint64_t>& bytes);

// Seals and syncs. Returns the digest in the seal: two manifests that have the same are the same.
Digest write_manifest(OpenFile& file, std::string_view backup_id, const Summary& summary,
                      const std::vector<FileList>& lists, const std::vector<PackUse>& uses);

// As ManifestReader::uses(), without parsing the rest: for who asks thousands of manifests.
std::vector<PackUse> read_uses(FileSystem& file_system, const Path& path,
                               const std::string& backup_id);

class ManifestReader {
public:
    // Checks the seal and reads the summary. Error not_found: no such manifest; damaged: it is not
    // what was written; failed: a newer version wrote it.
    ManifestReader(FileSystem& file_system, const Path& path, std::string backup_id);
    // Of a text that is not published yet; its name is the path that it will have.
    ManifestReader(FileSystem& file_system, ChecksummedTextReader text, std::string backup_id);

    const std::string& backup_id() const noexcept { return backup_id_; }
    const Summary& summary() const noexcept { return summary_; }
    // The path of the manifest itself.
    const Path& path() const noexcept { return text_.path(); }
    // In its seal.
    const Digest& digest() const noexcept { return text_.digest(); }

    // None in a manifest that has the files itself.
    const std::vector<FileList>& lists();
    // By pack. To be called before the first file is read.
    std::vector<PackUse> uses();

    // The next file, in order of path; nothing after the last one, when all of them add up to what
    // the summary says. Error not_found: the backup was deleted meanwhile.
    std::optional<FileEntry> next_file();
    // The same with those that lists say to be gone.
    std::optional<ListedFile> next_listed();
    // Instead of next_file(), with the same errors. Parses only the lists that `earlier` lacks.
    FileTable read_table(const FileTable& earlier = {});
    // As FileListsReader::damage(), for what was read so far.
    std::string damaged_list() const { return reader_ ? reader_->damage() : table_damage_; }

private:
    // Throws BadField when there is none.
    std::string_view next_line(const char* what);
    void read_lists();
    FileListsReader open_lists(std::vector<FileList> lists) const;
    std::optional<ListedFile> read_file();
    void add_to_totals(const FileEntry& entry);
    void check_totals() const;
    // Called in a handler: throws what the failure to read a file list means to the caller.
    [[noreturn]] void rethrow_list_error() const;

    FileSystem* file_system_;
    ChecksummedTextReader text_;
    std::string backup_id_;
    Summary summary_;
    bool has_lists_ = false;
    std::vector<FileList> lists_;
    std::optional<std::vector<PackUse>> uses_;
    std::optional<FileListsReader> reader_;
    std::string table_damage_;
    PackNames names_;
    std::string last_path_;
    std::uint64_t files_ = 0;
    std::uint64_t bytes_ = 0;
    std::uint64_t stored_bytes_ = 0;
};

}  // namespace hot_backup
