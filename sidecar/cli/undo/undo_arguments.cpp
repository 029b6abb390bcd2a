#include "sidecar/cli/undo/undo_arguments.hpp"

#include "sidecar/base/checksum.hpp"
#include "sidecar/base/environment.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/suggested_command.hpp"

#include <unistd.h>

namespace hot_backup {
namespace {

std::string undo_option(const std::string& name, const std::optional<std::string>& value) {
    return value ? ' ' + name + (value->starts_with('-') ? '=' : ' ') + shell_word(*value) : "";
}

std::string undo_subject_options(const UndoQuery& query) {
    std::string text = query.all ? " --all" : "";
    for (const auto& queue : query.queues) {
        const bool is_positional = !queue.starts_with('-') && !queue.starts_with('[');
        text += (is_positional ? " " : " --queue=") + shell_word(queue);
    }
    for (const auto& id : query.events) {
        text += undo_option("--event", id);
    }
    return text + undo_option("--exchange", query.exchange) + undo_option("--vhost", query.vhost) +
           undo_option("--user", query.user);
}

std::string undo_query_options(const UndoQuery& query) {
    return undo_subject_options(query) + (query.since ? " --since " + to_text(*query.since) : "") +
           (query.until ? " --until " + to_text(*query.until) : "") +
           (query.restore_access ? " --restore-access" : "");
}

// A command may consist of several calls of rabbitmqctl.
std::string with_ctl_options(std::string command, const std::string& options) {
    constexpr std::string_view separator = " && ";
    constexpr std::string_view call = " && rabbitmqctl";
    command.insert(0, separator);
    for (auto at = command.find(call); at != std::string::npos; at = command.find(call, at + 1)) {
        command.insert(at + call.size(), options);
    }
    return command.substr(separator.size());
}

void bind_undo_query(CLI::App& command, UndoArguments& arguments) {
    auto& query = arguments.query;
    // With extra arguments, CLI11 would read a name in brackets as a list. So this option takes
    // the first name, and the next one takes the others.
    auto* queue = add_value(command, "FIRST_QUEUE,--queue", "[VHOST/]NAME", query.queues,
                            "The queue that lost messages, or a pattern such as 'celery*'. Can be "
                            "repeated. If nothing is selected: list the recent events.")
                      ->allow_extra_args(false);
    add_value(command, "QUEUE", "[VHOST/]NAME", arguments.more_queues, "The same as --queue.");
    auto* exchange = add_value(command, "--exchange", "[VHOST/]NAME", query.exchange,
                               "The exchange that was deleted.")
                         ->excludes(queue);
    auto* vhost = add_value(
        command, "--vhost", "VHOST", query.vhost,
        "The vhost of the queues, the exchange or --all. Alone: the vhost that was deleted.");
    auto* event = add_value(command, "--event", "ID", query.events,
                            "Undo this event from the list. Can be repeated.")
                      ->allow_extra_args(false);
    auto* user = add_value(command, "--user", "NAME", query.user,
                           "The user that was deleted or changed, or has lost permissions.")
                     ->excludes(queue, exchange, vhost, event);
    auto* since = add_time(
        command, "--since", query.since,
        "Look for events from this time on. Default for the list and for patterns: the last day.");
    auto* all =
        command.add_flag("--all", query.all, "Undo all events of a period, except guesses.")
            ->needs(since)
            ->excludes(queue, exchange, event, user);
    add_time(command, "--until", query.until, "Leave out later events.")->needs(all);
    command.add_flag(
        "--restore-access", query.restore_access,
        "With --all or a deleted vhost: also restore users, passwords and permissions.");
}

}  // namespace

std::string UndoArguments::digest() const {
    const auto typed = undo_subject_options(query) + '\n' + typed_period + source;
    return checksum(typed).hex().substr(0, 12);
}

std::string UndoArguments::source_options() const {
    return repository_options(repository) + (source.empty() ? "" : undo_option("--source", source));
}

std::string UndoArguments::copy_options() const {
    return undo_option("--as", request.scope.as) +
           (request.scope.definitions.keep_dead_lettering ? " --keep-dead-lettering" : "");
}

std::string UndoArguments::command_line(const std::vector<UndoStep>& steps) const {
    const auto node = target.node().name;
    const auto& access = target.credentials;
    const auto node_options = (node == default_node() ? "" : undo_option("--node", node)) +
                              (access.long_names ? " --longnames" : "");
    const bool needs_no_backup = no_backup && repository.given && source.empty();
    const auto shared = copy_options() +
                        (request.scope.definitions.hold_links ? " --hold-links" : "") +
                        (needs_no_backup ? " --no-backup" : "") + node_options +
                        undo_option("--cookie-file", access.cookie_file) +
                        undo_option("--tls", access.tls_file) + source_options();
    std::vector<std::string> commands;
    commands.reserve(steps.size());
    for (const auto& [kind, text] : steps) {
        const auto own =
            kind == UndoStep::Kind::repeat ? undo_query_options(query) + (yes ? " --yes" : "") : "";
        commands.push_back(kind == UndoStep::Kind::shell
                               ? with_ctl_options(text, node_options)
                               : "rabbitmq-hot-backup undo" + own + text + shared);
    }
    // A `sudo` that the user puts before the line would apply to its first command only.
    const bool is_typed_with_sudo = environment_value("SUDO_USER") && ::isatty(STDOUT_FILENO) == 1;
    if (is_typed_with_sudo && !commands.empty()) {
        return "sudo " + joined(commands, " && sudo ");
    }
    return joined(commands, " && ");
}

void bind_undo(CLI::App& command, UndoArguments& arguments) {
    auto& request = arguments.request;
    bind_undo_query(command, arguments);
    command.add_flag("--dry-run", request.dry_run,
                     "Show what would be restored, and change nothing in the broker.");
    command.add_flag("-y,--yes", arguments.yes,
                     "Restore a guess, which may repeat processed messages, and ask no question.");
    add_value(command, "--as", "NAME", request.scope.as,
              "Restore the messages into a queue of this name, without bindings.")
        ->check(queue_name_problem)
        ->needs("--queue");
    command
        .add_flag("--keep-dead-lettering", request.scope.definitions.keep_dead_lettering,
                  "With --as: keep the dead lettering, TTL and length limits.")
        ->needs("--as");
    command.add_flag(
        "--again", arguments.query.again,
        "Repeat an undo that was already done. Messages that the queue still has are skipped.");
    command.add_flag("--no-backup", arguments.no_backup,
                     "Create no backup, and so find no event after the last one.");
    command.add_flag("--allow-eviction", request.allow_eviction,
                     "Restore even if a queue's limits would then drop live messages.");
    command.add_flag("--hold-links", request.scope.definitions.hold_links,
                     "Do not declare a vhost's shovels and federation upstreams, which start "
                     "consuming after the restore.");
    add_rate_limit(
        command, [&request](std::uint64_t rate) { request.rate_limit = rate; },
        "Maximum message bytes per second, such as 50MB. 0 is unlimited.");
    add_value(command, "-n,--node,--into", "NODE", arguments.target.into,
              "A node of the broker. Default: the local node.");
    add_connection(command, arguments.target.credentials);
    add_repository(command, arguments.repository);
    add_value(command, "--source", "NODE", arguments.source,
              "Find the events in the backups of this lost node, cluster or identity, as after a "
              "recovery. Creates no backup.");
    add_value(command, "--with", "DIR", arguments.repository.with,
              "Another repository that holds parts of a cluster's backups. Can be repeated.")
        ->allow_extra_args(false);
    add_journal_directory(command, arguments.sandbox.scratch);
}

void validate_undo(const CLI::App& command, UndoArguments& arguments) {
    auto& query = arguments.query;
    query.queues.append_range(std::exchange(arguments.more_queues, {}));
    std::erase(query.events, "");
    arguments.no_backup = arguments.no_backup || !arguments.source.empty();
    arguments.typed_period =
        given_value(command, "--since") + '\n' + given_value(command, "--until");
    const auto& as = arguments.request.scope.as;
    if (std::ranges::contains(query.queues, "") || query.exchange == "" || query.vhost == "" ||
        query.user == "" || as == "") {
        throw Error(ErrorCode::usage, "the name of a queue, exchange, vhost or user is empty",
                    "Give a name, or omit it to list the recent events.");
    }
    if (query.is_empty() && (query.again || query.restore_access)) {
        throw Error(ErrorCode::usage, "--again and --restore-access need something to undo",
                    "Name a queue, or use --event ID or --all --since TIME.");
    }
    if (query.queues.size() > 1 && (!query.events.empty() || as)) {
        throw Error(ErrorCode::usage, "--event and --as cannot be combined with several queues",
                    "Name a single queue. --event needs no name.");
    }
    if (query.until && query.until < query.since) {
        throw Error(ErrorCode::usage, "--until is earlier than --since", "Swap the two times.");
    }
    if (arguments.target.into.contains("://")) {
        throw Error(ErrorCode::usage, "undo needs a node with the plugin, not a URL",
                    "Name the node with --node rabbit@HOST, or use `restore --into URL`.");
    }
}

}  // namespace hot_backup
