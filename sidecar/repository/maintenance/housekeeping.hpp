// Housekeeping: runs steps that only free space, and records their failures instead of throwing.
// A file that cannot be removed or shrunk must stop neither a backup nor the other steps.
#pragma once

#include "sidecar/base/error.hpp"

#include <chrono>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace hot_backup {

class Housekeeping {
public:
    // Once failed steps have taken `patience` in total, the remaining ones are skipped: unavailable
    // object storage is retried for minutes per request.
    Housekeeping() = default;
    explicit Housekeeping(std::chrono::milliseconds patience) : patience_(patience) {}

    // Returns whether the step succeeded. A lost lock and an interrupt are still thrown.
    bool attempt(const std::function<void()>& step);
    // Runs `step` once for all items. If that fails, it runs it for each, so that one item does not
    // keep the others. Returns those for which it succeeded.
    using BatchStep = std::function<void(std::span<const std::string> items)>;
    std::vector<std::string> attempt_batch(std::span<const std::string> items,
                                           const BatchStep& step);
    void merge(const Housekeeping& other);

    const std::optional<Error>& first_failure() const noexcept { return first_failure_; }
    // One warning for all failures; nothing if there was none.
    std::optional<std::string> warning() const;

private:
    std::chrono::nanoseconds patience_ = std::chrono::seconds(30);
    std::optional<Error> first_failure_;
    std::size_t undone_ = 0;  // steps that failed or were skipped
};

}  // namespace hot_backup
