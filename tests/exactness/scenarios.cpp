#include "tests/exactness/scenarios.hpp"

#include "tests/harness/rabbitmq.hpp"

namespace exactness {

namespace {

void add_dead_lettering(std::vector<Scenario>& all) {
    const auto version = harness::tested_version();
    for (const std::string source : {"classic", "quorum"}) {
        for (const std::string& target : harness::queue_types()) {
            // Older releases may drop dead letters that are routed to a stream.
            if (target != "stream" || version >= hot_backup::RabbitmqVersion{3, 12, 0}) {
                all.push_back({.name = source + " to " + target,
                               .type = source,
                               .removal = Removal::reject,
                               .dead_letter_type = target});
            }
        }
    }
    // Each confirm also writes the source's removals, while the target keeps buffering.
    all.push_back({.name = "confirmed to classic",
                   .publisher = Publisher::confirmed,
                   .removal = Removal::reject,
                   .dead_letter_type = "classic"});
    all.push_back({.name = "expiring", .removal = Removal::expire, .dead_letter_type = "classic"});
    if (version >= hot_backup::RabbitmqVersion{3, 10, 0}) {
        all.push_back({.name = "at least once",
                       .type = "quorum",
                       .removal = Removal::reject,
                       .dead_letter_type = "classic",
                       .at_least_once = true});
    }
}

}  // namespace

harness::AmqpTable Scenario::all_arguments() const {
    harness::AmqpTable all = arguments;
    if (highest_priority > 0) {
        all.push_back({"x-max-priority", {std::int32_t{highest_priority}}});
    }
    if (!dead_letter_type.empty()) {
        all.push_back({"x-dead-letter-exchange", {std::string()}});
        all.push_back({"x-dead-letter-routing-key", {dead_letter_queue().name}});
    }
    if (at_least_once) {
        all.push_back({"x-dead-letter-strategy", {std::string("at-least-once")}});
        all.push_back({"x-overflow", {std::string("reject-publish")}});
    }
    return all;
}

std::vector<Scenario> scenarios() {
    const harness::AmqpTable version_2{{"x-queue-version", {std::int32_t{2}}}};
    std::vector<Scenario> all{{.name = "publisher only", .removal = Removal::none},
                              {.name = "consumer only",
                               .arguments = version_2,
                               .publisher = Publisher::confirmed_backlog},
                              {.name = "version 2", .arguments = version_2},
                              {.name = "transactions", .publisher = Publisher::transactional},
                              {.name = "large", .large_messages = true},
                              {.name = "priorities", .highest_priority = 3}};
    if (harness::has_streams()) {
        all.push_back({.name = "stream", .type = "stream", .removal = Removal::none});
    }
    add_dead_lettering(all);
    return all;
}

}  // namespace exactness
