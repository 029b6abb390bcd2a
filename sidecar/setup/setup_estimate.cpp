#include "sidecar/setup/setup_estimate.hpp"

#include "sidecar/base/plural.hpp"
#include "sidecar/base/quantity.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/repository/format/names.hpp"

#include <algorithm>
#include <chrono>

namespace hot_backup {
namespace {

// The most scheduled backups that the rules with this prefix keep; 0 if that is unknown. Continuous
// ones of the same hour count as one, because they share most of their data.
std::uint64_t most_retained(const SetupPlan& plan, const std::string& prefix) {
    // The message log has its own retention, and its size depends on the traffic.
    if (!plan.value("message_log.queues").empty()) {
        return 0;
    }
    std::uint64_t backups = 0;
    if (const auto period = parse_duration(plan.value(prefix + "keep_within"), {})) {
        if (plan.value("schedule") != "@hourly" && !plan.is_continuous()) {
            return 0;
        }
        const auto hours = std::chrono::ceil<std::chrono::hours>(*period);
        backups = static_cast<std::uint64_t>(hours.count());
    }
    const auto minutes = parse_size(plan.value(prefix + "keep_minutely")).value_or(0);
    backups += plan.is_continuous() ? (minutes + 59) / 60 : minutes;
    for (const char* rule : {"last", "hourly", "daily", "weekly", "monthly", "yearly"}) {
        backups += parse_size(plan.value(prefix + "keep_" + rule)).value_or(0);
    }
    return backups;
}

// Of all members, with constant traffic.
struct MonthlyCopies {
    std::uint64_t metadata_bytes = 0;
    std::uint64_t requests = 0;
    std::uint64_t writes = 0;
    std::uint64_t idle_requests = 0;
    bool is_in_store = false;  // only object storage charges for requests
};

std::optional<MonthlyCopies> estimate_monthly_copies(const SetupPlan& plan) {
    // For one node, as docs/benchmarks.md has them.
    constexpr std::uint64_t rounds = std::chrono::days(30) / continuous_interval;
    const std::uint64_t requests_per_round = plan.members > 1 ? 22 : 15;
    const std::uint64_t writes_per_round = plan.members > 1 ? 8 : 6;
    constexpr std::uint64_t idle_requests = 350'000;
    constexpr std::uint64_t metadata_per_round = 100'000;

    const auto destination = plan.value("copy_to");
    if (!plan.is_continuous() || destination.empty()) {
        return std::nullopt;
    }
    return MonthlyCopies{.metadata_bytes = plan.members * rounds * metadata_per_round,
                         .requests = plan.members * rounds * requests_per_round,
                         .writes = plan.members * rounds * writes_per_round,
                         .idle_requests = plan.members * idle_requests,
                         .is_in_store = is_in_store(destination)};
}

std::string in_millions(std::uint64_t count) {
    const auto tenths = (count + 50'000) / 100'000;
    return std::to_string(tenths / 10) + '.' + std::to_string(tenths % 10) + " million";
}

}  // namespace

std::string describe_disk_use(const SetupPlan& plan, const NodeDataSize& data) {
    if (data.total == 0) {
        return "Disk use: unknown, because the node's files cannot be read from here.";
    }
    auto text = "Disk use of this node, before compression: " + format_bytes(data.total) +
                " for the first backup. Later backups add only new data";
    // The log's present size says nothing: it restarts from zero at each rollover and boot.
    const auto per_backup = data.total - data.log + std::max(data.log, data.log_limit);
    if (data.log_limit > 0) {
        text += ": up to " + format_bytes(per_backup) +
                " each, because the write-ahead log of quorum queues also holds consumed messages";
    }
    text += '.';

    const auto size_of = [&](std::uint64_t backups) {
        return backups * per_backup + plan.undo_spool_bytes;
    };
    const auto count_of = [&](std::uint64_t backups, const std::string& nodes) {
        return plan.is_continuous() ? ""
                                    : " (" + plural(backups, "backup", "backups") + nodes + ')';
    };
    std::string growth;
    if (const auto backups = most_retained(plan, "retention."); backups > 0) {
        growth = "the repository grows to " + format_bytes(size_of(backups)) +
                 count_of(backups, " of this node");
    }
    if (const auto copies = most_retained(plan, "copy_to.retention."); copies > 0) {
        growth += growth.empty() ? "" : ", and ";
        growth += "the copy grows to " + format_bytes(plan.members * size_of(copies)) +
                  count_of(copies, " of " + plural(plan.members, "node", "such nodes"));
    }
    if (growth.empty()) {
        return text;
    }
    text += " If the backlog stays as it is and all data is replaced ";
    text += (plan.is_continuous() ? "every hour, " : "between backups, ") + growth;
    if (plan.undo_spool_bytes > 0) {
        text += ". That includes " + format_bytes(plan.undo_spool_bytes) +
                " per node for one purge that fills the undo log";
    }
    return text + '.';
}

std::string describe_unthinned_backups(const SetupPlan& plan) {
    for (const std::string rule : {"retention.keep_within", "copy_to.retention.keep_within"}) {
        const auto period = parse_duration(plan.value(rule), {});
        if (plan.is_continuous() && period > std::chrono::hours(1)) {
            return "The existing " + rule + " keeps " +
                   std::to_string(*period / continuous_interval) +
                   " continuous backups, which can take far more space. To thin them, run "
                   "`rabbitmqctl set_hot_backup " +
                   rule + " 15min`, and set an hourly rule.";
        }
    }
    return {};
}

std::string describe_monthly_copies(const SetupPlan& plan) {
    constexpr std::uint64_t example_rate = 10'000;
    constexpr std::uint64_t example_bytes = example_rate * 30 * 24 * 3600;

    const auto month = estimate_monthly_copies(plan);
    if (!month) {
        return {};
    }
    auto text = "In a month of constant traffic, the copies upload about " +
                format_bytes(month->metadata_bytes) + " of metadata, and up to " +
                format_bytes(example_bytes) + " for each " + format_bytes(example_rate) +
                "/s of published messages; for a quorum queue, twice that from each replica.";
    if (month->is_in_store) {
        text += " They make about " + in_millions(month->requests) + " requests, " +
                in_millions(month->writes) + " of them PUT or LIST. An idle broker makes " +
                in_millions(month->idle_requests) + '.';
    }
    return text;
}

std::string summarize_monthly_copies(const SetupPlan& plan) {
    const auto month = estimate_monthly_copies(plan);
    if (!month) {
        return {};
    }
    return "Copies upload about " + format_bytes(month->metadata_bytes) +
           " a month plus the messages" +
           (month->is_in_store ? ", in " + in_millions(month->requests) + " requests." : ".");
}

}  // namespace hot_backup
