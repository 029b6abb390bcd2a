#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/transfer/transfer_ends.hpp"
#include "sidecar/cli/transfer/transfer_output.hpp"
#include "sidecar/sandbox/scratch_directory.hpp"
#include "sidecar/transfer/restore/amqp_limitations.hpp"
#include "sidecar/transfer/restore/import_job.hpp"

namespace hot_backup {
namespace {

struct ImportArguments {
    TargetArguments target;
    std::string queue;  // NAME or VHOST/NAME
    std::optional<std::string> vhost;
    std::uint64_t from = 1;
    std::optional<std::string> body_directory;
    std::string file;  // empty: standard input
    std::optional<std::string> scratch;
};

// It reads no backup, and so has no repository.
void bind_import(CLI::App& command, ImportArguments& arguments) {
    command.add_option(
        "FILE", arguments.file,
        "JSON from `messages`, the management API, rabbitmqadmin or rabtap, or a directory "
        "from rabbitmq-dump-queue or rabtap. Default, or -: standard input.");
    add_queue_option(command, arguments.queue, arguments.vhost, "The target queue.");
    add_value(command, "--from", "N", arguments.from, "Start at the Nth message of the input.")
        ->check(count_problem);
    add_value(command, "-n,--into,--node", "NODE|URL", arguments.target.into,
              "The target node (environment: RABBITMQ_NODENAME), or the URL of any broker, "
              "which needs no plugin: amqp[s]://USER@HOST:PORT/VHOST.");
    add_value(command, "--body-dir", "DIR", arguments.body_directory,
              "The directory of bodies written by `messages --body-dir`.");
    add_journal_directory(command, arguments.scratch);
    add_connection(command, arguments.target.credentials);
    add_amqp_options(command);
    add_json(command, "Print JSON Lines: status, summary, errors.");
}

void validate_import(const CLI::App& command, ImportArguments& arguments) {
    read_amqp_options(command, arguments.target, "--vhost", arguments.vhost);
}

class ImportPrinter final : public ImportListener {
public:
    explicit ImportPrinter(Output& output) : output_(output) {}

    void started(TransferTarget& target, const QueueName& queue) override {
        node_ = target.identity().node;
        queue_ = queue;
        if (target.plugin() == nullptr) {
            print_limitations(amqp_message_limitations(), output_);
        }
    }

    void resuming(const std::string& journal) override {
        output_.line("resuming the import from journal " + printable(journal));
    }
    void progress(std::uint64_t bytes, const WorkDone& input) override {
        const auto phase = "deliver to " + printable(queue_.name);
        output_.report_status(phase, bytes, 0);
        output_.show_work(phase, input);
    }
    void blocked(const std::vector<std::string>& alarms) override {
        print_blocked(node_, alarms, output_);
    }
    void warning(const std::string& text) override { output_.warning(printable(text)); }

    void stopped(const ImportNotices& notices) override {
        transient_ = notices.transient;
        if (transient_ > 0) {
            output_.warning(
                plural(transient_, "message is", "messages are") +
                " transient: a classic queue loses transient messages when the broker restarts. "
                "To make a message persistent, set \"delivery_mode\": 2 in its \"properties\"");
        }
        print_renamed(notices.renamed, queue_, output_);
        if (notices.nulls > 0) {
            output_.warning(plural(notices.nulls, "header value", "header values") +
                            " \"undefined\" became null, which the management API prints that way");
        }
        if (notices.edited > 0) {
            output_.warning(plural(notices.edited, "message was", "messages were") +
                            " edited, and delivered as AMQP 0-9-1 without the stored form");
        }
        if (notices.converted > 0) {
            output_.warning(plural(notices.converted, "message was", "messages were") +
                            " delivered as AMQP 0-9-1, because the node does not accept the "
                            "stored form: fields that only AMQP 1.0 or MQTT has are lost");
        }
    }

    void print_summary(const ImportResult& result) {
        output_.line("imported " + plural(result.messages, "message", "messages") + " into " +
                     printable(describe(queue_)) +
                     (result.earlier == 0
                          ? ""
                          : ", " + std::to_string(result.earlier) + " of them in an earlier run"));
        OrderedJson summary{{"node", node_},
                            {"vhost", queue_.vhost},
                            {"queue", queue_.name},
                            {"messages", result.messages},
                            {"earlier", result.earlier},
                            {"transient", transient_}};
        print_audit(queue_, result.audit, summary, output_);
        summary["warnings"] = output_.warnings();
        output_.summary(summary);
    }

private:
    Output& output_;
    std::string node_;
    QueueName queue_;
    std::uint64_t transient_ = 0;
};

ExitCode import_command(const ImportArguments& arguments, Output& output) {
    ImportPrinter printer(output);
    const auto result = import_messages(
        {arguments.queue, arguments.vhost, arguments.file, arguments.body_directory, arguments.from,
         arguments.scratch.value_or(default_scratch_parent())},
        [&] { return connect_to_target(arguments.target); }, printer);
    printer.print_summary(result);
    throw_if_lost(result.queue, result.audit, "import the dropped messages again");
    if (result.failure) {
        throw Error(*result.failure);
    }
    return exit_done;
}

}  // namespace

void define_import(Commands& commands) {
    commands.add<ImportArguments>({
        .name = "import",
        .description = "Import messages from JSON or files into a queue of a running broker.",
        .examples = "  sudo rabbitmq-hot-backup import --queue orders messages.jsonl\n",
        .bind = bind_import,
        .validate = validate_import,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.setup = RepositorySetup::configure,
                    .node = arguments.target.node(),
                    .password_in_url = arguments.target.password_in_url};
        },
        .run = import_command,
    });
}

}  // namespace hot_backup
