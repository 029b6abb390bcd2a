#include "sidecar/cli/moment.hpp"
#include "sidecar/cli/parser.hpp"

namespace hot_backup {
namespace {

CLI::Option* add_limit(CLI::App& command, const char* name, std::optional<Timestamp>& moment,
                       std::string& typed, const char* description) {
    return command
        .add_option_function<std::string>(
            name,
            [name, &moment, &typed](const std::string& text) {
                moment = parse_moment(text, now());
                typed += std::string(typed.empty() ? "" : " ") + name + " " + text;
            },
            description)
        ->type_name("MOMENT");
}

}  // namespace

void add_restore_period(Parser& parser, CLI::App& restore) {
    auto& period = parser.arguments.period;
    auto* since = add_limit(restore, "--since", period.since, period.typed,
                            "In the place of the ID: every message that any backup from this "
                            "moment on had, each once; of a stream, those written from then on.");
    for (const auto* other :
         {"--target-dir", "--at", "--message", "--boot", "--definitions-only", "--delayed-only"}) {
        since->excludes(restore.get_option(other));
    }
    add_limit(restore, "--until", period.until, period.typed,
              "The end of that period. Default: now.")
        ->needs(since);
}

void add_search(Parser& parser) {
    auto& arguments = parser.arguments;
    auto* search =
        parser.add("search", "Find messages that have a text, across queues and backups.",
                   Arguments::Command::search);
    search
        ->add_option("TEXT", arguments.messages.text,
                     "What is in their body, properties or headers. Case matters.")
        ->required()
        ->check([](const std::string& text) { return text.empty() ? "the text is empty" : ""; });
    search
        ->add_option("--queue", arguments.transfer.queues,
                     "Only this queue, as NAME or VHOST/NAME, or a shell pattern of that. May be "
                     "repeated.")
        ->type_name("PATTERN")
        ->expected(1)
        ->allow_extra_args(false)
        ->take_all();
    search
        ->add_option_function<std::string>(
            "--vhost",
            [&arguments](const std::string& vhost) { arguments.transfer.vhosts = {vhost}; },
            "The vhost in which --queue NAME is; without --queue, all its queues.")
        ->type_name("VHOST");
    auto& period = arguments.period;
    add_limit(*search, "--since", period.since, period.typed,
              "Only backups from this moment on, such as \"2026-12-18 14:05\", 14:05 or \"2 hours "
              "ago\"; of a stream, messages written from then on.");
    add_limit(*search, "--until", period.until, period.typed, "The same up to this moment.");
    search
        ->add_option("--source", arguments.source,
                     "The node, cluster or identity whose backups are searched, where the "
                     "repository has several.")
        ->type_name("NODE");
    search
        ->add_option("--with", arguments.cluster.with,
                     "Of a cluster's backups: a further repository that has parts of them. May be "
                     "repeated.")
        ->type_name("DIR")
        ->allow_extra_args(false);
}

}  // namespace hot_backup
