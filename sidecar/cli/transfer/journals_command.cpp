#include "sidecar/base/moment.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/sandbox/scratch_directory.hpp"
#include "sidecar/transfer/restore/journal_directory.hpp"

#include <filesystem>

namespace hot_backup {
namespace {

struct JournalsArguments {
    std::optional<std::string> scratch;
    std::optional<std::string> discard;
};

void bind_journals(CLI::App& command, JournalsArguments& arguments) {
    add_journal_directory(command, arguments.scratch);
    add_value(command, "--discard", "FILE", arguments.discard,
              "Abandon the restore or import with this journal, and unpin its backup. "
              "Delivered messages stay in their queues.");
    add_json(command, "Print JSON Lines: journals, summary, errors.");
}

void print_journal(const Journal& journal, Output& output) {
    const auto& identity = journal.identity();
    const bool is_import = identity.backup.empty();
    output.line(
        printable((is_import ? "import of " + identity.source : "restore of " + identity.backup) +
                  " into " + identity.target) +
        (journal.used_missing() ? " with --missing" : ""));
    output.line("  journal      " + printable(journal.path()));
    output.line("  last active  " + moment_text(journal.modified()));
    auto queues = OrderedJson::array();
    for (const auto& [queue, confirmed] : journal.progress()) {
        output.line("  delivered    at least " + plural(confirmed, "message", "messages") +
                    " into " + printable(describe(queue)));
        queues.push_back({{"vhost", queue.vhost}, {"queue", queue.name}, {"messages", confirmed}});
    }
    output.message({{"message_type", "journal"},
                    {"path", journal.path()},
                    {"kind", is_import ? "import" : "restore"},
                    {is_import ? "file" : "backup", is_import ? identity.source : identity.backup},
                    {"target", identity.target},
                    {"modified", to_text(journal.modified())},
                    {"missing", journal.used_missing()},
                    {"queues", queues}});
}

void discard_named_journal(const std::string& path, Output& output) {
    auto journal = Journal::claim(path);
    if (journal.context()) {
        RepositoryArguments pinned;
        pinned.with = journal.context()->repositories;
        configure_object_storage(pinned);
    }
    print_journal(journal, output);
    discard_journal(journal, [&](const std::string& text) { output.warning(printable(text)); });
    output.line("discarded; the delivered messages stay in their queues");
    output.summary({{"discarded", path}, {"warnings", output.warnings()}});
}

ExitCode journals_command(const JournalsArguments& arguments, Output& output) {
    if (arguments.discard) {
        discard_named_journal(*arguments.discard, output);
        return exit_done;
    }
    const auto directory = arguments.scratch.value_or(default_scratch_parent());
    if (std::error_code ignored; !std::filesystem::is_directory(directory, ignored)) {
        throw Error(ErrorCode::usage, directory + " is not a directory",
                    "Use the same --scratch as the restore or import.");
    }
    const auto journals = list_journals(directory);
    for (const auto& journal : journals) {
        print_journal(journal, output);
    }
    output.line(plural(journals.size(), "journal", "journals") + " in " + printable(directory));
    output.summary({{"directory", directory}, {"journals", journals.size()}});
    return exit_done;
}

}  // namespace

void define_journals(Commands& commands) {
    commands.add<JournalsArguments>({
        .name = "journals",
        .description = "List or discard interrupted queue restores and imports.",
        .examples = "  sudo rabbitmq-hot-backup journals\n",
        .bind = bind_journals,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.prints_data = !arguments.discard, .setup = RepositorySetup::none};
        },
        .run = journals_command,
    });
}

}  // namespace hot_backup
