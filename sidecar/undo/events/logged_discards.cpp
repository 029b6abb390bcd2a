// Logged discards: one event for each episode that the undo tables of a backup have of a queue.
#include "sidecar/undo/events/discard_records.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

class JoinedDiscards final : public MessageSource {
public:
    JoinedDiscards(std::vector<RemovedMessages> parts, std::uint64_t count)
        : parts_(std::move(parts)), count_(count) {}

    std::optional<Message> next() override {
        for (; part_ < parts_.size(); ++part_) {
            if (!source_) {
                source_ = parts_[part_].open();
            }
            if (auto message = source_->next()) {
                ++read_;
                return message;
            }
            source_.reset();
        }
        return std::nullopt;
    }
    WorkDone work_done() const override { return WorkDone::messages(read_, count_); }

private:
    std::vector<RemovedMessages> parts_;
    std::uint64_t count_;
    std::uint64_t read_ = 0;
    std::size_t part_ = 0;
    std::unique_ptr<MessageSource> source_;
};

RemovedMessages locate_discards(BackupChain& chain, const std::vector<DiscardRecord>& records) {
    std::vector<RemovedMessages> parts;
    parts.reserve(records.size());
    for (const auto& record : records) {
        parts.push_back(find_logged_messages(chain, record.removal, record.files, record.keys));
    }
    auto all = parts.back();
    for (std::size_t number = 0; number + 1 < parts.size(); ++number) {
        all.count += parts[number].count;
        all.oldest_backup = std::min(all.oldest_backup, parts[number].oldest_backup);
        all.result.gaps.append_range(parts[number].result.gaps);
    }
    all.open = [parts, count = all.count] {
        return std::make_unique<JoinedDiscards>(parts, count);
    };
    return all;
}

// A corrupt file has no keys. The search for its messages reports that.
std::vector<KeyRange> read_discarded_keys(DataDirectory& files, std::size_t number) try {
    return read_removal_head(files, undo_removal_path(number)).keys;
} catch (const Error& error) {
    if (!is_about_backup(error)) {
        throw;
    }
    return {};
}

// Those that end at or after `since`.
std::vector<DiscardRecord> read_discard_records(LoggedBackup& backup, std::size_t index,
                                                const QueueName& queue, Timestamp since) {
    std::vector<DiscardRecord> records;
    for (const auto& [node, log] : backup.undo_logs()) {
        for (std::size_t number = 0; number < log.table.removals.size(); ++number) {
            const auto& removal = log.table.removals[number];
            if (removal.discard && removal.queue == queue && removal.time >= since) {
                records.push_back(
                    {removal, {{index, node, number}}, read_discarded_keys(*log.files, number)});
            }
        }
    }
    return records;
}

// Dead letters with another route may have another fate, so they are an event of their own.
std::vector<std::vector<DiscardRecord>> group_discard_records(std::vector<DiscardRecord> records) {
    const auto identity = [](const DiscardRecord& record) {
        const auto& discard = *record.removal.discard;
        return std::tie(discard.cause, discard.episode, discard.dead_letters);
    };
    std::vector<std::vector<DiscardRecord>> groups;
    for (auto& record : records) {
        const auto same = std::ranges::find_if(
            groups, [&](const auto& group) { return identity(group.front()) == identity(record); });
        auto& group = same != groups.end() ? *same : groups.emplace_back();
        group.push_back(std::move(record));
    }
    return groups;
}

struct DiscardPast {
    std::vector<DiscardRecord> records = {};
    std::size_t before = 0;  // the last backup before the first discard
};

DiscardPast read_discard_past(const BackupInterval& interval, std::size_t backup, Timestamp first) {
    DiscardPast past;
    for (auto index = backup; index-- > 0;) {
        const auto opened = open_if_readable(interval.chain, index);
        if (!opened) {
            continue;
        }
        past.records.append_range(
            std::views::as_rvalue(read_discard_records(*opened, index, interval.queue, first)));
        if (opened->set().instant < first) {
            past.before = index;
            break;
        }
    }
    return past;
}

RemovalEvent event_of_records(const BackupInterval& interval,
                              const std::vector<DiscardRecord>& records) {
    auto all = records.front().removal;
    for (std::size_t number = 1; number < records.size(); ++number) {
        extend_discard(all, records[number].removal);
    }
    auto event = interval.recorded(RemovalEvent::Kind::discard,
                                   all.is_quorum ? QueueType::quorum : QueueType::classic, all.time,
                                   all.position);
    event.messages = all.messages;
    event.discard = all.discard;
    event.locate = [&chain = interval.chain, records] { return locate_discards(chain, records); };
    return event;
}

}  // namespace

std::vector<RemovalEvent> find_logged_discards(const BackupInterval& interval, LoggedBackup& backup,
                                               std::size_t index) {
    auto records = read_discard_records(backup, index, interval.queue, {});
    if (records.empty()) {
        return {};
    }
    auto first = Timestamp::max();
    for (const auto& record : records) {
        first = std::min(first, record.removal.discard->first);
    }
    auto past = read_discard_past(interval, index, first);
    std::vector<RemovalEvent> events;
    auto groups = group_discard_records(std::move(records));
    for (auto& group : groups) {
        auto joined = join_discard_records(std::move(group), past.records);
        if (!joined.empty()) {
            events.push_back(event_of_records(interval, joined));
            events.back().before = past.before;
        }
        // A member that has missed a change of the limits may name another episode.
        past.records.append_range(std::views::as_rvalue(joined));
    }
    return events;
}

}  // namespace hot_backup
