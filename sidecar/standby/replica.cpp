#include "sidecar/standby/replica.hpp"

#include "sidecar/backup/coverage_notices.hpp"
#include "sidecar/repository/pins.hpp"
#include "sidecar/standby/standby_operations.hpp"
#include "sidecar/standby/stream_sync.hpp"
#include "sidecar/transfer/restore/retained_messages.hpp"

#include <numeric>

#include <algorithm>
#include <list>

namespace hot_backup {
namespace {

constexpr std::size_t most_problems = 20;

// An earlier release would lose what it cannot store, such as a sender's AMQP 1.0 sections.
void throw_if_standby_is_older(const std::string& standby, const std::string& source) {
    const auto own = RabbitmqVersion::of(standby);
    const auto other = RabbitmqVersion::of(source);
    if (own && other &&
        RabbitmqVersion{own->major, own->minor, 0} <
            RabbitmqVersion{other->major, other->minor, 0}) {
        throw Error(ErrorCode::failed,
                    "the standby runs RabbitMQ " + standby + ", but the backup is from " + source,
                    "Upgrade the standby: it needs the primary's release series or a later one.");
    }
}

bool concerns_one_queue(const Error& error) {
    return error.code() == ErrorCode::failed || error.code() == ErrorCode::damaged ||
           error.code() == ErrorCode::locked;
}

std::vector<std::string> omissions_of(const BackupSet& backup) {
    Coverage coverage;
    for (const auto& node : backup.nodes) {
        coverage.add(node.summary.coverage.value_or(Coverage{}));
    }
    std::vector<std::string> omissions;
    for (const auto& notice : coverage_notices(coverage)) {
        if (notice.is_warning) {
            omissions.push_back(notice.text());
        }
    }
    return omissions;
}

}  // namespace

Replica::OpenBackup::OpenBackup(BackupSet backup, Broker& standby, NodeCaches& caches)
    : set(std::move(backup)),
      queues(
          set, [&standby](std::uint64_t) { standby.poll(); }, &caches) {}

Replica::Replica(PluginTarget& target, const std::vector<Repository>& repositories,
                 StandbyState& state)
    : target_(target),
      standby_(*target.plugin()),
      repositories_(repositories),
      state_(state),
      definitions_(target, state.own, state.quorum, state.exclusion) {}

Round Replica::apply_pinned(const std::string& backup, bool compare) {
    std::list<BackupPin> pins;
    for (const Repository& repository : repositories_) {
        pins.emplace_back(repository, std::vector{backup}, "standby");
    }
    auto round = apply(backup, compare);
    // The cause names another file in each round, so it would be reported again and again.
    if (std::ranges::any_of(pins, [](const BackupPin& pin) { return pin.failure().has_value(); })) {
        round.definitions.notices.emplace_back(
            "cannot pin backups, which needs write access to the repository: retention may delete "
            "one while it is applied");
    }
    return round;
}

Round Replica::apply(const std::string& backup, bool compare) {
    const auto boots = activity_on_standby(standby_).boots;
    // After a crash a classic queue has acknowledged messages again.
    compare = compare || boots != state_.boots || (!recalled_ && !state_.applying.empty());
    if (!compare && !recalled_) {
        recall_applied_backup();
    }
    if (compare) {
        for (auto& [name, known] : queues_) {
            known.contents.reset();
            known.equal_to.reset();
        }
    }
    recalled_ = true;

    const auto next = open(backup);
    throw_if_standby_is_older(standby_.identity().rabbitmq_version, next->set.rabbitmq_version);
    Round round{.backup = backup, .instant = next->set.instant, .compared = compare};
    auto metadata = next->queues.metadata();
    round.definitions =
        definitions_.apply(metadata, next->set.rabbitmq_version,
                           compare ? DefinitionSync::Mode::check : DefinitionSync::Mode::follow,
                           [&] { begin_change(backup); });
    std::erase_if(queues_, [&](const auto& queue) {
        return !definitions_.queues().contains(queue.first) ||
               round.definitions.empty_queues.contains(queue.first);
    });
    const auto recorded = to_text(state_);
    sync_queues(next, round);

    if (state_.backup != backup) {
        state_.applied = now();
    }
    if (compare) {
        state_.checked = now();
    }
    state_.backup = backup;
    state_.instant = round.instant;
    state_.applying.clear();
    state_.boots = boots;
    state_.omissions = omissions_of(next->set);
    state_.held_back = round.definitions.held_back;
    if (std::exchange(marked_, false) || to_text(state_) != recorded) {
        write_standby_state(standby_, state_);
    }
    return round;
}

void Replica::release_held_back() {
    auto metadata = last_->queues.metadata();
    TransferPlan plan;
    metadata.for_each(Category::vhosts, [&](const erlang::Term& record) {
        const std::string name(vhost_of(record).name);
        if (!state_.exclusion.covers_vhost(name)) {
            plan.mqtt_vhosts[name] = name;
        }
    });
    Failures failures;
    transfer_retained_messages(plan, last_->queues, target_, RetainedAction::restore, failures);
    std::vector<std::string> problems;
    if (std::exchange(state_.held_back, 0) > 0) {
        problems =
            definitions_
                .apply(metadata, last_->set.rabbitmq_version, DefinitionSync::Mode::promote, [] {})
                .problems;
    }
    for (const auto& failure : failures) {
        problems.emplace_back(failure.what());
    }
    for (auto& problem : problems) {
        if (std::ranges::find(state_.problems, problem) == state_.problems.end()) {
            state_.problems.push_back(std::move(problem));
        }
    }
}

std::shared_ptr<Replica::OpenBackup> Replica::open(const std::string& backup) {
    if (!last_ || last_->set.id != backup) {
        last_ = std::make_shared<OpenBackup>(
            find_backup_set(repositories_, backup, WantedParts::all), standby_, caches_);
    }
    return last_;
}

// The state says which backup the standby is equal to, and how many messages that has. If the
// standby has as many, no queue has to be opened: a promotion takes no longer for a large backlog.
void Replica::recall_applied_backup() {
    if (state_.backup.empty() || !repositories_.front().has_backup(state_.backup)) {
        return;
    }
    const auto applied = open(state_.backup);
    std::vector<QueueName> names;
    applied->queues.metadata().for_each(Category::queues, [&](const erlang::Term& record) {
        const auto queue = queue_of(record);
        QueueName name{std::string(queue.resource.vhost), std::string(queue.resource.name)};
        if (state_.behind.contains(name) || state_.exclusion.covers(name)) {
            return;
        }
        if (queue.type != QueueType::stream) {
            names.push_back(std::move(name));
        } else {
            queues_[name] = {.equal_to = applied};
        }
    });
    const auto counts = count_standby_queues(standby_, names);
    const bool is_total_equal = std::accumulate(counts.begin(), counts.end(), std::uint64_t{0},
                                                [](std::uint64_t sum, const auto& count) {
                                                    return sum + count.value_or(0);
                                                }) == state_.messages;
    for (std::size_t n = 0; n < names.size(); ++n) {
        // A count that no queue has makes the next round open it.
        queues_[names[n]] = {.equal_to = applied,
                             .count = is_total_equal ? counts[n].value_or(UINT64_MAX) : UINT64_MAX};
    }
}

void Replica::sync_queues(const std::shared_ptr<OpenBackup>& backup, Round& round) {
    std::vector<QueueName> names;
    for (const auto& [name, queue] : definitions_.queues()) {
        names.push_back(name);
    }
    const auto counts = count_standby_queues(standby_, names);
    auto problems = round.definitions.problems;
    std::set<QueueName> behind;
    std::uint64_t messages = 0;
    for (std::size_t n = 0; n < names.size(); ++n) {
        const auto& name = names[n];
        const bool is_stream = definitions_.queues().at(name).type == QueueType::stream;
        try {
            if (!counts[n] && !is_stream) {
                throw Error(ErrorCode::failed, "it does not answer on the standby");
            }
            const auto change = sync_queue(backup, name, counts[n].value_or(0));
            messages += is_stream ? 0 : change.messages;
            if (change.appended > 0 || change.removed > 0 || !change.rebuilt.empty()) {
                round.queues.emplace(name, change);
            }
        } catch (const Error& error) {
            if (!concerns_one_queue(error) || !activity_on_standby(standby_).clients.empty()) {
                throw;
            }
            behind.insert(name);
            problems.push_back(describe(name) + ": " + error.what());
        }
    }
    if (const auto all = problems.size(); all > most_problems) {
        problems.resize(most_problems);
        problems.push_back("and " + std::to_string(all - most_problems) + " more");
    }
    state_.queues = names.size();
    state_.messages = messages;
    state_.behind = std::move(behind);
    state_.problems = std::move(problems);
}

QueueChange Replica::sync_queue(const std::shared_ptr<OpenBackup>& backup, const QueueName& name,
                                std::uint64_t count) {
    auto& known = queues_[name];
    const auto& queue = definitions_.queues().at(name);
    const bool is_stream = queue.type == QueueType::stream;
    if ((is_stream || count == known.count) && is_unchanged(*backup, name, known)) {
        if (known.equal_to != backup) {
            known.contents.reset();
            known.equal_to = backup;
        }
        return {.messages = known.count};
    }
    const auto before_change = [&] {
        known.equal_to.reset();
        begin_change(backup->set.id);
    };
    // It outlives `previous`.
    const auto previous_backup = known.equal_to;
    const auto previous = is_stream ? nullptr : previous_contents(name, known);
    std::unique_ptr<BackupQueue> wanted;
    QueueChange change;
    if (is_stream) {
        change = sync_stream(standby_, backup->queues, name,
                             {backup->set.rabbitmq_version, !previous_backup, before_change,
                              [&] { definitions_.recreate_queue(name); }});
    } else {
        wanted = backup->queues.open(name);
        const QueueSync::Subject subject{name, queue, count, backup->set.rabbitmq_version,
                                         before_change};
        QueueSync sync(standby_, subject, known.held, *wanted);
        try {
            change = previous ? sync.apply_difference(*previous) : sync.apply_by_content();
        } catch (const Error&) {
            known.equal_to.reset();
            throw;
        }
        known.uses_shared_store = wanted->counts().in_shared_store > 0;
    }
    known.count = change.messages;
    known.fingerprint = backup->queues.fingerprint(name, known.uses_shared_store);
    known.contents = std::move(wanted);
    known.equal_to = backup;
    return change;
}

bool Replica::is_unchanged(OpenBackup& backup, const QueueName& name, Knowledge& known) {
    if (!known.equal_to || known.equal_to.get() == &backup) {
        return known.equal_to != nullptr;
    }
    if (!known.fingerprint) {
        try {
            known.fingerprint = known.equal_to->queues.fingerprint(name, known.uses_shared_store);
        } catch (const Error& error) {
            forget_unreadable(error, known);
            return false;
        }
    }
    return known.fingerprint == backup.queues.fingerprint(name, known.uses_shared_store);
}

std::unique_ptr<BackupQueue> Replica::previous_contents(const QueueName& name, Knowledge& known) {
    auto contents = std::move(known.contents);
    if (!known.equal_to) {
        return nullptr;
    }
    try {
        return contents ? std::move(contents) : known.equal_to->queues.open(name);
    } catch (const Error& error) {
        forget_unreadable(error, known);
        return nullptr;
    }
}

// The earlier backup has been pruned, or is damaged: the queue is compared by content instead.
void Replica::forget_unreadable(const Error& error, Knowledge& known) {
    if (!concerns_one_queue(error) && error.code() != ErrorCode::not_found) {
        throw error;
    }
    known.equal_to.reset();
}

void Replica::begin_change(const std::string& backup) {
    if (!marked_) {
        state_.applying = backup;
        write_standby_state(standby_, state_);
        marked_ = true;
    }
}

}  // namespace hot_backup
