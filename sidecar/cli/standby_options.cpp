#include "sidecar/cli/parser.hpp"

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

void check_standby(const CLI::App& standby, const std::string& action) {
    static const std::vector<std::pair<const char*, std::string>> owners{
        {"--queue-type", "follow"}, {"--delay", "follow"},         {"--check-interval", "follow"},
        {"--once", "follow"},       {"--at", "promote"},           {"--as-is", "promote"},
        {"--new-source", "resume"}, {"--exclude-queue", "follow"}, {"--exclude-vhost", "follow"},
        {"--vhost", "follow"},      {"--dry-run", "promote"}};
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

void bind_standby(CLI::App& command, StandbyArguments& arguments) {
    add_repository(command, arguments.repository);
    command.get_option("--repository")
        ->description(
            "The repository with the primary's backups: a directory or object storage. Default: "
            "the one that the standby follows.");
    command
        .add_option("ACTION", arguments.action,
                    "follow: apply each new backup. status: show the lag. promote: fail over. "
                    "resume: continue following after a stop.")
        ->check(CLI::IsMember({"follow", "status", "promote", "resume"}))
        ->type_name("")
        ->capture_default_str();
    command
        .add_option("--into", arguments.node.name,
                    "A node of the standby. Default, except for follow: the local node.")
        ->type_name("NODE");
    command
        .add_option("--source", arguments.source,
                    "The node, cluster or identity to follow, if the repository has several.")
        ->type_name("NODE");
    command
        .add_option("--with", arguments.repository.with,
                    "Additional repositories with parts of a cluster backup.")
        ->type_name("DIR");
    command
        .add_option_function<std::string>(
            "--queue-type", [&arguments](const std::string&) { arguments.quorum = true; },
            "quorum: classic queues become quorum queues.")
        ->check(CLI::IsMember({"quorum"}))
        ->type_name("quorum");
    add_duration(
        command, "--delay", {1s, 0s, 24h * 30, "0s to 30d", "1h or 90min"},
        [&arguments](std::chrono::milliseconds time) { arguments.delay = time; },
        "Apply a backup only when it is this old. Default: the previous value, initially 0.");
    add_duration(
        command, "--check-interval", {1s, 0s, 24h * 30, "0s to 30d", "1h or 1d"},
        [&arguments](std::chrono::milliseconds time) { arguments.check_interval = time; },
        "How often every message is compared with the backup. Default: 6h.");
    command
        .add_option("--vhost", arguments.exclusion.only_vhosts,
                    "Follow only this vhost or shell pattern. May be repeated.")
        ->type_name("VHOST")
        ->expected(1)
        ->take_all();
    add_exclusion(command, arguments.exclusion);
    command
        .add_option("--local-copy", arguments.local_copy,
                    "The directory for the standby's own copy of the backup. Default: the previous "
                    "one, initially beside the node's data directory.")
        ->type_name("DIR");
    // Hidden: the plugin passes it.
    command.add_option("--own-repository", arguments.own_repositories)->group("");
    command.add_flag(
        "--dry-run", arguments.dry_run,
        "promote: only show the point in time, what would be missing, and the expected duration.");
    command.add_flag("--once", arguments.once, "Apply the backup that is due, and exit.");
    auto* at = add_time(command, "--at", arguments.at,
                        "promote: use the last backup at or before this time, such as 14:05.");
    command
        .add_flag("--as-is", arguments.as_is,
                  "promote: apply no newer backup, and keep what clients have changed.")
        ->excludes(at);
    command.add_flag(
        "--new-source", arguments.new_source,
        "resume: follow the newest backup's source, which replaces the standby's data.");
    add_connection(command, arguments.node.credentials);
    command.callback([&arguments, &command] { check_standby(command, arguments.action); });
}

}  // namespace hot_backup
