// An image on trial: its Raft logs and streams are read, it is booted in isolation under its node's
// name, its queues are emptied, and all of that is compared with what the clients know.
#pragma once

#include "tests/exactness/load.hpp"
#include "tests/exactness/verdict.hpp"
#include "tests/tools/image.hpp"
#include "tests/tools/ra_log.hpp"
#include "tests/tools/stream_log.hpp"

#include <nlohmann/json.hpp>

#include <filesystem>
#include <string>
#include <vector>

namespace exactness {

struct Examination {
    tools::RaReport raft;
    std::vector<std::string> raft_problems;
    tools::StreamReport streams;
    Messages served;
    Verdict verdict;
    std::size_t clean_starts = 0;          // vhosts of all nodes that needed no crash recovery
    nlohmann::json definitions;            // the booted node's own export
    std::vector<std::string> unavailable;  // queues that gave no messages, and why
    std::vector<std::string> trespass;     // files of the original that the booted node had open
    std::string boot_failure;  // why it did not boot, or did not serve; then there is no
                               // verdict
    bool is_cluster = false;

    // Empty if the booted node lacks the queue.
    std::string type_of(const QueueName& queue) const;
    // Drops the duplicates that RabbitMQ 3.8 itself makes in a quorum queue after a change of
    // leader: docs/reference/versions.md.
    Messages without_resent_messages(Messages messages) const;
    // By its messages, its Raft logs and its streams.
    bool exact() const;
    // One line.
    std::string summary() const;
    // All that is wrong, for people.
    std::string problems() const;
};

// Whether a restore has to prepare a clean start for the release under test.
bool expects_clean_start();

// How many backups a case examines: `by_default`, or 50 in a soak. HOT_BACKUP_TEST_CUTS sets
// another number, which a soak multiplies by 10.
int cut_count(int by_default);
// The vhosts whose shutdown files the broker accepted, sorted.
std::vector<std::string> cleanly_started_vhosts(const harness::Broker& broker);

// Of a queue that may have been about to be deleted the node may have a record that it cannot
// recover after a crash: such queues are left out of a comparison of definitions.
nlohmann::json without_deleted_queues(nlohmann::json definitions, const Ledger& ledger,
                                      const Standstill& standstill);

// The load stands still. `original` is the broker that the image is of.
Examination examine(const tools::Image& image, const harness::Broker& original, const Load& load,
                    const Standstill& standstill);

// The same of the images of all nodes of a cluster, which is booted as one.
Examination examine(const std::vector<tools::Image>& images, const Ledger& ledger,
                    const std::vector<Pipeline>& pipelines, const Standstill& standstill);

// A boot may forward a dead letter again.
Messages without_repeated_dead_letters(Messages messages, const std::vector<Pipeline>& pipelines);

}  // namespace exactness
