#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/maintenance/check_report.hpp"
#include "sidecar/cli/recovery_file_option.hpp"
#include "sidecar/diagnostics/check.hpp"
#include "sidecar/diagnostics/recovery_point.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/open.hpp"

namespace hot_backup {
namespace {

struct CheckArguments {
    RepositoryArguments repository;
    NodeArguments node;
    bool strict = false;
    CheckRequest request;  // check_command() adds the repository and the node
};

void bind_check(CLI::App& command, CheckArguments& arguments) {
    using namespace std::chrono_literals;
    add_repository(command, arguments.repository);
    add_inspected_node(command, arguments.node, arguments.request.node_given);
    command.add_flag("--strict", arguments.strict,
                     "Also exit with status 1 if the verdict is `warning`.");
    command.add_flag("--offline", arguments.request.offline,
                     "Do not contact the node. Settings are read from the configuration files.");
    add_duration(
        command, "--max-age", {0ms, 1s, 3650 * 24h, "1s to 3650d", "90min or 2d"},
        [&arguments](std::chrono::milliseconds age) {
            arguments.request.max_age = std::chrono::ceil<std::chrono::seconds>(age);
        },
        "Fail if the last good backup or copy is older than this. Default: 26h, or the "
        "schedule's interval plus 2h if that is longer.");
    add_value(command, "--rabbitmq-home", "DIR", arguments.request.rabbitmq_home,
              "The RabbitMQ installation that checks the configuration files. Default: the "
              "one on this machine.");
}

ExitCode check_command(const CheckArguments& arguments, Output& output) {
    auto request = arguments.request;
    if (auto repository = arguments.repository; repository.given) {
        use_recovery_file_and_key(repository, output);
        request.repository = repository.path;
    }
    request.key_given = keys_at_hand().is_given();
    request.node = arguments.node.name;
    request.credentials = arguments.node.credentials;
    CheckReport report(output);
    const auto outcome = check_setup(
        request, [&](const char* name, const CheckResult& result) { report.add(name, result); });
    return report.finish(outcome, arguments.strict);
}

}  // namespace

void define_check(Commands& commands) {
    commands.add<CheckArguments>({
        .name = "check",
        .description = "Check the node, settings, repository and last backup.",
        .examples = "  sudo rabbitmq-hot-backup check\n"
                    "  sudo rabbitmq-hot-backup check --verbose\n",
        .bind = bind_check,
        // It reports an invalid repository as one of its findings.
        .traits = [](const auto&) -> CommandTraits {
            return {.leads_with_verdict = true,
                    .setup = RepositorySetup::none,
                    .cache = CacheUse::routine};
        },
        .run = check_command,
    });
}

}  // namespace hot_backup
