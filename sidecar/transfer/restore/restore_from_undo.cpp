// The restore source for an undo: the messages that an event has removed. The undo has counted and
// judged them before the job starts.
#include "sidecar/transfer/restore/restore_source.hpp"
#include "sidecar/transfer/restore/routed_plan.hpp"

namespace hot_backup {
namespace {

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

// A backup's metadata, followed by further chunks. Both outlive it.
class ExtendedSnapshot final : public SnapshotSource {
public:
    ExtendedSnapshot(const BackedUpNode& node, std::string_view chunks)
        : stored_(*node.repository, node.backup), chunks_(chunks) {}

    void rewind() override {
        stored_.rewind();
        is_at_end_ = false;
    }
    std::optional<std::string_view> next() override {
        if (is_at_end_) {
            return std::nullopt;
        }
        const auto bytes = stored_.next();
        is_at_end_ = !bytes;
        return bytes.value_or(chunks_);
    }

private:
    StoredSnapshot stored_;
    std::string_view chunks_;
    bool is_at_end_ = false;
};

class RestoreFromUndo final : public RestoreSource {
public:
    RestoreFromUndo(const SourceContext& job, const RequestedUndo& undo)
        : RestoreSource(job), undo_(undo), queues_(undo, job.poll) {}

    QueueSource& queues() override { return queues_; }

    TransferPlan plan() override {
        if (!undo_.declarations.empty()) {
            ExtendedSnapshot source(job_.backup.with_metadata(), undo_.declarations);
            Snapshot snapshot(source, SnapshotIndex::scan(source));
            return plan_transfer(snapshot, job_.backup.rabbitmq_version, job_.target, job_.scope);
        }
        if (!undo_.undefined_type) {
            return RestoreSource::plan();
        }
        const auto& queue = undo_.queues.begin()->first;
        return plan_existing_queue({queue, {queue.vhost, job_.scope.as.value_or(queue.name)}},
                                   *undo_.undefined_type, job_.target);
    }

    QueueSurvey survey(const TransferPlan&) override {
        QueueSurvey found;
        for (const auto& [name, queue] : undo_.queues) {
            found.readable[name].messages = queue.messages.count;
            vouch(name);
        }
        job_.listener.surveyed(found);
        return found;
    }

    void vouch(const QueueName& queue) override {
        job_.account.vouch(undo_.queues.at(queue).messages.result);
    }

    bool expects_backlog() const override { return true; }
    bool fails_on_gaps() const override { return false; }

private:
    const RequestedUndo& undo_;
    UndoSource queues_;
};

}  // namespace

std::unique_ptr<RestoreSource> restore_from_undo(const SourceContext& job,
                                                 const RequestedUndo& undo) {
    return std::make_unique<RestoreFromUndo>(job, undo);
}

}  // namespace hot_backup
