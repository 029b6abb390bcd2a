#include "sidecar/cli/standby/promote_command.hpp"

#include "erlang_port/shared_port.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/choose_repository.hpp"
#include "sidecar/cli/recover/takeover.hpp"
#include "sidecar/cli/sandbox_options.hpp"
#include "sidecar/cli/standby/standby_output.hpp"
#include "sidecar/cli/suggested_command.hpp"
#include "sidecar/cli/transfer/live_restore.hpp"
#include "sidecar/cli/transfer/transfer_ends.hpp"
#include "sidecar/recover/successor_node.hpp"
#include "sidecar/standby/promotion.hpp"
#include "sidecar/standby/standby_operations.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

void restore_delayed_of_promotion(const PromotionSource& source, const StandbyState& state,
                                  const StandbyArguments& arguments, Output& output) {
    output.note("the broker is promoted and can serve clients; restoring its delayed messages");
    const TargetArguments target{
        .into = arguments.node.name, .amqp = {}, .credentials = arguments.node.credentials};
    RestoreEnvironment environment;
    environment.repositories = source.repositories;
    environment.connect = [&] { return connect_to_target(target); };
    environment.choose_backup = [&] {
        return read_origin(source.repositories.front(), source.backup);
    };
    environment.boot = [&](const BackupSet& backup, const Poll& poll) {
        return boot_backup(backup, {}, output, poll);
    };
    RestoreRequest request;
    request.scope.selection.all = true;
    request.scope.delayed_only = true;
    request.scope.exclusion = state.exclusion;
    request.scope.definitions.quorum = state.quorum;
    request.scratch = scratch_parent({});
    RestoreListener silent;
    throw_if_incomplete(restore_queues(request, environment, silent).failures);
}

class PromoteCommand {
public:
    PromoteCommand(const StandbyArguments& arguments, Output& output)
        : arguments_(arguments), output_(output) {}

    void run() {
        // The session ends with this scope, because the node drops an idle one.
        {
            auto target = connect_to_standby(arguments_);
            report_.node = target.identity().node;
            if (arguments_.dry_run) {
                return rehearse(target);
            }
            promote(target);
        }
        auto summary = print_standby_state(arguments_.node.name, state_, {}, output_);
        output_.finish();
        const auto unprotected = succeed_primary();
        if (unprotected) {
            summary["notices"].push_back(unprotected->what() + (". " + unprotected->hint()));
        }
        if (restored_) {
            summary["recovery"] = print_incident_report(report_, output_);
        }
        output_.summary(std::move(summary));
        if (unprotected) {
            output_.warning(printable(unprotected->what() + (". " + unprotected->hint())));
        }
        throw_if_problems(
            state_, "the broker is promoted, but may be incomplete",
            std::string(state_.provisional ? "Until clients use it, `standby promote` catches up "
                                             "once the repository is back. "
                                           : "") +
                "It can serve clients. Before consumers connect, `restore --into --missing` adds "
                "what a queue lacks; afterwards it also restores what they have consumed.");
    }

private:
    PromotionRequest prepare(Broker& standby) {
        state_ = state_of_standby(standby);
        if (!state_.provisional || arguments_.dry_run) {
            throw_if_promoted(standby, state_);
        }
        location_ = source_location(arguments_.repository, standby, output_);
        const auto open_sources = [this] { return open_source_repositories(location_); };
        if (arguments_.as_is) {
            use_key_of(choose_configured_repository());
        } else if (!is_same_location(location_.path, state_.repository)) {
            open_sources();  // a mistyped location is no outage
        }
        return {arguments_.as_is, arguments_.dry_run, arguments_.at, open_sources,
                arguments_.keep_deadlines};
    }

    void rehearse(PluginTarget& target) {
        Broker& standby = *target.plugin();
        const auto request = prepare(standby);
        LocalCopy copy(standby, arguments_.local_copy, state_, LocalCopy::Use::promote);
        for (const auto& alarm : look_at_standby(standby).alarms) {
            state_.add_problem("the standby accepts no messages until its " + alarm +
                               " alarm clears");
        }
        const auto forecast = Promotion(target, state_, copy, request, {}).rehearse();
        output_.summary(print_standby_state(arguments_.node.name, state_, {}, output_, forecast));
        throw_if_problems(state_, "a promotion may be incomplete", "Nothing was changed.");
    }

    void promote(PluginTarget& target) {
        Broker& standby = *target.plugin();
        const auto request = prepare(standby);
        LocalCopy copy(standby, arguments_.local_copy, state_, LocalCopy::Use::promote);
        const auto blocked = alarm_printer(arguments_, output_);
        if (const auto alarms = look_at_standby(standby).alarms;
            !alarms.empty() && !state_.applying.empty()) {
            blocked(alarms);  // the takeover waits for the follower's round
        }
        if (state_.provisional) {
            lock_standby(standby, false);
            state_ = state_of_standby(standby);
        }
        // Another promotion may have caught up meanwhile.
        if (!state_.provisional) {
            state_ = take_over_standby(standby);
        }
        Promotion promotion(target, state_, copy, request, blocked);
        const auto& source = promotion.source();
        as_side_step("the primary's cluster name", source, [&] {
            take_cluster_name(arguments_.node, find_backup_set(source.repositories, source.backup),
                              report_, output_);
        });
        auto round = promotion.run([&](const PromotionSource& applied) {
            restore_delayed_of_promotion(applied, state_, arguments_, output_);
        });
        as_side_step("the primary's default user", source,
                     [&] { take_seeded_state(source, target); });
        drop_notice_of_seeded_user(state_.notices);
        if (round) {
            drop_notice_of_seeded_user(round->definitions.notices);
            RoundPrinter(output_).print(*round, state_);
        }
        print_seed_changes(seed_changes_, output_);
        report_.left_out.append_range(state_.problems);
        if (!state_.exclusion.empty()) {
            report_.left_out.push_back("what the standby has not followed: " +
                                       state_.exclusion.options());
        }
        followed_ = source.followed;
        sources_ = source.repositories;
    }

    // Clients wait for the promotion, so these never stop it.
    void as_side_step(const std::string& what, const PromotionSource& source,
                      const std::function<void()>& step) try {
        if (!source.backup.empty()) {
            step();
        }
    } catch (const Error& error) {
        throw_if_interrupted();
        report_.left_out.push_back(what + ": " + error.what());
        output_.warning("left out: " + printable(report_.left_out.back()));
    }

    void take_seeded_state(const PromotionSource& source, PluginTarget& target) {
        restored_ = read_origin(source.repositories.front(), source.backup);
        report_.describe(*restored_);
        const auto backup = find_backup_set(source.repositories, source.backup);
        BackupQueues files(backup, [&](std::uint64_t) { target.poll(); });
        SuccessorNode node(node_access(arguments_.node.credentials, arguments_.node.name));
        const auto seeded =
            node.compare_seeds(backup, files.metadata(), target, state_.exclusion, state_.quorum);
        node.change_seeds(seeded, target);
        seed_changes_ = seeded.changes;
        report_.left_out.append_range(seed_changes_.kept);
        seeded_user_ = seeded.seeds.user;
    }

    // The follower says that the user keeps its password, which may just have changed.
    void drop_notice_of_seeded_user(std::vector<std::string>& notices) const {
        const auto user = "user " + seeded_user_;
        const bool has_changed = std::ranges::any_of(
            seed_changes_.changed, [&](const auto& text) { return text.starts_with(user + ' '); });
        std::erase_if(notices, [&](const auto& notice) {
            return has_changed && notice.starts_with(user + ": ");
        });
    }

    // Returns why the broker is not protected yet. The promotion itself has succeeded.
    std::optional<Error> succeed_primary() try {
        if (!restored_ || !followed_) {
            throw Error(ErrorCode::failed, "the promotion has not used the primary's repository");
        }
        const auto origins = read_origins(*followed_).readable;
        auto predecessor = find_predecessor(*followed_, origins, read_successions(*followed_),
                                            restored_->identity, restored_->timeline);
        const bool has_newer = predecessor.newest && predecessor.newest->instant > report_.started;
        Takeover takeover(arguments_.node, location_, std::move(predecessor), report_, output_);
        const auto sign =
            has_newer ? "its backups still arrive" : takeover.find_sign_of_life(false);
        if (!sign.empty()) {
            throw Error(ErrorCode::failed, report_.predecessor + " is not gone: " + sign,
                        "Stop it first.");
        }
        takeover.read_settings(sources_, restored_->id);
        takeover.succeed(*restored_, state_.problems.empty() && state_.exclusion.empty());
        // `rabbitmqctl` and the page answer only at the end, so the plugin runs that as a job.
        if (!erlang::is_run_by_plugin()) {
            takeover.prove();
        }
        return std::nullopt;
    } catch (const Error& error) {
        return not_yet_protected(error, recover_command_line(location_, arguments_.node.name));
    }

    const StandbyArguments& arguments_;
    Output& output_;
    IncidentReport report_{arguments_.node.name};
    StandbyState state_;
    RepositoryArguments location_;
    std::optional<BackupOrigin> restored_;
    SeedChanges seed_changes_;
    std::string seeded_user_;
    std::optional<Repository> followed_;
    std::vector<Repository> sources_;
};

}  // namespace

void promote_standby(const StandbyArguments& arguments, Output& output) {
    PromoteCommand(arguments, output).run();
}

}  // namespace hot_backup
