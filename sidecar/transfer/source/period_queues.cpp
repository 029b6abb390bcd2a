#include "sidecar/transfer/source/period_queues.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/transfer/messages/content_filter.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace hot_backup {
namespace {

// Whether it can mean no other queue in another backup.
bool names_one_queue(const Selection& selection) {
    return !selection.all && selection.queues.size() == 1 && selection.vhosts.empty() &&
           selection.queues.front().find_first_of("*?[") == std::string::npos;
}

class DefinitionSearch {
public:
    DefinitionSearch(const std::vector<Repository>& repositories, const Selection& selection,
                     const Exclusion& exclusion)
        : repositories_(repositories), selection_(selection), exclusion_(exclusion) {}

    bool has_found() const { return !queues_.empty(); }

    // The first backup that has all queues so far is the best one.
    void look_at(const std::string& id, bool only_streams) {
        try {
            const auto backup = find_backup_set(repositories_, id);
            BackupQueues files(
                backup, [](std::uint64_t) { throw_if_interrupted(); }, &caches_);
            if (const auto digest = files.queues_digest();
                std::exchange(last_queues_, digest) == digest) {
                return;
            }
            auto metadata = files.metadata();
            auto chosen = selection_.choose(metadata);
            std::erase_if(chosen, [&](const QueueName& name) {
                return exclusion_.covers(name) || (only_streams && !files.is_stream(name));
            });
            queues_.insert(chosen.begin(), chosen.end());
            if (chosen.size() > best_.size()) {
                best_ = std::move(chosen);
                best_id_ = id;
            }
        } catch (const Error& error) {
            if (error.code() == ErrorCode::interrupted) {
                throw;
            }
            unreadable_ = unreadable_.value_or(error);
        }
    }

    std::string result(const Period& period) const {
        if (!has_found() && unreadable_) {
            throw Error(*unreadable_);
        }
        selection_.throw_if_unmatched();
        if (!has_found() && !exclusion_.empty() && !period.backups.empty()) {
            return period.backups.back();  // its plan reports that everything is excluded
        }
        if (!has_found()) {
            throw Error(ErrorCode::not_found,
                        period.backups.empty() ? "there is no backup in the period"
                                               : "only backups after the period have the queue",
                        "See `rabbitmq-hot-backup list`, and widen --since and --until.");
        }
        for (const auto& queue : queues_) {
            if (!std::ranges::binary_search(best_, queue)) {
                throw Error(ErrorCode::usage,
                            "no backup of the period has all the chosen queues: " + best_id_ +
                                " has the most, but not " + describe(queue),
                            "Restore the queues separately with --queue, or skip some with "
                            "--exclude-queue.");
            }
        }
        return best_id_;
    }

private:
    const std::vector<Repository>& repositories_;
    PeriodSelection selection_;
    const Exclusion& exclusion_;
    NodeCaches caches_;
    Digest last_queues_;
    std::set<QueueName> queues_;
    std::vector<QueueName> best_;
    std::string best_id_;
    std::optional<Error> unreadable_;
};

}  // namespace

// choose_queues() refuses a selection of which one part matches nothing, so each is applied alone.
PeriodSelection::PeriodSelection(Selection selection) {
    if (selection.all) {
        parts_.push_back({{{}, {}, true}});
    }
    for (const auto& pattern : selection.queues) {
        parts_.push_back({{{pattern}, selection.vhosts, false}});
    }
    if (selection.queues.empty()) {
        for (auto& vhost : selection.vhosts) {
            parts_.push_back({{{}, {std::move(vhost)}, false}});
        }
    }
}

std::vector<QueueName> PeriodSelection::choose(Snapshot& metadata) {
    std::set<QueueName> queues;
    for (auto& part : parts_) {
        try {
            const auto chosen = choose_queues(metadata, part.selection);
            queues.insert(chosen.queues.begin(), chosen.queues.end());
            for (const auto& unnamable : chosen.left_out) {
                queues.insert(unnamable.queue);
            }
            part.matched = true;
        } catch (const Error& error) {
            if (error.code() != ErrorCode::usage) {
                throw;
            }
            part.mismatch = error;
        }
    }
    return {queues.begin(), queues.end()};
}

void PeriodSelection::throw_if_unmatched() const {
    for (const auto& part : parts_) {
        if (!part.matched && part.mismatch && !part.selection.all) {
            throw Error(
                ErrorCode::usage,
                std::string(part.mismatch->what()) + ", nor does any other backup of the period",
                part.mismatch->hint());
        }
    }
}

std::string find_definitions(const std::vector<Repository>& repositories, const Period& period,
                             const Selection& selection, const Exclusion& exclusion) {
    DefinitionSearch search(repositories, selection, exclusion);
    for (auto id = period.backups.rbegin();
         id != period.backups.rend() && !(search.has_found() && names_one_queue(selection)); ++id) {
        search.look_at(*id, false);
    }
    for (auto id = period.later.begin(); id != period.later.end() && !search.has_found(); ++id) {
        search.look_at(*id, !period.consumed);
    }
    if (!period.earlier.empty() && !search.has_found()) {
        search.look_at(period.earlier.back(), false);
    }
    return search.result(period);
}

std::unique_ptr<MessageSource> PeriodSource::open(const QueueName& queue, const Poll& poll) {
    auto period = options_.period;
    if (!period.consumed && !definitions_.is_stream(queue)) {
        period.later.clear();
    }
    PeriodReader::Callbacks callbacks;
    callbacks.choose =
        [queue, selection = PeriodSelection(options_.selection)](Snapshot& metadata) mutable {
            auto chosen = selection.choose(metadata);
            std::erase_if(chosen, [&](const QueueName& other) { return other != queue; });
            return chosen;
        };
    callbacks.make_test = message_tests(options_.filter);
    callbacks.left_out = options_.left_out;
    callbacks.gap = options_.gap;
    callbacks.warning = callbacks.not_logged = options_.warning;
    if (options_.allow_minority) {
        callbacks.minority = options_.warning;
    }
    callbacks.before_read = [poll](std::uint64_t) { poll(); };
    return std::make_unique<PeriodReader>(repositories_, std::move(period), std::move(callbacks),
                                          options_.filter.match_by);
}

bool PeriodSource::had_other_type(const QueueName& stream, const Poll& poll) const {
    const auto& period = options_.period;
    NodeCaches caches;
    return std::ranges::any_of(period.consumed ? period.all_backups() : period.backups,
                               [&](const std::string& id) {
                                   try {
                                       const auto backup = find_backup_set(repositories_, id);
                                       BackupQueues files(
                                           backup, [&](std::uint64_t) { poll(); }, &caches);
                                       return files.has_queue(stream) && !files.is_stream(stream);
                                   } catch (const Error& error) {
                                       if (error.code() == ErrorCode::interrupted) {
                                           throw;
                                       }
                                       return false;  // the period reader reports it
                                   }
                               });
}

}  // namespace hot_backup
