#include "sidecar/transfer/restore/restored_copies.hpp"

#include "sidecar/contents/replay/classic_replay.hpp"

#include <algorithm>
#include <unordered_map>

namespace hot_backup {
namespace {

// A restore keeps a message's time of arrival, and the log records when it was enqueued.
class OriginalMessages final : public MessageSource {
public:
    OriginalMessages(std::unique_ptr<MessageSource> all, std::vector<Receipt> restores)
        : all_(std::move(all)), restores_(std::move(restores)) {}

    std::optional<Message> next() override {
        auto message = all_->next();
        while (message && is_copy(*message)) {
            message = all_->next();
        }
        return message;
    }

    WorkDone work_done() const override { return all_->work_done(); }

private:
    static std::uint64_t time_of(const Receipt& receipt) {
        return static_cast<std::uint64_t>(
            std::chrono::floor<std::chrono::milliseconds>(receipt.time.time_since_epoch()).count());
    }

    bool is_copy(const Message& message) {
        const auto may_have_delivered = [&](const Receipt& restore) {
            return restore.delivery.arrivals.may_contain(message) &&
                   message.received < time_of(restore);
        };
        if (!message.received || std::ranges::none_of(restores_, may_have_delivered)) {
            return false;
        }
        const auto enqueued = message.enqueued.value_or(*message.received);
        const auto first = first_enqueued_.try_emplace(replay_identity(message), enqueued).first;
        return std::ranges::any_of(restores_, [&](const Receipt& restore) {
            const bool ran_between =
                first->second < time_of(restore) && time_of(restore) <= enqueued;
            return ran_between && may_have_delivered(restore);
        });
    }

    std::unique_ptr<MessageSource> all_;
    std::vector<Receipt> restores_;
    std::unordered_map<std::uint64_t, std::uint64_t> first_enqueued_;  // by identity
};

}  // namespace

std::unique_ptr<MessageSource> WithoutRestoredCopies::open(const QueueName& queue,
                                                           const Poll& poll) {
    return std::make_unique<OriginalMessages>(all_.open(queue, poll), receipts_.of(queue));
}

}  // namespace hot_backup
