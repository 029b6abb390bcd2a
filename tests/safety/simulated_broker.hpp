// Simulated broker: a node or cluster that keeps its timeline as the plugin does, and writes small
// backups. A copy of the object is a cloned machine or a disk snapshot.
#pragma once

#include "sidecar/repository/format/node_state.hpp"
#include "sidecar/repository/repository.hpp"

namespace safety_test {

class SimulatedBroker {
public:
    SimulatedBroker(const std::string& identity, const std::vector<std::string>& nodes);

    const std::vector<hot_backup::NodeState>& members() const { return members_; }
    const hot_backup::DataIdentity& data() const { return members_.front().data; }

    // `new_name`: of a single node; empty: it keeps its name.
    void restore(const std::string& new_name);
    void start_timeline();
    void succeed(const hot_backup::Succession& succession);
    void join(const std::string& node);
    void leave(std::size_t member);

    // Each returns the ID of the backup.
    std::string back_up(const hot_backup::Repository& repository, hot_backup::Timestamp time);
    // As `create --from-directory`, of a single node whose files are dated `modified`.
    std::string back_up_offline(const hot_backup::Repository& repository,
                                hot_backup::Timestamp time, hot_backup::Timestamp modified) const;

private:
    std::vector<hot_backup::NodeState> members_;
};

}  // namespace safety_test
