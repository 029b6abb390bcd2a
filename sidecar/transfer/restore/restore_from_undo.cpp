// The restore source for an undo: the messages that its events removed. The undo has counted and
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

class RestoreFromUndo final : public RestoreSource {
public:
    RestoreFromUndo(const SourceContext& job, const RequestedUndo& undo)
        : RestoreSource(job), undo_(undo), queues_(undo, job.poll) {}

    QueueSource& queues() override { return queues_; }

    BackupQueues& files_of(const QueueName& stream) override {
        return undo_.queues.at(stream).stream_backup->files();
    }

    TransferPlan plan() override {
        // A copy is of one queue. If that has no definition, there is nothing to compare.
        const bool is_undefined_copy = job_.scope.as && job_.scope.queues.empty();
        auto planned = is_undefined_copy ? TransferPlan() : RestoreSource::plan();
        for (const auto& [name, queue] : undo_.queues) {
            if (queue.undefined_type) {
                const QueueMove move{name, {name.vhost, job_.scope.as.value_or(name.name)}};
                planned.queues.push_back(
                    plan_existing_queue(move, *queue.undefined_type, job_.target).queues.front());
            }
        }
        for (auto& queue : planned.queues) {
            queue.only_missing = undo_.queues.at(queue.move.from).only_missing;
        }
        if (job_.scope.definitions.everything) {
            limit_plugin_state(planned);
        }
        return planned;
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
    // A vhost that was not deleted still has its delayed and retained messages. Delayed messages
    // cannot be compared with the live ones, so they must not follow another restore either.
    void limit_plugin_state(TransferPlan& planned) const {
        auto vhosts = undo_.stateful_vhosts;
        std::erase_if(planned.mqtt_vhosts,
                      [&](const auto& names) { return !vhosts.contains(names.first); });
        for (const auto& [name, queue] : undo_.queues) {
            if (queue.only_missing) {
                vhosts.erase(name.vhost);
            }
        }
        for (auto& delayed : planned.delayed) {
            delayed.wanted = vhosts.contains(delayed.exchange.from.vhost);
        }
    }

    const RequestedUndo& undo_;
    UndoSource queues_;
};

}  // namespace

std::unique_ptr<RestoreSource> restore_from_undo(const SourceContext& job,
                                                 const RequestedUndo& undo) {
    return std::make_unique<RestoreFromUndo>(job, undo);
}

}  // namespace hot_backup
