#include "sidecar/cli/setup/apply_setup.hpp"

#include "sidecar/setup/setup_recovery.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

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

}  // namespace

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

OrderedJson run_reported_round(NodeControl& node, const NodeControl::Waiting& waiting,
                               Output& output) {
    output.line("running a scheduled round on " + printable(node.name()) + " ...");
    output.finish();
    const auto round = node.run_round(waiting);
    return {{"id", round.id}, {"backup", round.backup}};
}

OrderedJson prove_setup(NodeControl& node, const std::string& user, bool is_job, Output& output) {
    const char* phase = "backup and copy";
    const auto waiting = [&] {
        if (is_job) {
            output.report_status(phase, 0, 0);
        }
    };
    auto round = run_reported_round(node, waiting, output);
    if (const auto backup = node.protection().at("last_backup"); backup.is_object()) {
        output.line("running a restore drill ...");
        output.finish();
        phase = "restore drill";
        node.run_drill(backup.at("id"), user, waiting);
    }
    return round;
}

void throw_if_unprotected(const Json& report) {
    if (report.at("verdict") == "unprotected") {
        const auto& problem = report.at("problems").at(0);
        throw Error(ErrorCode::failed, "not protected: " + problem.at("message").get<std::string>(),
                    problem.at("hint").get<std::string>());
    }
}

}  // namespace hot_backup
