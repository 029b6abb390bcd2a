#include "sidecar/cli/transfer/messages_from_directory.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/compatibility_check.hpp"
#include "sidecar/cli/output/damage_report.hpp"
#include "sidecar/cli/transfer/message_printer.hpp"
#include "sidecar/cli/transfer/transfer_output.hpp"
#include "sidecar/contents/backup_queues.hpp"
#include "sidecar/contents/node/queue_damage.hpp"
#include "sidecar/restore/node_directory.hpp"
#include "sidecar/transfer/source/selection.hpp"

#include <set>

namespace hot_backup {
namespace {

// Goes on after a message that cannot be read, which only the read itself may show.
class ReadableMessages final : public MessageSource {
public:
    explicit ReadableMessages(MessageSource& queue) : queue_(queue) {}

    std::optional<Message> next() override {
        for (;;) {
            try {
                return queue_.next();
            } catch (const Error& error) {
                if (error.code() != ErrorCode::damaged) {
                    throw;
                }
                if (unreadable_++ == 0) {
                    first_error_ = error.what();
                }
            }
        }
    }
    std::uint64_t skip(std::uint64_t count) override { return queue_.skip(count); }
    WorkDone work_done() const override { return queue_.work_done(); }

    std::uint64_t unreadable() const noexcept { return unreadable_; }
    const std::string& first_error() const noexcept { return first_error_; }

private:
    MessageSource& queue_;
    std::uint64_t unreadable_ = 0;
    std::string first_error_;
};

void refuse_bodies_within(const NodeDirectory& node, const MessagesArguments& wanted) {
    std::error_code error;
    if (wanted.body_directory &&
        is_within(std::filesystem::weakly_canonical(
                      std::filesystem::absolute(*wanted.body_directory), error)
                      .native(),
                  node.path.native())) {
        throw Error(ErrorCode::usage,
                    "--body-dir " + *wanted.body_directory + " is inside " + node.path.string() +
                        ", which must not be modified",
                    "Choose another directory.");
    }
}

std::string available_queues(const std::set<QueueName>& queues) {
    constexpr std::size_t most = 50;
    std::vector<std::string> names;
    for (const auto& queue : queues) {
        if (names.size() == most) {
            names.push_back("and " + std::to_string(queues.size() - most) + " more");
            break;
        }
        names.push_back(printable(queue.vhost + "/" + queue.name));
    }
    return names.empty() ? "No queue has files there." : "It has " + joined(names, ", ") + ".";
}

// Where a deleted queue has left files under the same name, the one with more messages.
const FoundQueue& choose_found_queue(CheckedNode& checked, const MessagesArguments& wanted) {
    const auto& queues = checked.findings().queues;
    std::set<QueueName> names;
    for (const auto& queue : queues) {
        names.insert(queue.name);
    }
    QueueName name;
    try {
        name = choose_queue(names, wanted.queue, QueueHome::directory, wanted.vhost);
    } catch (const Error& error) {
        const std::string hint(trimmed(error.hint()));
        throw Error(error, error.what(),
                    hint + (hint.empty() ? "" : " ") + available_queues(names));
    }
    const auto size = [&](const FoundQueue& queue) {
        return checked.counts(queue).value_or(QueueCounts{}).messages;
    };
    const FoundQueue* chosen = nullptr;
    for (const auto& queue : queues) {
        if (queue.name == name && (chosen == nullptr || size(queue) > size(*chosen))) {
            chosen = &queue;
        }
    }
    return *chosen;
}

BackupQueue open_found_queue(CheckedNode& checked, const NodeDirectory& node,
                             const FoundQueue& queue) {
    try {
        return {checked.open(queue),
                queue.type == QueueType::stream ? std::optional(queue.name.name) : std::nullopt,
                node.series.value_or(newest_supported_series())};
    } catch (const Error& error) {
        throw Error(error, describe(queue.name) + " cannot be read: " + error.what(),
                    "Run `create --from-directory " + node.path.string() +
                        " --salvage` where the node's version of RabbitMQ is installed, and read "
                        "that backup.");
    }
}

}  // namespace

ExitCode messages_from_directory_command(const MessagesArguments& arguments, Output& output) {
    const auto node = find_node_directory(arguments.directory.path, arguments.directory.node_name);
    refuse_bodies_within(node, arguments);
    if (node.is_newer_than_supported()) {
        output.warning("the directory is from RabbitMQ " + std::to_string(node.series->major) +
                       "." + std::to_string(node.series->minor) +
                       ", which is newer than this program supports: messages in files of a new "
                       "format may be missed. Upgrade rabbitmq-hot-backup");
    }
    CheckedNode checked(node.path, node.node, throw_if_interrupted);
    checked.rebuild_declined_queues();
    const auto& queue = choose_found_queue(checked, arguments);
    const auto damage = damage_of_queue(checked, node.node, queue);
    for (const auto& warning : damage_warnings({damage, {queue}})) {
        output.warning(warning);
    }
    if (queue.members.size() > 1) {
        output.warning(printable(describe(queue.name)) +
                       " has members on other nodes, which may have later messages");
    }

    auto opened = open_found_queue(checked, node, queue);
    print_incomplete(queue.name, opened.counts(), output);
    ReadableMessages messages(opened);
    const auto printed =
        MessagePrinter(arguments, output).print(messages, queue.name, "the directory");
    auto loss = queue.loss;
    if (messages.unreadable() > 0) {
        loss.known += messages.unreadable();
        output.warning(plural(messages.unreadable(), "message was", "messages were") +
                       " skipped: " + printable(messages.first_error()));
    }
    output.summary({{"directory", node.path.string()},
                    {"node", node.node},
                    {"vhost", queue.name.vhost},
                    {"queue", queue.name.name},
                    {"messages", printed},
                    {"booted", false},
                    {"known_lost", loss.known},
                    {"possibly_lost", loss.possible},
                    {"possible_duplicates", loss.duplicates},
                    {"damage", damage_json(damage)},
                    {"warnings", output.warnings()}});
    if (loss.known > 0 || loss.possible) {
        throw Error(ErrorCode::damaged,
                    describe(queue.name) + " is corrupt: " + describe_loss(loss),
                    "All readable messages were printed. A backup, or another member of the queue, "
                    "may have the others.");
    }
    return exit_done;
}

}  // namespace hot_backup
