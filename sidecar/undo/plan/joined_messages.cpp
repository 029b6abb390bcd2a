#include "sidecar/undo/plan/joined_messages.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/transfer/messages/missing_messages.hpp"

namespace hot_backup {
namespace {

class JoinedMessages final : public MessageSource {
public:
    JoinedMessages(std::vector<RemovedMessages> parts, std::uint64_t total)
        : parts_(std::move(parts)), total_(total) {}

    std::optional<Message> next() override {
        while (current_ || opened_ < parts_.size()) {
            if (!current_) {
                current_ = parts_[opened_++].open();
            }
            if (auto message = current_->next()) {
                ++read_;
                return message;
            }
            current_.reset();
        }
        return std::nullopt;
    }
    WorkDone work_done() const override { return WorkDone::messages(read_, total_); }

private:
    std::vector<RemovedMessages> parts_;
    std::uint64_t total_;
    std::size_t opened_ = 0;
    std::uint64_t read_ = 0;
    std::unique_ptr<MessageSource> current_;
};

class UnrepeatedMessages final : public MessageSource {
public:
    UnrepeatedMessages(std::unique_ptr<MessageSource> all, const LiveMessages& earlier)
        : all_(std::move(all)), missing_(*all_, earlier, throw_if_interrupted) {}

    std::optional<Message> next() override { return missing_.next(); }

private:
    std::unique_ptr<MessageSource> all_;
    MissingMessages missing_;
};

}  // namespace

RemovedMessages join_messages(const std::vector<RemovedMessages>& parts) {
    auto all = parts.front();
    if (parts.size() == 1) {
        return all;
    }
    for (auto part = parts.begin() + 1; part != parts.end(); ++part) {
        if (part->held.count > 0) {
            all.held = {all.held.count + part->held.count, all.count + part->held.end};
        }
        all.has_unknown_order = all.has_unknown_order || part->has_unknown_order;
        all.count += part->count;
        all.oldest_backup = std::min(all.oldest_backup, part->oldest_backup);
        all.result.to = std::max(all.result.to, part->result.to);
        all.result.gaps.append_range(part->result.gaps);
        all.result.not_covered.append_range(part->result.not_covered);
    }
    all.open = [parts, total = all.count] {
        return std::make_unique<JoinedMessages>(parts, total);
    };
    return all;
}

RemovedMessages without_repeats(RemovedMessages later, const RemovedMessages& earlier) {
    const auto& queue = earlier.result.queue.name;
    const IdentityRules rules{.queues = {queue}, .ignores_expiration = true};
    const auto known = std::make_shared<LiveMessages>(LiveMessages{queue, {}, rules});
    const auto first = earlier.open();
    while (const auto message = first->next()) {
        known->fingerprints.push_back(Fingerprint::of(stable_identity_of(*message, rules)));
    }
    later.open = [open = later.open, known] {
        return std::make_unique<UnrepeatedMessages>(open(), *known);
    };
    later.count = 0;
    const auto rest = later.open();
    while (rest->next()) {
        ++later.count;
    }
    return later;
}

}  // namespace hot_backup
