// Clients without confirms on queues that expire, evict and dead-letter, and their ledger.
//
// No result depends on the clock. A message with a short TTL stays on the primary because a
// consumer holds it, or because the message before it has no TTL. On a standby it would expire at
// once.
#pragma once

#include "tests/standby/support.hpp"

#include <map>

namespace standby_test {

class RuleTraffic {
public:
    static constexpr const char* vhost = "rules";
    // By queue: what a broker must end up with, in any order, once the short TTLs have run out.
    using Ledger = std::map<std::string, Bodies>;

    explicit RuleTraffic(const harness::Broker& primary);

    // Returns when the primary's queues are at rest.
    const Ledger& step();

    // Consumes everything.
    static void check(const harness::Broker& promoted, const Ledger& ledger);

private:
    std::string send(const std::string& queue, const harness::PublishOptions& options = {});
    void await_length(const std::string& queue, std::size_t length);

    std::optional<harness::AmqpClient> client_;
    std::map<std::string, harness::AmqpClient> holders_;
    Ledger ledger_;
    std::size_t steps_ = 0;
    int sent_ = 0;
};

}  // namespace standby_test
