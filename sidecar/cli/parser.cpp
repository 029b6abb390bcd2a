#include "sidecar/cli/parser.hpp"

#include "sidecar/base/quantity.hpp"
#include "sidecar/cli/argument_checks.hpp"
#include "sidecar/cli/help_text.hpp"
#include "sidecar/cli/moment.hpp"

namespace hot_backup {

using namespace std::chrono_literals;

CLI::App* Parser::add(const char* name, const char* description, Arguments::Command command) {
    auto* subcommand = app.add_subcommand(name, description);
    subcommand->callback([this, command] { arguments.command = command; });
    subcommand
        ->add_option("-r,--repository", arguments.repository,
                     "The repository. A directory, s3://BUCKET/PREFIX, azure://CONTAINER/PREFIX or "
                     "gs://BUCKET/PREFIX. Default: $RABBITMQ_HOT_BACKUP_REPOSITORY, then the "
                     "node's hot_backup.repository, then /var/backups/rabbitmq.")
        ->type_name("DIR")
        ->each([this](const std::string&) { arguments.repository_given = true; });
    auto* key_file =
        subcommand->add_option("--key-file", arguments.key_file,
                               "Key of an encrypted repository. A new repository is encrypted with "
                               "it. Default: $RABBITMQ_HOT_BACKUP_KEY_FILE, then the node's "
                               "hot_backup.encryption.key_file.");
    key_file->type_name("FILE");
    auto* password_file = subcommand->add_option(
        "--password-file", arguments.password_file,
        "Read the repository password from the first line of a file or pipe. - is standard input. "
        "Default: $RABBITMQ_HOT_BACKUP_PASSWORD_FILE, or prompt on a terminal.");
    password_file->type_name("FILE")->excludes(key_file);
    subcommand
        ->add_option("--password-command", arguments.password_command,
                     "Shell command that prints the repository password. Default: "
                     "$RABBITMQ_HOT_BACKUP_PASSWORD_COMMAND.")
        ->type_name("COMMAND")
        ->excludes(key_file)
        ->excludes(password_file);
    if (command != Arguments::Command::create && command != Arguments::Command::key) {
        subcommand->add_flag("--allow-unencrypted", arguments.allow_unencrypted,
                             "Accept an unencrypted repository although a key is given.");
    }
    subcommand->add_flag("--json", arguments.json, "Print JSON, one object per line.");
    subcommand->footer(help_footer(name));
    return subcommand;
}

void Parser::add_backup(CLI::App& subcommand) {
    arguments.backups = {"latest"};
    subcommand.add_option("ID", arguments.backups, "Backup ID, a unique prefix of it, or latest.")
        ->expected(1)
        ->capture_default_str();
    add_moment(subcommand);
}

CLI::App* Parser::add_several(const char* name, const char* description,
                              Arguments::Command command) {
    auto* subcommand = add(name, description, command);
    auto* id = subcommand->add_option("ID", arguments.backups,
                                      "Backup IDs, unique prefixes of them, or latest.");
    require_backup(*subcommand, *id, command);
    return subcommand;
}

void Parser::add_moment(CLI::App& subcommand) {
    subcommand
        .add_option_function<std::string>(
            "--at,--before",
            [this](const std::string& text) { arguments.moment = parse_moment(text, now()); },
            "Use the last backup at or before this time instead of an ID. For example: "
            "\"2026-12-18 14:05\", 14:05 or \"2 hours ago\".")
        ->type_name("TIME");
}

void Parser::require_backup(CLI::App& subcommand, CLI::Option& id, Arguments::Command command) {
    add_moment(subcommand);
    add_node_state(subcommand);
    subcommand
        .add_option("--source", arguments.source,
                    "The node, cluster, identity or timeline that latest and --at refer to. "
                    "Default: the local node.")
        ->type_name("NODE");
    subcommand.callback([this, command, &id] {
        arguments.command = command;
        if (id.count() == 0 && !arguments.moment) {
            throw CLI::RequiredError("ID");
        }
    });
}

void Parser::add_node_state(CLI::App& subcommand) {
    subcommand
        .add_option_function<std::string>(
            "--node-state",
            [this](const std::string& json) { arguments.node_state = parse_node_state(json); })
        ->group("");
}

void Parser::add_connection(CLI::App& subcommand) {
    subcommand.add_flag("-l,--longnames", arguments.credentials.long_names,
                        "The node uses long (fully qualified) names.");
    subcommand
        .add_option("--cookie-file", arguments.credentials.cookie_file,
                    "File with the Erlang cookie. Default: $RABBITMQ_ERLANG_COOKIE, then "
                    "~/.erlang.cookie, then RabbitMQ's "
                    "own.")
        ->type_name("FILE");
    subcommand
        .add_option("--tls", arguments.credentials.tls_file,
                    "The nodes' -ssl_dist_optfile, if they use inter-node TLS. Default: the one in "
                    "rabbitmq-env.conf.")
        ->type_name("FILE");
}

void Parser::add_rate_limit(CLI::App& subcommand, const std::string& description) {
    subcommand
        .add_option_function<std::string>(
            "--rate-limit",
            [this](const std::string& text) { arguments.rate_limit = parse_size(text); },
            description)
        ->type_name("SIZE")
        ->check(size_problem);
}

CLI::Option* Parser::add_duration(CLI::App& subcommand, const std::string& name,
                                  const DurationRange& range,
                                  const std::function<void(std::chrono::milliseconds)>& store,
                                  const std::string& description) {
    return subcommand
        .add_option_function<std::string>(
            name,
            [range, store](const std::string& text) {
                store(parse_duration(text, range.unit).value());
            },
            description)
        ->type_name("DURATION")
        ->check([range](const std::string& text) { return duration_problem(text, range); });
}

void Parser::add_retry_lock(CLI::App& subcommand) {
    add_duration(
        subcommand, "--retry-lock", {1s, 0s, 24h, "0s to 1d", "30s or 5min"},
        [this](std::chrono::milliseconds time) {
            arguments.retry_lock = std::chrono::ceil<std::chrono::seconds>(time);
        },
        "How long to wait if the repository is locked, such as 30s or 5min. A plain number is "
        "seconds. Default: 0.");
}

std::vector<CLI::Option*> Parser::add_sandbox(CLI::App& subcommand) {
    auto& sandbox = arguments.sandbox;
    return {
        subcommand
            .add_option("--rabbitmq-home", sandbox.rabbitmq_home,
                        "RabbitMQ installation for the temporary broker (the directory with sbin "
                        "and plugins). Default: the installed one.")
            ->type_name("DIR"),
        subcommand
            .add_option("--scratch", sandbox.scratch,
                        "Directory for temporary files. Default: $TMPDIR, then /var/tmp.")
            ->type_name("DIR"),
        subcommand.add_flag(
            "--any-version", sandbox.any_version,
            "Allow a newer RabbitMQ version than the backup's for the temporary broker."),
        add_duration(
            subcommand, "--boot-timeout", {1s, 1s, 24h, "1s to 1d", "90s or 10min"},
            [&sandbox](std::chrono::milliseconds time) {
                sandbox.boot_timeout = std::chrono::ceil<std::chrono::seconds>(time);
            },
            "How long the temporary broker may take to start, such as 90s or 10min. A plain number "
            "is seconds. Default: 10min."),
    };
}

}  // namespace hot_backup
