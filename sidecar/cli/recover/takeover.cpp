#include "sidecar/cli/recover/takeover.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/broker.hpp"
#include "sidecar/broker/recovery_file.hpp"
#include "sidecar/broker/setting_table.hpp"
#include "sidecar/cli/setup/apply_setup.hpp"
#include "sidecar/recover/resumed_settings.hpp"
#include "sidecar/recover/successor_node.hpp"
#include "sidecar/repository/maintenance/evidence.hpp"
#include "sidecar/setup/setup_recovery.hpp"

#include <ranges>

namespace hot_backup {
namespace {

erlang::NodeOptions access_to(const NodeArguments& node) {
    return node_access(node.credentials, node.name);
}

RecoveryLocation role_of_location(const Repository& repository, const StoredSettings& former) {
    auto settings = former.effective();
    const auto copy_to = settings.emplace("copy_to", "none").first->second;
    const auto own =
        settings.emplace("repository", setting_table::default_repository).first->second;
    const auto path = repository.directory().string();
    // The same storage may be mounted at another path here.
    const bool may_be_repository =
        copy_to == "none" || is_same_location(own, path) || was_copied_to(repository, copy_to);
    return {path, may_be_repository && !is_same_location(copy_to, path)};
}

std::string notification_url_in(const RepositoryArguments& location) {
    if (location.recovery_file.empty()) {
        return {};
    }
    auto files = read_recovery_file(location.recovery_file).settings.files;
    return files[notify_url_name];
}

// In a cluster without a name, each node has its own. Only those of federation links matter.
std::string successor_cluster_name(const BackupSet& backup) {
    for (const auto& part : backup.nodes) {
        if (!part.summary.federation_name.empty()) {
            return part.summary.federation_name;
        }
    }
    return backup.with_metadata().summary.cluster;
}

// The members' other locations may have the predecessor's backups too.
void spread_succession(NodeControl& node, BrokerSuccession succession,
                       const std::string& recorded_in) {
    succession.destination.clear();
    for (const auto& member : node.members()) {
        for (const auto& location : std::set{member.repository, recovery_location(member)}) {
            if (!is_same_location(location, recorded_in)) {
                node.leave_succession(member.node, location, to_text(succession));
            }
        }
    }
}

}  // namespace

Predecessor find_predecessor(const Repository& repository, const std::vector<BackupOrigin>& origins,
                             const std::vector<BrokerSuccession>& successions,
                             const std::string& identity, const std::string& timeline) {
    Predecessor predecessor{
        repository, {}, BrokerHistory(origins, successions).predecessors_of(identity)};
    predecessor.identities.insert(identity);
    for (const auto& origin : origins) {
        if (origin.identity == identity && origin.timeline == timeline) {
            predecessor.newest = origin;
        }
    }
    return predecessor;
}

Takeover::Takeover(const NodeArguments& node, const RepositoryArguments& location,
                   Predecessor predecessor, IncidentReport& report, Output& output)
    : node_(node),
      location_(location),
      predecessor_(std::move(predecessor)),
      report_(report),
      output_(output) {}

void Takeover::leave_out(const std::string& text) {
    output_.warning("left out: " + printable(text));
    report_.left_out.push_back(text);
}

void Takeover::read_settings(const std::vector<Repository>& repositories,
                             const std::string& backup) try {
    const auto set = find_backup_set(repositories, backup);
    former_ = read_stored_settings(*set.with_metadata().repository, set.with_metadata().backup);
} catch (const Error& error) {
    throw_if_interrupted();
    leave_out(std::string("the backup settings, which cannot be read: ") + error.what());
}

LifeQuestion Takeover::life_question() {
    const auto access = access_to(node_);
    const auto note = [this](const std::string& text) {
        output_.note(text);
        output_.finish();
    };
    return {predecessor_.repository, predecessor_.newest.value(),
            connect_to_plugin(access).identity().members, access, note};
}

std::string Takeover::find_sign_of_life(bool waits_for_copies) {
    if (!predecessor_.newest) {
        return {};
    }
    const auto question = life_question();
    if (auto sign = find_running_node(question); !sign.empty()) {
        return sign;
    }
    return find_arriving_copy(question, waits_for_copies ? former_.effective()["schedule"] : "");
}

void Takeover::succeed(const BackupOrigin& restored, bool is_complete) {
    const auto own = connect_to_plugin(access_to(node_)).identity().data;
    const auto& last = predecessor_.newest.value_or(restored);
    resume({.predecessor = restored.identity,
            .predecessor_timeline = restored.timeline,
            .predecessor_node = restored.nodes.begin()->first,
            .backup = restored.id,
            .instant = restored.instant,
            .through = last.sequence,
            .successor = own.id,
            .successor_timeline = own.timeline,
            .time = now(),
            .is_complete = is_complete});
}

void Takeover::succeed_again(const BrokerSuccession& recorded) {
    resume(recorded);
}

// A standby may have no more than read access.
void Takeover::record(const BrokerSuccession& succession) try {
    record_succession(predecessor_.repository, succession);
} catch (const Error& error) {
    throw_if_interrupted();
    const auto text = "the record in " + predecessor_.repository.directory().string() +
                      " that this broker is the successor: " + error.what();
    if (!std::ranges::contains(report_.left_out, text)) {
        leave_out(text);
    }
}

void Takeover::resume(BrokerSuccession succession) {
    // A node restore keeps the identity, and the plugin records which timelines it has succeeded.
    const bool is_same_data = succession.predecessor == succession.successor;
    const bool is_recorded = !is_same_data && !succession.predecessor.empty();
    SuccessorNode successor(access_to(node_));
    if (is_recorded) {
        record(succession);
        successor.supersede(predecessor_.identities);
    }
    NodeControl node(access_to(node_));
    const auto location = role_of_location(predecessor_.repository, former_);
    auto resumed = choose_resumed_settings(former_, node.members(), location);
    if (!resumed.had_schedule) {
        if (!resumed.has_schedule) {
            output_.warning(printable("no backups are scheduled, because " + report_.predecessor +
                                      " had no schedule. To protect this broker, run "
                                      "`rabbitmq-hot-backup setup --copy-to DESTINATION`"));
        }
        if (is_same_data) {
            successor.acknowledge_timelines();
        }
        return;
    }
    const auto notify_url = notification_url_in(location_);
    for (const auto& name : resumed.left_out) {
        if (name != notify_url_name || notify_url.empty()) {
            leave_out("the setting hot_backup." + name + ", which you must set again");
        }
    }
    for (const auto& name : former_.advanced) {
        const bool belongs_to_machine = name == "executable" || name == "repository";
        if (!belongs_to_machine) {
            leave_out("the setting " + name + " of the old advanced.config");
        }
    }
    const auto plan =
        plan_resumption(node, resumed, former_, location.path, notify_url,
                        [&](const std::string& text) { output_.warning(printable(text)); });
    succession.keeps_retention |= resumed.keeps_retention;
    succession.destination = resumed.destination;
    if (is_recorded) {
        record(succession);
    }
    if (predecessor_.newest && resumed.destination.empty()) {
        release_lost_locks(life_question());
    }
    apply_setup(plan, node, recovery_actor);
    report_.has_resumed = true;
    output_.line(printable("the schedule has resumed: backups go to " +
                           (resumed.destination.empty() ? location.path : resumed.destination)));
    if (is_recorded) {
        spread_succession(node, succession, location.path);
    } else if (is_same_data) {
        if (succession.keeps_retention) {
            successor.succeed_timeline(succession.predecessor_timeline);
        }
        successor.acknowledge_timelines();
    }
    node.renew_recovery();
}

void Takeover::prove() {
    if (!report_.has_resumed) {
        return;
    }
    NodeControl node(access_to(node_));
    prove_setup(node, recovery_actor, false, output_);
    report_.protection = node.protection();
    throw_if_unprotected(report_.protection);
}

void take_cluster_name(const NodeArguments& node, const BackupSet& backup, IncidentReport& report,
                       Output& output) {
    const auto name = successor_cluster_name(backup);
    if (const auto configured = SuccessorNode(access_to(node)).take_cluster_name(name)) {
        output.warning(printable("the cluster's name is " + name +
                                 " again, but a restart changes it to " + *configured +
                                 ". Change cluster_name in rabbitmq.conf"));
    }
    for (const auto& part : backup.nodes) {
        if (const auto& other = part.summary.federation_name; !other.empty() && other != name) {
            report.left_out.push_back(
                "what federation upstreams keep in queues that are named after " + other +
                ": the old cluster had no name, so its links had different ones");
        }
    }
}

Error not_yet_protected(const Error& error, const std::string& command) {
    constexpr std::string_view unchanged = " Nothing was changed.";
    auto hint = error.hint();
    if (hint.ends_with(unchanged)) {
        hint.resize(hint.size() - unchanged.size());
    }
    std::string reason = error.what();
    constexpr std::string_view verdict = "not protected: ";
    reason.erase(0, reason.starts_with(verdict) ? verdict.size() : 0);
    const bool is_interrupted = error.code() == ErrorCode::interrupted;
    return {is_interrupted ? error.code() : ErrorCode::failed,
            "the broker can serve clients, but is not protected yet: " + reason,
            hint + (hint.empty() ? "" : " ") + "To finish the recovery, run `" + command + "`.",
            error.cause()};
}

}  // namespace hot_backup
