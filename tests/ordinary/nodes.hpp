// The nodes of the ordinary broker, and what an operator or RabbitMQ does to them.
//
// Each node has its own repository, and no settings but the harness's paths and ports. All
// functions throw Error if they fail.
#pragma once

#include "tests/harness/cluster.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/schedule/other_disk.hpp"

#include <nlohmann/json.hpp>

namespace ordinary {

// Runs a line in a shell on the node's machine.
harness::Result run_in_shell(const harness::Broker& node, const std::string& line);
// The same for `rabbitmq-hot-backup ARGUMENTS`.
harness::Result type_command(const harness::Broker& node, const std::string& arguments);
// The same with --json, for a command that must succeed. Returns its lines of one type.
std::vector<nlohmann::json> lines_of_command(const harness::Broker& node,
                                             const std::string& arguments,
                                             const std::string& message_type);

// The README's two forms of setup.
enum class Copies { in_directory, in_encrypted_bucket };
// `hourly`: with --no-continuous.
enum class Schedule { continuous, hourly };

class Nodes {
public:
    Nodes(std::size_t count, Copies copies);

    std::size_t size() const { return cluster_.size(); }
    harness::Broker& at(std::size_t number) { return cluster_.at(number); }
    // The README's /mnt/offsite.
    const std::filesystem::path& offsite() const { return offsite_.path; }

    const harness::S3Server& bucket() const { return bucket_.value(); }

    // Runs the commands of the README's section "Protect a broker".
    void protect(Schedule schedule);
    // The one that setup has printed.
    const std::string& recovery_command() const { return recovery_command_; }
    // Starts a stopped node, and waits until it has joined the others.
    void start(harness::Broker& node);
    // Rolls over each write-ahead log, as RabbitMQ does after 512 MB, and waits until it is gone.
    void roll_over();
    // Gives each quorum queue another leader.
    void move_leaders();

private:
    void protect_with_directory(const std::string& option);
    void protect_with_bucket(const std::string& option);
    void run_setup(const std::string& command);

    schedule_tests::OtherDiskIfPossible offsite_;
    std::optional<harness::S3Server> bucket_;
    harness::Cluster cluster_;
    std::string recovery_command_;
};

}  // namespace ordinary
