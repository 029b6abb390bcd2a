// The commands `setup` and `run-now`.
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/confirmation.hpp"
#include "sidecar/cli/maintenance/check_report.hpp"
#include "sidecar/cli/output/printable.hpp"
#include "sidecar/cli/setup/setup_report.hpp"
#include "sidecar/rabbitmq/file_rules.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/encryption/secret_input.hpp"
#include "sidecar/setup/setup_plan.hpp"

#include <filesystem>

namespace hot_backup {
namespace {

struct RoundArguments {
    NodeArguments node;
    bool node_given = false;
};

struct SetupArguments : RoundArguments {
    SetupWishes wishes;
    bool generates_key = false;
    std::string notify_url_file;
    bool prints_configuration = false;
    bool dry_run = false;
    bool yes = false;
    bool is_job = false;  // the plugin runs it, and ends a program that stays silent
    std::string user = "rabbitmq-hot-backup setup";  // for the broker's log
};

void bind_round(CLI::App& command, RoundArguments& arguments) {
    add_inspected_node(command, arguments.node, arguments.node_given);
    add_json(command, "Print JSON, one object per line.");
}

void bind_setup_storage(CLI::App& command, StorageWishes& wishes) {
    add_value(command, "--endpoint", "URL", wishes.endpoint, "Endpoint of the object storage.");
    add_value(command, "--region", "NAME", wishes.region, "Region of the S3 bucket.");
    add_value(command, "--account", "NAME", wishes.account, "Azure storage account.");
    add_value(command, "--ca-file", "FILE", wishes.ca_file,
              "Certificate of the endpoint's private CA.");
    add_value(command, "--credentials-file", "FILE", wishes.credentials_file,
              "An AWS credentials file, an Azure key or SAS, or a Google key.");
    command
        .add_flag("--credentials-from-env", wishes.credentials_from_environment,
                  "Take the credentials from the provider's variables, such as AWS_ACCESS_KEY_ID.")
        ->excludes("--credentials-file");
}

void bind_setup_secrets(CLI::App& command, SetupArguments& arguments) {
    auto& wishes = arguments.wishes;
    add_value(command, "--key-file", "FILE", wishes.key_file,
              "Encrypt backups and copies with this key.");
    command
        .add_flag("--generate-key", arguments.generates_key,
                  "Create the key file if it does not exist.")
        ->needs("--key-file");
    add_value(
        command, "--notify-url", "URL", wishes.notify_url,
        "URL to call after each scheduled backup. Other users can see it in the process list.");
    add_value(command, "--notify-url-file", "FILE", arguments.notify_url_file,
              "A file with that URL, which keeps it secret.")
        ->excludes("--notify-url");
}

void bind_setup(CLI::App& command, SetupArguments& arguments) {
    auto& wishes = arguments.wishes;
    add_value(command, "--copy-to", "DIR", wishes.copy_to,
              "Where backups are copied to: a directory on another machine's storage, or an object "
              "storage URL.");
    bind_setup_storage(command, wishes.storage);
    bind_setup_secrets(command, arguments);
    add_value(command, "--backup-to", "DIR", wishes.repository,
              "Make this the repository of every node. Existing backups stay where they are.");
    add_value(command, "--message-log", "PATTERN", wishes.message_log,
              "Also log every message of the queues that match this regular expression, so that "
              "consumed messages can be replayed.");
    command.add_flag(
        "--continuous", wishes.continuous,
        "Back up and copy every 10 seconds instead of every hour, and thin out older backups.");
    command.add_flag("--no-undo-log", wishes.no_undo_log,
                     "Do not turn on the undo log, which makes `undo` exact.");
    command.add_flag("--transient", wishes.transient,
                     "Also back up the transient messages of durable classic queues.");
    command.add_flag("--replace", wishes.replaces,
                     "Let the other options replace existing values, such as a wrong destination.");
    add_value(command, "--unset", "NAME", wishes.unset,
              "Remove a setting that setup has stored on the nodes, such as notify.url.");
    command.add_flag("--print-config", arguments.prints_configuration,
                     "Print only the settings, as lines for rabbitmq.conf, and change nothing.");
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

// Returns the summary's `round`.
OrderedJson run_reported_round(NodeControl& node, const NodeControl::Waiting& waiting,
                               Output& output) {
    output.line("running a scheduled round on " + printable(node.name()) + " ...");
    output.finish();
    const auto round = node.run_round(waiting);
    return {{"id", round.id}, {"backup", round.backup}};
}

ExitCode end_with_verdict(NodeControl& node, OrderedJson summary, Output& output) {
    const auto report = node.protection();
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

// The key is saved only after the plan is accepted, so a refusal leaves no file.
std::optional<Secret> key_to_generate(const SetupArguments& arguments) {
    const auto& file = arguments.wishes.key_file;
    if (file.empty() || is_standard_input(file) || posix_file_system().status(file)) {
        return std::nullopt;
    }
    if (!arguments.generates_key) {
        throw Error(ErrorCode::usage, "the key file " + file + " does not exist",
                    "Check its path, or add --generate-key to create it.");
    }
    if (!own_access(std::filesystem::absolute(file).parent_path()).writable) {
        throw Error(ErrorCode::usage, "cannot create the key file " + file,
                    "Choose an existing directory that this user can write to.");
    }
    return Secret::random();
}

SetupWishes wishes_with_secrets(const SetupArguments& arguments,
                                const std::optional<Secret>& new_key) {
    auto wishes = arguments.wishes;
    if (!wishes.key_file.empty()) {
        wishes.key_text = key_file_text(new_key ? *new_key : read_key_file(wishes.key_file));
    }
    if (!arguments.notify_url_file.empty()) {
        wishes.notify_url = read_option_file("--notify-url-file", arguments.notify_url_file);
    }
    return wishes;
}

void seek_retention_consent(const SetupArguments& arguments, SetupPlan& plan, Output& output) {
    if (plan.effects.empty() || arguments.yes) {
        return;
    }
    const bool can_ask = !arguments.prints_configuration && is_interactive(output);
    if (can_ask && confirm("Apply retention to these existing backups?", throw_if_interrupted)) {
        return;
    }
    plan.withhold_retention();
    output.warning(
        "retention was not set where backups exist. To agree to it, repeat the command with --yes");
}

ExitCode print_setup_configuration(const SetupPlan& plan, Output& output) {
    const auto lines = plan.configuration_lines();
    for (const auto& line : lines) {
        output.line(printable(line));
    }
    output.summary({{"configuration", lines}, {"warnings", output.warnings()}});
    return exit_done;
}

// Names the operator's own files where there are any, and otherwise those of the node.
RecoveryInstructions recovery_after(const SetupPlan& plan, NodeControl& node) {
    auto members = node.members();
    std::ranges::stable_partition(
        members, [&](const MemberSettings& member) { return member.node == node.name(); });
    for (auto& member : members) {
        member = plan.applied_to(member);
    }
    for (const auto& [name, file] : plan.sources) {
        std::error_code error;
        const bool is_descriptor = is_standard_input(file) || file.starts_with("/dev/fd/");
        if (!is_descriptor && std::filesystem::is_regular_file(file, error)) {
            members.front().chosen[name] = std::filesystem::absolute(file).string();
        }
    }
    return recovery_instructions(members, node.store_variables(), node.identity());
}

// Afterwards the nodes may lack the endpoint or the credentials of their old destination.
void leave_move_notes(const SetupPlan& plan, NodeControl& node) {
    const auto endpoint = std::ranges::find_if(plan.wanted.values, [&](const auto& setting) {
        return setting.first.ends_with(".endpoint") && plan.local.replaced.contains(setting.first);
    });
    const auto server = endpoint != plan.wanted.values.end() ? " at " + endpoint->second : "";
    for (const auto& member : node.members()) {
        const auto location = recovery_location(member);
        const auto destination = recovery_location(plan.applied_to(member)) + server;
        if (plan.abandoned.contains(location) || !server.empty()) {
            node.leave_move_note(member.node, location, destination);
        }
    }
}

void apply_setup(const SetupPlan& plan, NodeControl& node, const std::string& user) try {
    leave_move_notes(plan, node);
    node.store_local(plan.value("copy_to"));
    if (!plan.changes.empty()) {
        node.change_settings(plan.changes, user);
    }
} catch (const Error& error) {
    if (plan.local.changed.empty()) {
        throw;
    }
    throw Error(error, error.what(),
                "Some nodes may have the new settings already. Remove the cause, and repeat "
                "the command with the same files.");
}

void prove_setup(const SetupArguments& arguments, NodeControl& node, OrderedJson summary,
                 Output& output) {
    const char* phase = "backup and copy";
    const auto waiting = [&] {
        if (arguments.is_job) {
            output.report_status(phase, 0, 0);
        }
    };
    summary["round"] = run_reported_round(node, waiting, output);
    if (const auto backup = node.protection().at("last_backup"); backup.is_object()) {
        output.line("running a restore drill ...");
        output.finish();
        phase = "restore drill";
        node.run_drill(backup.at("id"), arguments.user, waiting);
    }
    end_with_verdict(node, std::move(summary), output);
}

ExitCode setup_command(const SetupArguments& arguments, Output& output) {
    const auto new_key = key_to_generate(arguments);
    const auto wishes = wishes_with_secrets(arguments, new_key);
    NodeControl node(node_access(arguments.node.credentials, arguments.node.name));
    auto plan =
        plan_setup(node, wishes, [&](const std::string& text) { output.warning(printable(text)); });
    if (arguments.prints_configuration) {
        seek_retention_consent(arguments, plan, output);
        return print_setup_configuration(plan, output);
    }
    // A dry run is the review of the plan.
    const auto form = output.is_brief() && !arguments.dry_run ? SetupForm::brief : SetupForm::full;
    auto summary = report_setup_plan(plan, wishes, size_of_node_data(node), form, output);
    if (!arguments.dry_run) {
        seek_retention_consent(arguments, plan, output);
    }
    summary["set"] = plan.changes;
    summary["dry_run"] = arguments.dry_run;
    summary["warnings"] = output.warnings();
    summary["configuration"] = plan.configuration_lines();
    if (arguments.dry_run) {
        if (plan.local.changed.empty()) {
            const auto recovery = recovery_after(plan, node);
            summary["recovery"] = recovery_json(recovery);
            print_recovery_instructions(recovery, plan, form, output);
        }
        output.line("dry run: nothing was changed");
        output.summary(std::move(summary));
        return exit_done;
    }
    if (new_key) {
        make_key_file(wishes.key_file, *new_key);
        output.line("key " + key_name(*new_key) + " written to " + printable(wishes.key_file));
    }
    apply_setup(plan, node, arguments.user);
    auto recovery = recovery_after(plan, node);
    try {
        recovery.replaces_earlier = !node.review_recovery().empty();
        node.renew_recovery();
        summary["recovery"] = recovery_json(recovery);
        prove_setup(arguments, node, std::move(summary), output);
    } catch (const Error&) {
        // The schedule already uses the key.
        print_recovery_instructions(recovery, plan, form, output);
        throw;
    }
    print_recovery_instructions(recovery, plan, form, output);
    return exit_done;
}

}  // namespace

void define_setup(Commands& commands) {
    commands.add<SetupArguments>({
        .name = "setup",
        .description = "Protect a broker: set up backups, copies and drills, and test them.",
        .examples =
            "  sudo rabbitmq-hot-backup setup --copy-to /mnt/offsite --dry-run\n"
            "  sudo rabbitmq-hot-backup setup --copy-to /mnt/offsite --continuous --transient\n"
            "  sudo rabbitmq-hot-backup setup --print-config\n",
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
