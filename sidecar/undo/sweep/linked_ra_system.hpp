// Linked Ra system: presents the undo spool's links under names that the queue readers know.
#pragma once

#include "sidecar/contents/node/live_directory.hpp"
#include "sidecar/rabbitmq/queue/fifo_terms.hpp"
#include "sidecar/rabbitmq/queue/ra_log.hpp"
#include "sidecar/undo/sweep/member_links.hpp"

namespace hot_backup {

class LinkedRaSystem final : private DataDirectory {
public:
    // It has the write-ahead logs, and the segments and snapshots of these members.
    LinkedRaSystem(const SweepRequest& request, const MemberLinks& links,
                   const std::set<std::string>& uids);

    // All entries that remain, without a snapshot. Throws like RaSystem::open().
    RaLog open_log(const std::string& uid) { return system_.open_server(uid); }
    // The state in the newest complete snapshot with an index from `first` to before `end`.
    std::optional<fifo::State> state_between(const std::string& uid, std::uint64_t first,
                                             std::uint64_t end) const;

private:
    void add_numbered(const std::string& directory, const std::string& link, const char* suffix);

    std::vector<DataFile> list(std::string_view directory) const override;
    std::optional<DataFile> find(std::string_view path) const override;
    bool has_directory(std::string_view directory) const override;
    std::string_view read(const DataFile& file, std::uint64_t offset, std::uint64_t size) override;

    std::map<std::string, std::multimap<std::uint64_t, std::string>> snapshots_;  // by UID
    LiveDirectory disk_{LiveDirectory::Roots{{"data", ""}}};
    std::map<std::string, DataFile, std::less<>> files_;  // of `disk_`, by their presented paths
    RaSystem system_{*this, "spool"};
};

}  // namespace hot_backup
