#include "sidecar/transfer/restore/earlier_delivery.hpp"

#include "sidecar/base/plural.hpp"
#include "sidecar/transfer/target/delivery.hpp"

#include <algorithm>

namespace hot_backup {

EarlierDelivery find_earlier_delivery(TransferTarget& target, const Journal& journal,
                                      const QueueName& queue) {
    const auto entry = journal.find(queue);
    if (entry.sent == 0) {
        return {};
    }
    EarlierDelivery earlier{.position = entry.delivered(),
                            .is_begun = true,
                            .in_doubt = entry.sent - std::min(entry.sent, entry.delivered())};
    if (auto* const plugin = target.plugin()) {
        const auto status = read_delivery_status(*plugin, entry.transfer, queue);
        if (!status) {
            earlier.exact = entry.done;
        } else if (status->deleted || entry.is_of_other_queue(status->identity)) {
            return {};
        } else {
            earlier.position = status->position.value_or(earlier.position);
            earlier.ahead = status->ahead;
            earlier.in_doubt = status->position ? 0 : earlier.in_doubt;
        }
    }
    earlier.refused = std::min<std::uint64_t>(entry.refused.size(), earlier.position);
    return earlier;
}

std::optional<std::string> check_earlier_delivery(
    const QueueName& queue, const EarlierDelivery& earlier, const std::optional<Occupancy>& live,
    std::optional<std::uint64_t> absent, const WarningSink& warn, std::uint64_t explained) {
    const auto delivered = earlier.messages();
    if (delivered == 0 || (live && live->is_stream)) {
        return std::nullopt;
    }
    if (earlier.ahead > 0) {
        warn(describe(queue) + " accepted " + plural(earlier.ahead, "message", "messages") +
             " after rejecting an earlier one, so the order has changed");
    }
    const auto subject = plural(delivered, "message", "messages") + " of an earlier run";
    if (!live) {
        warn(describe(queue) + " could not be counted, so it may lack the " + subject);
        return std::nullopt;
    }
    const auto left = std::min(live->messages, delivered - absent.value_or(0));
    if (left == delivered) {
        return std::nullopt;
    }
    auto finding = describe(queue) + " had only " + std::to_string(left) + " of the " + subject +
                   " left; the others are not delivered again";
    if (live->consumers == 0 && delivered - left > explained) {
        return finding;
    }
    warn(finding + (live->consumers > 0
                        ? ". Unless it was purged, its consumers took them"
                        : ". Unless it was purged, they were consumed or have expired"));
    return std::nullopt;
}

std::string absence_hint(TransferTarget& target, const Journal& journal, bool is_undo) {
    const std::string option = is_undo ? "--again" : "--missing";
    return "If they were consumed or expired, finish with " + discard_command(journal.path()) +
           ". If they were purged, " +
           (target.plugin() != nullptr
                ? "repeat the command with " + option + " instead."
                : "also restore them with --message from the same backup ID.");
}

std::optional<Message> FirstMessages::next() {
    if (left_ == 0) {
        return std::nullopt;
    }
    if (--left_ % 1000 == 0) {
        poll_();
    }
    return source_.next();
}

}  // namespace hot_backup
