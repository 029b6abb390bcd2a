#include "sidecar/undo/events/removal.hpp"

#include "sidecar/base/checksum.hpp"
#include "sidecar/base/moment.hpp"

#include <array>

namespace hot_backup {
namespace {

std::string event_phrase(const RemovalEvent& removal) {
    if (removal.discard) {
        return "discard by " + describe(*removal.discard) + " in ";
    }
    if (removal.kind == RemovalEvent::Kind::withdrawal) {
        return "withdrawal from ";
    }
    if (removal.is_by_restart) {
        return "loss of transient messages at a restart of ";
    }
    if (removal.is_expiry) {
        return "expiry of ";
    }
    return name_of(removal.kind) + (removal.kind == RemovalEvent::Kind::drop ? " in " : " of ");
}

}  // namespace

void RemovedMessages::note_shuffle(fifo::Shuffle shuffle) {
    has_unknown_order = shuffle != fifo::Shuffle::none;
    if (shuffle == fifo::Shuffle::members) {
        result.gaps.push_back({result.to, result.to,
                               "consumers took some of the messages that were returned in an "
                               "unknown order, so those may be confused with the others"});
    }
}

std::string RemovalEvent::id() const {
    const auto part = discard ? name_of(discard->cause) + to_text(discard->first) : "";
    return checksum(name_of(object) + '\n' + name.vhost + '\n' + name.name + '\n' + to_text(from) +
                    std::to_string(position) + name_of(kind) + part)
        .hex()
        .substr(0, 8);
}

QueueTraffic BackupInterval::traffic() const {
    if (!earlier) {
        return {};
    }
    return traffic_between({earlier->flow(), from()}, {later->flow(), to()}, queue);
}

std::string name_of(RemovalEvent::Kind kind) {
    return std::array{"purge", "deletion", "drop", "discard", "withdrawal"}.at(
        static_cast<std::size_t>(kind));
}

std::string name_of(RemovalEvent::Object object) {
    return std::array{"queue", "exchange", "vhost"}.at(static_cast<std::size_t>(object));
}

std::string describe(const RemovalEvent& removal) {
    const auto& [vhost, name] = removal.name;
    return "the " + event_phrase(removal) +
           (removal.object == RemovalEvent::Object::vhost
                ? ""
                : name_of(removal.object) + ' ' + name + " in ") +
           "vhost " + vhost +
           (removal.is_recorded() ? " at " : " between " + moment_text(removal.from) + " and ") +
           moment_text(removal.to);
}

std::shared_ptr<LoggedBackup> open_if_readable(BackupChain& chain, std::size_t index) try {
    auto backup = chain.open(index);
    backup->files().definitions();
    return backup;
} catch (const Error& error) {
    if (!is_about_backup(error)) {
        throw;
    }
    return nullptr;
}

BackupInterval interval_before(BackupChain& chain, const QueueName& queue, std::size_t backup) {
    BackupInterval interval{chain, queue, backup, backup, nullptr, chain.open(backup)};
    for (auto index = backup; index-- > 0 && !interval.earlier;) {
        if (auto opened = open_if_readable(chain, index);
            opened && opened->files().has_members(queue)) {
            interval.before = index;
            interval.earlier = std::move(opened);
        } else if (opened && opened->has_log(queue)) {
            interval.between.push_back(std::move(opened));
        }
    }
    return interval;
}

}  // namespace hot_backup
