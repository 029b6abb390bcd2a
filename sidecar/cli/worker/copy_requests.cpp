// The requests with which a frequent schedule copies.
#include "sidecar/cli/worker/requests.hpp"
#include "sidecar/cli/writer_lock.hpp"
#include "sidecar/contents/unchanged_backup.hpp"
#include "sidecar/diagnostics/recovery_point.hpp"
#include "sidecar/repository/copy/destination_lease.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/storage/responsiveness.hpp"

namespace hot_backup {
namespace {

// After more rounds than this, the newest backup is copied first.
constexpr std::size_t most_appended = 30;
// As the plugin's other copies.
constexpr std::chrono::hours append_lock_patience{1};
constexpr std::chrono::seconds idle_look_interval{2};

struct WorkerLease {
    DestinationLease lease;
    std::jthread watch = repeat_in_background(idle_look_interval, [this] {
        lease.release_if_idle();
        return true;
    });
};

// Only a worker that appends has one.
std::optional<WorkerLease>& worker_lease() {
    static std::optional<WorkerLease> kept;
    return kept;
}

}  // namespace

// Lists the backups that wait for their copy. `elsewhere`: the nodes that copy the other parts.
OrderedJson answer_pending_copies(const Json& request, Output&) {
    const auto source = open_repository(request.at("repository").get<std::string>());
    const std::string id = request.at("backup");
    const auto pending = backups_after(source, request.at("covered"), id);
    auto elsewhere = OrderedJson::array();
    for (const auto& part :
         source.has_cluster(id) ? source.read_cluster(id).parts : std::vector<ClusterPart>()) {
        if (!source.has_part(part)) {
            elsewhere.push_back(part.node);
        }
    }
    const bool is_unchanged =
        pending.size() == 1 && is_unchanged_since(source, request.at("parent"), id);
    return {{"pending", pending}, {"unchanged", is_unchanged}, {"elsewhere", elsewhere}};
}

OrderedJson answer_append_copies(const Json& request, Output& output) {
    const Path destination = request.at("destination").get<std::string>();
    require_responsive(destination);
    const auto source = open_repository(request.at("repository").get<std::string>());
    const auto lock = [&](const Repository& target, const LockShare& share) {
        return lock_for_writing(target, "copy", append_lock_patience, output, frequent_lock_pause,
                                share);
    };
    const LeasedAppend append{.destination = destination,
                              .group = request.at("group"),
                              .parent = request.at("parent"),
                              .ids = request.at("pending"),
                              .open = [&] { return open_lasting_repository(destination); },
                              .lock = lock};
    auto& kept = worker_lease();
    auto& lease = kept ? kept->lease : kept.emplace().lease;
    const bool is_appended = append.ids.size() <= most_appended && lease.append(source, append);
    return {{"appended", is_appended}, {"keeps_lease", lease.is_kept()}};
}

OrderedJson answer_release_lease(const Json&, Output&) {
    if (auto& kept = worker_lease()) {
        kept->lease.release();
    }
    return OrderedJson::object();
}

void end_worker_lease() {
    worker_lease().reset();
}

// What a backup that was just copied is worth. Times are in milliseconds.
OrderedJson answer_recovery_point(const Json& request, Output&) {
    const auto repository = open_repository(request.at("repository").get<std::string>());
    const auto origin = origin_in_manifest(repository, request.at("backup"));
    const auto unix_time = [](Timestamp time) {
        return time.time_since_epoch() / std::chrono::milliseconds(1);
    };
    OrderedJson json{{"instant", unix_time(origin.instant)}};
    if (const auto point = recovery_point_of(repository, origin)) {
        json["time"] = unix_time(point.time);
        json["omits_transient"] = point.omits_transient;
    }
    return json;
}

}  // namespace hot_backup
