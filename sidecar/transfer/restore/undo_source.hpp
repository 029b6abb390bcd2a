// Undo source: provides the messages that an event has removed.
#pragma once

#include "sidecar/transfer/restore/restore_request.hpp"
#include "sidecar/transfer/source/queue_source.hpp"

namespace hot_backup {

class UndoSource final : public QueueSource {
public:
    // `undo` outlives it. Meanwhile, every read from its backups calls `poll`.
    UndoSource(const RequestedUndo& undo, const Poll& poll)
        : undo_(undo), replaced_(undo.chain->before_read([poll](std::uint64_t) { poll(); })) {}
    UndoSource(const UndoSource&) = delete;
    UndoSource& operator=(const UndoSource&) = delete;
    ~UndoSource() override { undo_.chain->before_read(std::move(replaced_)); }

    Kind kind() const override { return Kind::files; }
    std::optional<std::uint64_t> count(const QueueName& queue) override {
        return undo_.queues.at(queue).messages.count;
    }
    std::unique_ptr<MessageSource> open(const QueueName& queue, const Poll&) override {
        return undo_.queues.at(queue).messages.open();
    }

private:
    const RequestedUndo& undo_;
    BackupDirectory::BeforeRead replaced_;
};

}  // namespace hot_backup
