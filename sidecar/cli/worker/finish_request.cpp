// The plugin request `finish-restore`: one attempt to deliver a restored node's pending messages.
// rabbit_hot_backup_pending:attempt/2.
#include "erlang_port/node_channel.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/cli/output/printable.hpp"
#include "sidecar/cli/worker/requests.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/standby/wanted_definitions.hpp"
#include "sidecar/transfer/restore/pending_delivery.hpp"
#include "sidecar/transfer/target/plugin_target.hpp"

namespace hot_backup {
namespace {

PendingAttempt attempt_in_request(const Json& request) {
    return {.boot = request.at("boot"),
            .has_served = request.at("has_served"),
            .has_alarm = request.at("has_alarm"),
            .deadline = std::chrono::steady_clock::now() +
                        std::chrono::milliseconds(request.at("milliseconds").get<std::int64_t>()),
            .absent = request.at("absent"),
            .others_serve = request.at("others_serve"),
            .up_before = request.at("up_before"),
            .files = request.at("files")};
}

}  // namespace

OrderedJson answer_finish_restore(const Json& request, Output&) {
    const auto attempt = attempt_in_request(request);
    PendingFiles files(request.at("directory").get<std::string>());
    const auto plan = files.read_plan();
    PendingOutcome outcome;
    if (plan) {
        PluginTarget target(
            std::make_unique<erlang::NodeChannel>(node_access({}, request.at("node"))),
            throw_if_interrupted);
        outcome = deliver_pending(files, *plan, attempt, target);
    }
    // Until the node serves, a failed boot would lose the transient messages again.
    if (outcome.problems.empty() && attempt.has_served) {
        files.remove_messages();
    }
    return {{"backup", plan ? plan->backup : ""},
            {"delivered", outcome.delivered},
            {"problem", printable(abridged(outcome.problems))},
            {"may_succeed_soon", outcome.may_succeed_soon}};
}

}  // namespace hot_backup
