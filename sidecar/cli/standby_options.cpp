#include "sidecar/cli/moment.hpp"
#include "sidecar/cli/parser.hpp"

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

void check_standby(const CLI::App& standby, const std::string& action) {
    static const std::vector<std::pair<const char*, std::string>> owners{
        {"--queue-type", "follow"}, {"--delay", "follow"}, {"--check-interval", "follow"},
        {"--once", "follow"},       {"--at", "promote"},   {"--as-is", "promote"},
        {"--new-source", "resume"}};
    for (const auto& [option, owner] : owners) {
        if (standby.count(option) > 0 && owner != action) {
            throw Error(ErrorCode::usage,
                        std::string(option) + " is not an option of `standby " + action + "`",
                        "Use it with `standby " + owner + "`.");
        }
    }
    if (action == "follow" && standby.count("--into") == 0) {
        throw Error(
            ErrorCode::usage, "standby needs --into",
            "Name the empty broker that will follow the backups, such as --into rabbit@HOST.");
    }
}

}  // namespace

void add_standby(Parser& parser) {
    auto* standby =
        parser.add("standby", "Keep a warm standby in sync with the backups, and fail over to it.",
                   Arguments::Command::standby);
    auto& arguments = parser.arguments;
    auto& wanted = arguments.standby;
    standby->get_option("--repository")
        ->description(
            "The repository with the primary's backups: a directory or object storage. Default: "
            "the one that the standby follows.");
    standby
        ->add_option("ACTION", wanted.action,
                     "follow: apply each new backup. status: show the lag. promote: fail over. "
                     "resume: continue following after a stop.")
        ->check(CLI::IsMember({"follow", "status", "promote", "resume"}))
        ->type_name("")
        ->capture_default_str();
    standby
        ->add_option("--into", arguments.node,
                     "A node of the standby. Default, except for follow: the local node.")
        ->type_name("NODE");
    standby
        ->add_option("--source", arguments.source,
                     "The node, cluster or identity to follow, if the repository has several.")
        ->type_name("NODE");
    standby
        ->add_option("--with", arguments.cluster.with,
                     "Additional repositories with parts of a cluster backup.")
        ->type_name("DIR");
    standby
        ->add_option_function<std::string>(
            "--queue-type", [&arguments](const std::string&) { arguments.transfer.quorum = true; },
            "quorum: classic queues become quorum queues.")
        ->check(CLI::IsMember({"quorum"}))
        ->type_name("quorum");
    Parser::add_duration(
        *standby, "--delay", {1s, 0s, 24h * 30, "0s to 30d", "1h or 90min"},
        [&wanted](std::chrono::milliseconds time) { wanted.delay = time; },
        "Apply a backup only when it is this old. Default: the previous value, initially 0.");
    Parser::add_duration(
        *standby, "--check-interval", {1s, 0s, 24h * 30, "0s to 30d", "1h or 1d"},
        [&wanted](std::chrono::milliseconds time) { wanted.check_interval = time; },
        "How often every message is compared with the backup. Default: 6h.");
    standby->add_flag("--once", wanted.once, "Apply the backup that is due, and exit.");
    auto* at = standby->add_option_function<std::string>(
        "--at", [&wanted](const std::string& text) { wanted.at = parse_moment(text, now()); },
        "promote: use the last backup at or before this time, such as 14:05.");
    at->type_name("TIME");
    standby->add_flag("--as-is", wanted.as_is, "promote: apply nothing more. Needs no repository.")
        ->excludes(at);
    standby->add_flag(
        "--new-source", wanted.new_source,
        "resume: follow the newest backup's source, which replaces the standby's data.");
    parser.add_connection(*standby);
    standby->callback([&arguments, standby] {
        arguments.command = Arguments::Command::standby;
        check_standby(*standby, arguments.standby.action);
    });
}

}  // namespace hot_backup
