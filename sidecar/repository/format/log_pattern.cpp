#include "sidecar/repository/format/log_pattern.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/pattern.hpp"

namespace hot_backup {
namespace {

// Nothing if the name exceeds the match limit.
std::optional<bool> matches_queue(const std::string& pattern, const QueueName& queue) try {
    constexpr std::uint32_t match_limit = 10'000;
    return Pattern(pattern, {.most_steps = match_limit}).matches(queue.name);
} catch (const Error&) {
    return std::nullopt;
}

}  // namespace

bool is_logged_by(const std::string& pattern, const QueueName& queue) {
    return matches_queue(pattern, queue).value_or(true);
}

bool is_excluded_by(const std::string& pattern, const QueueName& queue) {
    return !pattern.empty() && matches_queue(pattern, queue).value_or(false);
}

}  // namespace hot_backup
