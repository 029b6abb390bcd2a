// The commands `setup` and `run-now`.
#include "sidecar/base/environment.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/confirmation.hpp"
#include "sidecar/cli/given_keys.hpp"
#include "sidecar/cli/maintenance/check_report.hpp"
#include "sidecar/cli/output/printable.hpp"
#include "sidecar/cli/setup/apply_setup.hpp"
#include "sidecar/cli/setup/setup_report.hpp"
#include "sidecar/rabbitmq/file_rules.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/encryption/key_text.hpp"
#include "sidecar/repository/encryption/secret_input.hpp"
#include "sidecar/setup/setup_encryption.hpp"
#include "sidecar/setup/setup_plan.hpp"
#include "sidecar/setup/setup_recovery_file.hpp"

#include <algorithm>
#include <filesystem>

namespace hot_backup {
namespace {

struct RoundArguments {
    NodeArguments node;
    bool node_given = false;
    // The plugin runs it, and ends a program that stays silent. `run-now` then adds a drill.
    bool is_job = false;
    std::string user = "rabbitmq-hot-backup setup";  // for the broker's log
};

struct SetupArguments : RoundArguments {
    SetupWishes wishes;
    bool generates_key = false;
    std::string plugin_key;  // the text of an HTTP request, which arrives on standard input
    std::string notify_url_file;
    bool prints_configuration = false;
    bool dry_run = false;
    bool yes = false;
};

void bind_round(CLI::App& command, RoundArguments& arguments) {
    command.add_option("--user", arguments.user)->group("");
    command.add_flag("--as-job", arguments.is_job)->group("");
    add_inspected_node(command, arguments.node, arguments.node_given);
    add_json(command, "Print JSON, one object per line.");
}

// Adds --NAME and --no-NAME.
void add_choice(CLI::App& command, const std::string& name, std::optional<bool>& choice,
                const std::string& yes, const std::string& no) {
    auto* positive = command.add_flag_callback(
        "--" + name, [&choice] { choice = true; }, yes);
    command
        .add_flag_callback(
            "--no-" + name, [&choice] { choice = false; }, no)
        ->excludes(positive);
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
    add_value(command, "--recovery-file", "FILE", wishes.recovery_file,
              "Write the one file that `recover` needs: destination, credentials and key. It "
              "generates a key if there is none.");
    add_value(command, "--key-file", "FILE", wishes.key_file,
              "Encrypt backups and copies with this key; only the copies if the repository is "
              "unencrypted.");
    command
        .add_flag("--generate-key", arguments.generates_key,
                  "Create the key file if it does not exist.")
        ->needs("--key-file");
    command.add_option("--key-from-plugin", arguments.plugin_key)->group("");
    command
        .add_flag("--unencrypted", wishes.unencrypted,
                  "Allow backups without a key in a bucket, or on a share that ignores file modes.")
        ->excludes("--key-file");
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
    add_choice(command, "continuous", wishes.continuous,
               "Back up and copy every 10 seconds. The default, unless a schedule exists.",
               "Back up and copy every hour instead of every 10 seconds.");
    add_choice(command, "transient", wishes.transient,
               "Back up the transient messages of durable classic queues. The default.",
               "Omit transient messages from the backups.");
    command.add_flag("--no-undo-log", wishes.no_undo_log,
                     "Do not turn on the undo log, which makes `undo` exact.");
    command.add_flag("--replace", wishes.replaces,
                     "Let the other options replace existing values, such as a wrong destination.");
    add_value(command, "--unset", "NAME", wishes.unset,
              "Remove a setting that setup has stored on the nodes, such as notify.url.");
    command
        .add_flag("--print-config", arguments.prints_configuration,
                  "Print only the settings, as lines for rabbitmq.conf, and change nothing.")
        ->excludes("--recovery-file");
    command.add_flag("--dry-run", arguments.dry_run, "Show what would be set, and change nothing.");
    command.add_flag("-y,--yes", arguments.yes,
                     "Agree that retention applies to existing backups.");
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

ExitCode end_with_verdict(NodeControl& node, OrderedJson summary, Output& output) {
    const auto report = node.protection();
    print_protection(report, output);
    summary["protection"] = report;
    output.summary(std::move(summary));
    throw_if_unprotected(report);
    return exit_done;
}

ExitCode round_command(const RoundArguments& arguments, Output& output) {
    NodeControl node(node_access(arguments.node.credentials, arguments.node.name));
    OrderedJson summary;
    const auto silently = [] {};
    summary["round"] = arguments.is_job ? prove_setup(node, arguments.user, true, output)
                                        : run_reported_round(node, silently, output);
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

Secret key_from_plugin(const SetupArguments& arguments) try {
    if (arguments.wishes.unencrypted) {
        throw Error(ErrorCode::usage, "a key contradicts the choice of no encryption",
                    "Omit one of them.");
    }
    return key_from_text(arguments.plugin_key);
} catch (const BadKeyText& bad) {
    throw Error(ErrorCode::usage, std::string("invalid key file: ") + bad.what(),
                "Use the file that you have downloaded, or one from `rabbitmq-hot-backup key "
                "generate`.");
}

// The plan protects the keys of the settings. A node may also have one in its environment, which
// this program inherits from it.
void refuse_second_key_from_plugin(const SetupPlan& plan) {
    GivenKeys inherited;
    take_key_from_environment(inherited);
    const bool has_key = names_key(inherited) || environment_value(copy_key_variable);
    if (has_key && std::ranges::any_of(plan.local.changed, is_key_setting)) {
        throw Error(ErrorCode::usage, "the broker already has a key, or requires one",
                    "Omit the key, or run `rabbitmq-hot-backup setup` on a node. Nothing was "
                    "changed.");
    }
}

SetupWishes wishes_with_secrets(const SetupArguments& arguments,
                                const std::optional<Secret>& new_key) {
    auto wishes = arguments.wishes;
    if (!wishes.key_file.empty()) {
        wishes.key_text = key_file_text(new_key ? *new_key : read_key_file(wishes.key_file));
    }
    if (!arguments.plugin_key.empty()) {
        wishes.key_text = key_file_text(key_from_plugin(arguments));
    }
    if (!arguments.notify_url_file.empty()) {
        wishes.notify_url = read_option_file("--notify-url-file", arguments.notify_url_file);
    }
    return wishes;
}

// The key of the file that it replaces comes first: a failed run has left that file.
void offer_key_for_recovery_file(const std::optional<RecoveryFile>& replaced, NodeControl& node,
                                 SetupWishes& wishes) {
    const bool has_choice = wishes.unencrypted || !wishes.key_text.empty();
    if (wishes.recovery_file.empty() || has_choice) {
        return;
    }
    const auto members = node.members();
    const bool has_key = !recovery_key_file(members.front()).empty();
    if (replaced && replaced->key && !has_key) {
        wishes.key_text = key_file_text(key_from_text(*replaced->key));
    } else if (existing_key_setting(members).empty()) {
        wishes.key_text = key_file_text(Secret::random());
    }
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
    auto members = members_after(plan, node);
    for (const auto& [name, file] : plan.sources) {
        std::error_code error;
        const bool is_descriptor = is_standard_input(file) || file.starts_with("/dev/fd/");
        if (is_key_setting(name) && file.empty()) {
            members.front().chosen[name] = "hot-backup.key";  // as the browser has saved it
        } else if (!is_descriptor && std::filesystem::is_regular_file(file, error)) {
            members.front().chosen[name] = std::filesystem::absolute(file).string();
        }
    }
    return recovery_instructions(members, node.store_variables(), node.identity().id);
}

// The files of the command do not exist yet, except a key that the page has sent. The page adds
// that key to the recovery file itself, so that no answer has a secret.
void preview_recovery(const SetupArguments& arguments, const SetupPlan& plan, NodeControl& node,
                      OrderedJson& summary, Output& output) {
    const auto is_at_hand = [&](const std::string& name) {
        return !arguments.plugin_key.empty() && is_key_setting(name);
    };
    if (!arguments.wishes.recovery_file.empty()) {
        output.line("would write the recovery file " + printable(arguments.wishes.recovery_file));
    } else if (std::ranges::all_of(plan.local.changed, is_at_hand)) {
        const auto recovery = recovery_after(plan, node);
        summary["recovery"] = recovery_json(recovery);
        if (!plan.local.changed.empty()) {
            summary["recovery"]["file"] =
                to_text(describe_recovery(node, plan, false), node.name());
        }
        print_recovery_instructions(recovery, plan, SetupForm::full, output);
    }
}

// Before the nodes get the key, so that no backup is encrypted with a key that nobody has.
RecoveryInstructions save_recovery_file(const SetupWishes& wishes, const SetupPlan& plan,
                                        const std::optional<RecoveryFile>& replaced,
                                        NodeControl& node, Output& output) {
    const auto file = describe_recovery(node, plan, true);
    write_recovery_file(wishes.recovery_file, file, replaced, node.name());
    const auto path = std::filesystem::absolute(wishes.recovery_file).string();
    output.line("recovery file written to " + printable(path));
    auto recovery = recovery_instructions(file, path, plan.members);
    recovery.is_new_file = true;
    return recovery;
}

ExitCode setup_command(const SetupArguments& arguments, Output& output) {
    const auto new_key = key_to_generate(arguments);
    auto wishes = wishes_with_secrets(arguments, new_key);
    NodeControl node(node_access(arguments.node.credentials, arguments.node.name));
    const bool has_file = !wishes.recovery_file.empty();
    const auto replaced_file =
        has_file ? read_replaced_recovery_file(wishes.recovery_file, node.identity())
                 : std::nullopt;
    offer_key_for_recovery_file(replaced_file, node, wishes);
    auto plan =
        plan_setup(node, wishes, [&](const std::string& text) { output.warning(printable(text)); });
    if (!arguments.plugin_key.empty()) {
        refuse_second_key_from_plugin(plan);
    }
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
        preview_recovery(arguments, plan, node, summary, output);
        output.line("dry run: nothing was changed");
        output.summary(std::move(summary));
        return exit_done;
    }
    if (new_key) {
        make_key_file(wishes.key_file, *new_key);
        output.line("key " + key_name(*new_key) + " written to " + printable(wishes.key_file));
    }
    auto recovery = has_file ? save_recovery_file(wishes, plan, replaced_file, node, output)
                             : RecoveryInstructions();
    apply_setup(plan, node, arguments.user);
    if (!has_file) {
        recovery = recovery_after(plan, node);
    }
    try {
        recovery.replaces_earlier = !node.review_recovery().empty();
        node.renew_recovery();
        summary["recovery"] = recovery_json(recovery);
        summary["round"] = prove_setup(node, arguments.user, arguments.is_job, output);
        end_with_verdict(node, std::move(summary), output);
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
        .examples = "  sudo rabbitmq-hot-backup setup --copy-to /mnt/offsite --dry-run\n"
                    "  sudo rabbitmq-hot-backup setup --copy-to /mnt/offsite\n"
                    "  sudo rabbitmq-hot-backup setup --recovery-file broker.recovery\n"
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
