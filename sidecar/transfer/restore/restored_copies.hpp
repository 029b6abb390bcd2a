// Restored copies: a Raft log also has the messages that a restore has put into the queue. A period
// that contains both the original and its copy must give the message once.
#pragma once

#include "sidecar/transfer/restore/receipts.hpp"
#include "sidecar/transfer/source/period_queues.hpp"

#include <memory>
#include <optional>

namespace hot_backup {

class WithoutRestoredCopies final : public QueueSource {
public:
    // `all` outlives it.
    WithoutRestoredCopies(QueueSource& all, Receipts receipts)
        : all_(all), receipts_(std::move(receipts)) {}

    Kind kind() const override { return Kind::period; }
    std::optional<std::uint64_t> count(const QueueName&) override { return std::nullopt; }
    std::unique_ptr<MessageSource> open(const QueueName& queue, const Poll& poll) override;
    bool had_other_type(const QueueName& stream, const Poll& poll) const override {
        return all_.had_other_type(stream, poll);
    }

private:
    QueueSource& all_;
    Receipts receipts_;
};

}  // namespace hot_backup
