#include "sidecar/controller/full_copy.hpp"

#include <algorithm>

namespace hot_backup::controller {
namespace {

using Scope = CopyOrder::Scope;

StepError silent_destination(const CopyOrder& order) {
    return {"stalled", order.destination + ", the copy destination, is not responding",
            "Check its disk or network. Missed copies are made after the next backup."};
}

StepError id_taken(const CopyOrder& order, std::int64_t job) {
    return {"failed",
            "backup " + order.backup + " is not copied: another broker's backup has its ID in " +
                order.destination,
            "The next backup gets another ID, and is copied instead.", "id_taken", job};
}

StepError corrupt_copy(const CopyOrder& order, const std::string& backup) {
    return {"damaged", "the copy of backup " + backup + " in " + order.destination + " is corrupt",
            "Run `rabbitmq-hot-backup verify --all` on that repository, and check its storage."};
}

// If nothing was copied, an earlier run has copied the newest backup. That copy may be corrupt.
std::vector<std::string> copies_to_verify(const Settings& settings, const CopyOrder& order,
                                          const CopyReport& report) {
    if (!settings.verifies) {
        return {};
    }
    return report.copied.empty() || settings.is_frequent ? std::vector{order.backup}
                                                         : report.copied;
}

Task<Outcome<>> verify_and_prune(const Node& node, const Settings& settings, const CopyOrder& order,
                                 const CopyReport& report, const TurnToDelete& await_turn) {
    for (const auto& backup : copies_to_verify(settings, order, report)) {
        const auto verified = co_await node.copies.verify(order.destination, backup);
        if (!verified) {
            const bool is_corrupt = verified.error().code == "damaged";
            co_return std::unexpected(is_corrupt ? corrupt_copy(order, backup) : verified.error());
        }
    }
    co_await node.copies.record_listing(order.destination);
    if (order.scope == Scope::all) {
        co_await node.copies.record_copy(order.destination, order.backup);
    }
    if (order.prunes) {
        if (order.scope == Scope::upkeep) {
            co_await await_turn();
        }
        if (const auto pruned = co_await node.copies.prune(order.destination); !pruned) {
            co_return std::unexpected(pruned.error());
        }
    }
    co_return Outcome<>();
}

Task<Outcome<bool>> attempt_copy(const Node& node, const Settings& settings, const CopyOrder& order,
                                 const TurnToDelete& await_turn) {
    const auto report = co_await node.copies.copy(order);
    const bool is_passed_over = std::ranges::contains(report.taken_ids, order.backup);
    if (order.scope == Scope::one && !report.error) {
        co_return !is_passed_over;
    }
    if (is_passed_over) {
        co_return std::unexpected(id_taken(order, report.job));
    }
    // An old backup that fails in every run must not stop the retention of the copies.
    if (!report.error || std::ranges::contains(report.copied, order.backup)) {
        const auto concluded = co_await verify_and_prune(node, settings, order, report, await_turn);
        if (!concluded) {
            co_return std::unexpected(concluded.error());
        }
    }
    if (report.error) {
        co_return std::unexpected(*report.error);
    }
    co_return true;
}

}  // namespace

Task<Outcome<bool>> run_full_copy(const Node& node, const Settings& settings,
                                  const CopyOrder& order, const TurnToDelete& await_turn) {
    if (!co_await node.copies.probe(order.destination)) {
        co_return std::unexpected(silent_destination(order));
    }
    auto outcome = co_await attempt_copy(node, settings, order, await_turn);
    if (!outcome && outcome.error().is_disk_full() && order.prunes) {
        const auto pruned = co_await node.copies.prune(order.destination);
        if (pruned.value_or(0) > 0) {
            outcome = co_await attempt_copy(node, settings, order, await_turn);
        }
    }
    co_return outcome;
}

}  // namespace hot_backup::controller
