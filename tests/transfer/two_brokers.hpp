// Two disposable brokers: the source is backed up, and the restore job delivers to the target.
#pragma once

#include "sidecar/transfer/restore/restore_request.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/broker.hpp"

#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace transfer_tests {

harness::Broker& source_broker();
harness::Broker& target_broker();

// A session with the plugin.
hot_backup::Broker attach(const harness::Broker& broker, std::function<void()> interrupt = {});

std::unique_ptr<hot_backup::TransferTarget> connect_to(const harness::Broker& broker);

// These wait for a queue of the default vhost: until its consumers have left, and
// until it has confirmed what interrupted restores sent.
void await_settled(const harness::Broker& broker, const std::string& queue);
void await_deliveries(const harness::Broker& broker, const std::string& queue);

// The target forgets its deliveries, as when it restarts.
void forget_deliveries();

struct Callbacks {
    std::function<void(std::uint64_t messages)> progress = [](std::uint64_t) {};
    std::function<void(const std::vector<std::string>& alarms)> blocked =
        [](const std::vector<std::string>&) {};
};

// What a test wants to say of a transfer besides the queues.
struct Wishes {
    std::optional<std::string> as = {};
    std::optional<std::string> to_vhost = {};
    hot_backup::DefinitionWishes definitions = hot_backup::DefinitionWishes();
    std::filesystem::path journal = {};  // none: a new one
    Callbacks callbacks = {};
    std::function<void()> declared = [] {};  // called between the declarations and the messages
    bool delayed = false;
    bool delayed_only = false;
    hot_backup::MessageChoice messages = {};
    hot_backup::NonEmptyPolicy non_empty = hot_backup::NonEmptyPolicy::only_new;
    bool boot = false;  // the backup then omits transient messages, which a sandbox discards
    bool dry_run = false;
    // A directory that outlives the attempts. With it, the transfer is `restore latest`: it creates
    // no backup, so call back_up_source() first.
    std::filesystem::path scratch = {};
    bool throws_if_incomplete = true;
    bool allow_eviction = false;
    bool keep_deadlines = true;
};

struct Transferred {
    hot_backup::TransferPlan plan;
    std::vector<hot_backup::QueueOutcome> outcomes;
    bool resumed = false;
    bool booted = false;
    std::string backup;
    std::uint64_t predicted = 0;  // by a dry run, over all queues
    std::vector<std::string> warnings;
    hot_backup::Failures failures;
};

std::filesystem::path source_repository();
// Returns the ID of the new backup.
std::string back_up_source(bool with_transient = true);
// The plan of a dry run.
hot_backup::TransferPlan make_plan(const std::vector<std::string>& queues);
// Restores `queues` (VHOST/NAME or patterns) into the target, from the backup that the journal
// names or else from a new one. Throws at the end if the restore is incomplete.
Transferred transfer(const std::vector<std::string>& queues, const Wishes& wishes = {});

// Takes all messages of a queue off it, with acknowledgement; from the beginning of a stream, and
// then as many as there should be.
std::vector<harness::Delivery> consume_all(const harness::Broker& broker, const std::string& vhost,
                                           const std::string& queue,
                                           std::optional<std::size_t> stream_messages = {});
// The messages that are ready, by the queue's own word.
std::size_t count(const harness::Broker& broker, const std::string& vhost,
                  const std::string& queue);

// The output of `rabbitmqctl export_definitions`, sorted, because its order varies between runs.
hot_backup::Json exported_definitions(const harness::Broker& broker);

// The present, for --since or --until. Logs count in milliseconds, so it gets one of its own.
std::string moment();

// The body of the n-th message of fill().
std::string body(std::size_t n);
// Declares the queue, anew if there is one, and publishes so many messages to it.
void fill(const harness::Broker& broker, const std::string& vhost, const std::string& queue,
          const std::string& type, std::size_t messages);

// Waits until the broker has confirmed as many messages as `client` has sent.
void wait_for_confirms(harness::AmqpClient& client, std::uint64_t sent);

harness::QueueOptions of_type(const std::string& type);

}  // namespace transfer_tests
