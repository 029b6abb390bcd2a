// Member choice: opens the newest log of a quorum queue, and reads only the ends of the others.
//
// All queues of a node share its write-ahead log. So the first member is preferred even if it lags
// a little, and gets its last entries from the newest one.
#pragma once

#include "sidecar/rabbitmq/queue/ra_log.hpp"

#include <span>

namespace hot_backup {

// The nodes outlive it and its logs. All functions throw like RaSystem::open().
class MemberChoice {
public:
    MemberChoice(std::span<RaSystem* const> nodes, const std::string& vhost,
                 const std::string& name);

    // Another member's log that ends with the entry that could win an election, if there is one.
    std::optional<RaLog> next();

private:
    struct Member {
        RaSystem* node = nullptr;
        std::pair<std::uint64_t, std::uint64_t> last;
    };

    std::string vhost_;
    std::string name_;
    std::vector<Member> members_;
    std::optional<RaLog> newest_end_;
    std::optional<RaLog> only_;  // if there is no choice
    std::size_t next_ = 0;
};

}  // namespace hot_backup
