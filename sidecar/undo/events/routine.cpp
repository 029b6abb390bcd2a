#include "sidecar/undo/events/routine.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/definitions/json_writer.hpp"
#include "sidecar/definitions/policy_matching.hpp"

namespace hot_backup {
namespace {

// The undo log knows the queue that was deleted. The backup may have an earlier one of its name.
QueueEnd end_of_deleted_queue(const BackupInterval& interval, const RemovalEvent& deletion) {
    if (!deletion.declaration.empty()) {
        erlang::ListReader records(deletion.declaration);
        return end_of(queue_of(erlang::decode_item(records.next().value())));
    }
    const bool is_known = interval.earlier && interval.earlier->files().has_queue(deletion.name);
    return is_known ? interval.earlier->files().definitions().at(deletion.name).end : QueueEnd();
}

bool has_policy_below(std::int64_t expires, LoggedBackup& backup, const RemovalEvent& expiry) {
    bool found = false;
    const auto examine = [&](const erlang::Term& record) {
        const auto parameter = parameter_of(record);
        if (parameter.vhost != expiry.name.vhost || !parameter.component.ends_with("policy")) {
            return;
        }
        std::string text;
        JsonWriter(text).object(*parameter.value);
        const Definition policy{Json::parse(text), {}};
        const auto limit = part_of(policy.text, "definition").value("expires", Json());
        found = found || (limit.is_number() && limit < expires &&
                          PolicyMatcher(policy).applies_to_queue(expiry.name.name, expiry.type));
    };
    auto metadata = backup.files().metadata();
    metadata.for_each(Category::policies, examine);
    metadata.for_each(Category::parameters, examine);
    return found;
}

bool is_own_expiry(const BackupInterval& interval, const RemovalEvent& expiry,
                   const QueueEnd& end) {
    return end.expires && !has_policy_below(*end.expires, *interval.later, expiry) &&
           !(interval.earlier && has_policy_below(*end.expires, *interval.earlier, expiry));
}

// A client ends its session with the same request that an administrator would send.
bool is_mqtt_session(const QueueName& queue) {
    return queue.name.starts_with("mqtt-subscription-") || queue.name.starts_with("mqtt-will-");
}

bool has_vhost(LoggedBackup& backup, const std::string& vhost) {
    bool found = false;
    backup.files().metadata().for_each(Category::vhosts, [&](const erlang::Term& record) {
        found = found || vhost_of(record).name == vhost;
    });
    return found;
}

bool is_routine_deletion(const BackupInterval& interval, const RemovalEvent& deletion,
                         bool was_observed) {
    const auto end = end_of_deleted_queue(interval, deletion);
    if (deletion.is_expiry) {
        return is_own_expiry(interval, deletion, end);
    }
    // A log records every request to delete a queue, so this one has ended by itself. Retention may
    // have deleted the record of an expiry.
    if ((end.auto_delete || end.expires) && was_observed && !deletion.is_recorded()) {
        return true;
    }
    const bool was_deleted_with_messages = deletion.is_recorded() && deletion.messages != 0U;
    const bool may_be_by_client =
        is_mqtt_session(deletion.name) || (end.auto_delete && !was_deleted_with_messages);
    return may_be_by_client && has_vhost(*interval.later, deletion.name.vhost);
}

}  // namespace

void mark_routine(const BackupInterval& interval, FoundRemovals& found) {
    for (auto& event : found.removals) {
        event.is_routine = event.kind == RemovalEvent::Kind::deletion &&
                           is_routine_deletion(interval, event, found.unobserved.empty());
    }
}

bool is_auto_delete_exchange(LoggedBackup& backup, const QueueName& exchange) {
    bool found = false;
    backup.files().metadata().for_each(Category::exchanges, [&](const erlang::Term& record) {
        const auto stored = exchange_of(record);
        const auto& [vhost, kind, name] = stored.resource;
        found = found || (stored.auto_delete && vhost == exchange.vhost && name == exchange.name);
    });
    return found;
}

}  // namespace hot_backup
