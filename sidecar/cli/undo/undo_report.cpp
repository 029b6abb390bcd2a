#include "sidecar/cli/undo/undo_report.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/cli/output/result_output.hpp"
#include "sidecar/cli/undo/event_output.hpp"
#include "sidecar/cli/undo/undo_sentences.hpp"
#include "sidecar/undo/plan/definition_commands.hpp"

namespace hot_backup {
namespace {

std::string event_size(const RemovalEvent& event) {
    return !event.messages ? ""
                           : (event.is_proven() ? ", " : ", about ") +
                                 plural(*event.messages, "message", "messages");
}

}  // namespace

std::vector<OrderedJson> UndoReport::events() const {
    std::vector<OrderedJson> lines;
    const auto add = [&](const auto& event, const std::string& size) {
        lines.push_back(
            event_json(event, printable("event " + event.id() + ": " + describe(event) + size)));
    };
    for (const auto& chosen : selection_.removals) {
        add(chosen.event, event_size(chosen.event));
        lines.back()["guess"] = chosen.is_guess;
    }
    for (const auto& event : selection_.definitions) {
        add(event, "");
    }
    return lines;
}

void UndoReport::begin() {
    output_.treat_lines_as_details(true);
    for (const auto& event : events()) {
        output_.line(event.at("line").get<std::string>());
        output_.message(event);
    }
}

void UndoReport::print(const UndoResult& result, bool is_plan) {
    output_.treat_lines_as_details(false);
    for (const auto& sentence : undo_sentences(selection_, result, is_plan)) {
        output_.paragraph(printable(sentence));
    }
    if (!output_.is_verbose() && !output_.json()) {
        print_findings(result, is_plan);
    }
    for (const auto& chosen : selection_.removals) {
        warn_of_event(chosen);
    }
    for (const auto& [queue, receipt] : result.earlier) {
        if (selection_.is_single) {
            output_.warning(printable(describe(queue)) + " gets nothing: this was undone at " +
                            moment_text(receipt.time) + ", with " +
                            plural(receipt.messages.value_or(0), "message", "messages") +
                            ". --again repeats it");
        }
    }
    print_additions();
    print_not_undone(result.not_undone);
}

// Those of the job's lines that must not be hidden.
void UndoReport::print_findings(const UndoResult& result, bool is_plan) {
    using enum DefinitionFinding::State;
    if (is_plan) {
        for (const auto& event : events()) {
            output_.line(event.at("line").get<std::string>());
        }
    }
    const auto& difference = result.restore.plan.difference;
    for (const auto& finding : difference.findings) {
        if (finding.state != same && (is_plan || finding.state != missing)) {
            output_.line(finding_line(finding, true));
        }
    }
    for (const auto& definition : difference.missing) {
        const auto& finding = difference.findings[definition.finding];
        const bool is_adapted = !finding.detail.empty() && !definition.overwrites;
        if (!is_plan && finding.state == missing && is_adapted) {
            output_.line("declared: " + describe_finding(finding));
        }
    }
    for (const auto& finding : result.restore.differences) {
        if (finding.state != extra) {
            output_.line(finding_line(finding, false));
        }
    }
    for (const auto& queue : result.restore.queues) {
        if (!queue.is_complete()) {
            output_.line(result_line(queue));
        }
    }
}

void UndoReport::warn_of_event(const ChosenEvent& chosen) {
    const auto& event = chosen.event;
    if (event.is_consumed) {
        output_.warning("the broker's counters show that consumers took these messages");
    } else if (event.is_by_restart) {
        output_.warning("consumers may have taken some of these messages before the restart");
    } else if (event.kind == RemovalEvent::Kind::drop) {
        output_.warning(event.object == RemovalEvent::Object::queue
                            ? "nothing proves a purge: consumers may have taken these messages"
                            : "nothing proves a deletion: it has only lost its bindings or queues "
                              "between two backups");
    }
    if (event.object == RemovalEvent::Object::exchange) {
        output_.warning(
            "bindings that were added after " + moment_text(event.from) +
            ", and messages that were published while the exchange was missing, are in no backup");
    } else if (event.object == RemovalEvent::Object::vhost) {
        output_.warning("definitions that were added after " + moment_text(event.from) +
                        " are in no backup, except for queues that the undo log has recorded");
    }
    auto others = chosen.passed_over;
    if (!chosen.earlier.empty()) {
        others.push_back(chosen.earlier.front());
    }
    for (const auto& other : others) {
        output_.warning(printable("this leaves " + describe(other) + event_size(other) +
                                  ". To undo that too, add --event " + other.id()));
        print_command(command_of({{UndoStep::Kind::undo, event_arguments(other)}}));
    }
}

OrderedJson UndoReport::command_of(const std::vector<UndoStep>& steps) const {
    const auto command = arguments_.command_line(steps);
    return command.empty() || printable(command) != command ? OrderedJson() : OrderedJson(command);
}

void UndoReport::print_command(const OrderedJson& command) {
    if (!command.is_null()) {
        output_.command(command.get<std::string>());
    }
}

// A command follows the last of the items that it undoes.
void UndoReport::print_not_undone(const std::vector<NotUndone>& all) {
    for (std::size_t n = 0; n < all.size(); ++n) {
        const auto& item = all[n];
        const auto line = printable("Not undone: " + item.text + '.');
        const auto command = command_of(item.remedy);
        if (item.is_failure) {
            output_.paragraph(line);
        } else {
            output_.warning(printable(item.text));
        }
        if (n + 1 == all.size() || all[n + 1].remedy != item.remedy) {
            print_command(command);
        }
        output_.message({{"message_type", "not_undone"},
                         {"event", item.event.empty() ? OrderedJson() : OrderedJson(item.event)},
                         {"line", item.is_failure ? line : printable(item.text)},
                         {"command", command}});
    }
}

// Applications declare queues and bindings all the time. Policies come first.
void UndoReport::print_additions() {
    constexpr std::size_t most_shown = 10;
    const auto& additions = selection_.additions;
    const bool shows_all = output_.is_verbose() || output_.json();
    const auto shown = shows_all ? additions.size() : std::min(most_shown, additions.size());
    for (std::size_t n = 0; n < shown; ++n) {
        auto line = printable("Added meanwhile, and kept: " + subject_of(additions[n]) + '.');
        if (removal_deletes_messages(additions[n])) {
            line += " Removing it deletes its messages.";
        }
        const auto command = command_of({{UndoStep::Kind::shell, removal_command(additions[n])}});
        output_.paragraph(command.is_null() ? line : line + " To remove it:");
        print_command(command);
        output_.message({{"message_type", "addition"}, {"line", line}, {"command", command}});
    }
    if (shown < additions.size()) {
        output_.line("--verbose shows " +
                     plural(additions.size() - shown, "more addition.", "more additions."));
    }
}

void UndoReport::conclude(UndoResult result, const std::string& node, RestorePrinter& printer) {
    const bool is_plan = arguments_.request.dry_run;
    auto sentences = undo_sentences(selection_, result, is_plan);
    for (auto& sentence : sentences) {
        sentence = printable(sentence);
    }
    if (is_plan && !output_.is_verbose()) {
        output_.line("Nothing was changed.");
    }
    auto& restore = result.restore;
    // The error has the hint of the first failure, so those with a command come first.
    std::ptrdiff_t with_command = 0;
    for (const auto& item : result.not_undone) {
        if (item.is_failure) {
            const auto command = command_of(item.remedy);
            const auto hint = command.is_null() ? "`rabbitmq-hot-backup undo` lists the events."
                              : output_.json()  ? "Run `" + command.get<std::string>() + "`."
                                                : "The command above undoes it.";
            auto& failures = restore.failures;
            const auto place =
                command.is_null() ? failures.end() : failures.begin() + with_command++;
            failures.emplace(place, ErrorCode::failed, "not undone: " + item.text, hint);
        }
    }
    const auto ids = selection_.event_ids();
    output_.treat_lines_as_details(true);
    printer.conclude(
        restore,
        {{"node", node},
         {"event", ids.empty() ? OrderedJson() : OrderedJson(ids.front())},
         {"event_ids", ids},
         {"already_undone", result.earlier.size()},
         {"unacknowledged", result.unacknowledged},
         {"redelivered", result.redelivered},
         {"result", sentences},
         {"line", is_plan ? "Nothing was changed"
                          : "Restored " + plural(restore.messages, "message", "messages") +
                                " and " + plural(restore.declared, "definition", "definitions")}});
}

}  // namespace hot_backup
