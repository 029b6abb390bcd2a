#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/parser.hpp"
#include "sidecar/cli/quantity.hpp"

namespace hot_backup {
namespace {

void add_list_part(Parser& parser, CLI::App& show, CLI::Option& list) {
    auto& part = parser.arguments.show.part;
    auto* filter = show.add_option("--filter", part.filter,
                                   "Only what has this in its name, in whatever case.");
    filter->type_name("TEXT")->needs(&list);
    show.add_flag("--regex", part.regex, "The filter is a regular expression.")->needs(filter);
    auto* sort = show.add_option("--sort", part.sort, "Sort by a column, such as messages.");
    sort->type_name("COLUMN")->needs(&list);
    show.add_flag("--reverse", part.reverse, "The largest first.")->needs(sort);
    show.add_option("--offset", part.offset, "Leave out the first N.")
        ->type_name("N")
        ->check(count_problem)
        ->needs(&list);
    show.add_option("--limit", part.limit, "At most N.")
        ->type_name("N")
        ->check(count_problem)
        ->needs(&list);
}

void add_exact(Parser& parser, CLI::App& command) {
    command.add_flag("--exact", parser.arguments.show.exact,
                     "Count the messages of every queue, however much has to be read.");
}

}  // namespace

void add_list(Parser& parser) {
    auto* list = parser.add("list", "List the backups of a repository.", Arguments::Command::list);
    list->add_flag("--parts", parser.arguments.cluster.list_parts,
                   "Of a cluster's backups also the part of each node.");
    auto* unless =
        list->add_option("--unless", parser.arguments.unless,
                         "For programs: only if something has changed since this stamp.");
    unless->type_name("STAMP")->needs("--json");
    list->add_flag("--changes", parser.arguments.only_changes,
                   "For programs: only the backups that are new or were marked since this stamp.")
        ->needs(unless);
}

void add_show(Parser& parser) {
    auto* show = parser.add("show", "Show what a backup holds.", Arguments::Command::show);
    parser.add_backup(*show);
    show->add_option("--part", parser.arguments.cluster.part,
                     "Of a cluster's backup: what it holds of this node.")
        ->type_name("NODE");
    auto& wanted = parser.arguments.show;
    show->add_option("--vhost", wanted.vhost, "The queues of this vhost only.")->type_name("NAME");
    show->add_flag("--all", parser.arguments.all,
                   "Every queue, not only those with the most messages.");
    add_exact(parser, *show);
    show->add_flag("--files", wanted.files, "Every file of the node's data, too.");
    show->add_option("--without", wanted.without,
                     "Leave out the list of queues, of files, or both: queues,files.")
        ->type_name("PARTS")
        ->delimiter(',')
        ->take_all()
        ->check(CLI::IsMember({"queues", "files"}));
    auto* list = show->add_option("--list", wanted.list,
                                  "One list, and nothing else: queues, files, configuration "
                                  "(with its content), log or findings (of the last checks).");
    list->type_name("LIST")->check(
        CLI::IsMember({"queues", "files", "configuration", "log", "findings"}));
    add_list_part(parser, *show, *list);
}

void add_diff(Parser& parser) {
    auto* diff =
        parser.add("diff", "Say what came and went between two backups.", Arguments::Command::diff);
    auto* ids = diff->add_option("ID", parser.arguments.backups,
                                 "Two backups: each by its ID, its start, or latest, which the "
                                 "second one is by default.")
                    ->expected(1, 2);
    parser.add_moment(*diff);
    diff->add_flag("--all", parser.arguments.all,
                   "Every queue whose messages changed, not only those that changed most.");
    add_exact(parser, *diff);
    diff->callback([&parser, ids] {
        parser.arguments.command = Arguments::Command::diff;
        auto& backups = parser.arguments.backups;
        if (parser.arguments.moment) {
            backups.insert(backups.begin(), "");
        } else if (ids->count() == 0) {
            throw CLI::RequiredError("ID");
        } else if (backups.size() == 1) {
            backups.emplace_back("latest");
        }
    });
}

void add_verify(Parser& parser) {
    auto* verify = parser.add("verify", "Read every byte of a backup again and check it.",
                              Arguments::Command::verify);
    parser.add_backup(*verify);
    auto* all = verify->add_flag("--all", parser.arguments.all, "Every backup of the repository.")
                    ->excludes("ID")
                    ->excludes("--at");
    auto* boot = verify
                     ->add_flag("--boot", parser.arguments.boot,
                                "Restore it into a scratch directory, boot an isolated broker "
                                "from it and compare what that serves.")
                     ->excludes(all);
    auto* only_new =
        verify
            ->add_flag("--new", parser.arguments.only_new,
                       "Leave out what it shares with the backup before, if that was found intact.")
            ->excludes(boot);
    verify
        ->add_option_function<std::string>(
            "--period",
            [&period = parser.arguments.reread_period](const std::string& text) {
                period = parse_duration(text, {});
            },
            "With --new: spread the re-reading of shared bytes over this time. Default: 30d in "
            "object storage; in a directory all is read once an hour.")
        ->type_name("TIME")
        ->check([](const std::string& text) {
            using namespace std::chrono_literals;
            return duration_problem(text, {0ms, 1min, 9999 * 24h, "1min to 9999d", "12h or 30d"});
        })
        ->needs(only_new);
    verify
        ->add_option("--with", parser.arguments.cluster.with,
                     "Of a cluster's backup: further repositories that have parts of it, "
                     "mounted or copied here. A part that is nowhere is damage then.")
        ->type_name("DIR");
    for (auto* option : parser.add_sandbox(*verify)) {
        option->needs(boot);
    }
}

void add_definitions(Parser& parser) {
    auto* definitions =
        parser.add("definitions", "Print a backup's definitions as JSON for import_definitions.",
                   Arguments::Command::definitions);
    parser.add_backup(*definitions);
    definitions
        ->add_option("-o,--output", parser.arguments.output_file,
                     "Write to this file instead of standard output.")
        ->type_name("FILE");
    definitions->add_flag("--for-rabbitmq-4", parser.arguments.for_rabbitmq_4,
                          "Leave out the policy keys and queue arguments that RabbitMQ 4 rejects.");
}

void add_archive(Parser& parser) {
    auto* archive =
        parser.add("archive", "Write a backup as a tar of a repository that holds nothing else.",
                   Arguments::Command::archive);
    parser.add_backup(*archive);
    auto* output = archive->add_option("-o,--output", parser.arguments.output_file,
                                       "Write to this file instead of standard output.");
    output->type_name("FILE");
    archive
        ->add_flag("--framed", parser.arguments.framed,
                   "For programs: frames on standard output, one for each byte on standard "
                   "input.")
        ->excludes(output);
}

}  // namespace hot_backup
