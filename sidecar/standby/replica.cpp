#include "sidecar/standby/replica.hpp"

#include "sidecar/backup/coverage_notices.hpp"
#include "sidecar/standby/standby_operations.hpp"
#include "sidecar/standby/stream_sync.hpp"
#include "sidecar/storage/scratch_cache.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

// A follower runs for months, so it keeps scratch space for no longer than a round.
struct ScratchOfRound {
    ~ScratchOfRound() { scratch_cache().clear(); }
};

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
                    "Upgrade the standby: it needs the primary's release series or a later one. "
                    "`standby promote --as-is` fails over to the last applied backup.");
    }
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

void add_queue_length(Checksum& lengths, const QueueName& name, std::uint64_t length) {
    if (length > 0) {
        lengths.update(queue_token(name) + std::to_string(length) + ' ');
    }
}

// RabbitMQ's own probe, which may run on the primary too.
bool is_aliveness_test(const QueueName& queue) {
    return queue.name == "aliveness-test";
}

}  // namespace

bool concerns_one_queue(const Error& error) {
    return error.code() == ErrorCode::failed || error.code() == ErrorCode::damaged ||
           error.code() == ErrorCode::locked;
}

Replica::OpenBackup::OpenBackup(BackupSet backup, Broker& standby, NodeCaches& caches)
    : set(std::move(backup)),
      queues(
          set, [&standby](std::uint64_t) { standby.poll(); }, &caches) {}

Replica::Replica(PluginTarget& target, const std::vector<Repository>& repositories,
                 StandbyState& state, AlarmListener blocked)
    : standby_(*target.plugin()),
      repositories_(repositories),
      state_(state),
      blocked_(std::move(blocked)),
      definitions_(target, state.own, state.quorum, state.exclusion) {}

Round Replica::apply(const std::string& backup, bool compare, const SourceChoice& choice) {
    const ScratchOfRound scratch;
    const auto recorded = to_text(state_);
    const auto boots = activity_on_standby(standby_).boots;
    const bool is_chosen = choice.newest && choice.newest->id == backup;
    // After a crash a classic queue has acknowledged messages again. A restored primary reuses
    // keys.
    compare = compare || boots != state_.boots || (!recalled_ && !state_.applying.empty()) ||
              (is_chosen && !state_.timelines.empty() &&
               state_.timelines.back().name != choice.newest->timeline);
    if (compare) {
        for (auto& [name, known] : queues_) {
            known.contents.reset();
            known.equal_to.reset();
        }
    } else if (!recalled_) {
        is_as_applied();
    }
    recalled_ = true;

    const auto next = open(backup);
    Round round{.backup = backup, .instant = next->set.instant, .compared = compare};
    auto metadata = next->queues.metadata();
    definitions_.exclude(state_.exclusion);
    round.definitions = definitions_.apply(
        metadata, next->set.rabbitmq_version,
        compare || lacks_queue_ ? DefinitionSync::Mode::check : DefinitionSync::Mode::follow,
        [&] { begin_change(backup); });
    std::erase_if(queues_, [&](const auto& queue) {
        return !definitions_.queues().contains(queue.first) ||
               round.definitions.empty_queues.contains(queue.first);
    });
    sync_queues(next, round);
    summarize(round, choice);
    if (is_chosen) {
        state_.source_name = choice.newest->name;
        state_.timelines = choice.timelines;
    }
    state_.boots = boots;
    if (std::exchange(marked_, false) || to_text(state_) != recorded) {
        write_standby_state(standby_, state_);
    }
    return round;
}

// Must run while the state still names the previous backup.
void Replica::note_last_readable() {
    const auto earlier = std::exchange(state_.last_readable, {});
    for (const auto& name : state_.behind) {
        if (const auto token = queue_token(name); state_.is_deferred(name)) {
            state_.last_readable[token] =
                earlier.contains(token) ? earlier.at(token) : state_.backup;
        }
    }
}

void Replica::describe_backup() {
    state_.backup = last_->set.id;
    state_.instant = last_->set.instant;
    state_.omissions = omissions_of(last_->set);
    state_.queues = definitions_.queues().size();
}

void Replica::summarize(const Round& round, const SourceChoice& choice) {
    note_last_readable();
    if (state_.backup != round.backup) {
        state_.applied = now();
    }
    if (round.compared) {
        state_.checked = now();
    }
    describe_backup();
    state_.applying.clear();
    state_.held_back = round.definitions.held_back;
    state_.messages = state_.deferred_messages = 0;
    Checksum lengths;
    std::set<std::string> tokens;
    std::vector<std::string> shifted;
    for (const auto& [name, queue] : definitions_.queues()) {
        const auto& known = queues_[name];
        tokens.insert(queue_token(name));
        if (known.offset_shift != 0) {
            shifted.push_back(describe(name) + " (by " + std::to_string(known.offset_shift) + ')');
        }
        if (const auto length = known_length(name)) {
            add_queue_length(lengths, name, *length);
            state_.messages += *known.messages;
            state_.deferred_messages += *known.messages - *length;
        }
    }
    state_.counts = lengths.digest().hex();
    std::erase_if(state_.deferred, [&](const auto& token) { return !tokens.contains(token); });
    std::erase_if(state_.returns, [&](const auto& entry) { return !tokens.contains(entry.first); });
    state_.notices = choice.notices();
    if (!shifted.empty()) {
        state_.notices.push_back("stream offsets have shifted in " + abridged(shifted) +
                                 ". Offsets stored in the broker are translated; applications that "
                                 "store their own must adjust them");
    }
    auto chosen = state_.exclusion;
    for (const auto& probe : std::exchange(chosen.probes, {})) {
        if (last_->queues.has_queue(probe) && !chosen.covers(probe) && !is_aliveness_test(probe)) {
            state_.add_problem(describe(probe) +
                               " is not followed, because clients of the standby have "
                               "declared and used it; `standby resume` replaces it");
        }
    }
}

DefinitionChanges Replica::inspect(const std::string& backup) {
    auto metadata = open(backup)->queues.metadata();
    definitions_.exclude(state_.exclusion);
    return definitions_.apply(metadata, last_->set.rabbitmq_version, DefinitionSync::Mode::inspect,
                              {});
}

std::optional<std::uint64_t> Replica::known_length(const QueueName& name) const {
    const auto known = queues_.find(name);
    if (known == queues_.end() || !known->second.messages || state_.behind.contains(name) ||
        definitions_.queues().at(name).type == QueueType::stream) {
        return std::nullopt;
    }
    return state_.is_deferred(name) ? 0 : *known->second.messages;
}

std::string Replica::client_activity() {
    constexpr std::size_t most_probes = 100;
    const auto activity = activity_on_standby(standby_);
    if (activity.queues.empty()) {
        return activity.clients;
    }
    if (!last_ && !state_.backup.empty() && !repositories_.empty() &&
        repositories_.front().has_backup(state_.backup)) {
        open(state_.backup);
    }
    const bool is_blank = state_.backup.empty() && state_.applying.empty();
    const auto is_probe = [&](const QueueName& queue) {
        return is_aliveness_test(queue) || state_.exclusion.covers(queue) || is_blank ||
               (last_ && !last_->queues.has_queue(queue));
    };
    if (state_.exclusion.probes.size() >= most_probes ||
        !std::ranges::all_of(activity.queues, is_probe)) {
        return activity.clients;
    }
    state_.exclusion.probes.insert(activity.queues.begin(), activity.queues.end());
    return {};
}

std::shared_ptr<Replica::OpenBackup> Replica::open(const std::string& backup) {
    if (!last_ || last_->set.id != backup) {
        auto set = find_backup_set(repositories_, backup, WantedParts::all);
        throw_if_standby_is_older(standby_.identity().rabbitmq_version, set.rabbitmq_version);
        last_ = std::make_shared<OpenBackup>(std::move(set), standby_, caches_);
    }
    return last_;
}

std::vector<QueueName> Replica::queue_names() const {
    const auto names = std::views::keys(definitions_.queues());
    return {names.begin(), names.end()};
}

// If so, no queue with messages has to be opened: a promotion takes no longer for a large backlog.
bool Replica::is_as_applied() {
    if (state_.backup.empty() || !repositories_.front().has_backup(state_.backup)) {
        return false;
    }
    inspect(state_.backup);
    auto names = queue_names();
    std::erase_if(names, [&](const QueueName& name) { return state_.behind.contains(name); });
    const auto counts = count_standby_queues(standby_, names);
    const auto is_stream = [&](std::size_t n) {
        return definitions_.queues().at(names[n]).type == QueueType::stream;
    };
    Checksum lengths;
    std::vector<QueueName> uncounted;
    for (std::size_t n = 0; n < names.size(); ++n) {
        add_queue_length(lengths, names[n], is_stream(n) ? 0 : counts[n].value_or(0));
        if (!counts[n]) {
            uncounted.push_back(names[n]);
        }
    }
    const bool is_equal = lengths.digest().hex() == state_.counts;
    for (std::size_t n = 0; n < names.size(); ++n) {
        const bool is_known = is_equal && !is_stream(n) && !state_.is_deferred(names[n]);
        queues_[names[n]] = {.equal_to = last_, .messages = is_known ? counts[n] : std::nullopt};
    }
    return is_equal &&
           std::ranges::all_of(look_at_queues(standby_, uncounted),
                               [](const auto& queue) { return queue && queue->is_stream; });
}

// After an interrupted promotion, deferred queues contain messages and dead-letter them into each
// other. Returns the lengths of all queues.
std::vector<std::optional<std::uint64_t>> Replica::empty_deferred_queues(
    const std::string& backup) {
    constexpr int most_passes = 10;
    const auto names = queue_names();
    for (int pass = 0;; ++pass) {
        auto counts = count_standby_queues(standby_, names);
        bool has_purged = false;
        for (std::size_t n = 0; n < names.size() && pass < most_passes; ++n) {
            if (counts[n] > 0U && state_.is_deferred(names[n])) {
                begin_change(backup);
                purge_standby_queue(standby_, names[n]);
                has_purged = true;
            }
        }
        if (!has_purged) {
            return counts;
        }
    }
}

void Replica::sync_queues(const std::shared_ptr<OpenBackup>& backup, Round& round) {
    constexpr std::uint64_t fewest_timed_messages = 10'000;
    for (const auto& [name, queue] : definitions_.queues()) {
        if (queue.type == QueueType::stream || round.definitions.empty_queues.contains(name)) {
            state_.deferred.erase(queue_token(name));
        }
    }
    const auto names = queue_names();
    const auto counts = empty_deferred_queues(backup->set.id);
    const auto began = std::chrono::steady_clock::now();
    auto problems = round.definitions.problems;
    std::set<QueueName> behind;
    std::uint64_t appended = 0;
    lacks_queue_ = false;
    for (std::size_t n = 0; n < names.size(); ++n) {
        const auto& name = names[n];
        const bool is_stream = definitions_.queues().at(name).type == QueueType::stream;
        try {
            if (!counts[n] && !is_stream) {
                lacks_queue_ = true;
                throw Error(ErrorCode::failed, "it does not answer on the standby");
            }
            const auto change = sync_queue(backup, name, counts[n].value_or(0));
            appended += is_stream ? 0 : change.appended;
            if (change.appended > 0 || change.removed > 0 || !change.rebuilt.empty()) {
                round.queues.emplace(name, change);
            }
        } catch (const Error& error) {
            if (!concerns_one_queue(error) || !activity_on_standby(standby_).clients.empty()) {
                throw;
            }
            lacks_queue_ = lacks_queue_ || is_stream;
            behind.insert(name);
            problems.push_back(describe(name) + ": " + error.what());
        }
    }
    if (const auto all = problems.size(); all > most_problems) {
        problems.resize(most_problems);
        problems.push_back("and " + std::to_string(all - most_problems) + " more");
    }
    if (appended >= fewest_timed_messages) {
        const std::chrono::duration<double> time = std::chrono::steady_clock::now() - began;
        state_.delivery_rate =
            static_cast<std::uint64_t>(static_cast<double>(appended) / time.count());
    }
    state_.behind = std::move(behind);
    state_.problems = std::move(problems);
}

QueueChange Replica::sync_queue(const std::shared_ptr<OpenBackup>& backup, const QueueName& name,
                                std::uint64_t count) {
    auto& known = queues_[name];
    const auto& queue = definitions_.queues().at(name);
    const bool is_stream = queue.type == QueueType::stream;
    const bool is_inert =
        !queue.must_be_deferred(count) && (known.held.empty() || queue.spare_returns() > 0);
    if ((is_stream ? known.messages.has_value() : is_inert && count == known_length(name)) &&
        is_unchanged(*backup, name, known)) {
        if (known.equal_to != backup) {
            known.contents.reset();
            known.equal_to = backup;
        }
        return {.messages = *known.messages};
    }
    const auto before_change = [&] {
        known.equal_to.reset();
        begin_change(backup->set.id);
    };
    // It outlives `previous`.
    const auto previous_backup = known.equal_to;
    const auto previous =
        is_stream || state_.is_deferred(name) ? nullptr : previous_contents(name, known);
    std::unique_ptr<BackupQueue> wanted;
    QueueChange change;
    if (is_stream) {
        change = sync_stream(standby_, backup->queues, name,
                             {backup->set.rabbitmq_version, !previous_backup, before_change,
                              [&] { definitions_.recreate_queue(name); }, blocked_});
    } else {
        wanted = backup->queues.open(name);
        // A message that returns for the second time can get behind later ones.
        const auto returns = state_.returns.find(queue_token(name));
        const bool may_be_reordered =
            !known.is_holding && returns != state_.returns.end() && returns->second > 1;
        try {
            change = sync_messages({name, queue, count, backup->set.rabbitmq_version, before_change,
                                    blocked_, may_be_reordered},
                                   previous.get(), *wanted);
        } catch (const Error&) {
            known.equal_to.reset();
            throw;
        }
        known.uses_shared_store = wanted->counts().in_shared_store > 0;
    }
    known.messages = change.messages;
    known.offset_shift = change.offset_shift;
    known.fingerprint = backup->queues.fingerprint(name, known.uses_shared_store);
    known.contents = state_.is_deferred(name) ? nullptr : std::move(wanted);
    known.equal_to = backup;
    return change;
}

// A deferred queue stays so until it is empty in a backup.
QueueChange Replica::sync_messages(const QueueSync::Subject& subject, BackupQueue* previous,
                                   BackupQueue& wanted) {
    auto& known = queues_[subject.name];
    const auto token = queue_token(subject.name);
    const auto messages = wanted.counts().messages;
    QueueSync sync(standby_, subject, known.held, wanted);
    if (messages == 0 && state_.deferred.contains(token)) {
        subject.before_change();
        state_.deferred.erase(token);
    }
    try {
        if (state_.deferred.contains(token) || subject.queue.must_be_deferred(messages)) {
            throw MustBeDeferred();
        }
        auto change =
            previous != nullptr ? sync.apply_difference(*previous) : sync.apply_by_content();
        const bool was_holding = std::exchange(
            known.is_holding, !known.held.empty() && subject.queue.type == QueueType::quorum);
        if (known.is_holding) {
            if ((state_.returns[token] += was_holding ? 0U : 1U) > subject.queue.spare_returns()) {
                throw MustBeDeferred();
            }
        } else if (change.removed > 0) {
            state_.returns.erase(token);
        }
        return change;
    } catch (const MustBeDeferred&) {
        state_.deferred.insert(token);
        state_.returns.erase(token);
        known.is_holding = false;
        return sync.defer();
    }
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
