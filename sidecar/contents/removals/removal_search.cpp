#include "sidecar/contents/removals/removal_search.hpp"

#include "sidecar/contents/removals/removal_rules.hpp"
#include "sidecar/contents/removals/witnesses.hpp"
#include "sidecar/definitions/records.hpp"
#include "sidecar/repository/format/identifier.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// An undo log without a gap saves reading the queue's Raft log. The message log is always asked,
// because it also keeps old transient messages.
FoundRemovals find_recorded_removals(const BackupInterval& interval) {
    auto logged = find_logged_removals(interval);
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
    if (logged) {
        merge_events(found.removals, std::move(logged->removals));
        found.unobserved = common_gaps(logged->unobserved, found.unobserved);
    }
    return found;
}

}  // namespace

FoundRemovals QueueRemovalSearch::before(std::size_t backup) {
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
    // One pass over a long log saves opening it again in each backup.
    if (!is_first && later->undo_logs().empty() && later->set().instant < unpurged_since_) {
        unpurged_since_ = unpurged_since(*later, queue_, since_);
    }
    BackupInterval interval{chain_, queue_, backup, backup, nullptr, later};
    for (auto index = backup; index-- > 0 && !interval.earlier;) {
        if (auto opened = open_if_readable(chain_, index);
            opened && opened->files().has_members(queue_)) {
            interval.before = index;
            interval.earlier = std::move(opened);
        } else if (opened && opened->has_log(queue_)) {
            interval.between.push_back(std::move(opened));
        }
    }
    searched_from_ = interval.before;
    auto found = find_recorded_removals(interval);
    infer_removal(interval, found);
    std::erase_if(found.removals, [&](const RemovalEvent& removal) {
        return removal.to < since_ || !found_.insert(removal.id()).second;
    });
    sort_last_first(found.removals, later->files().has_queue(queue_));
    return found;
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
                                .after = backup});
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
                          const std::function<void(const std::string&)>& warn) {
    const auto newest = chain.open(chain.ids().size() - 1)->set().instant;
    RemovalList list{{}, newest, newest};
    std::map<QueueName, QueueRemovalSearch> searches;
    std::set<std::string> failed;
    const auto attempt = [&](const std::string& what, const auto& step) {
        try {
            step();
        } catch (const Error& error) {
            if (!is_about_backup(error)) {
                throw;
            }
            if (failed.insert(what).second) {
                warn(what + " was not searched completely: " + error.what());
            }
        }
    };
    const auto search_queue = [&](const QueueName& queue, std::size_t index) {
        for (auto& removal : searches.try_emplace(queue, chain, queue, since)
                                 .first->second.before(index)
                                 .removals) {
            const bool was_durable = chain.open(removal.before)->files().is_durable(queue);
            if (is_worth_listing(removal, was_durable)) {
                removal.locate = nullptr;
                list.removals.push_back(std::move(removal));
            }
        }
    };
    for (auto index = chain.ids().size(); index-- > 0 && list.from > since;) {
        attempt("the time before backup " + chain.ids()[index], [&] {
            std::ranges::move(find_deleted_definitions(chain, index),
                              std::back_inserter(list.removals));
            for (const auto& queue : queues_before(chain, index)) {
                attempt(describe(queue), [&] { search_queue(queue, index); });
            }
            list.from =
                std::max(since, chain.open(std::max<std::size_t>(index, 1) - 1)->set().instant);
        });
        if (std::chrono::steady_clock::now() > deadline) {
            break;
        }
    }
    std::ranges::stable_sort(list.removals, std::greater(), &RemovalEvent::to);
    return list;
}

}  // namespace hot_backup
