#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/maintenance/peer_repositories.hpp"
#include "sidecar/cli/maintenance_arguments.hpp"
#include "sidecar/cli/output/annotations_output.hpp"
#include "sidecar/repository/open.hpp"

namespace hot_backup {
namespace {

// All of them before anything is done: a typing error in the last one changes nothing.
std::vector<std::string> resolve_all(const Repository& repository, const BackupsToChange& wanted,
                                     BackupChange change, Output& output) {
    std::vector<std::string> ids;
    for (const auto& text : wanted.ids) {
        ids.push_back(resolve_whole(
            repository, choose_backup_to_change(repository, text, wanted, change, output)));
    }
    return ids;
}

}  // namespace

ExitCode protect_command(const ProtectArguments& arguments, Output& output) {
    const auto repository = open_repository(arguments.repository.path);
    prepare_as_peer(repository, arguments.peers, arguments.backup.ids);
    PeerRepositories peers(repository, arguments.peers, output);
    for (const auto& id :
         resolve_all(repository, arguments.backup, BackupChange::harmless, output)) {
        const auto when = now();
        protect(repository, id, {when, arguments.reason});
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
    for (const auto& id :
         resolve_all(repository, arguments.backup, BackupChange::destructive, output)) {
        const bool was_protected = unprotect(repository, id);
        if (was_protected) {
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

}  // namespace hot_backup
