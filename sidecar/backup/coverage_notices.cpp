#include "sidecar/backup/coverage_notices.hpp"

#include "sidecar/base/text.hpp"

namespace hot_backup {
namespace {

std::string counted_noun(std::uint64_t count, const std::string& noun) {
    return std::to_string(count) + ' ' + noun + (count == 1 ? "" : "s");
}

// "orders (50), mail in vhost shop (7), 3 more queues".
std::string largest_backlogs(const Coverage& coverage) {
    std::vector<std::string> names;
    for (const auto& [vhost, name, messages] : coverage.largest_omitted) {
        names.push_back(name + (vhost == "/" ? "" : " in vhost " + vhost) + " (" +
                        (messages > 0 ? std::to_string(messages) : "not counted") + ')');
    }
    if (coverage.transient_omitted_queues > names.size()) {
        names.push_back(
            counted_noun(coverage.transient_omitted_queues - names.size(), "more queue"));
    }
    return joined(names, ", ");
}

Notice omitted_transient_notice(const Coverage& coverage) {
    const auto messages = coverage.transient_omitted > 0
                              ? counted_noun(coverage.transient_omitted, "transient message")
                              : "any transient messages";
    return {"transient_omitted", true,
            "the backup omits " + messages + " of " +
                counted_noun(coverage.transient_omitted_queues, "durable queue") + ": " +
                largest_backlogs(coverage),
            coverage.transient_requested
                ? "They were requested but could not be backed up: the backup's log has the "
                  "reason. Persistent messages (delivery_mode 2) are not affected."
                : transient_hint};
}

}  // namespace

std::vector<Notice> coverage_notices(const std::optional<Coverage>& coverage) {
    std::vector<Notice> notices;
    if (!coverage) {
        return notices;
    }
    if (coverage->unflushed_queues > 0) {
        notices.push_back(
            {"unflushed_queues", true,
             "the backup may lack unconfirmed messages of " +
                 counted_noun(coverage->unflushed_queues, "queue") +
                 " that did not respond to the flush in time",
             "`rabbitmq-hot-backup show` marks each one. Check for overload, and back up again."});
    }
    if (coverage->transient_omitted_queues > 0) {
        notices.push_back(omitted_transient_notice(*coverage));
    }
    if (coverage->non_durable > 0) {
        notices.push_back({"non_durable_messages", false,
                           "the backup omits about " +
                               counted_noun(coverage->non_durable, "message") +
                               " in non-durable or exclusive queues",
                           "To back them up, declare those queues as durable. `rabbitmqctl "
                           "list_queues name durable exclusive messages` shows them."});
    }
    if (coverage->uncounted_queues > 0) {
        notices.push_back(
            {"uncounted_queues", false,
             counted_noun(coverage->uncounted_queues, "idle queue") +
                 " may hold transient messages that were neither counted nor backed up",
             std::string("To count them, enable the management or Prometheus plugin, or set "
                         "collect_statistics = coarse. To back them up, ") +
                 (coverage->transient_requested ? "declare the queues as durable."
                                                : "use --transient on RabbitMQ 3.13 or later.")});
    }
    if (coverage->dead_letters_at_risk > 0) {
        notices.push_back(
            {"dead_letters_at_risk", false,
             counted_noun(coverage->dead_letters_at_risk, "message") +
                 " dead-lettered just before the pause may be in neither the source nor the target "
                 "queue",
             "To rule this out, use quorum queues with at-least-once dead lettering."});
    }
    return notices;
}

std::vector<Notice> creation_notices(const std::vector<std::string>& warnings,
                                     const std::optional<Coverage>& coverage) {
    std::vector<Notice> notices;
    for (const auto& warning : warnings) {
        notices.push_back({Notice::general, true, warning});
    }
    for (auto& notice : coverage_notices(coverage)) {
        notices.push_back(std::move(notice));
    }
    return notices;
}

}  // namespace hot_backup
