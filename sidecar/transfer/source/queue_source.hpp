// Queue source: provides the messages of backed-up queues, from a backup's files (FileSource), from
// all backups of a period (PeriodSource), or from a broker booted from a backup (SandboxSource).
#pragma once

#include "sidecar/contents/backup_queues.hpp"

#include <functional>

namespace hot_backup {

// Called often during reads and waits. It keeps connections alive, and throws on an interrupt.
using Poll = std::function<void()>;

class QueueSource {
public:
    // Different kinds may number the same messages differently.
    enum class Kind { files, period, sandbox, routed };

    virtual ~QueueSource() = default;

    virtual Kind kind() const = 0;
    // None: the count is unknown until the queue has been read.
    virtual std::optional<std::uint64_t> count(const QueueName& queue) = 0;
    // Returns the messages in queue order. Errors failed and damaged affect only this queue.
    virtual std::unique_ptr<MessageSource> open(const QueueName& queue, const Poll& poll) = 0;
    // Error failed: the queue has more messages than open() can provide.
    virtual void require_complete(const QueueName&) {}
    // Whether some messages of a stream come from a classic or quorum queue of the same name.
    virtual bool had_other_type(const QueueName&, const Poll&) const { return false; }
};

class FileSource final : public QueueSource {
public:
    // `files` outlives it, and polls through its own callback.
    explicit FileSource(BackupQueues& files) : files_(files) {}

    Kind kind() const override { return Kind::files; }
    std::optional<std::uint64_t> count(const QueueName& queue) override {
        return files_.open(queue)->counts().messages;
    }
    std::unique_ptr<MessageSource> open(const QueueName& queue, const Poll&) override {
        return files_.open(queue);
    }

private:
    BackupQueues& files_;
};

}  // namespace hot_backup
