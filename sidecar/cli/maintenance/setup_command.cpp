// The commands `setup` and `run-now`.
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/plural.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/confirmation.hpp"
#include "sidecar/cli/maintenance/check_report.hpp"
#include "sidecar/cli/output/printable.hpp"
#include "sidecar/diagnostics/setup_estimate.hpp"
#include "sidecar/diagnostics/setup_plan.hpp"
#include "sidecar/rabbitmq/file_rules.hpp"

#include <filesystem>

namespace hot_backup {
namespace {

struct RoundArguments {
    NodeArguments node;
    bool node_given = false;
};

struct SetupArguments : RoundArguments {
    SetupWishes wishes;
    bool dry_run = false;
    bool yes = false;
    bool is_job = false;  // the plugin runs it, and ends a program that stays silent
    std::string user = "rabbitmq-hot-backup setup";  // for the broker's log
};

void bind_round(CLI::App& command, RoundArguments& arguments) {
    add_inspected_node(command, arguments.node, arguments.node_given);
    add_json(command, "Print JSON, one object per line.");
}

void bind_setup(CLI::App& command, SetupArguments& arguments) {
    auto& wishes = arguments.wishes;
    add_value(command, "--copy-to", "DIR", wishes.copy_to,
              "Where backups are copied to: a directory on another machine's storage, or an object "
              "storage URL.");
    add_value(command, "--message-log", "PATTERN", wishes.message_log,
              "Also log every message of the queues that match this regular expression, so that "
              "consumed messages can be replayed.");
    command.add_flag("--no-undo-log", wishes.no_undo_log,
                     "Do not turn on the undo log, which makes `undo` exact.");
    command.add_flag("--transient", wishes.transient,
                     "Also back up the transient messages of durable classic queues.");
    command.add_flag("--dry-run", arguments.dry_run, "Show what would be set, and change nothing.");
    command.add_flag("-y,--yes", arguments.yes,
                     "Agree that retention applies to existing backups.");
    command.add_option("--user", arguments.user)->group("");
    command.add_flag("--as-job", arguments.is_job)->group("");
    bind_round(command, arguments);
}

NodeDataSize size_of_node_data(NodeControl& node) {
    std::map<Path, std::uint64_t> files;  // the directories may be nested
    const auto limits = node.limits().value_or(NodeLimits());
    for (const auto& directory : limits.directories) {
        std::error_code error;
        for (std::filesystem::recursive_directory_iterator entry(directory, error), last;
             entry != last; entry.increment(error)) {
            if (is_in_spool(entry->path().native())) {
                entry.disable_recursion_pending();
            }
            const auto size = entry->file_size(error);
            files[entry->path()] = error ? 0 : size;
        }
    }
    NodeDataSize data;
    data.log_limit = limits.log ? limits.log->rollover_size : 0;
    for (const auto& [path, size] : files) {
        const bool is_log =
            limits.log && path.extension() == ".wal" && path.parent_path() == limits.log->directory;
        data.total += size;
        data.log += is_log ? size : 0;
    }
    return data;
}

std::vector<std::string> setup_notes(const SetupPlan& plan, const NodeDataSize& data) {
    const auto has = [&](const char* name) {
        return plan.changes.contains(name) || plan.kept.contains(name);
    };
    std::vector<std::string> notes{describe_disk_use(plan, data), plan.undo_note};
    if (!has("retention.keep_within")) {
        notes.emplace_back(
            "The existing retention may delete the backup that an undo needs. To keep it, run "
            "`rabbitmqctl set_hot_backup retention.keep_within 1d`.");
    }
    if (has("message_log.queues")) {
        notes.emplace_back(
            "The message log adds the size of every logged message; twice that for a quorum "
            "queue.");
    } else if (!plan.is_before_3_13) {
        notes.emplace_back(
            "Backups do not keep a message that arrives and is consumed between two of them. The "
            "message log (--message-log PATTERN) keeps those too.");
    }
    if (plan.is_before_3_13) {
        notes.emplace_back(
            "Transient messages cannot be backed up before RabbitMQ 3.13. Publish them as "
            "persistent.");
    } else if (!has("transient_messages")) {
        notes.emplace_back(
            "Transient messages are not backed up unless you include them (--transient).");
    }
    return notes;
}

OrderedJson report_setup_plan(const SetupPlan& plan, const NodeDataSize& data, Output& output) {
    for (const auto& [label, values] :
         {std::pair{"keep  ", &plan.kept}, {"set   ", &plan.changes}}) {
        for (const auto& [name, value] : *values) {
            output.line(label + name + " = " + printable(value));
        }
    }
    const auto notes = setup_notes(plan, data);
    for (const auto& note : notes) {
        output.paragraph(note);
    }
    auto effects = OrderedJson::array();
    for (const auto& effect : plan.effects) {
        output.paragraph(
            printable("In " + effect.location + " of " + effect.node) + ", retention deletes " +
            plural(effect.removed.size(), "existing backup", "existing backups") + " now, and " +
            std::to_string(effect.kept) + " more when they expire, unless they are protected.");
        for (const auto& id : effect.removed) {
            output.line("  " + printable(id));
        }
        effects.push_back({{"node", effect.node},
                           {"location", effect.location},
                           {"removed", effect.removed},
                           {"kept", effect.kept}});
    }
    return {{"set", plan.changes},
            {"kept", plan.kept},
            {"data_bytes", data.total},
            {"notes", notes},
            {"retention", effects}};
}

void print_configuration_lines(const SetupPlan& plan, Output& output) {
    output.paragraph(
        "A broker that loses its data also loses its runtime settings. To keep these, add to "
        "rabbitmq.conf:");
    for (const auto* values : {&plan.kept, &plan.changes}) {
        for (const auto& [name, value] : *values) {
            output.line("  hot_backup." + name + " = " + printable(value));
        }
    }
}

// Returns the summary's `round`.
OrderedJson run_reported_round(NodeControl& node, const NodeControl::Waiting& waiting,
                               Output& output) {
    output.line("running a scheduled round on " + printable(node.name()) + " ...");
    output.finish();
    const auto round = node.run_round(waiting);
    if (round.id.empty()) {
        return nullptr;
    }
    return {{"id", round.id}, {"backup", round.backup}};
}

ExitCode end_with_verdict(NodeControl& node, OrderedJson summary, Output& output) {
    const auto report = node.verdict();
    print_protection(report, output);
    summary["protection"] = report;
    output.summary(std::move(summary));
    if (report.at("verdict") == "unprotected") {
        const auto& problem = report.at("problems").at(0);
        throw Error(ErrorCode::failed, "not protected: " + problem.at("message").get<std::string>(),
                    problem.at("hint").get<std::string>());
    }
    return exit_done;
}

ExitCode round_command(const RoundArguments& arguments, Output& output) {
    NodeControl node(node_access(arguments.node.credentials, arguments.node.name));
    OrderedJson summary;
    summary["round"] = run_reported_round(
        node, [] {}, output);
    return end_with_verdict(node, std::move(summary), output);
}

ExitCode setup_command(const SetupArguments& arguments, Output& output) {
    NodeControl node(node_access(arguments.node.credentials, arguments.node.name));
    auto plan = plan_setup(node, arguments.wishes);
    auto summary = report_setup_plan(plan, size_of_node_data(node), output);
    summary["dry_run"] = arguments.dry_run;
    if (arguments.dry_run) {
        output.line("dry run: nothing was changed");
        output.summary(std::move(summary));
        return exit_done;
    }
    if (!plan.effects.empty() && !arguments.yes &&
        !(is_interactive(output) &&
          confirm("Apply retention to these existing backups?", throw_if_interrupted))) {
        plan.withhold_retention();
        summary["set"] = plan.changes;
        output.warning(
            "retention was not set where backups exist. To agree to it, repeat the command with "
            "--yes");
    }
    summary["warnings"] = output.warnings();
    if (!plan.changes.empty()) {
        node.change_settings(plan.changes, arguments.user);
    }
    print_configuration_lines(plan, output);
    const char* phase = "backup and copy";
    const auto waiting = [&] {
        if (arguments.is_job) {
            output.report_status(phase, 0, 0);
        }
    };
    summary["round"] = run_reported_round(node, waiting, output);
    if (const auto backup = node.verdict().at("last_backup"); backup.is_object()) {
        output.line("running a restore drill ...");
        output.finish();
        phase = "restore drill";
        node.run_drill(backup.at("id"), arguments.user, waiting);
    }
    return end_with_verdict(node, std::move(summary), output);
}

}  // namespace

void define_setup(Commands& commands) {
    commands.add<SetupArguments>({
        .name = "setup",
        .description = "Protect a broker: set up backups, copies and drills, and test them.",
        .examples = "  sudo rabbitmq-hot-backup setup --copy-to /mnt/offsite --dry-run\n"
                    "  sudo rabbitmq-hot-backup setup --copy-to /mnt/offsite --transient\n",
        .bind = bind_setup,
        .traits = [](const auto&) -> CommandTraits {
            return {.prints_data = true, .setup = RepositorySetup::none};
        },
        .run = setup_command,
    });
}

void define_run_now(Commands& commands) {
    commands.add<RoundArguments>({
        .name = "run-now",
        .description = "Run a scheduled round now: backup, verification, copy and retention.",
        .examples = "  sudo rabbitmq-hot-backup run-now\n",
        .bind = bind_round,
        .traits = [](const auto&) -> CommandTraits { return {.setup = RepositorySetup::none}; },
        .run = round_command,
    });
}

}  // namespace hot_backup
