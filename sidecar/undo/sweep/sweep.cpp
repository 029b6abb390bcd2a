#include "sidecar/undo/sweep/sweep.hpp"

#include "sidecar/base/file_limit.hpp"
#include "sidecar/rabbitmq/queue/ra_config.hpp"
#include "sidecar/repository/format/log_pattern.hpp"
#include "sidecar/storage/target_file.hpp"
#include "sidecar/undo/sweep/compaction.hpp"
#include "sidecar/undo/sweep/discard_sweep.hpp"
#include "sidecar/undo/sweep/member_replay.hpp"
#include "sidecar/undo/sweep/wal_watch.hpp"

namespace hot_backup {
namespace {

class QuorumSweep {
public:
    QuorumSweep(const SweepRequest& request, const UndoSpool& spool)
        : request_(request),
          cursor_(spool.cursor),
          progress_(spool.read_progress(now())),
          discards_(request, spool, links_, progress_) {}

    void run() {
        const bool is_settled = links_.link_current_files();
        if (progress_.swept == Timestamp()) {
            for (const auto& uid : links_.members()) {
                progress_.members.try_emplace(uid);
            }
        }
        LiveDirectory files(LiveDirectory::Roots{{"data", ""}});
        const auto swept_before = progress_.swept;
        const auto news = read_new_entries(files, request_, progress_);
        const bool has_read_all = has_newest_wal();
        if (!has_read_all) {
            progress_.swept = swept_before;
        }
        record(news);
        forget_stored();
        replace_spool_file(request_.directory, raft_progress_path, encode_raft_progress(progress_));
        if (is_settled && has_read_all) {
            unlink_deleted_files();
        }
    }

private:
    // The plugin links a new log only some milliseconds after a rollover.
    bool has_newest_wal() const {
        auto names = names_in_directory(request_.wal_directory);
        std::erase_if(names, [](const std::string& name) { return !name.ends_with(".wal"); });
        return !names.empty() && names.back() == request_.wals.back().name;
    }

    std::string removal_path(const std::string& uid, std::uint64_t index) const {
        const LoggedRemoval removal{.queue = {}, .log = uid, .position = index};
        return request_.directory + '/' + removal.id().append(removal_suffix);
    }

    void record(const std::map<std::string, MemberNews>& news) {
        auto to_replay = discards_.due_members();
        for (const auto& [uid, member] : news) {
            for (const auto index : member.overwritten) {
                remove_tree(removal_path(uid, index));
            }
            if (!member.removals.empty()) {
                to_replay.insert(uid);
            }
        }
        LinkedRaSystem system(request_, links_, to_replay);
        for (const auto& [uid, member] : news) {
            const auto config = links_.config_of(uid);
            if (!config) {
                for (const auto& [index, time] : member.removals) {
                    progress_.gaps.push_back(
                        {{},
                         true,
                         time,
                         time,
                         "the undo log lacks the name of a purged or deleted queue"});
                }
                continue;
            }
            const auto queue = queue_of_ra_config(*config);
            if (!queue) {
                continue;
            }
            for (const auto& [from, to] : member.holes) {
                progress_.gaps.push_back(
                    {*queue, true, from, to, "the undo log lacks entries of its Raft log"});
            }
            MemberReplay replay(system, uid, *config, links_.declaration_of(uid));
            for (const auto& [index, time] : member.removals) {
                record_removal(replay, {.queue = *queue,
                                        .is_quorum = true,
                                        .time = time,
                                        .log = uid,
                                        .position = index});
            }
        }
        discards_.run(system, room_);
    }

    // One queue that cannot be replayed must not keep the files of all others.
    void record_removal(MemberReplay& replay, const LoggedRemoval& removal) {
        const auto add_gap = [&](const std::string& cause) {
            progress_.gaps.push_back({removal.queue, true, removal.time, removal.time,
                                      "the undo log did not record a purge or deletion: " + cause});
        };
        if (is_excluded_by(request_.exclude, removal.queue)) {
            add_gap("the queue was excluded");
            return;
        }
        try {
            SpoolReplacement file(request_.directory);
            if (replay.write_removal(removal, cursor_.lacks_since(removal.time), room_, file)) {
                room_ -= std::min(room_, file.size());
                file.commit(removal.id().append(removal_suffix));
            }
        } catch (const Error& error) {
            if (error.code() == ErrorCode::interrupted) {
                throw;
            }
            add_gap(error.what());
        }
    }

    void forget_stored() {
        std::erase_if(progress_.gaps,
                      [&](const UndoGap& gap) { return gap.to <= cursor_.instant; });
        std::erase_if(progress_.members, [&](const auto& member) {
            return !links_.is_known(member.first) && !member.second.discards.are_waiting();
        });
        for (auto& member : progress_.members) {
            std::erase_if(member.second.removals, [&](const auto& removal) {
                return !is_there(removal_path(member.first, removal.first));
            });
        }
    }

    // The newest link always stays: the plugin links only the logs after it.
    void unlink_deleted_files() const {
        links_.unlink_deleted_files();
        for (const auto& wal : request_.wals) {
            if (wal.is_retained && &wal != &request_.wals.back()) {
                remove_tree(wal.path);
            }
        }
    }

    const SweepRequest& request_;
    const UndoCursor& cursor_;
    RaftProgress progress_;
    MemberLinks links_{request_};
    DiscardSweep discards_;
    // Half of the space that there would be without discards.
    std::uint64_t room_ = std::min(request_.room, (request_.room + discards_.spooled()) / 2);
};

}  // namespace

std::optional<std::uint64_t> sweep_undo_spool(const SweepRequest& request) {
    raise_file_limit();
    const LiveSpool live(request.directory, request.started);
    const auto& spool = live.contents();
    for (const auto& file : spool.removals) {
        if (spool.cursor.stored.contains(Path(file.path).stem())) {
            remove_tree(request.directory + '/' + file.path);
        }
    }
    std::optional<std::uint64_t> kept;
    if (request.compacts) {
        kept = compact_undo_spool(request.directory, spool, request.discard_room);
    }
    // On a file system without hard links, only classic queues are covered.
    if (!request.wals.empty()) {
        QuorumSweep(request, spool).run();
    }
    return kept;
}

}  // namespace hot_backup
