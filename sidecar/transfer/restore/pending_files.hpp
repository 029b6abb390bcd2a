// Pending files: the messages that a node restore leaves in the data directory, because RabbitMQ
// may drop them at startup. With them, the node needs no repository, key or credentials to finish
// its restore. docs/internals/format.md, "Pending messages".
#pragma once

#include "sidecar/base/descriptor.hpp"
#include "sidecar/transfer/restore/rescheduling.hpp"
#include "sidecar/transfer/source/routed_source.hpp"

#include <fstream>

namespace hot_backup {

struct PendingQueue {
    QueueName name;
    bool is_replicated = false;
    bool may_drop_overdue = false;
    std::optional<Rerouting> dead_lettering = {};
    bool had_consumers = false;
};

struct PendingPlan {
    std::string backup;  // of the node or its cluster
    std::string rabbitmq_version;
    std::vector<PendingQueue> queues = {};
    std::vector<DelayChain> chains = {};
    // In a cluster: the nodes of the queues that may be sources or targets of dead letters.
    std::map<QueueName, std::vector<std::string>> members = {};
    std::vector<std::string> problems = {};  // what the restore could not prepare
};

// Names need not be UTF-8.
Json pending_name_json(const QueueName& queue);
QueueName pending_name_of(const Json& json);

class PendingFiles final : public QueueSource {
public:
    explicit PendingFiles(Path directory) : directory_(std::move(directory)) {}

    const Path& directory() const noexcept { return directory_; }
    // A queue's files have the same names on all nodes.
    Path file_of(const QueueName& queue, std::string_view extension) const;
    Path messages_of(const QueueName& queue) const { return file_of(queue, ".messages"); }

    // None: there are no pending messages.
    std::optional<PendingPlan> read_plan() const;
    void write_plan(const PendingPlan& plan) const;
    // Atomic and durable.
    void replace(const Path& file, const Json& content) const;
    // Removes the plan first, so that an interruption leaves nothing to deliver.
    void remove_messages() const;

    Kind kind() const override { return Kind::files; }
    std::optional<std::uint64_t> count(const QueueName&) override { return std::nullopt; }
    std::unique_ptr<MessageSource> open(const QueueName& queue, const Poll&) override;

private:
    Path directory_;
};

class PendingWriter {
public:
    explicit PendingWriter(Path path);

    void add(const Message& message, bool is_transient);
    // Call it after the last message. It does not sync.
    void flush();

private:
    Path path_;
    Descriptor file_;
    std::string buffer_;
    std::uint64_t size_ = 0;
};

// A file that does not exist has no messages.
class PendingReader final : public MessageSource {
public:
    explicit PendingReader(Path path);

    // Error damaged: the file is truncated or unreadable.
    std::optional<Message> next() override;
    // Of the last message. The first has number 1.
    std::uint64_t number() const noexcept { return number_; }
    bool is_transient() const noexcept { return is_transient_; }

private:
    std::string take(std::uint64_t size);
    std::uint64_t take_number();

    Path path_;
    std::ifstream file_;
    std::uint64_t left_;
    std::uint64_t number_ = 0;
    bool is_transient_ = false;
};

}  // namespace hot_backup
