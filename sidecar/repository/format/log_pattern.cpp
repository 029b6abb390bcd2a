#include "sidecar/repository/format/log_pattern.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/pattern.hpp"

namespace hot_backup {

bool is_logged_by(const std::string& pattern, const QueueName& queue) try {
    constexpr std::uint32_t match_limit = 10'000;
    return Pattern(pattern, {.most_steps = match_limit}).matches(queue.name);
} catch (const Error&) {
    return true;
}

}  // namespace hot_backup
