#include "tests/safety/simulated_broker.hpp"

#include "sidecar/backup/backup_stamp.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "tests/repository/cluster_sample.hpp"

namespace safety_test {

using namespace hot_backup;

namespace {

Summary publish_state(BackupWriter& writer, Summary summary, const NodeState& node,
                      Timestamp time) {
    auto file = writer.add_file("data/node", "data");
    file.append(node.node);
    file.close();
    summary.node = node.node;
    summary.identity = node.data;
    summary.stamp.instance = node.instance;
    summary.stamp.sequence = node.issued.empty() ? 0 : node.issued.front();
    summary.instant = time;
    return writer.publish(summary, time);
}

}  // namespace

SimulatedBroker::SimulatedBroker(const std::string& identity,
                                 const std::vector<std::string>& nodes) {
    for (const std::string& node : nodes) {
        members_.push_back({node, {identity}, nodes.size() > 1, random_uuid()});
    }
}

void SimulatedBroker::restore(const std::string& new_name) {
    for (NodeState& member : members_) {
        member = {new_name.empty() ? member.node : new_name, member.data, member.clustered,
                  random_uuid()};
    }
    start_timeline();
}

void SimulatedBroker::start_timeline() {
    const DataIdentity next{.id = data().id, .timeline = random_uuid().substr(0, 8)};
    for (NodeState& member : members_) {
        member.data = next;
    }
}

void SimulatedBroker::succeed(const Succession& succession) {
    for (NodeState& member : members_) {
        member.data.succeeds.push_back(succession);
    }
}

void SimulatedBroker::join(const std::string& node) {
    std::uint64_t last = 0;
    for (const NodeState& member : members_) {
        last = std::max(last, member.issued.empty() ? member.forgotten : member.issued.front());
    }
    members_.push_back({node, data(), true, random_uuid(), last > 0, {}, last});
}

void SimulatedBroker::leave(std::size_t member) {
    members_.erase(members_.begin() + static_cast<std::ptrdiff_t>(member));
}

std::string SimulatedBroker::back_up(const Repository& repository, Timestamp time) {
    const auto cluster = members_.size() > 1 ? next_backup_id(time, {}) : std::string();
    const Lock lock(repository.file_system(), repository.directory(), "create");
    std::vector<ClusterPart> parts;
    for (NodeState& member : members_) {
        BackupWriter writer(repository, lock, time, {.cluster_backup = cluster});
        const auto [sequence, foreign] = propose_stamp(repository, writer, member);
        if (!foreign.empty()) {
            start_timeline();
        }
        member.issued.insert(member.issued.begin(), sequence);
        for (NodeState& each : members_) {
            if (each.data.timeline != initial_timeline && each.data.since == 0) {
                each.data.since = sequence;
            }
        }
        if (cluster.empty()) {
            publish_state(writer, repository_test::sample_summary(), member, time);
            return writer.id();
        }
        const auto summary = publish_state(
            writer, repository_test::sample_part_summary(member.node, parts.empty(), cluster),
            member, time);
        parts.push_back(repository_test::part_of(repository, writer, summary));
        parts.back().stamp = summary.stamp;
    }
    auto manifest = repository_test::sample_cluster(parts);
    manifest.summary.identity = data();
    manifest.summary.instant = time;
    repository.publish_cluster(lock, cluster, to_text(manifest, cluster));
    return cluster;
}

std::string SimulatedBroker::back_up_offline(const Repository& repository, Timestamp time,
                                             Timestamp modified) const {
    const Lock lock(repository.file_system(), repository.directory(), "create");
    BackupWriter writer(repository, lock, time);
    auto summary = repository_test::sample_summary();
    summary.stamp.offline = true;
    publish_state(writer, summary, members_.front(), modified);
    return writer.id();
}

}  // namespace safety_test
