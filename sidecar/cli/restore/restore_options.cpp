#include "sidecar/base/shell_word.hpp"
#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/recovery_file_option.hpp"
#include "sidecar/cli/restore/restore_command.hpp"
#include "sidecar/restore/lost_node.hpp"

namespace hot_backup {
namespace {

void add_restore_period(CLI::App& restore, PeriodArguments& period) {
    auto* since = add_period_limit(
        restore, "--since", period.since, period.typed,
        "Instead of an ID: restore each message found in any backup since this "
        "time, once. For a stream or a logged queue: the messages that entered it since then.");
    add_period_limit(restore, "--until", period.until, period.typed,
                     "End of the period. Default: now.")
        ->needs(since);
    auto* consumed = add_consumed(restore, period)->needs(since);
    consumed->description(
        "Include what the logs have, such as the consumed messages of quorum queues. This is the "
        "default. Gaps are reported, with exit status 1.");
    restore
        .add_flag_callback(
            "--no-consumed", [&period] { period.typed += " --no-consumed"; },
            "Leave out what only Raft logs and the undo log have.")
        ->needs(since)
        ->excludes(consumed);
    period.skips_retries = true;
    add_replay_options(restore, period);
    auto* as_of = add_as_of(restore, period);
    for (const auto* other : {"--target-dir", "--at", "--tag", "--message", "--boot",
                              "--definitions-only", "--delayed-only", "--overdue"}) {
        since->excludes(restore.get_option(other));
        as_of->excludes(restore.get_option(other));
    }
}

// What comes besides the queues and what they need, and as what.
void add_scope(CLI::App& restore, TransferRequest& scope, CLI::Option* into) {
    add_value(restore, "--to-vhost", "VHOST", scope.to_vhost,
              "Restore the queues of one vhost into this vhost, which is created if needed.")
        ->needs(into);
    restore
        .add_option_function<std::string>(
            "--queue-type", [&scope](const std::string&) { scope.definitions.quorum = true; },
            "Create missing classic queues as quorum queues.")
        ->check(CLI::IsMember({"quorum"}))
        ->type_name("quorum")
        ->needs(into);
    restore.add_flag("--users", scope.definitions.users, "Also restore missing users.")
        ->needs(into);
    restore
        .add_flag("--permissions", scope.definitions.permissions,
                  "Also restore user permissions in the queues' vhosts.")
        ->needs(into);
    restore
        .add_flag("--parameters", scope.definitions.parameters,
                  "Also restore runtime parameters: shovels, federation, operator policies. They "
                  "take effect immediately.")
        ->needs(into);
    auto* everything =
        restore.add_flag("--everything", scope.definitions.everything,
                         "Restore all queues, exchanges, policies, users, permissions, "
                         "parameters and retained MQTT messages. --vhost limits that.");
    everything->needs(into);
    for (const auto* selection : {"--queue", "--as", "--to-vhost"}) {
        everything->excludes(restore.get_option(selection));
    }
}

void add_choice(CLI::App& restore, MessageChoice& choice, CLI::Option* into) {
    auto* numbers = add_value(
        restore, "--message", "N,M",
        [&choice](const std::string& text) { choice.numbers = parse_numbers(text).value(); },
        "Restore only these messages of a single queue, such as 3,7,10-20. `messages` prints the "
        "numbers.");
    numbers->check(numbers_problem)->excludes("--all");
    auto options = add_message_filter(restore, choice);
    options.push_back(numbers);
    add_match_by(restore, choice)->needs(into);
    for (auto* option : options) {
        option->needs(into);
        for (const auto* other :
             {"--everything", "--definitions-only", "--delayed", "--delayed-only"}) {
            option->excludes(restore.get_option(other));
        }
    }
}

// Options that limit or accept a restore's effects on the live broker.
void add_safeguards(CLI::App& restore, RestoreArguments& arguments) {
    auto& request = arguments.request;
    auto& definitions = request.scope.definitions;
    add_exclusion(restore, request.scope.exclusion);
    restore.add_flag("--allow-eviction", request.allow_eviction,
                     "Restore even if a queue's limits would then drop live messages.");
    restore
        .add_flag(
            "--restore-access", request.restore_access,
            "With --everything: also restore the users and permissions that a broker in use lacks.")
        ->needs("--everything");
    restore.add_flag("--default-exchange", request.default_exchange,
                     "Over AMQP: publish through the default exchange, which needs no permission "
                     "for a temporary one, but replaces the routing keys.");
    add_allow_minority(restore, request.allow_minority)->needs("--into")->excludes("--boot");
    restore
        .add_flag("--keep-dead-lettering", definitions.keep_dead_lettering,
                  "With --as: keep the dead lettering, TTL and length limits. The copy may then "
                  "lose messages and feed other queues.")
        ->needs("--as");
    restore.add_flag_function(
        "--hold-links,!--no-hold-links",
        [&arguments](std::int64_t count) { arguments.hold_links = count > 0; },
        "Do not start shovels and federation upstreams. Default: on another broker, on a clone and "
        "with --to-vhost, hold those that reach outside the restored vhosts, and exit with status "
        "1. --no-hold-links starts all.");
    restore
        .add_flag("--messages-only", definitions.messages_only,
                  "Restore messages into existing queues, and declare nothing.")
        ->excludes("--definitions-only", "--everything", "--users", "--permissions",
                   "--parameters");
    for (const auto* name : {"--exclude-queue", "--exclude-vhost", "--allow-eviction",
                             "--default-exchange", "--messages-only"}) {
        restore.get_option(name)->needs("--into");
    }
}

void add_rerouting(CLI::App& restore, std::optional<Rerouting>& rerouting) {
    auto* exchange = add_value(
        restore, "--via-exchange", "[NAME]",
        [&rerouting](const std::string& name) {
            rerouting = Rerouting{.exchange = name.empty() ? std::nullopt : std::optional(name)};
        },
        "Republish one queue's messages through this exchange. Without a name: through the one "
        "that each was published to.");
    exchange->expected(0, 1);
    auto* origin = restore.add_flag_callback(
        "--to-origin", [&rerouting] { rerouting = Rerouting{.to_origin = true}; },
        "Return the messages of a dead letter or error queue to the queues that they failed in.");
    origin->excludes(exchange);
    for (auto* option : {exchange, origin}) {
        option->needs("--into")->excludes("--as", "--all", "--everything", "--definitions-only",
                                          "--delayed", "--delayed-only", "--boot", "--users",
                                          "--permissions", "--parameters", "--queue-type",
                                          "--exclude-queue", "--exclude-vhost");
    }
}

void add_delays(CLI::App& restore, RestoreArguments& arguments) {
    restore
        .add_flag_function(
            "--keep-deadlines,!--no-keep-deadlines",
            [&arguments](std::int64_t count) { arguments.request.keep_deadlines = count > 0; },
            "Messages expire at their original times. This is the default, except with --as. With "
            "--no-keep-deadlines each TTL starts again, even if it has run out.")
        ->needs("--into")
        ->excludes("--via-exchange", "--to-origin");
    restore
        .add_flag("--overdue", arguments.overdue,
                  "After a node restore: deliver only the expired messages that their dead letter "
                  "targets lack. Also reschedules Celery's and NServiceBus's delays.")
        ->needs("--into")
        ->excludes("--via-exchange", "--to-origin", "--keep-deadlines", "--as", "--to-vhost",
                   "--everything", "--definitions-only", "--delayed", "--delayed-only", "--boot",
                   "--users", "--permissions", "--parameters", "--queue-type", "--if-empty",
                   "--journal", "--allow-minority", "--match-by");
}

void add_restore_into(CLI::App& restore, RestoreArguments& arguments) {
    auto& request = arguments.request;
    auto& scope = request.scope;
    auto* into = add_value(
        restore, "-n,--into,--node", "NODE|URL", arguments.target.into,
        "Restore queues and messages into this running broker. Either a node with the plugin, or "
        "any broker as amqp[s]://USER@HOST:PORT/VHOST. Default with --queue, --vhost, --all or "
        "--everything: the local node.");
    into->excludes("--target-dir")->excludes("--force");
    into->excludes("--salvage")->excludes("--owner")->excludes("--part");
    into->excludes("--beside-cluster", "--assume-down", "--require-down", "--single-directory",
                   "--crash-recovery");
    const auto with_into = [&](CLI::Option* option) { option->needs(into); };
    // The parser calls this before it checks which options need others.
    const auto default_to_local = [&arguments, &restore, into] {
        if (into->count() == 0 && restore.count("--target-dir") == 0) {
            arguments.target.into = default_node();
            into->add_result(arguments.target.into);
        }
    };
    const auto select = [default_to_local](std::vector<std::string>& selected) {
        return [default_to_local, &selected](const std::vector<std::string>& names) {
            selected = names;
            default_to_local();
        };
    };
    with_into(restore
                  .add_option_function<std::vector<std::string>>(
                      "--queue", select(scope.selection.queues),
                      "Queue to restore, or a shell pattern. The vhost defaults to --vhost, then "
                      "to the default vhost. May be repeated.")
                  ->type_name("[VHOST/]NAME")
                  ->expected(1)
                  ->take_all());
    with_into(restore
                  .add_option_function<std::vector<std::string>>(
                      "--vhost", select(scope.selection.vhosts),
                      "Restore this whole vhost. With --queue NAME: the vhost of that queue. "
                      "May be repeated.")
                  ->type_name("VHOST")
                  ->expected(1)
                  ->take_all());
    with_into(restore.add_flag("--all", scope.selection.all, "Restore all queues."));
    with_into(add_value(restore, "--as", "NAME", scope.as,
                        "Restore a single queue under this name, without bindings.")
                  ->check(queue_name_problem));
    add_scope(restore, scope, into);
    for (const auto* flag : {"--all", "--everything"}) {
        restore.get_option(flag)->each(
            [default_to_local](const std::string&) { default_to_local(); });
    }
    with_into(add_value(restore, "--with", "DIR", arguments.repository.with,
                        "Additional repositories that hold parts of a cluster backup."));
    with_into(restore.add_flag("--delayed", scope.delayed,
                               "Also restore messages waiting in delayed message exchanges. "
                               "Implied by --all, --vhost and --everything."));
    with_into(restore.add_flag("--delayed-only", scope.delayed_only,
                               "Restore only the delayed messages of the queues' exchanges, not "
                               "the messages in the queues."));
    with_into(restore.add_flag_callback(
        "--if-empty", [&request] { request.non_empty = NonEmptyPolicy::refuse; },
        "Fail if a target queue already contains messages."));
    with_into(restore.add_flag("--definitions-only", request.definitions_only,
                               "Declare missing definitions, but restore no messages."));
    with_into(add_value(restore, "--journal", "FILE", request.journal,
                        "Progress file that lets the same command resume an interrupted "
                        "restore. Default: a file in the --scratch directory."));
    with_into(restore
                  .add_flag_callback(
                      "--missing", [&request] { request.non_empty = NonEmptyPolicy::only_missing; },
                      "Restore all messages that are not in the live queue, even if an earlier "
                      "restore has delivered them, and compare by content if necessary.")
                  ->excludes("--if-empty", "--definitions-only", "--delayed", "--delayed-only"));
    with_into(restore
                  .add_flag_callback(
                      "--append", [&request] { request.non_empty = NonEmptyPolicy::append; },
                      "Restore all messages, even those that the queue has or has had.")
                  ->excludes("--if-empty", "--missing"));
    // Hidden: the HTTP API resolves `latest` itself, and passes the ID.
    restore.add_flag("--was-latest")->group("");
    add_choice(restore, request.messages, into);
    add_rate_limit(
        restore, [&request](std::uint64_t rate) { request.rate_limit = rate; },
        "With --into: maximum message bytes per second, such as 50MB. 0 is unlimited.");
    restore
        .add_flag("--boot", request.boot,
                  "Read messages through a sandbox instead of from the queue files.")
        ->needs("--into");
    add_safeguards(restore, arguments);
    add_rerouting(restore, request.rerouting);
    add_delays(restore, arguments);
    add_connection(restore, arguments.target.credentials);
    add_amqp_options(restore);
    add_sandbox(restore, arguments.sandbox);
}

std::optional<std::string> quote_reusable_options(const CLI::App& restore) {
    // An eviction that was accepted for one backup is not accepted for another.
    static const std::set<std::string> replaced{
        "ID",        "--at",      "--tag",        "--queue",         "--vhost",
        "--all",     "--missing", "--append",     "--if-empty",      "--journal",
        "--dry-run", "--json",    "--was-latest", "--allow-eviction"};
    // Numbers belong to one backup, the command may contain the password, and an exchange also
    // feeds queues that lost nothing.
    static const std::set<std::string> obstacles{"--message", "--password-command",
                                                 "--via-exchange"};
    const auto conflicts = restore.get_option("--missing")->get_excludes();
    std::string words;
    std::set<const CLI::Option*> seen;
    for (auto* option : restore.parse_order()) {
        const auto name = option->get_name();
        if (replaced.contains(name) || !seen.insert(option).second) {
            continue;
        }
        if (obstacles.contains(name) || conflicts.contains(option)) {
            return std::nullopt;
        }
        const bool is_flag = option->get_expected_min() == 0;
        for (const auto& value : option->results()) {
            words += ' ' + name;
            if (!is_flag || value != "true") {
                words += (is_flag ? '=' : ' ') + shell_word(value);
            }
        }
    }
    return words;
}

std::string backup_selector(const CLI::App& restore, const BackupArguments& backup) {
    if (!backup.is_latest() && restore.count("--was-latest") == 0) {
        return {};
    }
    return (backup.moment ? "--at " + restore.get_option("--at")->as<std::string>() : "latest") +
           (backup.source.empty() ? "" : " --source " + backup.source) +
           (backup.tags.empty() ? "" : " --tag " + joined(backup.tags, ","));
}

void bind_restore(CLI::App& command, RestoreArguments& arguments) {
    add_repository(command, arguments.repository);
    add_backup(command, arguments.backup);
    add_value(command, "--source", "NODE", arguments.backup.source,
              "Restore a backup of this node, cluster, identity or timeline. Default: the "
              "target's own.");
    add_value(command, "--target-dir", "DIR", arguments.target_dir,
              "Restore a node into this data directory, such as "
              "/var/lib/rabbitmq/mnesia/rabbit@HOST. A cluster backup gets one subdirectory "
              "per node.");
    add_value(
        command, "--part", "NODE", arguments.part,
        "Restore only this node of a cluster backup. --target-dir is then its data directory.");
    command.add_flag("--force", arguments.force,
                     "Move existing data in --target-dir aside. Nothing is deleted.");
    command.add_flag("--dry-run", arguments.dry_run,
                     "Show what would be restored, and change nothing.");
    command.add_flag("--salvage", arguments.salvage,
                     "With --target-dir: skip corrupt files, and list them.");
    add_value(command, "--owner", "USER[:GROUP]", arguments.owner,
              "Owner of the restored files. Default for root: the owner of the replaced "
              "directory, or of its parent.");
    command.add_flag("--single-directory", arguments.single_directory,
                     "Restore everything into --target-dir, even if the node kept quorum queues or "
                     "streams on separate disks.");
    command.add_flag("--crash-recovery", arguments.crash_recovery,
                     "With --target-dir: leave the recovery of classic queues to RabbitMQ, which "
                     "then starts more slowly.");
    add_value(command, "--assume-down", "NODE", arguments.assumed_down,
              "Restore even if the state of this cluster node cannot be determined, for "
              "example because its machine is lost. Can be repeated.")
        ->allow_extra_args(false);
    command.add_flag("--beside-cluster", arguments.beside_cluster,
                     "Restore even if other nodes of the cluster are running. A restored node "
                     "that joins them brings back old messages and loses new ones.");
    command
        .add_flag("--require-down,!--no-require-down", arguments.require_down,
                  "Fail if another node of the cluster is unreachable, and so may be running. This "
                  "is the default; --no-require-down only warns.")
        ->excludes("--beside-cluster");
    auto* as_node = command.add_option("--as-node", arguments.as_node,
                                       "Rename a single-node broker, such as to rabbit@NEW. Runs "
                                       "a test restore under that name first.");
    add_restore_into(command, arguments);
    add_restore_period(command, arguments.period);
    as_node->type_name("NODE")->excludes("--into", "--salvage", "--part", "--beside-cluster",
                                         "--assume-down");
    command
        .add_flag("--if-lost", arguments.if_lost,
                  "For an entrypoint or init container: restore only a single node that has lost "
                  "its data. Exit status 0 means that the node may start.")
        ->needs("--target-dir")
        ->excludes("--force", "--salvage", "--as-node", "--beside-cluster", "--assume-down");
}

void validate_restore(const CLI::App& command, RestoreArguments& arguments) {
    check_backup_choice(arguments.backup);
    check_period(arguments.period);
    check_filter_options(arguments.request.messages);
    arguments.period.consumed |=
        command.count("--since") > 0 && command.count("--no-consumed") == 0;
    if (arguments.period.since && !arguments.backup.is_latest()) {
        throw Error(ErrorCode::usage,
                    std::string(arguments.period.as_of ? "--as-of" : "--since") +
                        " cannot be combined with a backup ID",
                    "Omit the ID: the period selects the backups.");
    }
    if (arguments.overdue && !arguments.request.messages.is_all()) {
        throw Error(ErrorCode::usage, "--overdue cannot be combined with --message or a filter",
                    "Omit them: it selects the messages itself.");
    }
    arguments.request.selector = backup_selector(command, arguments.backup);
    auto& scope = arguments.request.scope;
    if (const auto word = given_value(command, "ID");
        arguments.target_dir.empty() && word != "latest" &&
        word.find_first_not_of("0123456789TZ.") != std::string::npos &&
        arguments.target.into.empty()) {
        throw Error(ErrorCode::usage, '"' + word + "\" is not a backup ID",
                    "After a purge or deletion, run `rabbitmq-hot-backup undo " + shell_word(word) +
                        "`. For the queue as of the last backup, run `rabbitmq-hot-backup restore "
                        "latest --queue " +
                        shell_word(word) + "`.");
    }
    if (arguments.target_dir.empty() && arguments.target.into.empty()) {
        throw Error(
            ErrorCode::usage, "restore needs --target-dir or --into",
            "--target-dir restores a node's data directory; --into restores queues into a running "
            "node: see rabbitmq-hot-backup restore --help.");
    }
    if (!arguments.target.into.empty() && scope.selection.queues.empty() &&
        scope.selection.vhosts.empty() && !scope.selection.all && !scope.definitions.everything) {
        throw Error(ErrorCode::usage, "restore --into needs a selection of queues",
                    "Select them with --queue VHOST/NAME, --vhost VHOST, --all or --everything.");
    }
    read_amqp_options(command, arguments.target, "--to-vhost", scope.to_vhost);
    if (!arguments.target.amqp) {
        arguments.reusable_options = quote_reusable_options(command);
    }
}

// --if-lost chooses by the node's name, and must work before the repository exists.
void choose_broker_of_file(RestoreArguments& arguments, Output&) {
    auto& backup = arguments.backup;
    if (backup.is_latest() && backup.source.empty() && !arguments.if_lost) {
        backup.source = broker_of_recovery_file(
            arguments.repository, backup.moment ? backup.moment : arguments.period.until);
    }
}

}  // namespace

void define_restore(Commands& commands) {
    commands.add<RestoreArguments>({
        .name = "restore",
        .description = "Restore queues into a running broker, or a node's data directory.",
        .examples = "  sudo rabbitmq-hot-backup restore latest --queue orders\n"
                    "  sudo rabbitmq-hot-backup restore --since 14:05 --queue orders\n"
                    "  sudo rabbitmq-hot-backup restore latest --everything -r /mnt/offsite\n"
                    "  rabbitmq-hot-backup restore latest --queue orders --into amqps://USER@HOST\n"
                    "  sudo rabbitmq-hot-backup restore latest --target-dir "
                    "/var/lib/rabbitmq/mnesia/rabbit@HOST\n",
        .bind = bind_restore,
        .validate = validate_restore,
        .traits = [](const auto& arguments) -> CommandTraits {
            const bool needs_repository =
                !arguments.if_lost || !has_node_data(arguments.target_dir);
            const auto use = arguments.dry_run ? ScratchUse::after_rereading : ScratchUse::at_once;
            return {.prints_data = arguments.dry_run,
                    .setup = needs_repository ? RepositorySetup::locate : RepositorySetup::none,
                    .node = arguments.target.node(),
                    .password_in_url = arguments.target.password_in_url,
                    .scratch = {use, arguments.sandbox.scratch}};
        },
        .prepare = choose_broker_of_file,
        .run =
            [](const auto& arguments, Output& output) {
                return arguments.target.into.empty() ? restore_command(arguments, output)
                                                     : restore_into_command(arguments, output);
            },
    });
}

}  // namespace hot_backup
