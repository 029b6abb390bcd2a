#include "sidecar/cli/transfer/transfer_output.hpp"

#include "sidecar/transfer/restore/delayed_messages.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace hot_backup {
namespace {

// For programs, and for people.
std::pair<const char*, const char*> finding_words(const DefinitionFinding& finding) {
    using State = DefinitionFinding::State;
    static const std::map<State, std::pair<const char*, const char*>> words{
        {State::missing, {"missing", "to declare"}},
        {State::same, {"same", "exists"}},
        {State::differs, {"differs", "DIFFERS, not changed"}},
        {State::withheld, {"withheld", "NOT declared"}},
        {State::refused, {"refused", "REFUSED"}},
        {State::extra, {"extra", "not in the backup, kept"}}};
    return words.at(finding.state);
}

// What is there already is not worth a line.
void print_finding(const DefinitionFinding& finding, bool is_planned, Output& output) {
    if (finding.state != DefinitionFinding::State::same || !finding.detail.empty()) {
        output.line("  " + finding_line(finding, is_planned));
    }
    output.message({{"message_type", is_planned ? "definition" : "scope_difference"},
                    {"state", finding_words(finding).first},
                    {"kind", finding.kind},
                    {"vhost", finding.vhost},
                    {"name", finding.name},
                    {"detail", finding.detail}});
}

// One line for all queues that it is about, of which it names the first.
void print_notice(const QueueNotice& notice, const char* type, Output& output) {
    constexpr std::size_t named = 3;
    std::string names;
    for (std::size_t n = 0; n < std::min(named, notice.queues.size()); ++n) {
        names += (n == 0 ? "" : ", ") + describe(notice.queues[n]);
    }
    if (notice.queues.size() > named) {
        names += " and " + plural(notice.queues.size() - named, "other", "others");
    }
    output.warning(printable(names) + ": " + printable(notice.what));
    for (const auto& queue : notice.queues) {
        output.message({{"message_type", type},
                        {"vhost", queue.vhost},
                        {"queue", queue.name},
                        {"reason", notice.what}});
    }
}

// What waits in exchanges. Where the metadata is in Khepri, how much that is is not known yet.
void print_delayed(const DelayedMessages& delayed, Output& output) {
    if (delayed.messages == 0) {
        return;
    }
    const auto& exchange = delayed.exchange.to;
    const auto text =
        (delayed.messages ? plural(*delayed.messages, "delayed message", "delayed messages")
                          : std::string("any delayed messages")) +
        " in " + printable(describe_exchange(exchange));
    if (!delayed.wanted) {
        output.warning(text +
                       " will not be restored, because they are routed to all bound queues when "
                       "due. To add them afterwards, restore the same backup ID with "
                       "--delayed-only, without --missing or a filter");
    } else if (!delayed.obstacle.empty()) {
        output.warning(text + " cannot be restored: " + printable(delayed.obstacle));
    } else {
        output.line("  to deliver: " + text + (delayed.to_declare ? "" : ", which exists"));
    }
    OrderedJson json{{"message_type", "delayed"},
                     {"vhost", exchange.vhost},
                     {"exchange", exchange.name},
                     {"wanted", delayed.wanted},
                     {"obstacle", delayed.obstacle}};
    if (delayed.messages) {
        json["expected_messages"] = *delayed.messages;
    }
    output.message(json);
}

void print_stream(const QueueName& name, const StreamOutcome& stream, Output& output) {
    const bool kept = stream.min_shift == 0 && stream.max_shift == 0;
    if (kept) {
        output.line("    at their original offsets");
    }
    if (stream.offsets + stream.sequences > 0) {
        output.line("    with " + plural(stream.offsets, "stored offset", "stored offsets") +
                    " and " +
                    plural(stream.sequences, "publisher sequence", "publisher sequences"));
    }
    for (const auto& warning : stream.warnings) {
        output.warning(printable(describe(name) + ": " + warning));
    }
    OrderedJson json{{"message_type", "stream"},
                     {"vhost", name.vhost},
                     {"queue", name.name},
                     {"stored_offsets", stream.offsets},
                     {"sequences", stream.sequences},
                     {"warnings", stream.warnings}};
    if (stream.min_shift && stream.max_shift) {
        json["min_shift"] = *stream.min_shift;
        json["max_shift"] = *stream.max_shift;
    }
    output.message(json);
}

}  // namespace

std::string describe_finding(const DefinitionFinding& finding) {
    const bool has_vhost = !finding.vhost.empty() && finding.kind != "vhost";
    return finding.kind + " " + printable(finding.name) +
           (has_vhost ? " in vhost " + printable(finding.vhost) : "") +
           (finding.detail.empty() ? "" : ": " + printable(finding.detail));
}

std::string finding_line(const DefinitionFinding& finding, bool is_planned) {
    const bool is_lost = !is_planned && finding.state == DefinitionFinding::State::missing;
    return std::string(is_lost ? "MISSING" : finding_words(finding).second) + ": " +
           describe_finding(finding);
}

void print_limitations(const std::vector<TransferLimitation>& limitations, Output& output) {
    for (const auto& [topic, what] : limitations) {
        output.line("  NOT kept over AMQP: " + printable(what));
        output.message({{"message_type", "not_kept"}, {"topic", topic}, {"what", what}});
    }
}

void print_renamed(std::uint64_t messages, const QueueName& queue, Output& output) {
    if (messages > 0) {
        output.warning(printable(describe(queue)) + " got " +
                       plural(messages, "message", "messages") +
                       " with x-original-CC, x-original-BCC or x-original-user-id in place of CC, "
                       "BCC or user_id, on which the broker would have acted");
    }
}

void print_plan(const TransferPlan& plan, Declarations declarations, Output& output) {
    for (const auto& finding : plan.difference.findings) {
        const bool is_plain_declaration =
            finding.state == DefinitionFinding::State::missing && finding.detail.empty();
        if (declarations == Declarations::listed || !is_plain_declaration) {
            print_finding(finding, true, output);
        }
    }
    print_limitations(plan.limitations, output);
    for (const auto& left_out : plan.left_out) {
        output.message({{"message_type", "left_out"},
                        {"vhost", left_out.queue.vhost},
                        {"queue", left_out.queue.name},
                        {"reason", left_out.reason}});
    }
    for (const auto& change : plan.changes) {
        print_notice(change, "changed", output);
    }
    for (const auto& delayed : plan.delayed) {
        print_delayed(delayed, output);
    }
    print_plugin_state(plan.state_left_behind, output);
    print_plugin_state(plan.starting_links, output);
    if (!plan.excluded.empty()) {
        print_notice({"excluded", plan.excluded}, "left_out", output);
    }
    if (!plan.unmatched.empty()) {
        output.warning("nothing in the selection matches " + printable(plan.unmatched.options()));
    }
}

void print_differences(const std::vector<DefinitionFinding>& differences, Output& output) {
    for (const auto& difference : differences) {
        print_finding(difference, false, output);
    }
}

void print_evictions(const std::vector<Eviction>& evictions, Output& output) {
    for (const auto& eviction : evictions) {
        output.warning(printable(describe(eviction.queue)) + " " + eviction.reason + ": it would " +
                       (eviction.rejects    ? "reject restored"
                        : eviction.live > 0 ? "drop live"
                                            : "drop restored") +
                       " messages");
        output.message({{"message_type", "eviction"},
                        {"vhost", eviction.queue.vhost},
                        {"queue", eviction.queue.name},
                        {"present_messages", eviction.live},
                        {"expected_messages", eviction.incoming},
                        {"reason", eviction.reason}});
    }
}

void print_expected_messages(const TransferPlan& plan,
                             const std::map<QueueName, ExpectedCount>& messages,
                             const MessageChoice& choice, Output& output) {
    for (const auto& queue : plan.queues) {
        const auto found = messages.find(queue.move.from);
        const bool is_exact = found != messages.end() && !found->second.estimated;
        const auto text = (is_exact || choice.is_all() ? "" : "a selection of ") +
                          (found == messages.end() ? std::string("an unknown number of")
                                                   : (found->second.estimated ? "about " : "") +
                                                         std::to_string(found->second.messages));
        std::string there;
        OrderedJson json{{"message_type", "queue"},
                         {"vhost", queue.move.to.vhost},
                         {"queue", queue.move.to.name},
                         {"type", queue_type_name(queue.type)}};
        if (found != messages.end()) {
            json["expected_messages"] = found->second.messages;
            json["estimated"] = found->second.estimated;
        }
        if (queue.there) {
            there = ", which has " + plural(queue.there->messages, "message", "messages") +
                    " and " + plural(queue.there->consumers, "consumer", "consumers") + " now";
            json["present_messages"] = queue.there->messages;
            json["present_consumers"] = queue.there->consumers;
        }
        output.line("  to deliver: " + text + " messages into " +
                    printable(describe(queue.move.to)) + there);
        output.message(json);
    }
}

void print_fallback(const QueueName& queue, const std::string& reason, Output& output) {
    output.warning(printable(describe(queue)) +
                   " cannot be read from its files: " + printable(reason) +
                   ". It is read from a booted broker, which converts messages to AMQP 0-9-1");
}

void print_incomplete(const QueueName& queue, const QueueCounts& counts, Output& output) {
    if (counts.unfinished) {
        output.warning(
            printable(describe(queue)) +
            " was being declared or deleted during the backup, and has no messages in it");
    }
    if (counts.incomplete > 0) {
        output.warning(printable(describe(queue)) + ": " +
                       plural(counts.incomplete, "index entry has", "index entries have") +
                       " no stored message, as for one that was not confirmed yet or was just "
                       "acknowledged; RabbitMQ's recovery skips these too");
    }
}

void print_matched_by_content(const QueueName& queue, const PresentCounts& present,
                              Output& output) {
    if (present.restored_earlier > 0) {
        output.warning(printable(describe(queue)) + ": an earlier restore has delivered " +
                       plural(present.restored_earlier, "message that has", "messages that have") +
                       " left it since. --missing delivers them again");
    }
    if (present.by_content > 0) {
        output.warning(plural(present.by_content, "message was", "messages were") + " found in " +
                       printable(describe(queue)) +
                       " by content alone, without a time of arrival: equal messages cannot be "
                       "told apart, only counted");
    }
    if (present.rerouted > 0) {
        output.warning(std::to_string(present.rerouted) +
                       " of them matched regardless of exchange and routing key, which a restore "
                       "over AMQP replaces");
    }
    for (const auto& text : present.doubts.warnings(describe(queue))) {
        output.warning(printable(text));
    }
}

void print_outcome(const QueueOutcome& outcome, Output& output) {
    const bool is_exchange = outcome.destination == Destination::exchange;
    const auto queue =
        printable(is_exchange ? describe_exchange(outcome.move.to) : describe(outcome.move.to));
    const auto present = outcome.present.value_or(PresentCounts{});
    output.line(
        "  " + plural(outcome.messages, "message", "messages") + " into " + queue +
        (outcome.present ? ", " + std::to_string(present.messages) + " already there" : "") +
        (outcome.expired == 0 ? "" : ", " + std::to_string(outcome.expired) + " expired") +
        (outcome.earlier == 0
             ? std::string()
             : ", " + std::to_string(outcome.earlier) + " of them in an earlier run"));
    print_matched_by_content(outcome.move.to, present, output);
    if (outcome.stream) {
        print_stream(outcome.move.to, *outcome.stream, output);
    }
    if (outcome.doubtful_end > outcome.doubtful_begin) {
        output.warning("messages " + std::to_string(outcome.doubtful_begin + 1) + " to " +
                       std::to_string(outcome.doubtful_end) +
                       (outcome.chosen ? " of the selection" : " of the backup") +
                       " may be duplicated in " + queue +
                       ": they were in flight when an earlier run was interrupted");
    }
    if (outcome.dead_letters > 0) {
        output.warning(queue + " also got " +
                       plural(outcome.dead_letters, "dead letter", "dead letters") +
                       " that it had not yet handed to the dead letter exchange; consumers receive "
                       "them last");
    }
    print_renamed(outcome.renamed, outcome.move.to, output);
    if (outcome.converted > 0) {
        output.warning(plural(outcome.converted, "message was", "messages were") +
                       " converted to AMQP 0-9-1 for " + queue +
                       ", which cannot take their stored form: fields that only AMQP 1.0 or MQTT "
                       "has are lost, such as the subject, group fields, the types of IDs, the "
                       "boundaries of body sections and the order of MQTT user properties");
    }
    OrderedJson json{
        {"message_type", is_exchange ? "exchange" : "queue"},
        {"vhost", outcome.move.to.vhost},
        {is_exchange ? "exchange" : "queue", outcome.move.to.name},
        {"type", is_exchange ? std::string(delayed_exchange_type) : queue_type_name(outcome.type)},
        {"messages", outcome.messages},
        {"earlier", outcome.earlier},
        {"already_present", present.messages},
        {"restored_earlier", present.restored_earlier},
        {"expired", outcome.expired},
        {"matched_by_content", present.by_content},
        {"doubtful_begin", outcome.doubtful_begin},
        {"doubtful_end", outcome.doubtful_end},
        {"dead_letters", outcome.dead_letters},
        {"converted", outcome.converted},
        {"renamed", outcome.renamed}};
    print_audit(outcome.move.to, outcome.audit, json, output);
    output.message(json);
}

void print_blocked(const std::string& node, const std::vector<std::string>& alarms,
                   Output& output) {
    for (const auto& alarm : alarms) {
        output.warning(printable(node) + " blocks its publishers (alarm: " + printable(alarm) +
                       "); waiting for the alarm to clear");
    }
    output.message({{"message_type", "blocked"}, {"alarms", alarms}});
    // Nothing else is printed until the alarm is over.
    output.finish();
}

void print_lifetimes(const TransferPlan& plan, Output& output) {
    for (const auto& lifetime : plan.lifetimes) {
        print_notice(lifetime, "short_lived", output);
    }
}

void print_plugin_state(const std::vector<StateNotice>& notices, Output& output) {
    for (const auto& notice : notices) {
        if (notice.restored) {
            output.line("  " + printable(notice.text));
        } else {
            output.warning(printable(notice.text));
        }
        output.message({{"message_type", "plugin_state"},
                        {"kind", notice.kind},
                        {"vhost", notice.vhost},
                        {"name", notice.name},
                        {"restored", notice.restored},
                        {"text", notice.text}});
    }
}

void print_audit(const QueueName& queue, const AuditResult& audit, OrderedJson& json,
                 Output& output) {
    if (audit.lost == 0 && !audit.finding.empty()) {
        output.warning(printable(describe(queue)) + " " + audit.finding);
    }
    if (audit.counted) {
        json["counted"] = *audit.counted;
        json["shortfall"] = audit.shortfall;
        json["lost"] = audit.lost;
        json["evicted"] = audit.evicted;
    }
}

void print_failures(const Failures& failures, Output& output) {
    for (const auto& failure : failures) {
        output.warning(printable(failure.what()));
        output.message({{"message_type", "not_restored"},
                        {"reason", failure.what()},
                        {"hint", failure.hint()}});
    }
}

}  // namespace hot_backup
