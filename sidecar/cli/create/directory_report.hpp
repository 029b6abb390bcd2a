// Directory report: what `create --from-directory` recovered of each queue, and what is lost.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/contents/node/checked_node.hpp"
#include "sidecar/rabbitmq/queue_type.hpp"
#include "sidecar/repository/repository.hpp"
#include "sidecar/sandbox/revived_node.hpp"

#include <map>

namespace hot_backup {

// Error damaged: names the first damaged file. All findings are printed before.
void throw_if_damaged(const NodeDirectory& directory, CheckedNode& checked, Output& output);

class DirectoryReport {
public:
    // Reports on the files alone. `checked` must outlive this object.
    DirectoryReport(CheckedNode& checked, bool salvage);
    // Reports on the files, and on the broker that was booted from them.
    DirectoryReport(CheckedNode& checked, const RevivedNode& revived, bool salvage);

    // Error damaged: without --salvage, the broker lacks queues that have files.
    void throw_if_queues_need_salvage() const;
    // Counts as lost what the files have and the booted broker's backup lacks, as after a length or
    // delivery limit was applied. Returns a line for each such queue.
    std::vector<std::string> compare_with_backup(Repository repository, const std::string& backup);

    std::vector<std::string> warnings() const;
    // "3 queues with 120 messages"
    std::string totals() const;
    // A table; nothing for an undamaged directory.
    void print_affected_queues(Output& output) const;
    OrderedJson json() const;
    // Error damaged: messages or metadata are lost, or may be.
    void throw_if_incomplete() const;

private:
    enum class Fate {
        recovered,
        unreadable,    // the readers decline it, and no broker was booted
        not_started,   // RabbitMQ cannot start it
        needs_others,  // it has files here, but does not run without other nodes
        elsewhere,     // all its files were on other nodes
        undeclared,    // it has files, and the metadata lacks it
    };
    struct Queue {
        AnyQueueType type;
        std::string state = "not_booted";
        Fate fate = Fate::recovered;
        std::optional<QueueCounts> in_files = {};
        std::optional<std::uint64_t> messages = {};
        QueueLoss loss = {};
        bool has_files = false;
        bool name_is_derived = false;
        bool declared_anew = false;
        bool one_member = false;
    };

    void add_served(const RevivedQueue& revived);
    std::vector<std::string> names_where(const std::function<bool(const Queue&)>& matches) const;
    std::vector<std::string> names_with(Fate fate) const;
    std::uint64_t messages() const;

    const Findings& findings_;
    bool salvage_;
    std::map<QueueName, Queue> queues_;
};

}  // namespace hot_backup
