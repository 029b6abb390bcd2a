// Relay session: reaches the repositories of a cluster's members through one of its nodes.
//
// One request is in flight at a time, however many threads read. Thread-safe.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/relay/member_file_system.hpp"

#include <map>
#include <mutex>
#include <thread>

namespace hot_backup {

struct MemberLocation {
    std::string node;
    std::string location = {};        // of its configured repository
    std::optional<Error> error = {};  // why the location is unknown
};

class RelaySession {
public:
    // Throws Error if the node does not answer, or if its plugin cannot relay.
    explicit RelaySession(std::unique_ptr<erlang::Channel> channel);

    // The node of the session.
    const MemberLocation& gateway() const noexcept { return gateway_; }
    // Locates the other members' repositories. Takes a few seconds if one does not respond.
    std::vector<MemberLocation> other_members();
    // Valid while the session exists. Its calls throw Error unreachable if the member is lost.
    std::unique_ptr<MemberFileSystem> file_system_of(const MemberLocation& member);

private:
    struct Outage {
        Error error;
        erlang::Clock::time_point retry;
    };

    std::vector<MemberLocation> locate(const std::vector<std::string>& nodes);
    std::string exchange(const MemberLocation& member, const Json& request);

    std::mutex mutex_;
    Broker broker_;
    MemberLocation gateway_;
    std::map<std::string, Outage> outages_;  // by node, so that a timeout is not waited for again
    std::jthread keep_alive_;
};

// As release_task_pins(), for any repository that a restore has read: also a member_directory().
void release_task_pins_at(const Path& repository, std::string_view task);

}  // namespace hot_backup
