// Output of `standby`: a line for each round, and the state of a standby.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/standby/promotion.hpp"

#include <set>

namespace hot_backup {

// Prints what is new: a check that changed nothing, and a known problem, are not worth a line.
class RoundPrinter {
public:
    explicit RoundPrinter(Output& output) : output_(output) {}

    void print(const Round& round, const StandbyState& state);
    // An error after which the follower tries again.
    // `waiting`: another follower or command has the lock, which is no failure.
    void print_retry(const Error& error, bool waiting = false);
    // After a step without an error.
    void print_recovery();

private:
    Output& output_;
    std::string backup_;
    std::string error_;
    std::set<std::string> warnings_;
};

// Returns the summary. `has_follower`: none where that does not matter.
[[nodiscard]] OrderedJson print_standby_state(
    const std::string& node, const StandbyState& state, std::optional<bool> has_follower,
    Output& output, const std::optional<PromotionForecast>& forecast = {});

}  // namespace hot_backup
