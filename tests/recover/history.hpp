// A repository that several brokers back up into, one after the other.
#pragma once

#include "sidecar/repository/lineage/successors.hpp"
#include "tests/cli/samples.hpp"
#include "tests/harness/temp_dir.hpp"

#include <string>

namespace recover_tests {

// A broker's identity is its name without "rabbit@", unless one is given.
class History {
public:
    std::string back_up(const std::string& identity, const std::string& node = {},
                        std::uint64_t queues = 2) {
        time_ += step;
        return cli_test::make_backup(path(), {.instant = hot_backup::to_text(time_),
                                              .node = "rabbit@" + (node.empty() ? identity : node),
                                              .identity = {.id = identity},
                                              .queues = queues});
    }

    // As `recover` records it after a complete restore of that backup.
    hot_backup::BrokerSuccession succession(const std::string& backup,
                                            const std::string& successor) const {
        const auto origin = hot_backup::read_origin(open(), backup);
        return {.predecessor = origin.identity,
                .predecessor_timeline = origin.timeline,
                .predecessor_node = origin.name,
                .backup = backup,
                .instant = origin.instant,
                .through = origin.sequence,
                .successor = successor,
                .successor_timeline = origin.timeline,
                .time = time_ + std::chrono::seconds(1),
                .is_complete = true,
                .keeps_retention = true};
    }

    void record(const hot_backup::BrokerSuccession& succession) const {
        hot_backup::record_succession(open(), succession);
    }
    void succeed(const std::string& backup, const std::string& successor) const {
        record(succession(backup, successor));
    }

    std::filesystem::path path() const { return files_ / "copies"; }
    hot_backup::Repository open() const {
        return hot_backup::Repository::open(hot_backup::posix_file_system(), path());
    }
    hot_backup::Timestamp time() const { return time_; }

    std::chrono::minutes step{1};

private:
    harness::TempDir files_;
    hot_backup::Timestamp time_ = hot_backup::parse_timestamp("2020-01-01T12:00:00Z").value();
};

}  // namespace recover_tests
