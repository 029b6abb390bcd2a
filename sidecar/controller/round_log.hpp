// Round log: the open rounds of this node, and the results of the recent ones.
//
// A round is open until its steps, its copy and the other members' work on its backup have ended.
// The next round waits only for the steps, so several can be open.
#pragma once

#include "sidecar/controller/event_loop.hpp"
#include "sidecar/controller/round_result.hpp"

#include <deque>
#include <set>

namespace hot_backup::controller {

class RoundLog {
public:
    explicit RoundLog(EventLoop& loop) : loop_(loop) {}

    void open(const std::string& id) { open_.insert(id); }
    void close(const std::string& id, RoundResult result);
    // Forgets a round that had nothing to do.
    void discard(const std::string& id) { open_.erase(id); }

    bool is_open(const std::string& id) const { return open_.contains(id); }
    // Nothing if the round is open or unknown.
    std::optional<RoundResult> result(const std::string& id) const;
    Task<std::optional<RoundResult>> await_result(std::string id);

private:
    EventLoop& loop_;
    std::set<std::string> open_;
    std::deque<std::pair<std::string, RoundResult>> results_;  // newest first
};

}  // namespace hot_backup::controller
