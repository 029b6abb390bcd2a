#include "sidecar/cli/transfer/message_server.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/json_fields.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/cli/transfer/line_reader.hpp"
#include "sidecar/cli/transfer/transfer_ends.hpp"
#include "sidecar/transfer/messages/content_filter.hpp"
#include "sidecar/transfer/messages/message_spool.hpp"
#include "sidecar/transfer/messages/queue_pages.hpp"
#include "sidecar/transfer/source/sandbox_source.hpp"

namespace hot_backup {
namespace {

constexpr std::uint64_t longest_page = 100;
constexpr std::chrono::seconds search_time{10};

std::vector<std::string> page_request_strings(const Fields& fields, const char* key) {
    std::vector<std::string> strings;
    for (const auto& item : fields.has(key) ? fields.array(key) : std::vector<JsonValue>()) {
        const auto text = item.text();
        if (!text) {
            throw BadField(std::string("\"") + key + "\" must be an array of strings");
        }
        strings.emplace_back(*text);
    }
    return strings;
}

MessageChoice page_request_filter(const Fields& fields) {
    MessageChoice filter;
    filter.text = fields.has("grep") ? fields.text("grep") : "";
    filter.regex = fields.has("regex") && fields.boolean("regex");
    filter.ignore_case = fields.has("ignore_case") && fields.boolean("ignore_case");
    filter.headers = page_request_strings(fields, "header");
    filter.properties = page_request_strings(fields, "property");
    if (fields.has("routing_key")) {
        filter.routing_key = fields.text("routing_key");
    }
    if (fields.has("only_ids")) {
        filter.only_ids.emplace(page_request_strings(fields, "only_ids"));
    }
    if (fields.has("skip_ids")) {
        filter.skip_ids.emplace(page_request_strings(fields, "skip_ids"));
    }
    if (fields.has("match_by")) {
        filter.match_by = MessageKey::parse(fields.text("match_by"));
    }
    validate_filter(filter);
    return filter;
}

OrderedJson page_refusal(const Error& error) {
    auto refusal = OrderedJson::parse(error_line(error));
    refusal["message_type"] = "refusal";
    return refusal;
}

PageWish read_question(BackupQueues& files, const std::string& line) try {
    const Fields fields = parse_object(line);
    PageWish wish;
    wish.from = fields.has("from") ? fields.number("from") : wish.from;
    wish.count = fields.has("count") ? fields.number("count") : wish.count;
    wish.filter = page_request_filter(fields);
    if (wish.from == 0 || wish.count == 0 || wish.count > longest_page) {
        throw BadField("message numbers start at 1, and a page has 1 to " +
                       std::to_string(longest_page) + " messages");
    }
    wish.queue = find_queue(files, fields.text("queue"));
    return wish;
} catch (const BadField& bad) {
    throw Error(ErrorCode::usage, bad.what());
}

template <typename Messages>
OrderedJson page_of(Messages& messages, const PageWish& question) {
    OrderedJson json{{"message_type", "page"},
                     {"vhost", question.queue.vhost},
                     {"queue", question.queue.name},
                     {"booted", false}};
    const auto deadline = std::chrono::steady_clock::now() + search_time;
    json.update(read_page([&](std::uint64_t position) { return messages.read(position); }, question,
                          [&] {
                              throw_if_interrupted();
                              return std::chrono::steady_clock::now() < deadline;
                          }));
    return json;
}

class MessageServer {
public:
    MessageServer(const BackupSet& backup, BackupQueues& files, const MessagesArguments& arguments,
                  Output& output)
        : backup_(backup), arguments_(arguments), output_(output), files_(files) {}

    OrderedJson answer(const PageWish& question) {
        const auto& queue = question.queue;
        if (!spools_.contains(queue)) {
            const auto opened = open_from_files(files_, queue, arguments_.boot, output_);
            if (opened.from_files) {
                return page_of(*opened.from_files, question);
            }
            // A session that is kept would have to answer the node's ticks all the while.
            with_sandbox_source(booted(), throw_if_interrupted, [&](SandboxSource& source) {
                add_spool(source, queue, opened.boot_reason);
            });
        }
        auto& spool = spools_.at(queue);
        OrderedJson json;
        booted().keep_log_of([&] { json = page_of(spool.messages, question); });
        json["booted"] = true;
        json["boot_reason"] = replace_invalid_utf8(spool.boot_reason);
        json["dead_letters_left_out"] = spool.dead_letters;
        return json;
    }

private:
    struct Spool {
        MessageSpool messages;
        std::string boot_reason;
        std::uint64_t dead_letters;
    };

    // The sandbox stays for further questions: its queues can be consumed only once.
    BootedBackup& booted() {
        if (!booted_) {
            booted_ = boot_backup(backup_, arguments_.sandbox, output_, throw_if_interrupted);
        }
        return *booted_;
    }

    void add_spool(SandboxSource& source, const QueueName& queue, const std::string& boot_reason) {
        source.await_readable(queue);
        auto reader = source.open(queue, throw_if_interrupted);
        const auto file = booted_->directory() / ("read." + std::to_string(spools_.size()));
        spools_.emplace(queue,
                        Spool{{std::move(reader), posix_file_system().open(file, OpenMode::write)},
                              boot_reason,
                              source.contents().at(queue).dead_letters});
    }

    const BackupSet& backup_;
    const MessagesArguments& arguments_;
    Output& output_;
    BackupQueues& files_;
    std::unique_ptr<BootedBackup> booted_;
    std::map<QueueName, Spool> spools_;
};

}  // namespace

void serve_messages(const BackupSet& backup, const MessagesArguments& arguments, Output& output) {
    BackupQueues files(backup, [](std::uint64_t) { throw_if_interrupted(); });
    MessageServer server(backup, files, arguments, output);
    LineReader lines(throw_if_interrupted);
    for (; const auto line = lines.next(); output.finish()) {
        PageWish question;
        try {
            question = read_question(files, *line);
        } catch (const Error& error) {
            output.message(page_refusal(error));
            continue;
        }
        try {
            output.message(server.answer(question));
        } catch (const MatchLimitExceeded& error) {
            output.message(page_refusal(error));
        }
    }
}

void print_page(const BackupSet& backup, const MessagesArguments& arguments, Output& output) {
    BackupQueues files(backup, [](std::uint64_t) { throw_if_interrupted(); });
    const auto question = read_question(files, *arguments.page);
    const auto opened = open_from_files(files, question.queue, arguments.boot, output);
    output.message(opened.from_files
                       ? page_of(*opened.from_files, question)
                       : OrderedJson{{"message_type", "needs_boot"},
                                     {"boot_reason", replace_invalid_utf8(opened.boot_reason)}});
}

}  // namespace hot_backup
