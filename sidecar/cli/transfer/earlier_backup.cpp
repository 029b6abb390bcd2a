#include "sidecar/cli/transfer/earlier_backup.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/cli/transfer/lead_texts.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"
#include "sidecar/undo/plan/restore_leads.hpp"

namespace hot_backup {
namespace {

std::string earlier_backup_text(const EarlierMessages& found, const RestoreArguments& arguments) {
    auto text = std::string("The last backup ") + (found.has_read_all ? "" : "found ") +
                "with messages of " + describe(found.queue) + " is " + found.backup + " (" +
                moment_text(found.instant) + ", " + (found.is_exact ? "" : "about ") +
                plural(found.messages, "message", "messages") + ").";
    if (!arguments.reusable_options) {
        return text;
    }
    const auto command = "rabbitmq-hot-backup restore " + found.backup + " --queue " +
                         shell_word(queue_argument(found.queue)) + " --missing" +
                         *arguments.reusable_options;
    // Escaped for the terminal, it would be another command.
    return printable(command) == command
               ? text + " If they were lost rather than consumed, run: " + command
               : text;
}

}  // namespace

Error EarlierBackupAdvice::explain(const Error& error) const {
    if (error.code() != ErrorCode::usage) {
        return error;
    }
    const auto absent = find_absent_selection(chosen());
    if (absent.earlier) {
        return {error, error.what(), earlier_backup_text(*absent.earlier, arguments)};
    }
    if (absent.vhost) {
        return {error, error.what(),
                error.hint() +
                    " If it was deleted before this backup, run `rabbitmq-hot-backup undo "
                    "--vhost " +
                    shell_word(*absent.vhost) + "`."};
    }
    if (arguments.backup.moment) {
        return {error, error.what(),
                error.hint() + " For a quorum queue that was declared later, use --as-of."};
    }
    return error;
}

std::vector<std::string> EarlierBackupAdvice::warnings(const std::vector<QueueName>& queues,
                                                       const std::string& state) const {
    std::vector<std::string> texts;
    for (const auto& found : find_earlier_messages(chosen(), queues)) {
        texts.push_back("a selected queue is " + state + " in backup " + backup + ". " +
                        earlier_backup_text(found, arguments));
    }
    return texts;
}

std::vector<std::string> EarlierBackupAdvice::alternatives(
    const TransferPlan& plan, const RestoreEnvironment& environment) const {
    const auto leads = find_restore_leads(chosen(), plan, environment);
    std::vector<std::string> texts;
    if (const auto& lead = leads.definitions) {
        texts.push_back("Backup " + describe(lead->backup) + " has " +
                        plural(lead->missing, "definition", "definitions") +
                        " that the broker lacks, such as " + lead->example.kind + ' ' +
                        lead->example.name + '.');
    }
    if (leads.messages) {
        texts.push_back(describe(*leads.messages) + " Consumers may have taken them.");
    }
    if (leads.former_data) {
        texts.push_back(describe(*leads.former_data));
    }
    return texts;
}

}  // namespace hot_backup
