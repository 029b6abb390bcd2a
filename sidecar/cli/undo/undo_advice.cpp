#include "sidecar/cli/undo/undo_advice.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/base/plural.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/cli/suggested_command.hpp"
#include "sidecar/cli/transfer/lead_texts.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"
#include "sidecar/undo/plan/queue_event_choice.hpp"
#include "sidecar/undo/plan/undo_leads.hpp"

namespace hot_backup {
namespace {

using UndoObject = RemovalEvent::Object;

// Such as " --message 1-40,43". Empty if there are too many ranges for a command line.
std::string message_numbers_option(const std::vector<std::uint64_t>& positions) {
    constexpr std::size_t most_ranges = 20;
    std::vector<std::string> ranges;
    for (std::size_t first = 0; first < positions.size() && ranges.size() <= most_ranges;) {
        auto last = first;
        while (last + 1 < positions.size() && positions[last + 1] == positions[last] + 1) {
            ++last;
        }
        ranges.push_back(std::to_string(positions[first] + 1) +
                         (last > first ? '-' + std::to_string(positions[last] + 1) : ""));
        first = last + 1;
    }
    return ranges.size() <= most_ranges ? " --message " + joined(ranges, ",") : "";
}

std::string subject_arguments(UndoObject object, const QueueName& name) {
    if (object == UndoObject::queue) {
        return undo_queue_argument(name);
    }
    const auto value = object == UndoObject::vhost ? name.vhost : queue_argument(name);
    return "--" + name_of(object) + (value.starts_with('-') ? '=' : ' ') + shell_word(value);
}

// Words each kind of lead, with the command that follows it up.
class UndoAdviser {
public:
    explicit UndoAdviser(const UndoAdviceContext& context) : context_(context) {}

    Advice operator()(const EventLead& lead) const {
        const auto& event = lead.event;
        const bool needs_yes = event.object == UndoObject::queue && is_guess(event, {}) &&
                               cautious_options(true).empty();
        return with_command("Event " + event.id() + " is " + describe(event) + '.',
                            needs_yes ? "To undo it as a guess, run" : "To undo it, run",
                            undo_of(event.object, event.name) + " --event " + event.id() +
                                (needs_yes ? " --yes" : ""));
    }

    Advice operator()(const NameLead& lead) const {
        const auto& [object, name] = lead;
        const auto text = object == UndoObject::vhost
                              ? "vhost " + name.vhost
                              : name_of(object) + ' ' + name.name + " in vhost " + name.vhost;
        return with_command("Did you mean " + text + '?', "Then run", undo_of(object, name));
    }

    Advice operator()(const UnknownNameLead& lead) const {
        return {"The recent backups have no " + name_of(lead.object) + " of that name."};
    }

    Advice operator()(const Withdrawal& withdrawal) const {
        const auto& [way, event] = withdrawal;
        const auto loss = " took " + plural(event.messages.value_or(0), "message", "messages") +
                          " from " + describe(event.name) + " at " + moment_text(event.to) + '.';
        const auto text =
            way == Withdrawal::Way::get
                ? "Get messages, or an application that polls," + loss
                : "Move messages, or another shovel," + loss + " The destination keeps its copies.";
        return with_command(text, "If that was a mistake, run",
                            undo_of(UndoObject::queue, event.name) + " --event " + event.id());
    }

    Advice operator()(const UnexplainedLossLead& lead) const {
        const auto& [backup, shrunken] = lead.loss;
        const bool has_kept_some = shrunken.gone.size() < shrunken.before.messages;
        const auto later_restore = lead.restored_at
                                       ? " It already got messages from a restore at " +
                                             moment_text(*lead.restored_at) + '.'
                                       : "";
        const auto loss =
            describe(lead.loss) +
            " Consumers may have taken them, or Get messages, Move messages or a limit." +
            later_restore;
        if (!has_kept_some && lead.log != UnexplainedLossLead::Log::none) {
            return replay_since(lead, loss);
        }
        return with_command(
            loss +
                " A restore also repeats those that consumers have processed, and lacks messages "
                "that arrived after that backup. If they were moved, move them back instead.",
            "To restore them, run",
            restore_of(backup.id) + " --queue " +
                shell_word(queue_argument(shrunken.before.queue)) +
                (has_kept_some ? message_numbers_option(shrunken.gone) : "") + " --missing" +
                cautious_options(true));
    }

    Advice operator()(const TransientLead& lead) const {
        return {"Backup " + describe(lead.backup) + " omitted " +
                    plural(lead.messages, "transient message", "transient messages") +
                    " of this queue. Backups include them from RabbitMQ 3.13. If that was turned "
                    "off, run:",
                "rabbitmqctl set_hot_backup transient_messages true"};
    }

    Advice operator()(const DefinitionEvent& event) const {
        return with_command("Event " + event.id() + " is " + describe(event) + '.',
                            "To undo it, run", "undo --event " + event.id() + undo_options(false));
    }

    // Under another name, the backups may be those of an unrelated broker.
    Advice operator()(const FormerDataLead& lead) const {
        const auto restore = restore_of(lead.last_backup.id) + " --everything --missing";
        if (lead.has_same_name) {
            return with_command(describe(lead), "To restore it, run",
                                restore + cautious_options(false));
        }
        return with_command(describe(lead), "To see what a restore would add, run",
                            restore + " --dry-run");
    }

private:
    // Whatever has emptied the backlog has probably taken the later messages too.
    Advice replay_since(const UnexplainedLossLead& lead, const std::string& loss) const {
        const auto& [backup, shrunken] = lead.loss;
        const auto* consumed = lead.log == UnexplainedLossLead::Log::raft ? " --consumed" : "";
        return with_command(
            loss +
                " The queue's log also has the messages that arrived after that backup. A restore "
                "repeats all that consumers have processed in this period.",
            "To restore them, run",
            "restore --since " + to_text(backup.instant) + " --until " +
                to_text(lead.logged_until) + consumed + into_options(context_.node) + " --queue " +
                shell_word(queue_argument(shrunken.before.queue)) + " --missing" +
                cautious_options(true));
    }

    Advice with_command(const std::string& text, const std::string& purpose,
                        const std::string& arguments) const {
        return {text + ' ' + purpose + ':',
                "rabbitmq-hot-backup " + arguments + context_.repository_options};
    }

    // Only a queue has a copy. Whoever asks for one expects no other change, and gets a dry run.
    std::string cautious_options(bool is_of_queue) const {
        const bool drops_copy = !is_of_queue && !context_.copy_options.empty();
        return (is_of_queue ? context_.copy_options : "") +
               (context_.is_dry_run || drops_copy ? " --dry-run" : "");
    }

    std::string undo_options(bool is_of_queue) const {
        return other_node_options(context_.node) + cautious_options(is_of_queue) +
               context_.undo_limits;
    }

    std::string undo_of(UndoObject object, const QueueName& name) const {
        return "undo " + subject_arguments(object, name) +
               undo_options(object == UndoObject::queue);
    }

    std::string restore_of(const std::string& backup) const {
        return "restore " + backup + into_options(context_.node);
    }

    const UndoAdviceContext& context_;
};

UndoLeadScope lead_scope(const UndoAdviceContext& context) {
    return {context.repository, context.chain, context.receipts, context.since};
}

std::vector<Advice> advice_for_leads(const std::vector<UndoLead>& leads,
                                     const UndoAdviceContext& context) {
    std::vector<Advice> advice;
    advice.reserve(leads.size());
    for (const auto& lead : leads) {
        advice.push_back(std::visit(UndoAdviser(context), lead));
    }
    return advice;
}

}  // namespace

AdvisedError with_undo_advice(const UndoAdviceContext& context, const UndoSubject& subject,
                              const Error& error) {
    const auto leads = leads_without_event(lead_scope(context), subject);
    const auto* former = leads.empty() ? nullptr : std::get_if<FormerDataLead>(&leads.front());
    if (former != nullptr && former->has_same_name) {
        // No list, setting or other lead helps then.
        return {Error(error, error.what(), "Nothing was restored."),
                {UndoAdviser(context)(*former)}};
    }
    auto advice = context.replaced_brokers();
    advice.append_range(advice_for_leads(leads, context));
    return {error, advice};
}

void advise_on_empty_list(const UndoAdviceContext& context, Output& output) {
    const auto leads = leads_for_empty_list(lead_scope(context));
    for (const auto& advice : advice_for_leads(leads, context)) {
        print_advice(advice, output);
    }
}

void advise_on_later_loss(const UndoAdviceContext& context, const RemovalEvent& chosen,
                          Output& output) try {
    const auto leads = leads_after_event(lead_scope(context), chosen);
    for (const auto& advice : advice_for_leads(leads, context)) {
        print_advice(advice, output);
    }
} catch (const Error& error) {
    // A backup that was deleted meanwhile must not fail an undo that is done.
    if (!is_about_backup(error)) {
        throw;
    }
}

}  // namespace hot_backup
