// Output of `standby`: a line for each round, and the state of a standby.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/standby/replica.hpp"

#include <set>

namespace hot_backup {

// Prints what is new: a repair that changed nothing, and a known problem, are not worth a line.
class RoundPrinter {
public:
    explicit RoundPrinter(Output& output) : output_(output) {}

    void print(const Round& round, const StandbyState& state);
    // An error after which the follower tries again.
    void print_retry(const Error& error);

private:
    Output& output_;
    std::string backup_;
    std::string error_;
    std::set<std::string> warnings_;
};

// `has_follower`: none where that does not matter.
void print_standby_state(const std::string& node, const StandbyState& state,
                         std::optional<bool> has_follower, Output& output);

}  // namespace hot_backup
