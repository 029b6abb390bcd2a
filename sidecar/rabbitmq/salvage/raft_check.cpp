#include "sidecar/rabbitmq/salvage/raft_check.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/rabbitmq/khepri_members.hpp"
#include "sidecar/rabbitmq/queue/fifo_state.hpp"
#include "sidecar/rabbitmq/queue/known_files.hpp"
#include "sidecar/rabbitmq/salvage/khepri_rebuild.hpp"
#include "sidecar/rabbitmq/salvage/quorum_names.hpp"
#include "sidecar/rabbitmq/salvage/quorum_rebuild.hpp"

#include <tuple>

namespace hot_backup {
namespace {

// From this machine version on, messages may lie before the snapshot.
constexpr std::int64_t first_compacted_version = 8;
constexpr std::size_t longest_server_name = 255;

struct RaGap {
    std::uint64_t first = 0;
    std::uint64_t last = 0;
    bool is_tail = false;
};

// The first entries that Ra needs and does not have.
std::optional<RaGap> first_gap_in_log(const RaServerRemains& server, std::uint64_t first_index) {
    auto expected = server.snapshot ? server.snapshot->index + 1 : first_index;
    for (const auto& entry : server.entries.all()) {
        if (entry.index > expected) {
            return RaGap{expected, entry.index - 1};
        }
        expected = std::max(expected, entry.index + 1);
    }
    const auto last = std::max(server.progress.applied, server.last_index());
    return last > 0 && last >= expected ? std::optional(RaGap{expected, last, true}) : std::nullopt;
}

bool has_unknown_wal(const RaRemains& remains) {
    return std::ranges::any_of(remains.wals, &ScannedWal::unknown_format);
}

class RaSystemCheck {
public:
    RaSystemCheck(NodeCheck& check, const std::string& system)
        : check_(check),
          remains_(check.data.original(), system, check.node),
          has_queues_(system == "quorum"),
          damage_before_(check.findings.damage.size()),
          wal_is_damaged_(std::ranges::any_of(
              remains_.wals, [](const ScannedWal& wal) { return !wal.damage.empty(); })) {}

    void run() {
        mark_replaced_servers();
        doubt_tails_if_wal_ends_early();
        doubt_tails_if_wal_is_missing();
        auto free_names = check_.known_names;
        for (const auto& [uid, server] : remains_.servers) {
            if (!server.is_deleted && server.config.is_intact && server.config.queue) {
                free_names.erase(*server.config.queue);
            }
        }
        for (auto& [uid, server] : remains_.servers) {
            server.unknown_format = server.unknown_format || has_unknown_wal(remains_);
            if (server.is_deleted) {
                continue;
            }
            if (is_queue(server)) {
                check_queue(server, free_names);
            } else if (!has_queues_ && is_khepri_server(remains_, server)) {
                check_khepri(server);
            } else {
                check_other(server);
            }
        }
        if (!has_unknown_wal(remains_)) {
            repair_shared_files();
        }
    }

private:
    bool is_queue(const RaServerRemains& server) const {
        return has_queues_ &&
               (server.config.is_intact
                    ? server.config.queue.has_value()
                    : server.name != "mqtt_node" && server.name != "rabbit_stream_coordinator");
    }

    // Of several servers with one name, the others are what deleted ones have left.
    void mark_replaced_servers() {
        const auto rank = [&](const RaServerRemains& server) {
            return std::tuple(server.config.is_intact, remains_.meta.rows.contains(server.uid),
                              remains_.names.rows.contains(server.uid), server.last_index());
        };
        std::map<std::string, RaServerRemains*> by_name;
        for (auto& [uid, server] : remains_.servers) {
            if (server.is_deleted || server.name.empty()) {
                continue;
            }
            auto& best = by_name[server.name];
            if (best != nullptr) {
                (rank(server) > rank(*best) ? *best : server).is_deleted = true;
            }
            best = server.is_deleted ? best : &server;
        }
    }

    // The newest write-ahead log, if the gap is what its end lacks.
    const ScannedWal* wal_that_ends_early(const RaServerRemains& server, const RaGap& gap) const {
        const auto& all = server.entries.all();
        const bool ends_early = gap.is_tail && !remains_.wals.empty() && !wal_is_damaged_ &&
                                (remains_.wals.back().torn_at ||
                                 (!all.empty() && remains_.is_written_ahead(all.back())));
        return ends_early ? &remains_.wals.back() : nullptr;
    }

    // meta.dets lags by seconds, so it may show the loss for only some of the servers.
    void doubt_tails_if_wal_ends_early() {
        const bool ends_early = std::ranges::any_of(remains_.servers, [&](const auto& row) {
            const RaServerRemains& server = row.second;
            const auto gap = gap_of(server);
            return !server.is_deleted && !server.unknown_format && !has_unknown_wal(remains_) &&
                   server.damage.empty() && gap && wal_that_ends_early(server, *gap) != nullptr;
        });
        for (auto& [uid, server] : remains_.servers) {
            server.tail_in_doubt = server.tail_in_doubt || ends_early;
        }
    }

    // Ra creates one before it starts any server, and the next before it deletes that.
    void doubt_tails_if_wal_is_missing() {
        if (!remains_.wals.empty() || std::ranges::all_of(remains_.servers, [](const auto& row) {
                return row.second.is_deleted;
            })) {
            return;
        }
        report({{remains_.directory, std::nullopt, "the write-ahead log is missing", {}}},
               "read the segments only");
        check_.data.replace(remains_.directory + "/00000001.wal", {std::string("RAWA\1")});
        for (auto& [uid, server] : remains_.servers) {
            server.tail_in_doubt = true;
        }
    }

    // Blames the file that is known to be the cause, otherwise the server's directory.
    std::vector<FileDamage> damage_of(const RaServerRemains& server,
                                      const std::optional<RaGap>& gap) const {
        auto damage = server.damage;
        if (gap) {
            for (const auto& file : server.broken_files) {
                damage.push_back({file.path,
                                  std::nullopt,
                                  file.size == 0 ? "the file is empty" : "checksum mismatch",
                                  {}});
            }
        }
        if (gap && damage.empty()) {
            FileDamage missing{server.directory,
                               std::nullopt,
                               "log entries " + std::to_string(gap->first) + " to " +
                                   std::to_string(gap->last) + " are missing",
                               {}};
            if (const auto* wal = wal_that_ends_early(server, *gap)) {
                missing.path = wal->file.path;
                missing.offset = wal->torn_at.value_or(wal->file.size);
                missing.reason = "the file ends early: " + missing.reason + " for " + server.uid;
            }
            // The damage in the write-ahead log is the cause, and is reported as such.
            if (!wal_is_damaged_) {
                damage.push_back(std::move(missing));
            }
        }
        if (!server.config.is_intact) {
            const auto path = server.directory + "/config";
            const bool exists = check_.data.original().find(path).has_value();
            damage.push_back({path,
                              std::nullopt,
                              exists ? "invalid Ra configuration" : "the file is missing",
                              {}});
        }
        return damage;
    }

    // Ra's empty entry 0 holds nothing, but Ra does not start without it.
    std::optional<RaGap> gap_of(const RaServerRemains& server) const {
        return first_gap_in_log(server, wal_is_damaged_ ? 0 : 1);
    }

    void report(std::vector<FileDamage> damage, const std::string& repair) {
        for (auto& one : damage) {
            one.repair = repair;
            check_.findings.damage.push_back(std::move(one));
        }
    }

    void keep(const RaServerRemains& server) {
        names_[server.uid] = server.name;
        progress_[server.uid] = {server.current_term(), server.progress.applied};
    }

    void note_new_log(const RaServerRemains& server, std::uint64_t last_index) {
        keep(server);
        progress_[server.uid].applied = last_index;
        without_wal_.insert(server.uid);
    }

    void check_queue(RaServerRemains& server, std::set<QueueName>& free_names) {
        FoundQueue queue{.name = {}, .type = QueueType::quorum};
        if (server.config.is_intact) {
            queue.name = *server.config.queue;
            queue.members = server.config.members;
        } else if (server.unknown_format) {
            return;
        } else {
            find_quorum_queue_name(remains_, server, free_names, queue);
            free_names.erase(queue.name);
            queue.members = {check_.node};
            if (const auto name = ra_server_name_of(queue.name);
                name.size() <= longest_server_name && is_utf8(name)) {
                server.name = name;
            } else if (server.name.empty() || !is_utf8(server.name)) {
                server.name = server.uid;
            }
        }
        queue.server = server.name;
        keep(server);
        if (!server.unknown_format) {
            queue.loss = repair_queue(server, queue.name);
            // A rebuilt log replaces the whole directory.
            queue.loss.possible |= std::ranges::any_of(
                check_.data.original().list(server.directory), [&](const DataFile& file) {
                    return is_unknown_queue_file(file.path) && !check_.data.find(file.path);
                });
        }
        check_.findings.queues.push_back(std::move(queue));
    }

    QueueLoss repair_queue(const RaServerRemains& server, const QueueName& name) {
        const auto gap = gap_of(server);
        auto damage = damage_of(server, gap);
        const bool is_compacted =
            server.snapshot && server.snapshot->machine_version >= first_compacted_version;
        const QueueLoss doubt{0, server.tail_in_doubt, server.tail_in_doubt};
        if (!gap && damage.empty() && !is_compacted) {
            return doubt;
        }
        auto backlog = recover_backlog(remains_, server);
        if (!gap && damage.empty()) {
            if (!backlog.lacks_message) {
                return doubt;
            }
            damage.push_back(
                {server.directory, std::nullopt, "a segment with messages is missing", {}});
        }
        if (backlog.machine_version == 0) {
            backlog.machine_version = fifo::oldest_version;
        }
        note_new_log(server,
                     write_quorum_queue(check_.data, remains_, server, server.uid, name, backlog));
        report(std::move(damage), "rebuilt the log of " + describe(name) + " from the " +
                                      std::to_string(backlog.indexes.size()) +
                                      " readable messages");
        return backlog.loss;
    }

    // RabbitMQ 3.13 runs an empty Khepri next to Mnesia.
    void note_metadata_loss() {
        const auto& data = check_.data.original();
        if (!data.find("rabbit_vhost.DCD") && !data.find("rabbit_user.DCD")) {
            check_.findings.metadata_loss = true;
        }
    }

    void check_khepri(RaServerRemains& server) {
        server.name = khepri_server;
        keep(server);
        has_khepri_ = true;
        if (server.unknown_format) {
            return;
        }
        const auto gap = gap_of(server);
        auto damage = damage_of(server, gap);
        if (first_gap_in_log(server, 1) || server.tail_in_doubt) {
            note_metadata_loss();
        }
        if (!gap && damage.empty() && !(server.tail_in_doubt && server.last_index() == 0)) {
            return;
        }
        if (const auto last_index = rebuild_khepri(check_.data, remains_, server)) {
            note_new_log(server, *last_index);
            report(std::move(damage), "rebuilt the metadata log from the readable entries");
        } else {
            has_lost_khepri_ = true;
            report(std::move(damage), "discarded the metadata store");
        }
    }

    // Such as the stream coordinator, which holds no messages and begins anew.
    void check_other(const RaServerRemains& server) {
        const auto gap = gap_of(server);
        auto damage = damage_of(server, gap);
        if (server.unknown_format || (!gap && damage.empty())) {
            keep(server);
            return;
        }
        has_lost_unknown_server_ =
            has_lost_unknown_server_ ||
            (!server.config.is_intact && server.name != "rabbit_stream_coordinator");
        check_.data.remove(server.directory);
        without_wal_.insert(server.uid);
        report(std::move(damage), "removed the Raft server, which restarts empty");
    }

    // A row may be missing, or be that of a deleted server, for seconds after a change.
    bool has_wrong_name() const {
        std::set<std::string> live;
        for (const auto& [uid, name] : names_) {
            live.insert(name);
        }
        return std::ranges::any_of(remains_.names.rows, [&](const auto& row) {
            const auto own = names_.find(row.first);
            return own != names_.end()
                       ? own->second != row.second
                       : live.contains(row.second) && !remains_.servers.contains(row.first) &&
                             remains_.names.closed;
        });
    }

    // Ra stores a term before it writes entries of it. Without a row, its next term is 1.
    bool has_lost_term() const {
        return std::ranges::any_of(names_, [&](const auto& row) {
            const auto& server = remains_.servers.at(row.first);
            return !without_wal_.contains(server.uid) &&
                   server.last_term() > std::max<std::uint64_t>(server.progress.term, 1);
        });
    }

    void repair_shared_files() {
        auto& data = check_.data;
        const auto* const rewritten = "rebuilt the table from the servers' files";
        if (remains_.names.damaged || has_wrong_name()) {
            report({{remains_.names.path, std::nullopt, "invalid Dets table", {}}}, rewritten);
        }
        if (remains_.meta.damaged || has_lost_term()) {
            report({{remains_.meta.path,
                     std::nullopt,
                     remains_.meta.damaged ? "invalid Dets table" : "a server's term is missing",
                     {}}},
                   rewritten);
        }
        auto& damage = check_.findings.damage;
        for (const auto& wal : remains_.wals) {
            damage.append_range(wal.damage);
        }
        if (damage.size() == damage_before_) {
            return;
        }
        if (!has_queues_ && (has_lost_khepri_ || (has_lost_unknown_server_ && !has_khepri_))) {
            note_metadata_loss();
            data.remove(std::string(khepri_directory));
            return;
        }
        for (const auto& [uid, server] : remains_.servers) {
            if (server.is_deleted) {
                data.remove(server.directory);
            }
        }
        for (const auto& wal : remains_.wals) {
            if (!wal.damage.empty() || std::ranges::any_of(wal.writers, [&](const auto& writer) {
                    return without_wal_.contains(writer.uid);
                })) {
                data.replace(wal.file.path, repaired_wal(wal, without_wal_));
            }
        }
        // Ra 3 keeps each server's last index there, and fails if the log ends earlier. It starts
        // without the file.
        data.remove(remains_.directory + "/writers.snapshot");
        data.replace(remains_.names.path, {ra_names_file(names_)});
        data.replace(remains_.meta.path, {ra_meta_file(progress_)});
    }

    NodeCheck& check_;
    RaRemains remains_;
    bool has_queues_;
    std::size_t damage_before_;
    bool wal_is_damaged_;
    // By UID, of the servers that remain.
    std::map<std::string, std::string> names_;
    std::map<std::string, RaProgress> progress_;
    std::set<std::string> without_wal_;  // servers whose old entries must not come back
    bool has_khepri_ = false;
    bool has_lost_khepri_ = false;
    bool has_lost_unknown_server_ = false;
};

// The UIDs of the directories whose `config` names the queue.
std::vector<std::string> uids_of_quorum_queue(DataDirectory& data, const std::string& node,
                                              const QueueName& queue) {
    const auto directory = "quorum/" + node;
    std::vector<std::string> uids;
    for (const auto& file : data.list(directory)) {
        const auto below = file.path.substr(directory.size() + 1);
        const auto uid = below.substr(0, below.find('/'));
        if (below == uid + "/config" &&
            check_ra_server_config(data.read(file, 0, 1U << 20U), uid, node).queue == queue) {
            uids.push_back(uid);
        }
    }
    return uids;
}

}  // namespace

void check_raft_systems(NodeCheck& check) {
    for (const std::string system : {"quorum", "coordination"}) {
        RaSystemCheck(check, system).run();
    }
}

// The new log has another UID, so the write-ahead logs need not change.
QueueLoss rebuild_quorum_queue(RepairedDirectory& data, const std::string& node,
                               const QueueName& queue) {
    const auto uids = uids_of_quorum_queue(data, node, queue);
    if (uids.empty()) {
        throw UnsupportedQueue("its log is not on the node");
    }
    const auto names = read_ra_names(data, "quorum/" + node);
    const auto named =
        std::ranges::find_if(uids, [&](const auto& one) { return names.rows.contains(one); });
    const auto& uid = named != uids.end() ? *named : uids.front();
    require_known_files(data, "quorum/" + node + '/' + uid, DirectoryKind::raft_member);
    require_known_files(data, "quorum/" + node, DirectoryKind::raft_system);
    const RaRemains remains(data.original(), "quorum", node, uid);
    const auto server = remains.servers.find(uid);
    if (server == remains.servers.end() || server->second.unknown_format ||
        has_unknown_wal(remains)) {
        throw UnsupportedQueue("its Ra files have an unknown format");
    }
    auto backlog = recover_backlog(remains, server->second);
    backlog.machine_version =
        std::clamp(backlog.machine_version, fifo::oldest_version, fifo::newest_version);
    backlog.loss.possible = backlog.loss.possible || (uids.size() > 1 && named == uids.end());
    for (const auto& old : uids) {
        data.remove(remains.directory + '/' + old);
    }
    write_quorum_queue(data, remains, server->second, uid + "-rebuilt", queue, backlog);
    return backlog.loss;
}

}  // namespace hot_backup
