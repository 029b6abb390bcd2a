// Planted faults: wrong variants of the quorum queue's model, which the differential test must
// detect. Each wraps fifo::apply_entry(), so the product has no part of them.
#pragma once

#include "sidecar/rabbitmq/queue/fifo_terms.hpp"
#include "sidecar/rabbitmq/queue/ra_log.hpp"
#include "tests/transfer/queue_listing.hpp"

#include <functional>
#include <map>
#include <optional>
#include <string>

namespace transfer_tests {

using ApplyEntry =
    std::function<void(hot_backup::fifo::State&, std::uint64_t index, erlang::TermView entry)>;
// By what each does wrong.
using PlantedFaults = std::map<std::string, ApplyEntry>;

// Those that concern the RabbitMQ under test.
PlantedFaults planted_faults();

// Reads one log again and again, each time with another model.
class FaultyReader {
public:
    explicit FaultyReader(hot_backup::RaLog log);

    // Nothing if the model declines the queue.
    std::optional<QueueListing> read(const ApplyEntry& apply);

private:
    QueueListing list(hot_backup::fifo::State state);
    const std::string& text_of(std::uint64_t index);

    hot_backup::RaLog log_;
    hot_backup::fifo::State first_state_;
    std::map<std::uint64_t, std::string> texts_;  // by index
};

}  // namespace transfer_tests
