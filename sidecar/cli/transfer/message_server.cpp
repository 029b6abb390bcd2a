#include "sidecar/cli/transfer/message_server.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/json_fields.hpp"
#include "sidecar/cli/sandbox_options.hpp"
#include "sidecar/cli/transfer/line_reader.hpp"
#include "sidecar/cli/transfer/transfer_ends.hpp"
#include "sidecar/transfer/queue_pages.hpp"
#include "sidecar/transfer/source_contents.hpp"

namespace hot_backup {
namespace {

constexpr std::uint64_t longest_page = 100;
constexpr std::chrono::seconds search_time{10};

struct PageQuestion {
    QueueName queue;
    PageWish wish;
};

PageQuestion read_question(const BackupSet& backup, const std::string& line) try {
    const Fields fields = parse_object(line);
    PageWish wish;
    wish.from = fields.has("from") ? fields.number("from") : wish.from;
    wish.count = fields.has("count") ? fields.number("count") : wish.count;
    wish.text = fields.has("grep") ? fields.text("grep") : "";
    if (wish.from == 0 || wish.count == 0 || wish.count > longest_page) {
        throw BadField("messages have numbers from 1, and a page has 1 to " +
                       std::to_string(longest_page) + " of them");
    }
    return {find_queue(backup, fields.text("queue")), wish};
} catch (const BadField& bad) {
    throw Error(ErrorCode::usage, bad.what());
}

class MessageServer {
public:
    MessageServer(const BackupSet& backup, const SandboxOptions& options,
                  const BootCallbacks& callbacks)
        : booted_(backup, options, callbacks) {}

    OrderedJson answer(const PageQuestion& question) {
        OrderedJson json{{"message_type", "page"},
                         {"vhost", question.queue.vhost},
                         {"queue", question.queue.name}};
        booted_.keep_log_of([&] {
            QueuePages& pages = pages_of(question.queue);
            const auto deadline = std::chrono::steady_clock::now() + search_time;
            json.update(pages.page(question.wish, [&] {
                throw_if_interrupted();
                return std::chrono::steady_clock::now() < deadline;
            }));
        });
        return json;
    }

private:
    QueuePages& pages_of(const QueueName& queue) {
        if (!queues_.contains(queue)) {
            // A session that is kept would have to answer the node's ticks all the while.
            SandboxBrokers brokers(booted_.sandbox(), throw_if_interrupted);
            const std::shared_ptr<QueueReader> reader =
                open_queue(source_of(booted_, brokers), queue, throw_if_interrupted);
            const auto file = booted_.directory() / ("read." + std::to_string(queues_.size()));
            queues_.try_emplace(
                queue, [reader] { return reader->next(); },
                posix_file_system().open_or_create(file));
        }
        return queues_.at(queue);
    }

    BootedBackup booted_;
    std::map<QueueName, QueuePages> queues_;
};

}  // namespace

void serve_messages(const BackupSet& backup, const SandboxOptions& options, Output& output) {
    auto callbacks = boot_callbacks(backup, output);
    callbacks.interrupt = throw_if_interrupted;
    std::optional<MessageServer> server;
    LineReader lines("", throw_if_interrupted);
    for (; const auto line = lines.next(); output.finish()) {
        PageQuestion question;
        try {
            question = read_question(backup, *line);
        } catch (const Error& error) {
            auto refusal = OrderedJson::parse(error_line(error));
            refusal["message_type"] = "refusal";
            output.message(refusal);
            continue;
        }
        if (!server) {
            server.emplace(backup, options, callbacks);
        }
        output.message(server->answer(question));
    }
}

}  // namespace hot_backup
