#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/maintenance/peer_repositories.hpp"
#include "sidecar/cli/node_audit.hpp"
#include "sidecar/cli/output/annotations_output.hpp"
#include "sidecar/cli/peer_options.hpp"
#include "sidecar/repository/open.hpp"

namespace hot_backup {
namespace {

struct ProtectArguments {
    RepositoryArguments repository;
    PeerArguments peers;
    BackupsToChange backup;
    std::string reason;
};

struct UnprotectArguments {
    RepositoryArguments repository;
    PeerArguments peers;
    BackupsToChange backup;
};

void bind_protect(CLI::App& command, ProtectArguments& arguments) {
    add_repository(command, arguments.repository);
    add_backups_to_change(command, arguments.backup);
    add_value(command, "--reason", "TEXT", arguments.reason,
              "The reason to record with the protection.")
        ->check(text_problem);
    add_this_node(command, arguments.peers);
}

void bind_unprotect(CLI::App& command, UnprotectArguments& arguments) {
    add_repository(command, arguments.repository);
    add_backups_to_change(command, arguments.backup);
    add_this_node(command, arguments.peers);
}

// All of them before anything is done: a typing error in the last one changes nothing.
std::vector<std::string> resolve_all(const Repository& repository, const BackupsToChange& wanted,
                                     BackupPurpose purpose, Output& output) {
    std::vector<std::string> ids;
    for (const auto& text : wanted.ids) {
        ids.push_back(resolve_whole(
            repository, choose_backup_to_change(repository, text, wanted, purpose, output)));
    }
    return ids;
}

ExitCode protect_command(const ProtectArguments& arguments, Output& output) {
    const auto repository = open_repository(arguments.repository.path);
    prepare_as_peer(repository, arguments.peers, arguments.backup.ids);
    PeerRepositories peers(repository, arguments.peers, output);
    NodeAudit audit(repository.directory(), arguments.peers.node, output);
    for (const auto& id :
         resolve_all(repository, arguments.backup, BackupPurpose::annotate, output)) {
        const auto when = now();
        protect(repository, id, {when, arguments.reason});
        audit.add("protect", {{"backup", id}, {"reason", arguments.reason}});
        log_or_warn(repository, id, {when, "protected", arguments.reason}, output);
        output.line("protected " + id);
        PeerCommand command{{"protect", id}};
        if (!arguments.reason.empty()) {
            command.arguments.push_back("--reason=" + arguments.reason);
        }
        OrderedJson summary{{"backup", id}, {"protected", true}, {"reason", arguments.reason}};
        peers.annotate(id, command, summary);
        output.summary(std::move(summary));
    }
    peers.throw_if_failed("protected here, but not on all nodes");
    return exit_done;
}

ExitCode unprotect_command(const UnprotectArguments& arguments, Output& output) {
    const auto repository = open_repository(arguments.repository.path);
    prepare_as_peer(repository, arguments.peers, arguments.backup.ids);
    PeerRepositories peers(repository, arguments.peers, output);
    NodeAudit audit(repository.directory(), arguments.peers.node, output);
    for (const auto& id :
         resolve_all(repository, arguments.backup, BackupPurpose::remove, output)) {
        const bool was_protected = unprotect(repository, id);
        if (was_protected) {
            audit.add("unprotect", {{"backup", id}});
            log_or_warn(repository, id, {now(), "unprotected", ""}, output);
        }
        output.line((was_protected ? "no longer protected: " : "was not protected: ") + id);
        OrderedJson summary{{"backup", id}, {"protected", false}, {"was_protected", was_protected}};
        peers.annotate(id, {{"unprotect", id}}, summary);
        output.summary(std::move(summary));
    }
    peers.warn_if_failed("unprotected here, but not on all nodes");
    return exit_done;
}

}  // namespace

void define_protect(Commands& commands) {
    commands.add<ProtectArguments>({
        .name = "protect",
        .description = "Protect backups from delete and prune.",
        .examples = "  sudo rabbitmq-hot-backup protect latest --reason \"before the upgrade\"\n",
        .bind = bind_protect,
        .validate = validate_backup_change,
        .traits = peer_traits,
        .run = protect_command,
    });
    commands.add<UnprotectArguments>({
        .name = "unprotect",
        .description = "Remove the protection of backups.",
        .examples = "  sudo rabbitmq-hot-backup unprotect 20261122T073241.512Z\n",
        .bind = bind_unprotect,
        .validate = validate_backup_change,
        .traits = peer_traits,
        .run = unprotect_command,
    });
}

}  // namespace hot_backup
