#include "sidecar/undo/events/removal_search.hpp"

#include "sidecar/definitions/records.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/log_pattern.hpp"
#include "sidecar/undo/events/removal_rules.hpp"
#include "sidecar/undo/events/routine.hpp"
#include "sidecar/undo/events/witnesses.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Whether an undo log has this discard, or may store it in a later backup.
bool is_left_to_undo_log(const BackupInterval& interval, const RemovalEvent& event) {
    return event.discard && std::ranges::any_of(interval.later->undo_logs(), [&](const auto& log) {
               const auto& table = log.second.table;
               return table.from <= event.to && !is_excluded_by(table.exclude, interval.queue);
           });
}

// The undo log and the Raft log divide discards differently, so only one of them may supply each.
// If the undo log lacks some, its gaps remain.
void add_undo_log(const BackupInterval& interval, FoundRemovals logged, FoundRemovals& found) {
    const auto replayed = count_discarded(found.removals);
    std::erase_if(found.removals,
                  [&](const RemovalEvent& event) { return is_left_to_undo_log(interval, event); });
    merge_events(found.removals, std::move(logged.removals));
    const bool lacks_discards = count_discarded(found.removals) < replayed;
    found.shows_discards = logged.unobserved.empty() || (found.shows_discards && !lacks_discards);
    found.unobserved =
        lacks_discards ? logged.unobserved : common_gaps(logged.unobserved, found.unobserved);
}

// An undo log without a gap saves reading the queue's Raft log. The message log is always asked,
// because it also keeps old transient messages.
FoundRemovals find_recorded_removals(const BackupInterval& interval,
                                     std::optional<FoundRemovals> logged) {
    if (logged && logged->unobserved.empty() && !interval.later->has_log(interval.queue)) {
        return std::move(*logged);
    }
    FoundRemovals found;
    find_classic_removals(interval, found);
    try {
        find_quorum_removals(interval, found);
    } catch (const UnsupportedQueue& unsupported) {
        found.unobserved.push_back({interval.from(), interval.to(), unsupported.what()});
    }
    found.shows_discards = found.unobserved.empty() && !found.unrecorded_discard &&
                           !interval.had_type(QueueType::classic);
    if (logged) {
        add_undo_log(interval, std::move(*logged), found);
    }
    if (found.shows_discards) {
        found.unrecorded_discard.reset();
    }
    return found;
}

// Follows all queues back through the backups.
class BrokerRemovalSearch {
public:
    BrokerRemovalSearch(BackupChain& chain, RemovalScope scope, SearchPurpose purpose)
        : chain_(chain), scope_(std::move(scope)), purpose_(purpose) {}

    RemovalSurvey run(std::chrono::steady_clock::time_point deadline,
                      std::chrono::seconds least_period = {}) {
        const auto must_reach = reached_ - least_period;
        for (auto index = chain_.ids().size(); index-- > 0 && reached_ > scope_.since;) {
            attempt("the time before backup " + chain_.ids()[index], [&] { search_before(index); });
            if (std::chrono::steady_clock::now() > deadline && reached_ <= must_reach) {
                break;
            }
        }
        std::erase_if(survey_.removals, [&](const RemovalEvent& event) {
            return (event.discard ? event.discard->first : event.from) > scope_.until;
        });
        std::ranges::stable_sort(survey_.removals, std::greater(), &RemovalEvent::to);
        return std::move(survey_);
    }

    Timestamp reached() const { return reached_; }

private:
    void attempt(const std::string& what, const std::function<void()>& step) try {
        step();
    } catch (const Error& error) {
        if (!is_about_backup(error)) {
            throw;
        }
        if (failed_.insert(what).second) {
            survey_.failures.push_back(what + " was not searched completely: " + error.what());
        }
    }

    void search_before(std::size_t index) {
        survey_.removals.append_range(find_deleted_definitions(chain_, index));
        const auto earlier = chain_.open(std::max<std::size_t>(index, 1) - 1);
        const auto later = chain_.open(index);
        for (const auto& queue : queues_before(chain_, index)) {
            if (scope_.has_queue(queue)) {
                attempt(describe(queue), [&] {
                    search_queue(queue, index,
                                 can_be_purged(*earlier, queue) || can_be_purged(*later, queue));
                });
            }
        }
        reached_ = std::max(scope_.since, earlier->set().instant);
    }

    static bool can_be_purged(LoggedBackup& backup, const QueueName& queue) {
        return backup.files().is_durable(queue) && !backup.files().is_stream(queue);
    }

    void search_queue(const QueueName& queue, std::size_t index, bool reports_gaps) {
        auto& search =
            searches_.try_emplace(queue, chain_, queue, scope_.since, purpose_).first->second;
        auto found = search.before(index);
        std::uint64_t counted = 0;
        for (auto& removal : found.removals) {
            if (removal.kind == RemovalEvent::Kind::purge && !removal.is_recorded()) {
                counted += removal.messages.value_or(0);
            }
            if (purpose_ == SearchPurpose::list) {
                removal.locate = nullptr;  // it may keep backups open
            }
            if (is_worth_listing(removal, chain_.open(removal.before)->files().is_durable(queue))) {
                survey_.removals.push_back(std::move(removal));
            }
        }
        if (found.unrecorded_discard) {
            found.unobserved.push_back(*found.unrecorded_discard);
        }
        for (auto& gap : found.unobserved) {
            const bool is_in_period = gap.to > scope_.since && gap.from <= scope_.until;
            if (reports_gaps && is_in_period && found.unexplained != counted) {
                survey_.unobserved[queue].push_back(std::move(gap));
            }
        }
    }

    BackupChain& chain_;
    RemovalScope scope_;
    SearchPurpose purpose_;
    Timestamp reached_ = chain_.open(chain_.ids().size() - 1)->set().instant;
    std::map<QueueName, QueueRemovalSearch> searches_;
    std::set<std::string> failed_;
    RemovalSurvey survey_;
};

}  // namespace

FoundRemovals QueueRemovalSearch::before(std::size_t backup) try {
    const auto is_unpurged = [&] {
        return backup > 0 &&
               time_of_backup(chain_.ids()[backup - 1]) - clock_tolerance > unpurged_since_;
    };
    if (backup > searched_from_ || is_unpurged()) {
        return {};
    }
    const auto later = chain_.open(backup);
    const bool is_first = searched_from_ == SIZE_MAX;
    if (!later->files().has_members(queue_)) {
        if (is_first) {
            throw Error(ErrorCode::failed,
                        "backup " + later->set().id + " lacks the nodes of " + describe(queue_),
                        "Start them, and run the command again.");
        }
        return {};
    }
    auto interval = interval_before(chain_, queue_, backup);
    interval.limit_changes = &limit_changes_;
    searched_from_ = interval.before;
    auto logged = find_logged_removals(interval);
    const bool is_undecided = !logged || (logged->removals.empty() && !logged->unobserved.empty());
    if (is_undecided && is_quiet_interval(interval, purpose_)) {
        return {};
    }
    // One pass over a long log saves opening it again in each backup.
    if (!is_first && later->undo_logs().empty() && later->set().instant < unpurged_since_) {
        unpurged_since_ = unpurged_since(*later, queue_, since_);
    }
    auto found = find_recorded_removals(interval, std::move(logged));
    infer_removal(interval, found);
    std::erase_if(found.removals, [&](const RemovalEvent& removal) {
        return removal.to < since_ || !found_.insert(removal.id()).second;
    });
    keep_lost_discards(chain_, found.removals);
    mark_routine(interval, found);
    sort_last_first(found.removals, later->files().has_queue(queue_));
    return found;
} catch (const UnsupportedQueue& unsupported) {
    throw Error(unsupported,
                describe(queue_) + " cannot be read from its files (" + unsupported.what() +
                    "), so `undo` cannot tell what it has lost",
                "Find the last backup before the accident with `rabbitmq-hot-backup list`, and run "
                "`rabbitmq-hot-backup restore ID --queue NAME`, which reads from a booted broker. "
                "That also repeats what consumers have processed since, and what is still in the "
                "queue. Add --as NAME to inspect the messages first.");
}

std::set<QueueName> vhosts_and_exchanges(LoggedBackup& backup) {
    std::set<QueueName> names;
    auto metadata = backup.files().metadata();
    metadata.for_each(Category::vhosts, [&](const erlang::Term& record) {
        names.insert({std::string(vhost_of(record).name), ""});
    });
    metadata.for_each(Category::exchanges, [&](const erlang::Term& record) {
        const auto exchange = exchange_of(record);
        if (const auto name = exchange.resource.name;
            exchange.durable && !name.empty() && !name.starts_with("amq.")) {
            names.insert({std::string(exchange.resource.vhost), std::string(name)});
        }
    });
    return names;
}

std::vector<RemovalEvent> find_deleted_definitions(BackupChain& chain, std::size_t backup) {
    // Metadata that was derived from a stopped node's files has only the queues.
    if (backup == 0 || chain.open(backup)->set().with_metadata().summary.not_bootable) {
        return {};
    }
    const auto later = chain.open(backup);
    const auto earlier = chain.open(backup - 1);
    const auto kept = vhosts_and_exchanges(*later);
    std::vector<RemovalEvent> removals;
    for (const auto& name : vhosts_and_exchanges(*earlier)) {
        if (!kept.contains(name) && (name.name.empty() || kept.contains({name.vhost, ""}))) {
            removals.push_back({.object = name.name.empty() ? RemovalEvent::Object::vhost
                                                            : RemovalEvent::Object::exchange,
                                .name = name,
                                .from = earlier->set().instant,
                                .to = later->set().instant,
                                .before = backup - 1,
                                .after = backup,
                                .is_routine = is_auto_delete_exchange(*earlier, name)});
        }
    }
    return removals;
}

std::set<QueueName> queues_before(BackupChain& chain, std::size_t backup) {
    auto queues = chain.open(backup)->logged_queues();
    for (auto index = std::max<std::size_t>(backup, 1) - 1; index <= backup; ++index) {
        const auto opened = chain.open(index);
        for (const auto& [name, definition] : opened->files().definitions()) {
            queues.insert(name);
        }
    }
    return queues;
}

RemovalList list_removals(BackupChain& chain, Timestamp since,
                          std::chrono::steady_clock::time_point deadline,
                          const std::function<void(const std::string&)>& warn,
                          std::chrono::seconds least_period) {
    const auto newest = chain.open(chain.ids().size() - 1)->set().instant;
    BrokerRemovalSearch search(chain, {since}, SearchPurpose::list);
    auto survey = search.run(deadline, least_period);
    std::ranges::for_each(survey.failures, warn);
    omit_trickles(survey.removals);
    return {std::move(survey.removals), search.reached(), newest};
}

RemovalSurvey survey_removals(BackupChain& chain, const RemovalScope& scope) {
    return BrokerRemovalSearch(chain, scope, SearchPurpose::undo)
        .run(std::chrono::steady_clock::time_point::max());
}

}  // namespace hot_backup
