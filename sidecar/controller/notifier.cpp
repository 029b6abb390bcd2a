#include "sidecar/controller/notifier.hpp"

namespace hot_backup::controller {
namespace {

// A frequent schedule repeats an outcome only after this time.
constexpr std::chrono::seconds repetition_interval{55};
// From the announcement of a stop until the other members have seen the node go.
constexpr std::chrono::seconds stop_duration{45};

std::string notified_error(const Failure& failure, const std::string& node) {
    const bool is_plain = failure.node == node && failure.step != Step::copy;
    const auto place = name_of(failure.step) + (" on " + failure.node + ": ");
    return (is_plain ? "" : place) + failure.error.text();
}

}  // namespace

Notifier::Notifier(const Node& node) : node_(node), tasks_(node.loop) {
    tasks_.spawn(send_all());
}

void Notifier::steps_ended(std::uint64_t number, const RoundResult& steps,
                           const Settings& settings) {
    if (!steps.failures.empty() || (settings.is_frequent && is_healthy_)) {
        add_round(number, steps, settings);
    }
}

void Notifier::round_ended(std::uint64_t number, const RoundResult& result,
                           const Settings& settings) {
    if (!result.backup.empty()) {
        is_healthy_ = result.failures.empty();
    }
    if (number > last_round_) {
        add_round(number, result, settings);
    }
}

void Notifier::failed(Step kind, const StepError& error, const Settings& settings) {
    add({.kind = kind, .error = error.text()}, settings);
}

void Notifier::expect_failures() {
    tolerant_until_ = node_.loop.now() + stop_duration;
}

void Notifier::add_round(std::uint64_t number, const RoundResult& result,
                         const Settings& settings) {
    last_round_ = number;
    Notification notification{.backup = result.backup};
    if (!result.failures.empty()) {
        notification.error = notified_error(result.failures.front(), settings.node);
    }
    add(std::move(notification), settings);
}

void Notifier::add(Notification notification, const Settings& settings) {
    const auto now = node_.loop.now();
    const bool has_failed = !notification.error.empty();
    if (!settings.notifies || (has_failed && now < tolerant_until_)) {
        return;
    }
    if (std::exchange(are_recent_failures_, has_failed) != has_failed) {
        recent_.clear();
    }
    const auto last = recent_.find(notification.kind);
    if (settings.is_frequent && last != recent_.end() && now - last->second < repetition_interval) {
        return;
    }
    recent_[notification.kind] = now;
    std::erase_if(waiting_, [&](const auto& older) { return has_failed || older.error.empty(); });
    notification.time = settings.time_at(now);
    waiting_.push_back(std::move(notification));
}

Task<> Notifier::send_all() {
    for (;;) {
        co_await node_.loop.until([this] { return !waiting_.empty(); });
        const auto notification = std::move(waiting_.front());
        waiting_.pop_front();
        is_sending_ = true;
        const auto sent = co_await node_.plugin.notify(notification, reported_state_);
        is_sending_ = false;
        if (!sent) {
            failure_ = {notification.time, sent.error()};
        } else if (!sent->empty()) {
            failure_.reset();
            reported_state_ = *sent;
        }
    }
}

}  // namespace hot_backup::controller
