#include "sidecar/cli/transfer/live_restore.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/choose_repository.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/cli/sandbox_options.hpp"
#include "sidecar/cli/transfer/earlier_backup.hpp"
#include "sidecar/cli/transfer/log_catch_up.hpp"
#include "sidecar/cli/transfer/needed_parts.hpp"
#include "sidecar/cli/transfer/replaced_broker.hpp"
#include "sidecar/cli/transfer/transfer_ends.hpp"
#include "sidecar/recover/successor_node.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/storage/responsiveness.hpp"
#include "sidecar/transfer/restore/restore_source.hpp"

namespace hot_backup {
namespace {

// Adds the fields that no option sets directly.
RestoreRequest restore_request(const RestoreArguments& arguments) {
    auto request = arguments.request;
    request.dry_run = arguments.dry_run;
    request.scope.definitions.hold_links = arguments.hold_links.value_or(false);
    request.starts_links = arguments.hold_links == false;
    request.moment = arguments.backup.moment;
    request.scratch = scratch_parent(arguments.sandbox);
    if (arguments.period.since) {
        request.period = {arguments.period.typed, arguments.backup.source, *arguments.period.since};
    }
    return request;
}

// Only of the target's own repository: another one is the user's choice.
std::vector<Repository> open_off_site_copy(const RestoreArguments& arguments, Output& output) try {
    if (arguments.target.amqp) {
        return {};
    }
    NodeInquiry node(node_access(arguments.target.credentials, arguments.target.node().name));
    const auto destination = node.settings().value("copy_to");
    if (destination.empty() || !backs_up_into(node, arguments.repository.path)) {
        return {};
    }
    adopt_settings_for_copies(node, destination);
    require_responsive(destination);
    return {open_repository(destination)};
} catch (const Error& error) {
    throw_if_interrupted();
    output.warning("continuing without the off-site copy: " + printable(error.what()));
    return {};
}

RestoreResult restore_with_advice(const RestoreArguments& arguments, const RestoreRequest& request,
                                  const RestoreEnvironment& environment, RestorePrinter& printer) {
    const auto earlier = [&] {
        return EarlierBackupAdvice{environment.repositories, arguments, printer.backup()};
    };
    try {
        auto result = restore_queues(request, environment, printer);
        for (const auto& text : earlier().warnings(printer.empty_queues(), "empty")) {
            printer.warning(text);
        }
        for (const auto& text : earlier().warnings(printer.unreadable_queues(), "unreadable")) {
            printer.warning(text);
        }
        return result;
    } catch (const Error& error) {
        throw printer.backup().empty() ? error : earlier().explain(error);
    }
}

}  // namespace

LiveRestore::LiveRestore(const RestoreArguments& arguments, Output& output)
    : arguments_(arguments),
      output_(output),
      request_(restore_request(arguments)),
      period_(catch_up_for_restore(arguments, request_, output)) {
    environment_.repositories = open_cluster_repositories(
        arguments.repository, {arguments.backup.ids, arguments.target.node()}, output);
    environment_.connect = [this] { return connect_to_target(arguments_.target); };
    environment_.choose_backup = [this] { return backup(); };
    environment_.choose_period = [this] {
        return choose_period(environment_.repositories.front(), period_, arguments_.backup.source,
                             std::bind_front(&LiveRestore::destination, this), output_);
    };
    environment_.boot = [this](const BackupSet& backup, const Poll& poll) {
        return boot_backup(backup, arguments_.sandbox, output_, poll);
    };
    environment_.open_copy = [this] { return open_off_site_copy(arguments_, output_); };
    if (restores_whole_broker(request_) && !arguments.target.amqp) {
        environment_.prepare_target = std::bind_front(&LiveRestore::prepare_target, this);
    }
}

RestoreDestination LiveRestore::destination() const {
    const auto target = environment_.connect();
    return {target->identity().node, true, target->identity().data};
}

const BackupOrigin& LiveRestore::backup() {
    if (chosen_) {
        return *chosen_;
    }
    // --overdue is about the backup that the node was restored from.
    const auto suffice = [this](const BackupSet& backup) {
        const bool suffices =
            arguments_.overdue || has_parts_for_restore(backup, request_, environment_);
        if (!suffices && !insufficient_) {
            insufficient_ = backup;
        }
        return suffices;
    };
    // The source's own backups may have aged out.
    const auto& source = arguments_.backup.source;
    reject_restore_of_predecessor(arguments_, source, environment_, output_);
    auto chosen = choose_backup_to_restore(environment_.repositories.front(), arguments_.backup,
                                           std::bind_front(&LiveRestore::destination, this),
                                           output_, {environment_.repositories, suffice});
    if (chosen.identity != source) {
        reject_restore_of_predecessor(arguments_, chosen.identity, environment_, output_);
    }
    reject_restore_of_replacement(arguments_, chosen, environment_, output_);
    return chosen_.emplace(std::move(chosen));
}

// A plain restore changes nothing that exists, unless the broker is unused.
void LiveRestore::prepare_target(const BackupSet& backup, BackupQueues& files,
                                 TransferTarget& target, DefinitionWishes& wishes) {
    SuccessorNode node(node_access(arguments_.target.credentials, arguments_.target.node().name));
    if (!wishes.replaces_broker && (wishes.is_same_broker || node.has_queues())) {
        return;
    }
    const auto& exclusion = request_.scope.exclusion;
    const auto seeded =
        node.compare_seeds(backup, files.metadata(), target, exclusion, wishes.quorum);
    if (!wishes.replaces_broker && seeded.has_had_users) {
        return;
    }
    wishes.guards_users = wishes.guards_permissions = false;
    wishes.seeded_vhost = seeded.seeds.vhost;
    if (!request_.dry_run) {
        node.change_seeds(seeded, target);
    }
    print_seed_changes(seeded.changes, output_);
    kept_seeds_ = seeded.changes.kept;
}

RestoreResult LiveRestore::run(RestorePrinter& printer) {
    auto result = restore_with_advice(arguments_, request_, environment_, printer);
    if (insufficient_ && insufficient_->id != result.origin.id) {
        result.failures.push_back(older_backup_used(result.origin.id, result.origin.instant,
                                                    insufficient_->id, insufficient_->instant,
                                                    "that lacks a part"));
    }
    return result;
}

bool restores_whole_broker(const RestoreRequest& request) {
    const auto& scope = request.scope;
    return scope.definitions.everything && scope.selection.vhosts.empty() && !scope.to_vhost &&
           !scope.delayed_only;
}

void print_seed_changes(const SeedChanges& changes, Output& output) {
    for (const auto& text : changes.changed) {
        output.line(printable(text));
    }
    for (const auto& text : changes.kept) {
        output.warning(printable(text));
    }
    if (!changes.changed.empty() || !changes.kept.empty()) {
        output.message(
            {{"message_type", "seeded"}, {"changed", changes.changed}, {"kept", changes.kept}});
    }
}

}  // namespace hot_backup
