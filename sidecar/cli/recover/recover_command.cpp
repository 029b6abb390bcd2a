// `recover`: makes a new broker the successor of a lost one. docs/restore.md.
#include "sidecar/base/interrupt.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/confirmation.hpp"
#include "sidecar/cli/output/origin_output.hpp"
#include "sidecar/cli/recover/locate_broker.hpp"
#include "sidecar/cli/recover/takeover.hpp"
#include "sidecar/cli/suggested_command.hpp"
#include "sidecar/cli/transfer/live_restore.hpp"
#include "sidecar/cli/transfer/transfer_ends.hpp"
#include "sidecar/recover/successor_node.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/standby/standby_operations.hpp"
#include "sidecar/transfer/restore/receipts.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

struct RecoverArguments {
    RepositoryArguments repository;
    NodeArguments node;
    bool node_given = false;
    std::string source;
    bool yes = false;
    bool rehearses = false;
};

void bind_recover(CLI::App& command, RecoverArguments& arguments) {
    auto& repository = arguments.repository;
    add_value(command, "LOCATION", "", repository.path,
              "The recovery file, or the directory or URL that has the backups.")
        ->each([&repository](const std::string&) { repository.given = true; })
        ->required();
    auto* yes = command.add_flag("-y,--yes", arguments.yes, "The old broker is gone for good.");
    command
        .add_flag("--rehearse", arguments.rehearses,
                  "The old broker lives on: hold its links, start no schedule, and write nothing "
                  "to its backups.")
        ->excludes(yes);
    add_value(command, "--source", "NODE|ID", arguments.source,
              "Which broker, if the location has several; or the ID of the backup to restore.")
        ->take_last();  // hints add it to a kept command, which may have one
    add_value(command, "--with", "DIR", repository.with,
              "Additional locations with parts of a cluster backup.");
    add_keys(command, repository.keys, AllowUnencrypted::omitted);
    add_inspected_node(command, arguments.node, arguments.node_given);
    add_json(command, "Print JSON, one object per line.");
}

RestoreArguments restore_into(const NodeArguments& node) {
    RestoreArguments restore;
    restore.target.into = node.name;
    restore.target.credentials = node.credentials;
    return restore;
}

bool needs_older_backup(BackupQueues& files, const QueueName& queue) try {
    files.open(queue);
    return false;
} catch (const Error&) {
    throw_if_interrupted();
    return true;
}

class RecoverCommand {
public:
    RecoverCommand(const RecoverArguments& arguments, Output& output)
        : arguments_(arguments),
          output_(output),
          located_(locate_broker(
              arguments.repository,
              arguments.source.empty() ? arguments.repository.broker : arguments.source,
              inspect_target(), output)) {}

    void run() {
        if (arguments_.rehearses) {
            rehearse();
        } else if (located_.kind == Kind::lost) {
            replace_lost_broker();
        } else if (located_.kind == Kind::replaced) {
            continue_recovery(located_.succession.value());
        } else if (located_.kind == Kind::promoted) {
            finish_promotion();
        } else {
            confirm_node_restore();
        }
    }

private:
    using Kind = RecoverySource::Kind;

    RecoveryTarget inspect_target() {
        const auto target = connect_to_target(restore_.target);
        identity_ = target->identity();
        report_.node = identity_.node;
        promoted_ = look_at_standby(*target->plugin()).state;
        return {identity_.node, identity_.data, promoted_ ? promoted_->source : ""};
    }

    // Everything, with links. An empty ID stands for the newest backup of the located broker.
    RestoreArguments& restore_of(const std::string& backup) {
        restore_.repository = located_.location;
        restore_.hold_links = arguments_.rehearses;
        auto& request = restore_.request;
        request.scope.definitions.everything = true;
        request.scope.definitions.replaces_broker = true;
        request.is_read_only = arguments_.rehearses;
        if (backup.empty()) {
            const auto& newest = located_.backup.value();
            restore_.backup.source = newest.identity.empty() ? newest.name : newest.identity;
            request.selector = "latest --source " + restore_.backup.source;
        } else {
            restore_.backup.ids = {backup};
            request.selector = backup;  // as with `latest`, older backups fill in for lost parts
        }
        return restore_;
    }

    std::string named_backup() const { return located_.is_named ? located_.backup->id : ""; }

    Takeover takeover_from(const std::string& identity, const std::string& timeline) {
        return {arguments_.node, located_.location,
                find_predecessor(located_.repository, located_.origins, located_.successions,
                                 identity, timeline),
                report_, output_};
    }

    void run_restore(LiveRestore& restore, RestorePrinter& printer) {
        const auto result = restore.run(printer);
        summary_["restore"] = printer.print_result(result);
        report_.describe(result.origin);
        report_.add_omissions(result);
        report_.left_out.append_range(restore.kept_seeds());
        restored_ = result.origin;
        failures_ = result.failures;
        complete_queues_ = count_complete_queues(result);
    }

    void rehearse() {
        if (located_.kind != Kind::lost) {
            throw Error(ErrorCode::usage, identity_.node + " already has the data of these backups",
                        "Rehearse on a new broker.");
        }
        reject_shared_destination();
        LiveRestore restore(restore_of(named_backup()), output_);
        RestorePrinter printer(restore.request(), output_);
        report_.is_rehearsal = true;
        reject_other_restore(restore.backup(), restore.environment().repositories);
        run_restore(restore, printer);
        conclude([] {});
    }

    void reject_shared_destination() const {
        const auto settings =
            NodeInquiry(node_access(arguments_.node.credentials, arguments_.node.name)).settings();
        for (const std::string name : {"repository", "copy_to"}) {
            if (!settings.value("schedule").empty() &&
                is_same_location(settings.value(name), located_.repository.directory().string())) {
                throw Error(ErrorCode::usage,
                            identity_.node + " has a schedule, and its hot_backup." + name +
                                " is the location of these backups",
                            "Nothing was changed. Rehearse on a broker without these settings.");
            }
        }
    }

    void replace_lost_broker() {
        LiveRestore restore(restore_of(named_backup()), output_);
        RestorePrinter printer(restore.request(), output_);
        const auto& backup = restore.backup();
        printer.announce(backup);
        const auto& repositories = restore.environment().repositories;
        auto takeover = takeover_from(backup.identity, backup.timeline);
        takeover.read_settings(repositories, backup.id);
        reject_other_restore(backup, repositories);
        make_sure_of_loss(backup, repositories, takeover);
        run_restore(restore, printer);
        output_.line("the broker can serve clients; resuming its backups");
        conclude([&] { protect(takeover, restored_); });
    }

    // What the old broker has processed since that backup would stay in the queues.
    void reject_other_restore(const BackupOrigin& backup,
                              const std::vector<Repository>& repositories) const {
        const auto target = connect_to_target(restore_.target);
        const Receipts receipts(*target->plugin());
        if (located_.is_named || !receipts.has_any_since(Timestamp(std::chrono::seconds(1)))) {
            return;
        }
        const auto set = find_backup_set(repositories, backup.id);
        BackupQueues files(set, [&](std::uint64_t) { target->poll(); });
        const auto own = receipt_target(identity_);
        const auto is_of_other_backup = [&](const Receipt& receipt) {
            const auto& earlier = receipt.delivery.backup;
            return receipt.job.source == backup.identity && receipt.job.target == own &&
                   !earlier.empty() && earlier != backup.id;
        };
        for (const auto& queue : files.definitions() | std::views::keys) {
            const auto of_queue = receipts.of(queue);
            const auto earlier = std::ranges::find_if(of_queue, is_of_other_backup);
            if (earlier == of_queue.end() || needs_older_backup(files, queue)) {
                continue;
            }
            // A real recovery must not keep that backup's definitions either.
            const auto live = target->look_at_queues({queue}).front();
            if (!arguments_.rehearses || (live && live->messages > 0)) {
                throw Error(ErrorCode::usage,
                            identity_.node + " has messages of the older backup " +
                                earlier->delivery.backup +
                                ", as after a rehearsal, and may deliver them again",
                            "Nothing was changed. Use a new or reset broker. To keep those "
                            "messages and add the others, add --source " +
                                backup.id + '.');
            }
        }
    }

    void make_sure_of_loss(const BackupOrigin& backup, const std::vector<Repository>& repositories,
                           Takeover& takeover) {
        const auto name = source_name(backup);
        if (!arguments_.yes) {
            // A recovered cluster keeps the name of its predecessor, which is often a node's.
            ask_whether_gone(backup.of_cluster ? name + " (" + joined(backup.members, ", ") + ')'
                                               : name);
            report_.started = report_.gone = now();
        }
        if (const auto sign = takeover.find_sign_of_life(true); !sign.empty()) {
            throw Error(ErrorCode::failed, name + " is not gone: " + sign,
                        "Nothing was changed. Stop that broker, and repeat the command. To test a "
                        "recovery beside it, use --rehearse.");
        }
        take_cluster_name(arguments_.node, find_backup_set(repositories, backup.id), report_,
                          output_);
    }

    void ask_whether_gone(const std::string& name) const {
        if (!is_interactive(output_)) {
            throw Error(ErrorCode::usage,
                        "recover needs to know whether " + name + " is gone for good",
                        "Nothing was changed. Add --yes if it is, or --rehearse if it lives on.");
        }
        const auto question = "Is " + as_predecessor(name, identity_.node) +
                              " gone for good, so that " + identity_.node + " takes its place?";
        if (!confirm(question, throw_if_interrupted)) {
            throw Error(ErrorCode::failed, "nothing was changed, because " + name + " may live on",
                        "To restore its data here without taking its place, add --rehearse.");
        }
    }

    void continue_recovery(BrokerSuccession succession) {
        auto takeover = takeover_from(succession.predecessor, succession.predecessor_timeline);
        report_.predecessor = succession.predecessor_node;
        report_.backup = succession.backup;
        report_.instant = succession.instant;
        report_.gone = succession.time;
        const auto* backup = find_origin(succession.backup);
        if (backup != nullptr) {
            report_.describe(*backup);
            takeover.read_settings(open_repositories(located_.location), backup->id);
        }
        // No receipts say which messages a standby has got.
        const bool was_standby = promoted_ && promoted_->source == succession.predecessor;
        if (succession.is_complete || was_standby) {
            output_.line("backup " + succession.backup + " was restored before: nothing is added");
        } else {
            LiveRestore restore(restore_of(succession.backup), output_);
            RestorePrinter printer(restore.request(), output_);
            run_restore(restore, printer);
            succession.is_complete = failures_.empty();
        }
        conclude([&] {
            takeover.succeed_again(succession);
            takeover.prove();
        });
    }

    void finish_promotion() {
        const auto& backup = require_origin(promoted_->backup);
        auto takeover = take_over_restored(backup);
        report_.left_out.append_range(promoted_->problems);
        const bool is_complete = promoted_->problems.empty() && promoted_->exclusion.empty();
        conclude([&] {
            takeover.succeed(backup, is_complete);
            takeover.prove();
        });
    }

    void confirm_node_restore() {
        SuccessorNode node(node_access(arguments_.node.credentials, arguments_.node.name));
        const auto& backup = require_origin(node.restored_backup());
        const auto& own = identity_.data;
        const bool is_confirmed =
            std::ranges::contains(own.succeeds, backup.timeline, &Succession::timeline) ||
            std::ranges::contains(identity_.state.value().acknowledged, backup.timeline);
        auto takeover = take_over_restored(backup);
        // The links that the node restore has held. Later, they may have been deleted on purpose.
        if (!is_confirmed) {
            auto& arguments = restore_of(backup.id);
            arguments.request.definitions_only = true;
            arguments.request.scope.definitions.replaces_broker = false;
            LiveRestore restore(arguments, output_);
            RestorePrinter printer(restore.request(), output_);
            printer.announce(backup);
            run_restore(restore, printer);
        }
        conclude([&] { protect(takeover, backup); });
    }

    Takeover take_over_restored(const BackupOrigin& backup) {
        output_.line(printable(identity_.node + " has the data of " + describe_restored(backup)));
        report_.describe(backup);
        auto takeover = takeover_from(backup.identity, backup.timeline);
        const auto repositories = open_repositories(located_.location);
        takeover.read_settings(repositories, backup.id);
        make_sure_of_loss(backup, repositories, takeover);
        return takeover;
    }

    const BackupOrigin* find_origin(const std::string& id) const {
        const auto found = std::ranges::find(located_.origins, id, &BackupOrigin::id);
        return found != located_.origins.end() ? &*found : nullptr;
    }

    const BackupOrigin& require_origin(const std::string& id) const {
        if (const auto* origin = find_origin(id)) {
            return *origin;
        }
        throw Error(ErrorCode::not_found,
                    identity_.node +
                        " already has the old broker's data, but not from a backup that is in " +
                        located_.repository.directory().string(),
                    "Name the location that it was restored from, or protect it with "
                    "`rabbitmq-hot-backup setup`.");
    }

    void protect(Takeover& takeover, const BackupOrigin& backup) {
        takeover.succeed(backup, failures_.empty());
        takeover.prove();
    }

    // The report comes last even after a failure: by now, the broker has changed.
    void conclude(const std::function<void()>& last_steps) {
        std::optional<Error> unprotected;
        try {
            last_steps();
        } catch (const Error& error) {
            unprotected = not_yet_protected(
                error, recover_command_line(arguments_.repository, arguments_.node.name));
        }
        auto summary = print_incident_report(report_, output_);
        summary.update(summary_);
        summary["warnings"] = output_.warnings();
        output_.summary(std::move(summary));
        if (unprotected && !failures_.empty()) {
            output_.warning(printable(unprotected->what()));
        }
        throw_if_incomplete(failures_, complete_queues_);
        if (unprotected) {
            throw Error(*unprotected);
        }
    }

    const RecoverArguments& arguments_;
    Output& output_;
    RestoreArguments restore_ = restore_into(arguments_.node);
    IncidentReport report_{arguments_.node.name};
    NodeIdentity identity_;
    std::optional<StandbyState> promoted_;
    const LocatedBroker located_;  // its initialization sets the three above
    OrderedJson summary_ = OrderedJson::object();
    BackupOrigin restored_;
    Failures failures_;
    std::size_t complete_queues_ = 0;
};

}  // namespace

void define_recover(Commands& commands) {
    commands.add<RecoverArguments>({
        .name = "recover",
        .description = "Replace a lost broker: restore everything, and resume its backups.",
        .examples = "  sudo rabbitmq-hot-backup recover broker.recovery\n"
                    "  sudo rabbitmq-hot-backup recover /mnt/offsite\n"
                    "  sudo rabbitmq-hot-backup recover broker.recovery --rehearse\n",
        .bind = bind_recover,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.node = arguments.node, .scratch = {ScratchUse::at_once}};
        },
        .run =
            [](const auto& arguments, Output& output) {
                RecoverCommand(arguments, output).run();
                return exit_done;
            },
    });
}

}  // namespace hot_backup
