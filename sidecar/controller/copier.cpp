#include "sidecar/controller/copier.hpp"

#include "sidecar/controller/full_copy.hpp"

#include <algorithm>

namespace hot_backup::controller {
namespace {

// How long a member waits for another's comparison.
constexpr std::chrono::seconds vote_timeout{3};
// The members take turns, because a second contender for the lock costs requests.
constexpr Duration append_turn{400};
constexpr std::chrono::minutes slow_append{1};
constexpr std::chrono::minutes upkeep_retry{1};
constexpr std::chrono::seconds start_of_gap{2};
constexpr std::chrono::minutes longest_frequent_interval{1};
// An unchanged broker takes 15 minutes for so many copies.
constexpr int copies_per_upkeep = 3;

// A standby that follows the copy must see it advance, so every five minutes have a copy. An ID
// begins with the date, the hour and the minute: 20270108T1541.
bool are_in_one_period(const std::string& one, const std::string& other) {
    constexpr std::size_t last_digit = 12;
    const auto is_early = [](const std::string& id) { return id.at(last_digit) < '5'; };
    return one.compare(0, last_digit, other, 0, last_digit) == 0 &&
           is_early(one) == is_early(other);
}

Outcome<> without_value(const Outcome<bool>& outcome) {
    return outcome.transform([](bool) {});
}

}  // namespace

void Copier::Request::add(const Request& other) {
    backup = std::max(backup, other.backup);
    prunes = prunes || other.prunes;
}

Copier::Copier(const Node& node, Notifier& notifier, std::string instance)
    : node_(node), notifier_(notifier), instance_(std::move(instance)), tasks_(node.loop) {
    tasks_.spawn(serve_requests());
}

void Copier::request(const std::string& backup, Retention retention) {
    waiting_.add({backup, retention == Retention::apply});
    ++requested_;
}

Task<Outcome<>> Copier::result() {
    co_await node_.loop.until([this, wanted = requested_] { return served_ >= wanted; });
    co_return last_result_;
}

Task<Outcome<>> Copier::copy_aside(std::string backup) {
    const auto settings = co_await node_.plugin.settings();
    const CopyOrder order{settings.destination, std::move(backup), CopyOrder::Scope::one, false};
    co_return without_value(co_await run_job(order, settings));
}

Task<> Copier::leave_to(std::string member) {
    last_result_ = {};
    chain_.reset();
    co_await node_.copies.record_copier({}, std::move(member));
}

Task<std::string> Copier::unchanged_since(std::string backup) {
    co_await node_.loop.until([&] { return vote_.backup >= backup; },
                              node_.loop.now() + vote_timeout);
    co_return vote_.backup == backup ? vote_.unchanged_since : std::string();
}

Task<> Copier::serve_requests() {
    for (;;) {
        co_await node_.loop.until([this] { return !waiting_.backup.empty(); });
        last_result_ = co_await copy(take_request());
        served_ = taken_;
    }
}

Copier::Request Copier::take_request() {
    taken_ = requested_;
    return std::exchange(waiting_, {});
}

Task<Outcome<>> Copier::copy(Request request) {
    const auto settings = co_await node_.plugin.settings();
    if (chain_ && chain_->destination != settings.destination) {
        chain_.reset();
    }
    if (settings.destination.empty()) {
        co_return Outcome<>();
    }
    co_await node_.copies.record_copier(settings.destination, settings.node);
    if (settings.is_frequent && !is_upkeep_demanded_ && chain_) {
        if (co_await append(request.backup, settings)) {
            gap_began_ = node_.loop.now();
            // An append must not hide that the verification or the retention fails.
            if (upkeep_result_) {
                node_.plugin.report_success(Step::copy);
            }
            if (request.prunes) {
                start_upkeep_if_due(settings);
            } else {
                // After a manual or last backup, another broker may take over.
                co_await node_.copies.release_lease();
            }
            co_return upkeep_result_;
        }
        chain_.reset();
    }
    gap_began_ = node_.loop.now();
    co_await node_.loop.until([this] { return !is_job_running_; });
    request.add(take_request());
    co_return co_await copy_in_full(request, settings);
}

Task<bool> Copier::append(const std::string& backup, const Settings& settings) {
    auto chain = chain_.value();
    if (backup <= chain.covered) {
        co_return true;
    }
    const auto comparison = co_await node_.copies.compare(chain.parent, chain.covered, backup);
    if (!comparison || comparison->pending.empty()) {
        co_return false;
    }
    if (co_await may_skip(backup, chain, *comparison)) {
        chain.unchanged.push_back(backup);
    } else {
        const auto is_earlier = [&](const std::string& member) { return member < settings.node; };
        co_await node_.loop.sleep(append_turn *
                                  std::ranges::count_if(comparison->other_members, is_earlier));
        const auto group = co_await lease_group(*comparison, settings);
        tasks_.spawn(warn_of_slow_append(chain.destination, ended_appends_ + 1));
        const bool is_appended = co_await node_.copies.append(chain.destination, chain.parent,
                                                              comparison->pending, group);
        ++ended_appends_;
        if (!is_appended) {
            co_return false;
        }
        chain.parent = backup;
        --copies_until_upkeep_;
    }
    chain.covered = backup;
    chain_ = chain;
    co_await node_.copies.record_appends(std::move(chain));
    co_return true;
}

// Requests to object storage are retried for minutes before an append fails.
Task<> Copier::warn_of_slow_append(std::string destination, std::uint64_t number) {
    const auto has_ended = [this, number] { return ended_appends_ >= number; };
    co_await node_.loop.until(has_ended, node_.loop.now() + slow_append);
    if (!has_ended()) {
        node_.plugin.log(LogLevel::warning,
                         "the copy to " + destination +
                             " is delayed: the destination is unreachable, slow or locked. "
                             "`rabbitmq-hot-backup check` shows the cause");
    }
}

// A cluster backup is useless without any of its parts, so all members must agree.
Task<bool> Copier::may_skip(const std::string& backup, const CopyChain& chain,
                            const Comparison& comparison) {
    bool is_unchanged = comparison.is_unchanged && are_in_one_period(backup, chain.parent);
    vote_ = {backup, is_unchanged ? chain.parent : ""};
    for (const auto& member : comparison.other_members) {
        if (is_unchanged) {
            const auto since = co_await node_.members.unchanged_since(member, backup);
            is_unchanged = since == chain.parent;
        }
    }
    if (!is_unchanged) {
        // A member that is late must learn that this one uploads.
        vote_ = {backup};
    }
    co_return is_unchanged;
}

// All members name it after the first one's controller. A clone of the cluster has the same names
// and identity, but not the same controllers.
Task<std::string> Copier::lease_group(const Comparison& comparison, const Settings& settings) {
    const auto first = std::ranges::min_element(comparison.other_members);
    if (first == comparison.other_members.end() || settings.node < *first) {
        co_return instance_;
    }
    const auto group = co_await node_.members.instance(*first);
    co_return group.empty() ? instance_ : group;
}

Task<Outcome<>> Copier::copy_in_full(const Request& request, const Settings& settings) {
    const auto& backup = request.backup;
    const bool is_demanded = std::exchange(is_upkeep_demanded_, false);
    const bool only_starts_chain = settings.is_frequent && !is_demanded;
    CopyOrder order{settings.destination, backup};
    order.scope = only_starts_chain ? CopyOrder::Scope::one : CopyOrder::Scope::all;
    order.prunes = request.prunes;
    if (chain_) {
        order.unchanged = chain_->unchanged;
    }
    vote_ = {backup};

    const auto copied = co_await run_job(order, settings);
    chain_.reset();
    if (copied.value_or(false) && settings.is_frequent) {
        const CopyChain chain{settings.destination, backup, backup, backup};
        chain_ = chain;
        co_await node_.copies.record_appends(chain);
    }
    if (only_starts_chain) {
        upkeep_at_ = node_.loop.now();
        copies_until_upkeep_ = 0;
        if (request.prunes) {
            start_upkeep_if_due(settings);
        }
    } else {
        plan_upkeep(without_value(copied), settings);
    }
    co_return without_value(copied);
}

// One at a time, because each is a job of the plugin.
Task<Outcome<bool>> Copier::run_job(const CopyOrder& order, const Settings& settings) {
    co_await node_.loop.until([this] { return !is_job_running_; });
    is_job_running_ = true;
    co_await node_.copies.release_lease();
    const TurnToDelete await_turn = [this] { return await_gap_between_appends(); };
    const auto outcome = co_await run_full_copy(node_, settings, order, await_turn);
    if (!outcome) {
        co_await node_.copies.record_failure();
        notifier_.failed(Step::copy, outcome.error(), settings);
        node_.plugin.report_failure(Step::copy, outcome.error());
    }
    is_job_running_ = false;
    co_return outcome;
}

// It starts just after a copy, so that it has the newest backup to verify, and no other to copy.
void Copier::start_upkeep_if_due(const Settings& settings) {
    const bool is_due = node_.loop.now() >= upkeep_at_ && copies_until_upkeep_ <= 0;
    if (is_due && !is_job_running_ && chain_ && chain_->parent == chain_->covered) {
        CopyOrder order{chain_->destination, chain_->parent, CopyOrder::Scope::upkeep, true,
                        std::exchange(chain_->unchanged, {})};
        tasks_.spawn(run_upkeep(std::move(order), settings));
    }
}

Task<> Copier::run_upkeep(CopyOrder order, Settings settings) {
    plan_upkeep(without_value(co_await run_job(order, settings)), settings);
}

// Retention holds the lock for some seconds. After a long verification, the next append would have
// to wait for it.
Task<> Copier::await_gap_between_appends() {
    co_await node_.loop.until([this] { return node_.loop.now() - gap_began_ <= start_of_gap; },
                              node_.loop.now() + longest_frequent_interval);
}

void Copier::plan_upkeep(const Outcome<>& result, const Settings& settings) {
    upkeep_result_ = result;
    if (!result && result.error().code == "damaged") {
        // An append to a corrupt copy would count as current.
        is_upkeep_demanded_ = true;
        return;
    }
    const auto interval = settings.copy_upkeep_interval;
    upkeep_at_ =
        node_.loop.now() + (result ? interval : std::min<Duration>(interval, upkeep_retry));
    copies_until_upkeep_ = result ? copies_per_upkeep : 0;
}

}  // namespace hot_backup::controller
