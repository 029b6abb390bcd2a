#include "sidecar/undo/events/queue_lives.hpp"

#include "sidecar/base/plural.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

class RemovedEntryReader final : public MessageSource {
public:
    explicit RemovedEntryReader(std::shared_ptr<RemovedEntries> removed)
        : removed_(std::move(removed)) {}

    std::optional<Message> next() override {
        auto& [life, backlog, version, positions, shuffle] = *removed_;
        if (next_ == positions.size()) {
            return std::nullopt;
        }
        const auto position = positions[next_++];
        const auto stored =
            backlog.message(position, life->entries.read(backlog.indexes()[position]));
        auto message = message_of_term(stored.bytes, version);
        message.state = stored.state;
        message.expires = stored.expires;
        return message;
    }
    WorkDone work_done() const override {
        return WorkDone::messages(next_, removed_->positions.size());
    }

private:
    std::shared_ptr<RemovedEntries> removed_;
    std::size_t next_ = 0;
};

// Each leader begins with a noop. Any other change of the term follows entries that a snapshot has
// replaced.
bool is_unbroken_after(const QueueLife& life, std::uint64_t start) {
    std::optional<std::uint64_t> previous;
    for (auto index = start + 1; index <= life.entries.last_index(); ++index) {
        const auto* holder = life.entries.holder_of(index);
        if (holder == nullptr) {
            return false;
        }
        const auto term = holder->term_of(index);
        if (previous && term != previous && !life.entry(index).is_record("noop")) {
            return false;
        }
        previous = term;
    }
    return !life.after || !previous || previous >= life.after->last().first;
}

// Whether no further member could add anything to a replay.
bool has_all_entries(const QueueLife& life) try {
    const auto state = life.oldest_state();
    const auto is_present = [&](std::uint64_t index) { return life.entries.has(index); };
    return is_unbroken_after(life, state.index) &&
           std::ranges::all_of(fifo::backlog_of(state).indexes, is_present);
} catch (const Error& error) {
    if (!is_about_backup(error)) {
        throw;
    }
    return false;
}

// Members belong to one life if a backup has them together, or if they have the same first entry.
class QueueLives {
public:
    explicit QueueLives(const BackupInterval& interval)
        : interval_(interval), backups_(interval.between) {
        if (interval.earlier) {
            backups_.push_back(interval.earlier);
        }
        backups_.push_back(interval.later);
    }

    std::vector<std::shared_ptr<QueueLife>> assemble() {
        const auto timeline = [](const auto& backup) {
            return backup->set().with_metadata().summary.identity.timeline;
        };
        // After a rollback, the indexes of the earlier backup mean other entries.
        if (interval_.earlier && timeline(interval_.earlier) == timeline(interval_.later)) {
            add_image(*interval_.earlier, &QueueLife::before);
        }
        add_image(*interval_.later, &QueueLife::after);
        std::vector<LoggedBackup::Log> sliced;
        for (const auto& backup : backups_) {
            if (backup != interval_.earlier) {
                sliced.append_range(std::views::as_rvalue(backup->logs_of(interval_.queue, true)));
            }
        }
        std::ranges::stable_partition(
            sliced, [&](const auto& one) { return find(one.entries->log().id) != nullptr; });
        for (const auto& member : sliced) {
            add_slice(member.entries);
        }
        for (const auto& life : lives_) {
            add_other_members(*life);
        }
        return lives_;
    }

private:
    void add_other_members(QueueLife& life) const {
        auto& files = interval_.later->files();
        if (auto remainder = life.after ? std::nullopt : files.open_newest_log(life.uids)) {
            life.entries.add(std::make_shared<RaLog>(std::move(*remainder)));
        }
        const bool is_only_node = interval_.later->set().nodes.size() == 1 && life.uids.size() == 1;
        const bool is_idle = life.before && life.entries.last_index() == life.last_index_before();
        if (is_only_node || is_idle || has_all_entries(life)) {
            return;
        }
        for (auto& member : files.open_logs(life.uids)) {
            life.entries.add(std::make_shared<RaLog>(std::move(member)));
        }
    }

    QueueLife* find(const std::string& uid, Timestamp opened = {}) const {
        const auto life = std::ranges::find_if(lives_, [&](const auto& one) {
            return one->uids.contains(uid) || (opened != Timestamp() && one->opened == opened);
        });
        return life != lives_.end() ? life->get() : nullptr;
    }

    QueueLife* add() {
        return lives_.emplace_back(std::make_shared<QueueLife>(QueueLife{backups_})).get();
    }

    void add_image(LoggedBackup& backup, std::shared_ptr<RaLog> QueueLife::*side) {
        auto log = backup.files().open_newest_log(interval_.queue);
        if (!log) {
            return;
        }
        auto uids = backup.files().member_uids(interval_.queue);
        const auto known =
            std::ranges::find_if(uids, [&](const auto& uid) { return find(uid) != nullptr; });
        auto* life = known != uids.end() ? find(*known) : add();
        life->uids.merge(uids);
        life->*side = std::make_shared<RaLog>(std::move(*log));
        life->entries.add(life->*side);
    }

    void add_slice(const std::shared_ptr<const SliceReader>& member) {
        const auto& log = member->log();
        auto* life = find(log.id, log.opened);
        if (log.blocks.empty() || (life == nullptr && log.opened <= interval_.from())) {
            return;
        }
        life = life != nullptr ? life : add();
        life->uids.insert(log.id);
        life->opened = std::max(life->opened, log.opened);
        life->config = life->config.empty() ? log.config : life->config;
        life->entries.add(member);
    }

    const BackupInterval& interval_;
    std::vector<std::shared_ptr<LoggedBackup>> backups_;
    std::vector<std::shared_ptr<QueueLife>> lives_;
};

}  // namespace

fifo::State QueueLife::oldest_state() const {
    if (before) {
        return first_state(*before);
    }
    return fifo::initial_state(
        erlang::TermView::of_message(config.empty() && after ? after->config() : config));
}

std::vector<std::shared_ptr<QueueLife>> assemble_lives(const BackupInterval& interval) {
    return QueueLives(interval).assemble();
}

std::function<RemovedMessages()> locate_entries(const BackupInterval& interval, Timestamp time,
                                                const std::shared_ptr<RemovedEntries>& removed,
                                                std::uint64_t count, std::vector<ResultGap> gaps) {
    QueueResult result{interval.queue,
                       interval.later->has_log(interval.queue) ? QueueResult::Source::message_log
                                                               : QueueResult::Source::raft_log,
                       time, time};
    result.gaps = std::move(gaps);
    if (const auto lost = count - removed->positions.size(); lost > 0) {
        result.gaps.push_back(
            {interval.from(), time,
             "no backup has the log entries of " + plural(lost, "message", "messages")});
    }
    return [result, removed, before = interval.before] {
        const auto open = [removed] { return std::make_unique<RemovedEntryReader>(removed); };
        const auto held = removed->backlog.count_held(removed->positions);
        RemovedMessages messages{result, removed->positions.size(), before, open, {held, held}};
        messages.note_shuffle(removed->shuffle);
        return messages;
    };
}

}  // namespace hot_backup
