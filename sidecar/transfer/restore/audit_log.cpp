#include "sidecar/transfer/restore/audit_log.hpp"

#include "sidecar/base/plural.hpp"
#include "sidecar/base/process_identity.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/audit_actor.hpp"
#include "sidecar/broker/fields.hpp"

#include <filesystem>

namespace hot_backup {
namespace {

std::string logged_queue(const QueueName& queue) {
    return "'" + queue.name + "' in vhost '" + queue.vhost + "'";
}

std::string logged_moves(const std::vector<PlannedQueue>& queues) {
    constexpr std::size_t enough_bytes = 800;
    std::string text = queues.empty() ? "none" : "";
    std::size_t named = 0;
    for (; named < queues.size() && text.size() < enough_bytes; ++named) {
        const auto& move = queues[named].move;
        text += (named == 0 ? "" : "; ") + logged_queue(move.from) +
                (move.to == move.from ? "" : " to " + logged_queue(move.to));
    }
    return named == queues.size()
               ? text
               : text + " and " + plural(queues.size() - named, "other", "others");
}

// What the restore does besides, or instead of, appending all messages to the queues.
std::string logged_scope(const RestoreRequest& request) {
    const auto definitions = request.full_scope().definitions;
    std::string text = request.rerouting ? request.rerouting->option() : "";
    const auto add = [&](bool applies, const std::string& words) {
        if (applies) {
            text += (text.empty() ? "" : "; ") + words;
        }
    };
    add(request.undo.has_value(), request.undo ? "undo " + request.undo->id : "");
    add(definitions.users, "users");
    add(definitions.permissions, "permissions");
    add(definitions.parameters, "parameters");
    add(request.definitions_only, "definitions only");
    add(request.allow_eviction, "eviction allowed");
    add(request.allow_minority, "minority allowed");
    add(request.period.has_value(), request.period ? request.period->text.c_str() : "");
    add(!request.messages.is_all(), "selected messages");
    add(request.non_empty == NonEmptyPolicy::only_missing, "missing messages");
    add(request.non_empty == NonEmptyPolicy::append && !request.undo, "duplicates allowed");
    add(request.restore_access, "access restored");
    return text;
}

void send_audit_entry(TransferTarget& target, const char* action,
                      std::map<std::string_view, std::string> texts) {
    if (target.plugin() == nullptr) {
        return;
    }
    const auto process = this_process();
    texts.insert({{"user", operating_system_user()}, {"host", process.host}});
    Broker::Pairs arguments{{"action", erlang::atom(action)},
                            {"os_pid", erlang::integer(static_cast<std::uint64_t>(process.pid))}};
    for (const auto& [key, text] : texts) {
        arguments.emplace_back(key, erlang::binary(replace_invalid_utf8(text)));
    }
    target.plugin()->call("audit", make_map(std::move(arguments)), std::chrono::seconds(30));
}

}  // namespace

void log_restore(TransferTarget& target, const std::string& backup_id, const TransferPlan& plan,
                 const RestoreRequest& request, const QueueName* rerouted) {
    send_audit_entry(
        target, "restore",
        {{"backup", backup_id},
         {"queue", (rerouted != nullptr ? logged_queue(*rerouted) + " rerouted to " : "") +
                       logged_moves(plan.queues)},
         {"scope", logged_scope(request)}});
}

void log_import(TransferTarget& target, const std::string& file, const QueueName& queue) {
    send_audit_entry(
        target, "import",
        {{"file", file.empty() || file == "-" ? "-" : std::filesystem::absolute(file).string()},
         {"queue", logged_queue(queue)}});
}

}  // namespace hot_backup
