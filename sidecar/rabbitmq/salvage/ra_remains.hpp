// Ra remains: the data that is still readable for each server of a Ra system.
#pragma once

#include "sidecar/rabbitmq/queue/ra_log.hpp"
#include "sidecar/rabbitmq/queue/ra_tables.hpp"
#include "sidecar/rabbitmq/ra_segment.hpp"
#include "sidecar/rabbitmq/salvage/ra_server_config.hpp"
#include "sidecar/rabbitmq/salvage/ra_wal.hpp"

#include <algorithm>

namespace hot_backup {

struct RaServerRemains {
    std::string uid;
    std::string directory;
    RaServerConfig config = {};
    std::string name = {};  // empty: no file has it
    RaProgress progress = {};
    RaEntries entries = {};  // those that match their checksums

    std::optional<RaSnapshot> snapshot = {};     // Ra needs every entry after it
    std::optional<RaSnapshot> saved_state = {};  // the newest snapshot or checkpoint
    // Broken snapshots, or an empty last segment. A crash can leave these with a complete log.
    std::vector<DataFile> broken_files = {};
    std::vector<FileDamage> damage = {};  // in its segments; without `repair`

    bool tail_in_doubt = false;  // unreadable bytes of a write-ahead log may have had later entries
    bool is_deleted = false;
    bool unknown_format = false;

    std::uint64_t last_index() const;  // of the entries and the saved state
    std::uint64_t last_term() const;
    // A Raft term at least as high as any that the server has seen.
    std::uint64_t current_term() const {
        return std::max({progress.term, last_term(), std::uint64_t{1}});
    }
    // Calls `visit` with each entry from this index on.
    template <class Visit>
    void for_each_entry(std::uint64_t first, const Visit& visit) const {
        for (const auto& entry : entries.all()) {
            if (entry.index >= first) {
                visit(entry);
            }
        }
    }
};

class RaRemains {
public:
    // `system` is "quorum" or "coordination". With `only_uid`, no other server's directory is read.
    RaRemains(DataDirectory& data, const std::string& system, std::string node_name,
              const std::optional<std::string>& only_uid = {});

    // Valid until the DataDirectory is read again.
    std::string_view read(const RaEntry& entry) const;
    std::string_view read_state(const RaSnapshot& snapshot) const;
    FileRange range_of(const RaEntry& entry) const;
    bool is_written_ahead(const RaEntry& entry) const { return entry.file < wals.size(); }

    std::string node;
    std::string directory;
    RaNames names;
    RaMeta meta;
    std::vector<ScannedWal> wals;
    std::map<std::string, RaServerRemains> servers;  // by UID

private:
    struct UnreadableSlot {
        RaServerRemains* server;
        std::size_t file;
        RaSlot slot;
    };

    void find_servers();
    void read_directory(RaServerRemains& server, std::vector<UnreadableSlot>& unreadable);
    void read_snapshots(RaServerRemains& server);
    void identify_writers(ScannedWal& wal);
    void add_records(std::size_t number);
    bool is_deletion(std::size_t file, std::uint64_t offset, std::uint64_t size) const;
    bool was_deleted(const RaServerRemains& server) const;

    DataDirectory& data_;
    std::vector<DataFile> files_;  // the write-ahead logs first
};

}  // namespace hot_backup
