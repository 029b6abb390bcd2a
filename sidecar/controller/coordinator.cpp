#include "sidecar/controller/coordinator.hpp"

#include "sidecar/controller/follower.hpp"
#include "sidecar/controller/pacing.hpp"
#include "sidecar/controller/retry.hpp"

#include <format>

namespace hot_backup::controller {

Coordinator::Coordinator(const Node& node, Copier& copier, Notifier& notifier, RoundMemory& memory,
                         std::string instance,
                         std::function<std::optional<sys_seconds>()> next_backup)
    : node_(node),
      copier_(copier),
      notifier_(notifier),
      memory_(memory),
      instance_(std::move(instance)),
      next_backup_(std::move(next_backup)),
      rounds_(node.loop),
      tasks_(node.loop) {}

std::string Coordinator::start(Occasion occasion) {
    if (occasion == Occasion::due || occasion == Occasion::missed) {
        retries_ = 0;
    }
    const auto number = ++latest_;
    is_running_ = true;
    rounds_.open(id_of(number));
    tasks_.spawn(run(number, occasion));
    return id_of(number);
}

Task<> Coordinator::run(std::uint64_t number, Occasion occasion) {
    const auto settings = co_await node_.plugin.settings();
    if (occasion == Occasion::due) {
        if (!co_await is_elected(settings)) {
            rounds_.discard(id_of(number));
            retries_.reset();
            is_running_ = false;
            co_return;
        }
    }
    const auto pace = occasion == Occasion::last ? RoundPace::last : RoundPace::ordinary;
    Round round(node_, copier_, memory_, settings, pace);
    auto result = co_await round.back_up();

    is_running_ = false;
    last_run_ = {settings.time_at(node_.loop.now()), !result.failures.empty()};
    notifier_.steps_ended(number, result, settings);
    awaited_ = number;
    awaited_until_ = node_.loop.now() + patience_with_copies(settings);

    co_await await_copies(round, settings, result);

    if (awaited_ == number) {
        awaited_until_ = {};
    }
    rounds_.close(id_of(number), result);
    notifier_.round_ended(number, result, settings);
    co_await retry_if_failed(number, std::move(result), settings);
}

Task<bool> Coordinator::is_elected(const Settings& settings) {
    const auto elected = co_await node_.members.elect(Activity::backup);
    if (elected != settings.node) {
        node_.plugin.log_repeated("left to " + elected,
                                  "a scheduled cluster backup is due: " + elected + " runs it");
    }
    co_return elected == settings.node;
}

// By its end, the verdict on this node reflects the round.
Task<> Coordinator::await_copies(const Round& round, const Settings& settings,
                                 RoundResult& result) {
    const bool steps_have_passed = result.failures.empty();
    if (steps_have_passed) {
        co_await await_own_copy(copier_, settings.node, result);
        for (const auto& member : round.other_members()) {
            result.failures.append_range(co_await node_.members.await_part(member, result.backup));
        }
    }
    co_await node_.plugin.conclude_round(steps_have_passed);
}

Task<Failures> Coordinator::copy_again(std::string backup) {
    const auto settings = co_await node_.plugin.settings();
    RoundResult result{backup};
    copier_.request(backup, Retention::apply);
    co_await await_own_copy(copier_, settings.node, result);
    co_await node_.plugin.conclude_round(true);
    co_return result.failures;
}

// Any newer round takes the place of the retry.
Task<> Coordinator::retry_if_failed(std::uint64_t number, RoundResult result,
                                    const Settings& settings) {
    const auto is_replaced = [&] { return latest_ != number || !retries_ || !next_backup_(); };
    while (!is_replaced()) {
        const auto until_next = *next_backup_() - settings.time_at(node_.loop.now());
        const auto retry = plan_retry(result, retries_.value(), until_next);
        if (!retry) {
            retries_.reset();
            co_return;
        }
        ++*retries_;
        node_.plugin.log(LogLevel::info, std::format("the scheduled round is retried in {} s",
                                                     retry->delay.count()));
        if (co_await node_.loop.until(is_replaced, node_.loop.now() + retry->delay)) {
            co_return;
        }
        if (retry->copying_nodes.empty()) {
            start(Occasion::requested);
            co_return;
        }
        number = ++latest_;
        result.failures.clear();
        for (const auto& member : retry->copying_nodes) {
            result.failures.append_range(co_await node_.members.copy_again(member, result.backup));
        }
        result.failures.append_range(retry->remaining);
        notifier_.round_ended(number, result, settings);
    }
}

std::string Coordinator::id_of(std::uint64_t number) const {
    return instance_ + '-' + std::to_string(number);
}

}  // namespace hot_backup::controller
