#include "sidecar/base/moment.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/confirmation.hpp"
#include "sidecar/cli/maintenance/broker_deletion.hpp"
#include "sidecar/cli/maintenance/other_repositories.hpp"
#include "sidecar/cli/maintenance/peer_repositories.hpp"
#include "sidecar/cli/node_audit.hpp"
#include "sidecar/cli/output/origin_output.hpp"
#include "sidecar/cli/peer_options.hpp"
#include "sidecar/cli/writer_lock.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/lineage/backup_origin.hpp"
#include "sidecar/repository/maintenance/removal.hpp"
#include "sidecar/repository/open.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

struct DeleteArguments {
    RepositoryArguments repository;
    PeerArguments peers;
    BackupsToChange backup;
    std::chrono::seconds retry_lock{0};
    bool force = false;
    bool dry_run = false;
    bool yes = false;
    bool everywhere = false;
};

void bind_delete(CLI::App& command, DeleteArguments& arguments) {
    add_repository(command, arguments.repository);
    add_backups_to_change(command, arguments.backup);
    command.add_flag("--force", arguments.force,
                     "Delete a backup even if a running or unfinished restore has pinned it.");
    command.add_flag("-y,--yes", arguments.yes, "Do not ask for confirmation.");
    add_retry_lock(command, arguments.retry_lock);
    command.add_flag("--dry-run", arguments.dry_run,
                     "Check that the backups can be deleted, without deleting anything.");
    add_all_nodes(command, arguments.peers,
                  "Delete a cluster backup from the repositories of all its nodes. Nothing is "
                  "deleted unless every node can delete it.");
    command
        .add_flag("--everywhere", arguments.everywhere,
                  "Delete the backup from the repositories of all nodes, and from the off-site "
                  "copies. Nothing is deleted unless all of them can delete it.")
        ->excludes("--all-nodes");
}

}  // namespace

namespace {

// Also what is no backup yet, and may never be one: parts in doubt, by the ID of the whole.
std::string resolve_for_deletion(const Repository& repository, const std::string& text,
                                 const BackupsToChange& wanted, Output& output) {
    const bool in_doubt =
        is_backup_id(text) && !repository.has_backup(text) && !repository.parts_here(text).empty();
    return in_doubt
               ? text
               : choose_backup_to_change(repository, text, wanted, BackupPurpose::remove, output);
}

// The parts of a cluster backup that its deletion here leaves where they are.
std::vector<ClusterPart> parts_elsewhere(const Repository& repository, const std::string& id) {
    try {
        auto parts = repository.read_cluster(id).parts;
        std::erase_if(parts, [&](const ClusterPart& part) {
            return part.repository == repository.id() || repository.has_part(part);
        });
        return parts;
    } catch (const Error&) {
        return {};  // it is none, or nobody can tell any more
    }
}

OrderedJson report_remaining(const std::vector<ClusterPart>& parts, Output& output) {
    auto remaining = OrderedJson::array();
    for (const auto& part : parts) {
        output.line("  remains elsewhere: " + printable(part.node) + " in " + printable(part.path) +
                    " on host " + printable(part.host));
        remaining.push_back({{"node", part.node},
                             {"backup", part.backup},
                             {"repository", part.repository},
                             {"path", part.path},
                             {"host", part.host}});
    }
    return remaining;
}

HonoredPins pins_that_block(const DeleteArguments& arguments) {
    return arguments.force ? HonoredPins::none : HonoredPins::of_restores;
}

// All IDs are resolved and checked before the first deletion: a typing error in the last one
// deletes nothing, and neither does a protected one among them.
std::set<std::string> deletable_backups(const Repository& repository,
                                        const DeleteArguments& arguments, Output& output) {
    std::set<std::string> ids;
    for (const auto& text : arguments.backup.ids) {
        // For the node that asks, a backup that is already gone counts as deleted.
        if (arguments.peers.expected_repository.empty() || repository.has_backup(text) ||
            !repository.parts_here(text).empty()) {
            ids.insert(resolve_for_deletion(repository, text, arguments.backup, output));
        }
    }
    const auto pins = honored_pins(repository, pins_that_block(arguments));
    for (const auto& id : ids) {
        throw_if_cluster_part(repository, id);
        if (const auto reason = reason_to_keep(repository, id, pins)) {
            throw Error(*reason);
        }
    }
    return ids;
}

void warn_of_log_gap(const Repository& repository, const std::string& id, OrderedJson& summary,
                     Output& output) {
    BackupOrigin backup;
    try {
        backup = origin_in_manifest(repository, id);
    } catch (const Error&) {
        return;  // an unreadable backup is a gap already
    }
    if (const auto& slice = backup.message_log) {
        output.warning("deleting " + id + " leaves a gap in the message log from " +
                       moment_text(slice->from) + " to " + moment_text(backup.instant));
        summary["message_log_gap"] = {{"from", to_text(slice->from)},
                                      {"to", to_text(backup.instant)}};
    }
}

// Returns the summary.
OrderedJson delete_locally(const Repository& repository, const Lock& lock, const std::string& id,
                           const DeleteArguments& arguments, const std::vector<LivePin>& all_pins,
                           NodeAudit& audit, Output& output) {
    OrderedJson json{{"backup", id}, {"deleted", !arguments.dry_run}, {"bytes_freed", 0}};
    warn_of_log_gap(repository, id, json, output);
    if (arguments.dry_run) {
        output.line("would delete " + id);
        return json;
    }
    const auto removed = delete_backup(repository, lock, id, pins_that_block(arguments));
    audit.add("delete", {{"backup", id}});
    output.line("deleted " + id + ", " + format_bytes(removed.bytes) + " freed");
    if (const auto warning = removed.housekeeping.warning()) {
        output.warning(*warning);
    }
    if (removed.kept > 0) {
        output.warning(std::to_string(removed.kept) +
                       " packs are kept, because an unreadable manifest may refer to them; "
                       "see rabbitmq-hot-backup verify --all");
    }
    json["bytes_freed"] = removed.bytes;
    if (const LivePin* pin = find_pin(all_pins, id)) {
        output.warning("backup " + id + " was " + pin->describe());
        json["overridden_pin"] = {{"holder", pin->holder}, {"until", to_text(pin->expires)}};
    }
    return json;
}

PeerCommand peer_deletion(const std::string& id, const DeleteArguments& arguments,
                          std::chrono::seconds retry_lock, bool dry_run) {
    PeerCommand command{{"delete", id, "--retry-lock=" + std::to_string(retry_lock.count())},
                        retry_lock + std::chrono::minutes(dry_run ? 1 : 10)};
    if (arguments.force) {
        command.arguments.emplace_back("--force");
    }
    if (dry_run) {
        command.arguments.emplace_back("--dry-run");
    }
    return command;
}

struct PeerDeletion {
    PeerParts parts;
    PeerResult result;  // of the dry run, then of the deletion
};

// Returns the parts that --allow-missing has skipped.
std::vector<ClusterPart> report_peer_deletions(const std::vector<PeerDeletion>& deletions,
                                               OrderedJson& summary, Output& output) {
    std::vector<ClusterPart> skipped;
    for (const auto& [parts, result] : deletions) {
        report_peer(parts, result, summary, output);
        if (result.error) {
            skipped.append_range(parts);
        }
    }
    return skipped;
}

// This repository comes last, so that the command can be repeated after a failure. Its lock is not
// held while another node works: a cluster backup needs both locks.
void delete_on_all_nodes(const Repository& repository, const DeleteArguments& arguments,
                         Output& output) {
    NodeAudit audit(repository.directory(), arguments.peers.node, output);
    lock_for_writing(repository, "delete", arguments.retry_lock, output).reset();
    PeerRepositories peers(repository, arguments.peers, output);
    std::map<std::string, std::vector<PeerDeletion>> plan;
    for (const auto& id : deletable_backups(repository, arguments, output)) {
        auto& deletions = plan[id];
        for (const auto& parts : peers.of(id)) {
            deletions.push_back(
                {parts,
                 peers.apply(id, parts, peer_deletion(id, arguments, arguments.retry_lock, true))});
        }
    }
    peers.throw_if_failed("nothing was deleted");

    // A scheduled backup that starts now should not leave the deletion half done.
    const auto retry_lock = std::max(arguments.retry_lock, std::chrono::seconds(60));
    const auto pins = live_pins(repository);
    for (auto& [id, deletions] : plan) {
        for (auto& [parts, result] : deletions) {
            if (!arguments.dry_run && !result.error) {
                result = peers.apply(id, parts, peer_deletion(id, arguments, retry_lock, false));
                peers.throw_if_failed("the deletion is incomplete, and other parts may be gone");
            }
        }
        const auto lock = lock_for_writing(repository, "delete", retry_lock, output);
        const bool of_cluster = repository.has_cluster(id);
        auto json = delete_locally(repository, *lock, id, arguments, pins, audit, output);
        if (of_cluster) {
            const auto skipped = report_peer_deletions(deletions, json, output);
            json["remaining"] = report_remaining(skipped, output);
        }
        output.summary(std::move(json));
    }
    if (!arguments.dry_run) {
        const auto ids = std::views::keys(plan) | std::ranges::to<std::set>();
        report_other_holders(repository, arguments.peers.node, ids, output);
    }
}

std::string describe_for_deletion(const Repository& repository, const std::string& id) {
    try {
        const auto origin = origin_in_manifest(repository, id);
        return printable(describe_origin(origin)) +
               (origin.message_log ? ", with a part of the message log" : "");
    } catch (const Error&) {
        return "backup " + id + ", which is unreadable or incomplete";
    }
}

// Replaces the selection with the confirmed IDs, because `latest` may change during the question.
// It holds no lock, so that a question which nobody answers delays no backup.
DeleteArguments ask_to_delete(const Repository& repository, DeleteArguments arguments,
                              Output& output) {
    const auto ids = deletable_backups(repository, arguments, output);
    std::string question;
    for (const auto& id : ids) {
        question += describe_for_deletion(repository, id) + '\n';
    }
    confirm_deletion(question + "Delete " + plural(ids.size(), "backup", "backups") +
                     (arguments.peers.all_nodes ? " on all nodes?" : "?"));
    arguments.backup = BackupsToChange();
    arguments.backup.ids.assign(ids.begin(), ids.end());
    return arguments;
}

void delete_here(const Repository& repository, const DeleteArguments& arguments, Output& output) {
    NodeAudit audit(repository.directory(), arguments.peers.node, output);
    auto lock = lock_for_writing(repository, "delete", arguments.retry_lock, output);
    const auto ids = deletable_backups(repository, arguments, output);
    const auto pins = live_pins(repository);
    for (const auto& id : ids) {
        const auto elsewhere = parts_elsewhere(repository, id);
        const bool of_cluster = repository.has_cluster(id);
        auto json = delete_locally(repository, *lock, id, arguments, pins, audit, output);
        if (of_cluster) {
            json["remaining"] = report_remaining(elsewhere, output);
        }
        output.summary(std::move(json));
    }
    lock.reset();  // the other repositories may be slow to answer
    report_other_holders(repository, arguments.peers.node, ids, output);
}

// A whole ID need not be in this repository any more.
void delete_everywhere(const Repository& repository, const DeleteArguments& arguments, bool asks,
                       Output& output) {
    std::set<std::string> ids;
    for (const auto& text : arguments.backup.ids) {
        ids.insert(is_backup_id(text)
                       ? text
                       : resolve_for_deletion(repository, text, arguments.backup, output));
    }
    const auto command = [&](const std::string& id, bool dry_run) {
        return peer_deletion(id, arguments, arguments.retry_lock, dry_run);
    };
    const BrokerDeletion deletion(repository, arguments.peers.node, ids, command, output);
    if (arguments.dry_run) {
        deletion.report_plan();
        return;
    }
    if (asks) {
        confirm_deletion(deletion.question());
    }
    deletion.run();
}

ExitCode delete_command(const DeleteArguments& given, Output& output) {
    const auto repository = open_repository(given.repository.path);
    prepare_as_peer(repository, given.peers, given.backup.ids);
    const bool asks = !given.yes && !given.dry_run && is_attended(output);
    if (given.everywhere) {
        delete_everywhere(repository, given, asks, output);
        return exit_done;
    }
    const auto arguments = asks ? ask_to_delete(repository, given, output) : given;
    if (arguments.peers.all_nodes) {
        delete_on_all_nodes(repository, arguments, output);
    } else {
        delete_here(repository, arguments, output);
    }
    return exit_done;
}

}  // namespace

void define_delete(Commands& commands) {
    commands.add<DeleteArguments>({
        .name = "delete",
        .description = "Delete backups. Other backups are never affected.",
        .examples = "  sudo rabbitmq-hot-backup delete 20261122T073241.512Z\n",
        .bind = bind_delete,
        .validate = validate_backup_change,
        .traits = peer_traits,
        .run = delete_command,
    });
}

}  // namespace hot_backup
