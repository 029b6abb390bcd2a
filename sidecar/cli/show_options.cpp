#include "sidecar/base/quantity.hpp"
#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/parser.hpp"

namespace hot_backup {
namespace {

void add_list_part(Parser& parser, CLI::App& show, CLI::Option& list) {
    auto& part = parser.arguments.show.part;
    auto* filter = show.add_option(
        "--filter", part.filter, "Show only entries whose name contains this text, ignoring case.");
    filter->type_name("TEXT")->needs(&list);
    show.add_flag("--regex", part.regex, "Treat the filter as a regular expression.")
        ->needs(filter);
    auto* sort = show.add_option("--sort", part.sort, "Sort by a column, such as messages.");
    sort->type_name("COLUMN")->needs(&list);
    show.add_flag("--reverse", part.reverse, "Sort in descending order.")->needs(sort);
    show.add_option("--offset", part.offset, "Skip the first N entries.")
        ->type_name("N")
        ->check(count_problem)
        ->needs(&list);
    show.add_option("--limit", part.limit, "Show at most N entries.")
        ->type_name("N")
        ->check(count_problem)
        ->needs(&list);
}

void add_exact(Parser& parser, CLI::App& command) {
    command.add_flag("--exact", parser.arguments.show.exact,
                     "Count the messages of every queue exactly, without a time limit.");
}

}  // namespace

void add_list(Parser& parser) {
    auto* list = parser.add("list", "List the backups of a repository.", Arguments::Command::list);
    list->add_flag("--parts", parser.arguments.cluster.list_parts,
                   "Also list each node's part of a cluster backup.");
    auto* unless =
        list->add_option("--unless", parser.arguments.unless,
                         "For scripts: list only if something has changed since this stamp.");
    unless->type_name("STAMP")->needs("--json");
    list->add_option("-n,--node", parser.arguments.source,
                     "List only the backups that contain this node, or are of this cluster.")
        ->type_name("NODE")
        ->excludes(unless);
    Parser::add_tags(*list, "--tag", parser.arguments.tags,
                     "List only the backups with this tag. If repeated, with all of them.")
        ->excludes(unless);
    list->add_flag("--changes", parser.arguments.only_changes,
                   "For scripts: list only the backups that are new or changed since the stamp.")
        ->needs(unless);
    parser.add_node_state(*list);
}

void add_show(Parser& parser) {
    auto* show = parser.add("show", "Show the contents of a backup.", Arguments::Command::show);
    parser.add_backup(*show);
    show->add_option("--part", parser.arguments.cluster.part,
                     "Show this node's part of a cluster backup.")
        ->type_name("NODE");
    auto& wanted = parser.arguments.show;
    show->add_option("--vhost", wanted.vhost, "Show only the queues of this vhost.")
        ->type_name("NAME");
    show->add_flag("--all", parser.arguments.all,
                   "Show every queue, not only the 50 with the most messages.");
    add_exact(parser, *show);
    show->add_flag("--files", wanted.files, "Also list every data file.");
    show->add_option("--without", wanted.without,
                     "Omit the list of queues, of files, or both: queues,files.")
        ->type_name("PARTS")
        ->delimiter(',')
        ->take_all()
        ->check(CLI::IsMember({"queues", "files"}));
    auto* list =
        show->add_option("--list", wanted.list,
                         "Print only one list: queues, files, configuration (with file contents), "
                         "log, or findings (of the last verification and drill).");
    list->type_name("LIST")->check(
        CLI::IsMember({"queues", "files", "configuration", "log", "findings"}));
    add_list_part(parser, *show, *list);
}

void add_diff(Parser& parser) {
    auto* diff =
        parser.add("diff", "Show differences between two backups.", Arguments::Command::diff);
    auto* ids = diff->add_option("ID", parser.arguments.backups,
                                 "Two backups, each as an ID, an ID prefix or latest. The second "
                                 "defaults to latest.")
                    ->expected(1, 2);
    parser.add_moment(*diff);
    diff->add_flag("--all", parser.arguments.all,
                   "Show every changed queue, not only the 50 that changed most.");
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
    auto* verify = parser.add(
        "verify", "Verify a backup against its checksums, or by a test restore (--boot).",
        Arguments::Command::verify);
    parser.add_backup(*verify);
    auto* all =
        verify->add_flag("--all", parser.arguments.all, "Verify every backup in the repository.")
            ->excludes("ID")
            ->excludes("--at");
    auto* boot = verify
                     ->add_flag("--boot", parser.arguments.boot,
                                "Run a drill (test restore): boot an isolated broker from the "
                                "backup and compare its contents.")
                     ->excludes(all);
    auto* only_new =
        verify
            ->add_flag(
                "--new", parser.arguments.only_new,
                "Skip data shared with the previous backup, if that one was verified intact.")
            ->excludes(boot);
    verify
        ->add_option_function<std::string>(
            "--period",
            [&period = parser.arguments.reread_period](const std::string& text) {
                period = parse_duration(text, {});
            },
            "Spread the re-reading of shared data over this duration. Default: 30d in object "
            "storage; a directory is read in full once an hour.")
        ->type_name("DURATION")
        ->check([](const std::string& text) {
            using namespace std::chrono_literals;
            return duration_problem(text, {0ms, 1min, 9999 * 24h, "1min to 9999d", "12h or 30d"});
        })
        ->needs(only_new);
    verify
        ->add_option("--with", parser.arguments.cluster.with,
                     "Additional repositories that hold parts of a cluster backup. A part that is "
                     "in none of them counts as corruption.")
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
                          "Omit the policy keys and queue arguments that RabbitMQ 4 rejects.");
}

void add_archive(Parser& parser) {
    auto* archive =
        parser.add("archive", "Export one backup as a tar archive that unpacks to a repository.",
                   Arguments::Command::archive);
    parser.add_backup(*archive);
    auto* output = archive->add_option("-o,--output", parser.arguments.output_file,
                                       "Write to this file instead of standard output.");
    output->type_name("FILE");
    archive
        ->add_flag("--framed", parser.arguments.framed,
                   "For programs: write one frame to standard output for each byte read from "
                   "standard input.")
        ->excludes(output);
}

}  // namespace hot_backup
