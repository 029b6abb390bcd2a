#include "sidecar/restore/recovery_forecast.hpp"

#include "sidecar/repository/annotations.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Recovery times of classic queues, the slowest type: measured with RabbitMQ 3.10.8 on two busy
// cores, killed and started again with 2,000 of them, and with 400,000 messages of 100 bytes.
constexpr double seconds_to_boot = 10;
constexpr double queues_a_second = 250;
constexpr double messages_a_second = 20'000;

}  // namespace

std::optional<RecoveryForecast> forecast_recovery(const Repository& repository,
                                                  const std::string& backup_id,
                                                  const std::string& cluster,
                                                  std::uint64_t recovered_messages,
                                                  bool like_drill) {
    const auto booted = read_annotations(repository, cluster.empty() ? backup_id : cluster).booted;
    if (like_drill && booted && booted->boot_us > 0) {
        return RecoveryForecast{static_cast<double>(booted->boot_us) / 1e6, true};
    }
    const auto summary = repository.read_manifest(backup_id).summary();
    if (!summary.messages) {
        return std::nullopt;
    }
    const auto& counted = *summary.messages;
    const std::uint64_t messages = counted.ready + counted.unacknowledged;
    return RecoveryForecast{
        seconds_to_boot +
            static_cast<double>(std::max(counted.queues, summary.counts.queues)) / queues_a_second +
            static_cast<double>(messages - std::min(messages, recovered_messages)) /
                messages_a_second,
        false};
}

}  // namespace hot_backup
