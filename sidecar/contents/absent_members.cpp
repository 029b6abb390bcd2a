#include "sidecar/contents/absent_members.hpp"

#include "sidecar/rabbitmq/queue/queue_members.hpp"

namespace hot_backup {

AbsentMembers::AbsentMembers(const BackupSet& backup, const std::vector<std::string>& members)
    : members_(members) {
    for (const auto& node : backup.nodes) {
        if (std::ranges::contains(members, node.summary.node)) {
            present_.push_back(node.summary.node);
        }
    }
    for (const auto& part : backup.unavailable) {
        if (std::ranges::contains(members, part.node)) {
            reasons_.push_back(part.reason);
        }
    }
}

bool AbsentMembers::leave_majority() const {
    return is_majority(present_.size(), members_.size());
}

MembersNeeded AbsentMembers::refusal() const {
    const auto first = reasons_.empty() ? too_few_members(members_) : reasons_.front();
    std::string message = first.what();
    for (std::size_t other = 1; other < reasons_.size(); ++other) {
        message.append(", and ").append(reasons_[other].what());
    }
    auto hint = first.hint();
    if (!are_all()) {
        hint += " Or use --allow-minority (restore, messages, search) to read the queue from " +
                joined(present_, ", ") + " alone, which may lack its newest messages.";
    }
    return {first, message, hint};
}

std::string AbsentMembers::minority_warning(const QueueName& queue, bool is_stream) const {
    return describe(queue) + " is read from " + std::to_string(present_.size()) + " of its " +
           std::to_string(members_.size()) + " members (" + joined(present_, ", ") +
           "): confirmed messages that only the others had are missing, and " +
           (is_stream ? "unconfirmed" : "unconfirmed or acknowledged") + " ones may be included";
}

}  // namespace hot_backup
