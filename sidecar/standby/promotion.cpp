#include "sidecar/standby/promotion.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/standby/admission.hpp"
#include "sidecar/standby/standby_operations.hpp"
#include "sidecar/transfer/definitions/lifetimes.hpp"
#include "sidecar/transfer/restore/retained_messages.hpp"

namespace hot_backup {
namespace {

// Messages per second; a conservative figure from docs/benchmarks.md.
constexpr std::uint64_t assumed_delivery_rate = 20'000;
constexpr std::uint64_t assumed_comparison_rate = 50'000;
constexpr std::chrono::seconds assumed_sandbox_boot{20};
constexpr std::size_t most_promotion_problems = 100;

// How many of `wanted` the standby lacks, if it has the queue as it is in `applied`.
std::uint64_t estimate_new_messages(const QueueName& name, const BackupQueue& wanted,
                                    BackupQueues* applied) {
    const auto& counts = wanted.counts();
    if (applied == nullptr || !applied->has_queue(name)) {
        return counts.messages;
    }
    const auto previous = applied->open(name);
    if (applied->is_stream(name)) {
        const auto end = previous->counts().end_offset;
        return end > counts.end_offset ? counts.messages
                                       : std::min(counts.messages, counts.end_offset - end);
    }
    const auto difference = compare_keys(key_order_of(*previous), key_order_of(wanted));
    return difference.has_insertion ? counts.messages : difference.appended.size();
}

// Grows with a restore, an import or a declaration, which do not count as clients' activity.
std::uint64_t count_contents(Broker& broker) {
    std::uint64_t contents = 0;
    broker.stream_inventory(std::chrono::seconds(10), [&](const ServedQueue& queue) {
        contents += 1 + queue.ready.value_or(0) + queue.unacknowledged.value_or(0) +
                    (queue.last_offset ? *queue.last_offset + 1 : 0);
    });
    return contents;
}

}  // namespace

Promotion::Promotion(PluginTarget& target, StandbyState& state, LocalCopy& copy,
                     const PromotionRequest& request, AlarmListener blocked)
    : target_(target),
      standby_(*target.plugin()),
      state_(state),
      copy_(copy),
      as_is_(request.as_is),
      blocked_(std::move(blocked)),
      source_(choose_promotion_source(request, state, copy)),
      replica_(target, source_.repositories, state, blocked_),
      deadlines_(target, request.keep_deadlines) {
    if (state_.provisional && !reopen()) {
        is_up_to_date_ = true;
        return;
    }
    check_activity();
    if (!state_.applying.empty() && (!may_remove_ || source_.backup.empty())) {
        source_.problems.push_back(
            "backup " + state_.applying +
            " was only partly applied, so queues may lack or repeat messages");
    }
    if (source_.backup.empty()) {
        report_unavailable_backup();
    }
}

// Returns whether a repeated promotion has a backup to apply.
bool Promotion::reopen() {
    std::erase(state_.problems, state_.provisional->problem);
    if (state_.applying.empty() && (as_is_ || source_.backup == state_.backup)) {
        return false;
    }
    // A promoted broker forgets its clients' activity when it restarts.
    const auto activity = activity_on_standby(standby_);
    const bool is_used =
        !activity.clients.empty() || activity.boots != state_.boots ||
        (state_.applying.empty() && count_contents(standby_) > state_.provisional->contents);
    if (is_used && !as_is_) {
        throw Error(ErrorCode::usage,
                    "applying backup " + source_.backup +
                        " could discard changes, because the broker was used or restarted after "
                        "its promotion",
                    "Keep it with `standby promote --as-is`. `restore --into --missing` adds what "
                    "its queues lack, including what was consumed since.");
    }
    state_.used_by_clients = is_used;
    state_.applying = source_.backup;  // so every queue is compared by content
    return true;
}

// Remembers whether a repeated promotion may find a newer backup.
void Promotion::record_source() {
    add_problems(source_.problems);
    if (source_.is_fallback) {
        state_.provisional = {source_.problems.front(), is_up_to_date_
                                                            ? state_.provisional->contents
                                                            : count_contents(standby_)};
    } else {
        state_.provisional.reset();
    }
}

void Promotion::check_activity() {
    std::string activity;
    try {
        activity = replica_.client_activity();
    } catch (const Error& error) {
        if (!as_is_ || error.code() != ErrorCode::failed) {
            throw;
        }
        may_remove_ = false;
        source_.problems.push_back(std::string("queues may be unavailable or out of date: ") +
                                   error.what());
    }
    if (!state_.used_by_clients && activity.empty()) {
        return;
    }
    if (!as_is_) {
        throw Error(ErrorCode::usage,
                    "applying a backup would discard changes on the standby: " +
                        (activity.empty() ? state_.reason : activity),
                    "Keep them with `standby promote --as-is`, or discard them with `standby "
                    "resume` first.");
    }
    may_remove_ = false;
    if (source_.backup.empty()) {
        return;
    }
    replica_.inspect(source_.backup);
    if (std::ranges::any_of(replica_.definitions().queues(), [](const auto& queue) {
            return queue.second.limits.dead_letters && !queue.second.has_dead_letter_argument;
        })) {
        source_.problems.emplace_back(
            "clients used the standby while its policies were held back: any messages "
            "that were rejected or expired meanwhile were not dead-lettered");
    }
}

void Promotion::report_unavailable_backup() {
    auto& problems = source_.problems;
    if (state_.backup.empty()) {
        problems.emplace_back("no backup was applied");
        return;
    }
    problems.push_back(
        "backup " + state_.backup + " cannot be read from " + copy_.directory().string() +
        ", so the queues are not checked, and retained and delayed messages are missing");
    if (state_.deferred_messages > 0) {
        problems.push_back(std::to_string(state_.deferred_messages) +
                           " messages of deferred queues are missing");
        state_.messages -= std::exchange(state_.deferred_messages, 0);
    }
    if (state_.held_back > 0) {
        problems.push_back(std::to_string(state_.held_back) +
                           " policy, shovel or federation definitions were held back and are "
                           "missing; `definitions " +
                           state_.backup + "` has them");
    }
}

std::optional<Round> Promotion::run(const RestoreDelayed& restore_delayed) {
    std::optional<Round> round;
    if (is_up_to_date_) {
        record_source();
        write_standby_state(standby_, state_);
        if (source_.followed) {
            record_promotion(*source_.followed, source_.backup, standby_.identity());
        }
        return round;
    }
    if (!source_.backup.empty()) {
        if (!state_.exclusion.probes.empty()) {
            write_standby_state(standby_, state_);  // the plugin's guard must know new ones
        }
        if (!may_remove_) {
            replica_.inspect(source_.backup);
        } else if (!as_is_ || !state_.applying.empty() || !replica_.is_as_applied()) {
            round = replica_.apply(source_.backup, false, source_.choice);
        }
        if (may_remove_) {
            end_retry_delays();
        }
        release();
    }
    finish(restore_delayed);
    return round;
}

// Held messages return as failed deliveries, which a queue may keep from its consumers for a while.
void Promotion::end_retry_delays() {
    std::vector<std::string> delayed;
    for (const auto& [name, queue] : replica_.definitions().queues()) {
        const bool has_messages =
            replica_.known_length(name) > 0U || state_.returns.contains(queue_token(name));
        if (!queue.can_delay_retries || !has_messages) {
            continue;
        }
        try {
            requeue_held_messages(standby_, name);
        } catch (const Error& error) {
            if (!concerns_one_queue(error)) {
                throw;
            }
            delayed.push_back(describe(name));
        }
    }
    if (!delayed.empty()) {
        state_.notices.push_back(abridged(delayed) + ": messages may wait for a delayed retry");
    }
}

void Promotion::release() {
    state_.applying = source_.backup;
    write_standby_state(standby_, state_);
    add_problems(replica_.definitions().release(DefinitionSync::HeldBack::policies));
    for (const auto& name : queues_to_fill()) {
        try {
            fill(name);
        } catch (const Error& error) {
            if (!concerns_one_queue(error)) {
                throw;
            }
            add_problems({describe(name) + ": " + error.what()});
        }
    }
    std::vector<QueueName> expiring;
    for (const auto& [name, queue] : replica_.definitions().queues()) {
        if (queue.expires) {
            expiring.push_back(name);
        }
    }
    // A queue must outlive the TTL of its last message.
    target_.keep_queues(expiring);
    report_late_queues();
    restore_retained();
    add_problems(replica_.definitions().release(DefinitionSync::HeldBack::links));
    state_.held_back = state_.deferred_messages = 0;
}

void Promotion::report_late_queues() {
    if (!late_queues_.empty()) {
        state_.notices.push_back(abridged(late_queues_) + ": " +
                                 (deadlines_.keeps()
                                      ? "delays count from when the messages reached the standby"
                                      : restarted_delays));
    }
}

// A TTL began when its message reached the standby, and only another delivery can shorten it.
Promotion::FillPlan Promotion::plan_fill(const QueueName& name, bool is_deferred,
                                         std::optional<std::uint64_t> length) {
    const auto& limits = replica_.definitions().queues().at(name).limits;
    const bool has_delays = limits.dead_letters && limits.message_ttl;
    if (is_deferred) {
        return {.delivers_all = true, .is_late = has_delays && !deadlines_.keeps()};
    }
    if (!limits.message_ttl || length == 0U) {
        return {};
    }
    const bool refills = deadlines_.keeps() && may_remove_ && length;
    return {.delivers_all = refills, .is_late = !refills && (has_delays || deadlines_.keeps())};
}

std::vector<QueueName> Promotion::queues_to_fill() {
    const auto& queues = replica_.definitions().queues();
    std::vector<QueueName> names;
    for (const auto& [name, queue] : queues) {
        const auto length = replica_.known_length(name);
        const bool is_deferred = state_.is_deferred(name);
        const auto plan = plan_fill(name, is_deferred, length);
        if (plan.is_late) {
            late_queues_.push_back(describe(name));
        }
        if (is_deferred) {
            names.push_back(name);
        } else if (queue.limits.message_ttl && length > 0U &&
                   count_standby_queues(standby_, {name}).at(0) < length) {
            state_.notices.push_back(describe(name) +
                                     " was refilled, because messages expired during the "
                                     "promotion; these may be dead-lettered twice");
            purge_standby_queue(standby_, name);
            names.push_back(name);
        } else if (plan.delivers_all) {
            purge_standby_queue(standby_, name);
            names.push_back(name);
        }
    }
    if (deadlines_.keeps()) {
        std::ranges::stable_sort(
            names, {}, [&](const QueueName& name) { return fill_rank(queues.at(name).limits); });
        return names;
    }
    // The shortest TTL comes last, so that its dead letters arrive behind their target's own
    // messages.
    std::ranges::stable_sort(names, std::greater(), [&](const QueueName& name) {
        return queues.at(name).limits.message_ttl.value_or(UINT64_MAX);
    });
    return names;
}

BackupQueues* Promotion::open_local(const std::string& backup) {
    if (!copy_.has(backup)) {
        return nullptr;
    }
    auto& local = local_backups_[backup];
    if (!local.queues) {
        local.set = find_backup_set(copy_.repositories(), backup);
        local.queues.emplace(local.set, [this](std::uint64_t) { standby_.poll(); });
    }
    return &*local.queues;
}

void Promotion::fill(const QueueName& name) {
    const auto& queue = replica_.definitions().queues().at(name);
    const auto earlier = state_.last_readable.find(queue_token(name));
    auto* fallback = earlier == state_.last_readable.end() ? nullptr : open_local(earlier->second);
    const auto wanted = (fallback != nullptr ? *fallback : replica_.backup_queues()).open(name);
    if (fallback != nullptr) {
        add_problems({describe(name) + " has the messages of backup " + earlier->second});
    }
    const auto length = [&] { return count_standby_queues(standby_, {name}).at(0).value_or(0); };
    // Clients' messages count against the limits too.
    const auto messages = wanted->counts().messages + (may_remove_ ? 0 : length());
    check_length_limit(name, messages);
    const QueueSync::Subject subject{name, queue, 0, {}, [] {}, blocked_};
    std::vector<TakenMessage> held;
    deadlines_.begin(name, deadlines_.live_settings(name), messages - wanted->counts().messages,
                     replica_.had_consumers(name) ? QueueConsumers::earlier : QueueConsumers::none);
    QueueSync(standby_, subject, held, *wanted).fill(deadlines_);
    if (state_.notices.size() < most_promotion_problems) {
        state_.notices.append_range(deadlines_.warnings());
    }
    const bool may_have_dropped = queue.limits.max_length_bytes.has_value();
    if (const auto found = may_have_dropped ? length() : messages;
        found + deadlines_.expired() < messages) {
        add_problems({describe(name) + " has " + std::to_string(found) + " of its " +
                      std::to_string(messages) +
                      " messages: its size limit, a TTL or a consumer has removed the others"});
    }
    if (!may_remove_) {
        // A second attempt cannot purge it.
        state_.deferred.erase(queue_token(name));
        write_standby_state(standby_, state_);
    }
}

// On the primary, unacknowledged messages did not count against the limit.
void Promotion::check_length_limit(const QueueName& name, std::uint64_t messages) {
    const auto limit = replica_.definitions().queues().at(name).limits.max_length;
    if (limit && messages > *limit) {
        add_problems({describe(name) + ": its " + std::to_string(messages) +
                      " messages exceed its length limit of " + std::to_string(*limit)});
    }
}

void Promotion::restore_retained() {
    TransferPlan plan;
    replica_.backup_queues().metadata().for_each(Category::vhosts, [&](const erlang::Term& record) {
        const std::string name(vhost_of(record).name);
        if (!state_.exclusion.covers_vhost(name)) {
            plan.mqtt_vhosts[name] = name;
        }
    });
    Failures failures;
    transfer_retained_messages(plan, replica_.backup_queues(), target_, RetainedAction::restore,
                               failures);
    for (const auto& failure : failures) {
        add_problems({failure.what()});
    }
}

// Delayed messages cannot be taken back, so they follow the point of no return.
void Promotion::finish(const RestoreDelayed& restore_delayed) {
    const bool has_delayed = may_have_delayed_messages();
    if (state_.provisional) {
        state_.notices.emplace_back(
            "any retained MQTT messages and delayed messages of the first promotion stay, so they "
            "may be outdated or repeated");
    }
    record_source();
    if (has_delayed) {
        const auto excluded = state_.exclusion.options();
        state_.problems.push_back(
            "delayed messages are missing; `restore " + source_.backup + " --into " +
            shell_word(standby_.identity().node) + " --repository " +
            shell_word(source_.repositories.front().directory().string()) + " --delayed-only" +
            (state_.quorum ? " --queue-type quorum" : "") +
            (state_.exclusion.only_vhosts.empty() ? " --all" : "") +
            (excluded.empty() ? "" : ' ' + excluded) + "` delivers them");
    }
    state_.phase = StandbyState::Phase::promoted;
    state_.reason.clear();
    state_.failure.clear();
    state_.applying.clear();
    state_.deferred.clear();
    state_.returns.clear();
    state_.last_readable.clear();
    write_standby_state(standby_, state_);
    if (has_delayed) {
        try {
            restore_delayed(source_);
            state_.problems.pop_back();
        } catch (const Error& error) {
            throw_if_interrupted();
            state_.problems.back() += std::string(". The promotion could not: ") + error.what();
        }
        write_standby_state(standby_, state_);
    }
    if (copy_.has(source_.backup)) {
        record_promotion(copy_.repositories().front(), source_.backup, standby_.identity());
    }
    if (source_.followed) {
        record_promotion(*source_.followed, source_.backup, standby_.identity());
    }
}

bool Promotion::may_have_delayed_messages() {
    if (source_.backup.empty()) {
        return false;
    }
    auto metadata = replica_.backup_queues().metadata();
    return replica_.definitions().may_have_delayed_messages(metadata);
}

void Promotion::add_problems(const std::vector<std::string>& problems) {
    for (const auto& problem : problems) {
        state_.add_problem(state_.problems.size() < most_promotion_problems ? problem : "and more");
    }
}

PromotionForecast Promotion::rehearse() {
    add_problems(source_.problems);
    PromotionForecast forecast{.duration = std::chrono::seconds(1)};
    if (source_.backup.empty()) {
        return forecast;
    }
    const auto definitions = replica_.inspect(source_.backup);
    add_problems(definitions.problems);
    state_.notices.append_range(definitions.notices);
    BackupQueues* applied = open_local(state_.backup);
    state_.messages = 0;
    for (const auto& [name, queue] : replica_.definitions().queues()) {
        try {
            const auto wanted = replica_.backup_queues().open(name);
            const auto messages = wanted->counts().messages;
            const bool is_deferred =
                messages > 0 && (state_.is_deferred(name) || queue.must_be_deferred(messages));
            const auto plan = plan_fill(name, is_deferred, messages);
            const bool is_empty = plan.delivers_all || state_.behind.contains(name);
            forecast.to_deliver +=
                estimate_new_messages(name, *wanted, is_empty ? nullptr : applied);
            state_.messages += queue.type == QueueType::stream ? 0 : messages;
            check_length_limit(name, messages);
            if (plan.is_late) {
                late_queues_.push_back(describe(name));
            }
        } catch (const Error& error) {
            if (!concerns_one_queue(error)) {
                throw;
            }
            add_problems({describe(name) + ": " + error.what()});
        }
    }
    report_late_queues();
    const bool was_interrupted = !state_.applying.empty() && !look_at_standby(standby_).locked;
    const bool compares =
        may_remove_ && (was_interrupted || activity_on_standby(standby_).boots != state_.boots);
    forecast.duration += std::chrono::seconds(
        forecast.to_deliver /
            (state_.delivery_rate > 0 ? state_.delivery_rate : assumed_delivery_rate) +
        (compares ? state_.messages / assumed_comparison_rate : 0));
    if (may_have_delayed_messages()) {
        forecast.duration += assumed_sandbox_boot;
    }
    replica_.describe_backup();
    for (auto& notice : source_.choice.notices()) {
        if (!std::ranges::contains(state_.notices, notice)) {
            state_.notices.push_back(std::move(notice));
        }
    }
    return forecast;
}

}  // namespace hot_backup
