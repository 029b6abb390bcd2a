#include "sidecar/message_log/wal_slicer.hpp"

#include "sidecar/rabbitmq/queue/fifo_commands.hpp"
#include "sidecar/rabbitmq/queue/wal_reader.hpp"

#include <algorithm>
#include <filesystem>

namespace hot_backup {
namespace {

struct EntryFacts {
    std::optional<Timestamp> time;
    bool is_message = false;
};

// An entry of an unknown shape is stored all the same, and reported by its reader.
EntryFacts facts_of_entry(std::string_view bytes, Timestamp fallback) try {
    const auto entry = erlang::TermView::of_message(bytes);
    const auto time = fifo::time_of(entry);
    if (!time) {
        return {};
    }
    return {from_raft_time(*time), entry.is_record("$usr") && fifo::is_publication(entry[2])};
} catch (const Error&) {
    return {fallback, true};
}

class WalSlicer {
public:
    WalSlicer(DataDirectory& files, const SealedSpool& spool, SliceBuilder& slice,
              SpoolRelease& release)
        : files_(files), spool_(spool), slice_(slice), release_(release) {}

    void run() {
        for (const auto& [uid, member] : spool_.members) {
            auto& state = members_[uid];
            state.sealed = &member;
            if (const auto known = spool_.cursor.indexes.find(uid);
                known != spool_.cursor.indexes.end()) {
                state.last = known->second;
            } else if (spool_.cursor.pattern == spool_.pattern) {
                state.last = 0;
            }
        }
        const auto& wals = spool_.wals;
        const auto& [live, live_size] = spool_.wal_at_instant;
        auto later = wals.size();
        while (later > 0 && wals[later - 1].name > live) {
            --later;
        }
        // An interrupted release leaves links that are stored already.
        const auto resumed =
            std::ranges::find_if(wals, [&](const auto& wal) { return has_cursor(wal.path); });
        for (std::size_t at = 0; at < wals.size(); ++at) {
            const auto& wal = wals[at];
            if (at >= later) {
                scan(wal.path, 0);
            } else if (at + 1 == later && wal.name == live) {
                scan(wal.path, live_size);
            } else {
                if (resumed == wals.end() || &wal >= &*resumed) {
                    scan(wal.path, UINT64_MAX);
                }
                release_.files.push_back(wal.path);
            }
        }
        for (auto& [uid, state] : members_) {
            conclude(uid, state);
        }
    }

private:
    struct MemberState {
        const SealedSpool::Member* sealed = nullptr;  // null: its UID is unknown
        std::optional<std::size_t> log;
        std::optional<std::uint64_t> last;  // none: it has just been selected
        Timestamp last_time;
        std::uint64_t first_later = UINT64_MAX;  // the lowest index after the instant
    };

    // The spool may have moved since, but the name of a link is unique.
    bool has_cursor(const std::filesystem::path& link) const {
        return link.filename() == std::filesystem::path(spool_.cursor.wal).filename();
    }

    // Stores the records up to `limit`.
    void scan(const std::string& path, std::uint64_t limit) {
        const auto file = files_.find(path);
        if (!file) {
            return;
        }
        const bool resumes = has_cursor(path);
        auto writers = resumes ? spool_.cursor.writers : WalWriters();
        auto offset = resumes ? spool_.cursor.wal_offset : wal_magic.size();
        const auto store_until_limit = [&](const std::string& uid, const WalRecord& record) {
            if (record.end > limit) {
                return false;
            }
            store(*file, uid, record);
            spool_.on_read(record.end - offset);
            return true;
        };
        const auto note_later = [&](const std::string& uid, const WalRecord& record) {
            auto& first = members_[uid].first_later;
            first = std::min(first, record.index);
            spool_.on_read(record.end - offset);
            return true;
        };
        const auto stop = read_wal(files_, *file, offset, writers, store_until_limit);
        if (limit > 0 && stop != WalStop::unknown_format) {
            release_.cursor.wal = path;
            release_.cursor.wal_offset = offset;
            release_.cursor.writers = writers;
        }
        read_wal(files_, *file, offset, writers, note_later);
    }

    void store(const DataFile& file, const std::string& uid, const WalRecord& record) {
        auto& state = members_[uid];
        if (state.sealed != nullptr && !state.sealed->queue) {
            return;
        }
        const auto entry = entry_of(files_, file, record);
        const auto [recorded, is_message] = facts_of_entry(entry, spool_.instant);
        const auto time = recorded.value_or(state.last_time);
        if (state.sealed == nullptr && !state.log && time < spool_.cursor.instant) {
            return;  // deleted before the log began
        }
        const auto number = open_log(uid, state);
        auto& log = slice_.table.logs[number];
        if (record.index == 1) {
            log.opened = time;
            log.config = state.sealed != nullptr ? state.sealed->config : "";
        }
        if (log.blocks.empty()) {
            log.continues = state.last && record.index <= *state.last + 1;
        }
        if (is_message) {
            log.note_message(time);
        }
        check_reached(log, state, record.index - 1, recorded.value_or(spool_.instant));
        state.last = record.index;
        state.last_time = time;
        slice_.append(number, record.index, record.term, entry);
    }

    std::size_t open_log(const std::string& uid, MemberState& state) {
        if (!state.log) {
            const QueueName unknown{std::string(unknown_vhost), uid};
            state.log = slice_.open(
                uid, state.sealed != nullptr ? state.sealed->queue.value_or(unknown) : unknown);
            slice_.table.logs[*state.log].is_quorum = true;
        }
        return *state.log;
    }

    void check_reached(const SlicedLog& log, const MemberState& state, std::uint64_t index,
                       Timestamp time) {
        if (state.sealed != nullptr && state.last && index > *state.last) {
            const auto from = std::min(time, std::max(state.last_time, spool_.cursor.instant));
            slice_.faults.push_back({"", log.queue.vhost, log.queue.name, from, time,
                                     "the spool lacked its log entries " +
                                         std::to_string(*state.last + 1) + " to " +
                                         std::to_string(index),
                                     state.sealed->nodes});
        }
    }

    void conclude(const std::string& uid, MemberState& state) {
        if (state.sealed == nullptr) {
            return;
        }
        const bool is_open = state.sealed->exists || state.first_later != UINT64_MAX;
        if (!is_open) {
            release_.deleted_members.push_back(uid);
        }
        const auto committed = std::min(state.sealed->committed, state.first_later - 1);
        const auto reached = std::max(committed, state.last.value_or(0));
        if (!state.sealed->queue || (is_open && reached == 0)) {
            return;  // not logged, or declared after the instant
        }
        const auto number = open_log(uid, state);
        auto& log = slice_.table.logs[number];
        log.is_open = is_open;
        log.members = state.sealed->nodes.size();
        log.committed = committed;
        check_reached(log, state, committed, spool_.instant);
        if (is_open) {
            release_.cursor.indexes[uid] = reached;
        }
    }

    DataDirectory& files_;
    const SealedSpool& spool_;
    SliceBuilder& slice_;
    SpoolRelease& release_;
    std::map<std::string, MemberState> members_;
};

}  // namespace

void slice_wals(DataDirectory& files, const SealedSpool& spool, SliceBuilder& slice,
                SpoolRelease& release) {
    WalSlicer(files, spool, slice, release).run();
}

}  // namespace hot_backup
