// Ra's files: the Raft logs of a node's quorum queues. Integers are big-endian.
//
//     N.wal          see wal_record.hpp; shared by all queues
//     UID/N.segment  see ra_segment.hpp
//     UID/*/*/snapshot.dat  "RASN" 1:8 Crc32:32 Size:32 Metadata State
#pragma once

#include "sidecar/rabbitmq/queue/merged_log.hpp"
#include "sidecar/rabbitmq/queue/queue_contents.hpp"
#include "sidecar/rabbitmq/queue/ra_tables.hpp"
#include "sidecar/rabbitmq/queue/wal_scan.hpp"

#include <deque>
#include <exception>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace hot_backup {

// The location of a log entry. Kept small, since a log has millions of entries.
struct RaEntry {
    std::uint64_t index = 0;
    std::uint64_t offset : 40 = 0;
    std::uint64_t file : 24 = 0;
    std::uint32_t size = 0;
    std::uint32_t crc32 = 0;  // 0: none
};

RaEntry ra_entry(std::uint64_t index, std::size_t file, std::uint64_t offset, std::uint64_t size,
                 std::uint64_t checksum);

// Entries by ascending index, as they remain after overwrites by later leaders.
class RaEntries {
public:
    // Takes entries in the order in which they were written.
    void add(const RaEntry& entry, std::uint64_t term);
    const RaEntry* find(std::uint64_t index) const;
    // The Raft term of an entry, which must exist.
    std::uint64_t term_of(std::uint64_t index) const;
    const std::vector<RaEntry>& all() const noexcept { return entries_; }

private:
    std::vector<RaEntry> entries_;
    std::map<std::uint64_t, std::uint64_t> terms_;  // by the first index that has each
    std::uint64_t last_term_ = 0;                   // of entries_.back()
};

// A snapshot or a checkpoint.
struct RaSnapshot {
    std::uint64_t index = 0;
    std::uint64_t term = 0;
    std::int64_t machine_version = 0;
    DataFile file;
};

// The snapshots and checkpoints below a server's directory, the highest index first.
std::vector<DataFile> ra_snapshot_files(const DataDirectory& data, const std::string& directory);
// Nothing if `content` does not match its checksum. Error: it has an unknown format.
std::optional<RaSnapshot> parse_ra_snapshot(const DataFile& file, std::string_view content);
// The external term of the state, in content that parse_ra_snapshot() has accepted.
std::string_view state_in_ra_snapshot(std::string_view content);

// The write-ahead logs of the Ra system in `directory`, such as "quorum/NODE", oldest first.
std::vector<DataFile> ra_write_ahead_logs(const DataDirectory& data, const std::string& directory);

// The log of one member of a queue.
class RaLog final : public MemberLog {
public:
    // The member's `config`, in the external term format.
    const std::string& config() const noexcept { return config_; }
    // The snapshot or checkpoint with the highest index.
    const std::optional<RaSnapshot>& snapshot() const noexcept { return snapshot_; }
    std::pair<std::uint64_t, std::uint64_t> last() const override;
    std::uint64_t stale_until() const override { return snapshot_ ? snapshot_->index : 0; }
    std::uint64_t index_after(std::uint64_t index) const override;
    std::uint64_t term_of(std::uint64_t index) const override { return entries_.term_of(index); }
    bool has(std::uint64_t index) const override { return entries_.find(index) != nullptr; }
    const RaEntries& entries() const noexcept { return entries_; }
    std::size_t size() const noexcept { return entries_.all().size(); }

    // Both are external terms, valid until the DataDirectory is read again. Error damaged; and
    // UnsupportedQueue if the log lacks the entry.
    std::string_view read_snapshot() const;
    std::string_view read(std::uint64_t index) const override;
    // The location of an entry, which must exist.
    MessageLocation locate(std::uint64_t index) const;

    // Whether it has all entries that follow another member's last one, and that one is valid.
    bool continues(std::pair<std::uint64_t, std::uint64_t> other_last) const;
    // Adds the further entries of a log that continues this one.
    void append(const RaLog& newer);

    DataDirectory& data() const noexcept { return *data_; }
    const std::string& directory() const noexcept { return directory_; }

private:
    friend class RaSystem;
    explicit RaLog(DataDirectory& data) : data_(&data) {}

    DataDirectory* holder_of(const RaEntry& entry) const;
    void add_segment(const DataFile& file);
    void find_snapshot(const std::string& directory);

    DataDirectory* data_;
    std::string directory_;
    std::string config_;
    std::optional<RaSnapshot> snapshot_;
    std::vector<DataFile> files_;
    // After append(), the files from this number on are another node's.
    std::size_t own_files_ = SIZE_MAX;
    DataDirectory* other_data_ = nullptr;
    RaEntries entries_;
};

// The servers of one Ra system of a node. The write-ahead logs are scanned once, for all of them.
class RaSystem {
    struct Members;

public:
    // How much of a log is opened. Its end suffices for RaLog::last().
    enum class Part { snapshot, end, all };
    // What the backups of one node have in common, in whichever order they are opened.
    struct Shared {
        std::shared_ptr<Members> members;
        std::deque<std::pair<std::string, std::shared_ptr<WalScan>>> scans;  // the last used first
    };

    RaSystem(DataDirectory& data, std::string_view node, std::string_view system = "quorum");

    const std::string& directory() const noexcept { return directory_; }
    // Call it before the first log is opened. `shared` outlives this object.
    void share(Shared& shared) noexcept { shared_ = &shared; }

    // Nothing if the node has no member of the queue. Throws UnsupportedQueue, and Error damaged.
    std::optional<RaLog> open(const std::string& vhost, const std::string& queue,
                              Part part = Part::all);
    // The UID of the queue's member on this node. Throws like open().
    std::optional<std::string> uid_of(const std::string& vhost, const std::string& queue);
    // Opens the remaining log of any server, without its config. Throws like open().
    RaLog open_server(const std::string& uid, Part part = Part::all);
    // A log of only these files. Throws like open().
    RaLog open_segments(const std::vector<DataFile>& segments);
    // The last index of a server whose last entry is known: its snapshot may be later.
    std::uint64_t last_index(const std::string& uid, std::uint64_t last_entry);
    // Adds a fingerprint that changes whenever the member's log does. Throws like open().
    void add_fingerprint(Checksum& sum, const std::string& vhost, const std::string& queue);

private:
    struct Member {
        std::string directory;
        std::string config;
        std::string uid() const { return directory.substr(directory.rfind('/') + 1); }
    };
    struct Members {
        std::multimap<std::pair<std::string, std::string>, Member> by_queue;
        std::exception_ptr unreadable;  // may concern any queue missing from `by_queue`
        Digest configs;
    };

    const Member* find_member(const std::string& vhost, const std::string& queue);
    bool is_registered(const Member& member);
    std::shared_ptr<const Members> find_members();
    Members parse_members(const std::vector<DataFile>& configs);
    RaEntries written_ahead(const std::string& uid, Part part);
    std::shared_ptr<WalScan> scan(const DataFile& log);
    void scan_write_ahead_logs();

    DataDirectory& data_;
    std::string directory_;
    std::shared_ptr<const Members> members_;
    std::optional<RaNames> names_;
    Shared* shared_ = nullptr;
    bool scanned_ = false;
    std::vector<DataFile> write_ahead_logs_;
    std::vector<std::shared_ptr<WalScan>> scans_;  // one for each write-ahead log
};

}  // namespace hot_backup
