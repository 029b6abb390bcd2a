#include "sidecar/cli/parser.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/base/quantity.hpp"
#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/repository/tags.hpp"

namespace hot_backup {

using namespace std::chrono_literals;

bool was_given(const CLI::App& command, const char* name) {
    const auto* option = command.get_option_no_throw(name);
    return option != nullptr && option->count() > 0;
}

std::string given_value(const CLI::App& command, const char* name) {
    return was_given(command, name) ? command.get_option(name)->as<std::string>() : std::string();
}

void add_json(CLI::App& command, const std::string& description) {
    // Without a callback, CLI11 would accept any value in --json=VALUE.
    command.add_flag_callback(
        "--json", [] {}, description);
}

bool wants_json(const CLI::App& command) {
    return was_given(command, "--json") && command.get_option("--json")->as<bool>();
}

void add_repository(CLI::App& command, RepositoryArguments& repository, AllowUnencrypted flag) {
    add_value(
        command, "-r,--repository", "DIR", repository.path,
        "The repository. A directory, s3://BUCKET/PREFIX, azure://CONTAINER/PREFIX, "
        "gs://BUCKET/PREFIX or a recovery file. Default: $RABBITMQ_HOT_BACKUP_REPOSITORY, then the "
        "node's hot_backup.repository, then /var/backups/rabbitmq.")
        ->each([&repository](const std::string&) { repository.given = true; });
    add_keys(command, repository.keys, flag);
    add_json(command, "Print JSON, one object per line.");
}

void add_keys(CLI::App& command, GivenKeys& keys, AllowUnencrypted flag) {
    auto* key_file = add_value(command, "--key-file", "FILE", keys.key_file,
                               "Key of an encrypted repository. A new repository is encrypted with "
                               "it. Default: $RABBITMQ_HOT_BACKUP_KEY_FILE, then the node's "
                               "hot_backup.encryption.key_file.");
    auto* password_file = add_value(
        command, "--password-file", "FILE", keys.password_file,
        "Read the repository password from the first line of a file or pipe. - is standard input. "
        "Default: $RABBITMQ_HOT_BACKUP_PASSWORD_FILE, or prompt on a terminal.");
    password_file->excludes(key_file);
    add_value(command, "--password-command", "COMMAND", keys.password_command,
              "Shell command that prints the repository password. Default: "
              "$RABBITMQ_HOT_BACKUP_PASSWORD_COMMAND.")
        ->excludes(key_file)
        ->excludes(password_file);
    if (flag == AllowUnencrypted::offered) {
        command.add_flag("--allow-unencrypted", keys.allow_unencrypted,
                         "Accept an unencrypted repository although a key is given.");
    }
}

void add_backup(CLI::App& command, BackupArguments& backup) {
    command.add_option("ID", backup.ids, "Backup ID, a unique prefix of it, or latest.")
        ->expected(1)
        ->capture_default_str();
    add_backup_criteria(command, backup);
}

void add_backups_to_change(CLI::App& command, BackupsToChange& backup) {
    auto* id =
        command.add_option("ID", backup.ids, "Backup IDs, unique prefixes of them, or latest.");
    require_backup(command, *id, backup);
}

CLI::Option* add_time(CLI::App& command, const std::string& name, std::optional<Timestamp>& time,
                      const std::string& description) {
    return add_value(
        command, name, "TIME",
        [&time](const std::string& text) { time = parse_moment(text, now()); }, description);
}

void add_backup_criteria(CLI::App& command, BackupArguments& backup) {
    add_time(command, "--at,--before", backup.moment,
             "Use the last backup at or before this time instead of an ID. For example: "
             "\"2026-12-18 14:05\", 14:05 or \"2 hours ago\".");
    add_tags(
        command, "--tag", backup.tags,
        "With latest or --at: consider only backups with this tag. If repeated, with all of them.");
}

void require_backup(CLI::App& command, CLI::Option& id, BackupsToChange& backup) {
    add_backup_criteria(command, backup);
    add_node_state(command, backup.node_state);
    add_value(command, "--source", "NODE", backup.source,
              "The node, cluster, identity or timeline that latest and --at refer to. "
              "Default: the local node.");
    command.callback([&backup, &id] {
        if (id.count() == 0 && !backup.moment) {
            throw CLI::RequiredError("ID");
        }
    });
}

void add_node_state(CLI::App& command, std::optional<NodeState>& state) {
    command
        .add_option_function<std::string>(
            "--node-state", [&state](const std::string& json) { state = parse_node_state(json); })
        ->group("");
}

void add_connection(CLI::App& command, NodeCredentials& credentials) {
    command.add_flag("-l,--longnames", credentials.long_names,
                     "The node uses long (fully qualified) names.");
    add_value(command, "--cookie-file", "FILE", credentials.cookie_file,
              "File with the Erlang cookie. Default: $RABBITMQ_ERLANG_COOKIE, or whichever the "
              "node accepts of ~/.erlang.cookie and RabbitMQ's own.");
    add_value(command, "--tls", "FILE", credentials.tls_file,
              "The nodes' -ssl_dist_optfile, if they use inter-node TLS. Default: the one in "
              "rabbitmq-env.conf.");
}

void add_rate_limit(CLI::App& command, const std::function<void(std::uint64_t)>& store,
                    const std::string& description) {
    add_value(
        command, "--rate-limit", "SIZE",
        [store](const std::string& text) { store(parse_size(text).value()); }, description)
        ->check(size_problem);
}

CLI::Option* add_duration(CLI::App& command, const std::string& name, const DurationRange& range,
                          const std::function<void(std::chrono::milliseconds)>& store,
                          const std::string& description) {
    return add_value(
               command, name, "DURATION",
               [range, store](const std::string& text) {
                   store(parse_duration(text, range.unit).value());
               },
               description)
        ->check([range](const std::string& text) { return duration_problem(text, range); });
}

CLI::Option* add_tags(CLI::App& command, const std::string& name, std::vector<std::string>& tags,
                      const std::string& description) {
    return add_value(command, name, "TAG", tags, description)
        ->delimiter(',')
        ->allow_extra_args(false)
        ->check(tag_problem);
}

void add_log_node(CLI::App& command, LogNodeArguments& node) {
    add_value(command, "-n,--node", "NODE", node.name,
              "The node to ask for a backup if its message log has newer messages of the period. "
              "Default: the local node, unless a repository is given.")
        ->each([&node](const std::string&) { node.given = true; });
    add_connection(command, node.credentials);
}

void add_retry_lock(CLI::App& command, std::chrono::seconds& retry_lock) {
    add_duration(
        command, "--retry-lock", {1s, 0s, 24h, "0s to 1d", "30s or 5min"},
        [&retry_lock](std::chrono::milliseconds time) {
            retry_lock = std::chrono::ceil<std::chrono::seconds>(time);
        },
        "How long to wait if the repository is locked, such as 30s or 5min. A plain number is "
        "seconds. Default: 0, or an hour if a node's schedule has the lock.");
}

std::vector<CLI::Option*> add_sandbox(CLI::App& command, SandboxArguments& sandbox) {
    return {
        add_value(command, "--rabbitmq-home", "DIR", sandbox.rabbitmq_home,
                  "RabbitMQ installation for the sandbox (the directory with sbin "
                  "and plugins). Default: the installed one."),
        add_value(command, "--scratch", "DIR", sandbox.scratch,
                  "Directory for temporary files. Default: $TMPDIR, then /var/tmp."),
        command.add_flag("--any-version", sandbox.any_version,
                         "Allow a newer RabbitMQ version than the backup's for the sandbox."),
        add_duration(
            command, "--boot-timeout", {1s, 1s, 24h, "1s to 1d", "90s or 10min"},
            [&sandbox](std::chrono::milliseconds time) {
                sandbox.boot_timeout = std::chrono::ceil<std::chrono::seconds>(time);
            },
            "How long the sandbox may take to start, such as 90s or 10min. A plain number "
            "is seconds. Default: 10min."),
    };
}

void add_exact(CLI::App& command, bool& exact) {
    command.add_flag("--exact", exact,
                     "Count the messages of every queue exactly, without a time limit.");
}

void add_inspected_node(CLI::App& command, NodeArguments& node, bool& given) {
    add_value(command, "-n,--node", "NODE", node.name,
              "The node to connect to (environment: RABBITMQ_NODENAME).")
        ->each([&given](const std::string&) { given = true; });
    add_connection(command, node.credentials);
}

CLI::Option* add_queue_option(CLI::App& command, std::string& name,
                              std::optional<std::string>& vhost, const std::string& description) {
    auto* queue = command.add_option("--queue", name, description);
    add_value(command, "--vhost", "VHOST", vhost, "The vhost of --queue NAME. Default: /.")
        ->needs(queue);
    return queue->type_name("[VHOST/]NAME")->required();
}

void add_journal_directory(CLI::App& command, std::optional<std::string>& scratch) {
    add_value(command, "--scratch", "DIR", scratch,
              "Directory for journals. Default: $TMPDIR, then /var/tmp.");
}

CLI::Option* add_period_limit(CLI::App& command, const char* name, std::optional<Timestamp>& moment,
                              std::string& typed, const char* description) {
    return add_value(
        command, name, "TIME",
        [name, &moment, &typed](const std::string& text) {
            moment = parse_moment(text, now());
            typed += std::string(typed.empty() ? "" : " ") + name + " " + text;
        },
        description);
}

CLI::Option* add_consumed(CLI::App& command, PeriodArguments& period) {
    return command.add_flag_callback(
        "--consumed",
        [&period] {
            period.consumed = true;
            period.typed += " --consumed";
        },
        "Include the consumed messages of quorum queues that the backups still have. Gaps are "
        "reported, with exit status 1.");
}

void add_replay_options(CLI::App& command, PeriodArguments& period) {
    const auto add = [&](const std::string& name, bool& flag, bool value, const char* description) {
        const auto set = [name, &flag, value, &period] {
            flag = value;
            period.typed += ' ' + name;
        };
        return command.add_flag_callback(name, set, description)->needs("--since");
    };
    add("--entered-only", period.entered_only, true,
        "For a logged queue: leave out the messages that were already waiting at --since.");
    auto* skip = add("--skip-retries", period.skips_retries, true,
                     "For a logged queue: include a message once, even if it came back through a "
                     "dead letter exchange. This is the default of restore.");
    add("--no-skip-retries", period.skips_retries, false,
        "For a logged queue: include a message each time it entered the queue.")
        ->excludes(skip);
}

CLI::Option* add_as_of(CLI::App& command, PeriodArguments& period) {
    return add_value(
               command, "--as-of", "TIME",
               [&period](const std::string& text) {
                   period.since = period.until = parse_moment(text, now());
                   period.typed = "--as-of " + text;
                   period.as_of = true;
               },
               "Instead of an ID: exactly what a quorum queue held at this time, even between two "
               "backups.")
        ->excludes("--since", "--until", "--consumed");
}

CLI::Option* add_allow_minority(CLI::App& command, bool& allowed) {
    return command.add_flag("--allow-minority", allowed,
                            "Read a quorum queue or stream even from a minority of its members, "
                            "which may lack the newest messages.");
}

void add_exclusion(CLI::App& command, Exclusion& exclusion) {
    add_value(command, "--exclude-queue", "[VHOST/]NAME", exclusion.queues,
              "Skip this queue or shell pattern. A NAME alone applies to every vhost. May be "
              "repeated.")
        ->expected(1)
        ->take_all();
    add_value(command, "--exclude-vhost", "VHOST", exclusion.vhosts,
              "Skip this vhost or shell pattern, with everything in it. May be repeated.")
        ->expected(1)
        ->take_all();
}

}  // namespace hot_backup
