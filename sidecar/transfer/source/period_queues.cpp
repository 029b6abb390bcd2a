#include "sidecar/transfer/source/period_queues.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/transfer/messages/content_filter.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace hot_backup {
namespace {

// Whether the selection denotes the same single queue in every backup.
bool names_one_queue(const Selection& selection) {
    return !selection.all && selection.queues.size() == 1 && selection.vhosts.empty() &&
           selection.queues.front().find_first_of("*?[") == std::string::npos;
}

class PeriodQueueSearch {
public:
    PeriodQueueSearch(const std::vector<Repository>& repositories, const Selection& selection,
                      const Exclusion& exclusion, const Period& period)
        : repositories_(repositories),
          period_(period),
          selection_(selection),
          exclusion_(exclusion) {}

    bool has_found() const { return !queues_.empty(); }

    // The first backup that has all queues so far is the best one.
    void look_at(const std::string& id, bool is_outside) {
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
                return exclusion_.covers(name) ||
                       (is_outside && !period_.as_of && !has_log(files, name));
            });
            for (const auto& name : chosen) {
                if (period_.as_of && !files.has_type(name, QueueType::quorum)) {
                    not_quorum_ = name;
                }
                if (period_.entered_only && !has_log(files, name)) {
                    without_log_ = name;
                }
            }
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

    std::string result() const {
        if (not_quorum_) {
            throw Error(
                ErrorCode::usage,
                "--as-of needs a quorum queue, and " + describe(*not_quorum_) + " is not one",
                "Use --at for the last backup before that time, or --since for a period.");
        }
        if (without_log_) {
            throw Error(
                ErrorCode::usage,
                "--entered-only needs a log, and " + describe(*without_log_) + " is not logged",
                "Omit the option. For a quorum queue, you can add --consumed instead.");
        }
        if (!has_found() && unreadable_) {
            throw Error(*unreadable_);
        }
        selection_.throw_if_unmatched();
        if (!has_found() && !exclusion_.empty() && !period_.backups.empty()) {
            return period_.backups.back();  // its plan reports that everything is excluded
        }
        if (!has_found()) {
            throw Error(ErrorCode::not_found,
                        period_.backups.empty() ? "there is no backup in the period"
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
    bool has_log(BackupQueues& files, const QueueName& name) const {
        return period_.logs(name) || files.is_stream(name) ||
               (period_.consumed && files.has_type(name, QueueType::quorum));
    }

    const std::vector<Repository>& repositories_;
    const Period& period_;
    PeriodSelection selection_;
    const Exclusion& exclusion_;
    NodeCaches caches_;
    Digest last_queues_;
    std::set<QueueName> queues_;
    std::vector<QueueName> best_;
    std::string best_id_;
    std::optional<Error> unreadable_;
    std::optional<QueueName> not_quorum_;
    std::optional<QueueName> without_log_;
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

std::vector<QueueName> PeriodSelection::choose(Snapshot& metadata,
                                               const std::set<QueueName>& in_slices) {
    auto candidates = restorable_queues(metadata);
    candidates.insert(in_slices.begin(), in_slices.end());
    std::set<QueueName> queues;
    for (auto& part : parts_) {
        try {
            const auto chosen = choose_queues(candidates, part.selection, QueueHome::backup);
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
    PeriodQueueSearch search(repositories, selection, exclusion, period);
    if (period.as_of && !period.earlier.empty()) {
        search.look_at(period.earlier.back(), true);
    }
    for (auto id = period.backups.rbegin();
         id != period.backups.rend() && !(search.has_found() && names_one_queue(selection)); ++id) {
        search.look_at(*id, false);
    }
    for (auto id = period.later.begin(); id != period.later.end() && !search.has_found(); ++id) {
        search.look_at(*id, true);
    }
    if (!period.earlier.empty() && !search.has_found()) {
        search.look_at(period.earlier.back(), true);
    }
    if (!search.has_found()) {
        if (const auto omitted =
                find_undefined_queues(repositories, period, selection, exclusion, {});
            !omitted.empty()) {
            throw Error(omitted.front());
        }
    }
    return search.result();
}

std::set<QueueName> find_logged_queues(const std::vector<Repository>& repositories,
                                       const Period& period, const Selection& selection) {
    std::set<QueueName> queues;
    auto ids = period.backups;
    ids.insert(ids.end(), period.later.begin(),
               period.later.begin() + (period.later.empty() ? 0 : 1));
    PeriodSelection chooser(selection);
    std::set<QueueName> checked;
    NodeCaches caches;
    for (const auto& id : period.patterns.empty() ? decltype(ids)() : ids) {
        try {
            LoggedBackup backup(find_backup_set(repositories, id),
                                {[](std::uint64_t) { throw_if_interrupted(); }, &caches});
            auto active = backup.active_queues(
                period.as_of ? Timestamp() : period.since.value_or(Timestamp()),
                period.until.value_or(Timestamp::max()));
            if (!std::ranges::includes(checked, active)) {
                auto metadata = backup.files().metadata();
                std::ranges::set_intersection(chooser.choose(metadata, active), active,
                                              std::inserter(queues, queues.end()));
                checked.merge(active);
            }
        } catch (const Error& error) {
            if (error.code() == ErrorCode::interrupted) {
                throw;  // the period reader reports the others
            }
        }
    }
    return queues;
}

std::vector<Error> find_undefined_queues(const std::vector<Repository>& repositories,
                                         const Period& period, const Selection& selection,
                                         const Exclusion& exclusion,
                                         const std::set<QueueName>& defined) {
    std::vector<Error> errors;
    if (names_one_queue(selection) && !defined.empty()) {
        return errors;
    }
    for (const auto& queue : find_logged_queues(repositories, period, selection)) {
        if (!defined.contains(queue) && !exclusion.covers(queue)) {
            errors.emplace_back(ErrorCode::failed,
                                describe(queue) +
                                    " is not restored: the message log has its messages, but no "
                                    "backup of the period has its definition",
                                defined.empty() ? "Declare a queue, and pipe the output of "
                                                  "`messages` for that period into `import`."
                                                : "Restore it separately, with --queue.");
        }
    }
    return errors;
}

std::unique_ptr<MessageSource> PeriodSource::open(const QueueName& queue, const Poll& poll) {
    auto period = options_.period;
    if (!period.logs(queue)) {
        period.patterns.clear();
    }
    if (!period.reads_logs()) {
        period.earlier.clear();
    }
    if (!period.reads_logs() && !definitions_.is_stream(queue)) {
        period.later.clear();
    }
    PeriodReader::Callbacks callbacks;
    callbacks.choose = [queue, selection = PeriodSelection(options_.selection)](
                           Snapshot& metadata, const auto& in_slices) mutable {
        auto chosen = selection.choose(metadata, in_slices);
        std::erase_if(chosen, [&](const QueueName& other) { return other != queue; });
        return chosen;
    };
    callbacks.make_test = message_tests(options_.filter);
    callbacks.left_out = options_.left_out;
    callbacks.gap = options_.gap;
    callbacks.result = options_.result;
    callbacks.warning = callbacks.log_warning = options_.warning;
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
    return std::ranges::any_of(
        period.consumed || period.logs(stream) ? period.all_backups() : period.backups,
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
