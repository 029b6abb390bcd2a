#include "sidecar/cli/transfer/held_definitions.hpp"

#include "sidecar/base/shell_word.hpp"
#include "sidecar/cli/suggested_command.hpp"

namespace hot_backup {
namespace {

std::string repeated_option(const std::string& name, const std::vector<std::string>& values) {
    std::string text;
    for (const auto& value : values) {
        text += ' ' + name + '=' + shell_word(value);
    }
    return text;
}

// The same backup, scope and target, without messages.
std::string definitions_command(const RestoreArguments& arguments, const std::string& backup) {
    const auto& scope = arguments.request.scope;
    const auto& access = arguments.target.credentials;
    const auto exclusions = scope.exclusion.options();
    return "rabbitmq-hot-backup restore " + backup +
           (scope.definitions.everything ? " --everything" : " --parameters") +
           (scope.selection.all ? " --all" : "") +
           repeated_option("--vhost", scope.selection.vhosts) +
           repeated_option("--queue", scope.selection.queues) +
           (scope.as ? " --as=" + shell_word(*scope.as) : "") +
           (scope.to_vhost ? " --to-vhost=" + shell_word(*scope.to_vhost) : "") +
           (scope.definitions.quorum ? " --queue-type quorum" : "") +
           (exclusions.empty() ? "" : ' ' + exclusions) + " --definitions-only" +
           into_options(arguments.target.node().name) +
           (access.cookie_file ? " --cookie-file " + shell_word(*access.cookie_file) : "") +
           (access.tls_file ? " --tls " + shell_word(*access.tls_file) : "") +
           repository_options(arguments.repository);
}

}  // namespace

std::vector<HeldDefinitions> find_held_definitions(const RestoreArguments& arguments,
                                                   const RestoreResult& result) {
    const auto command = definitions_command(arguments, result.origin.id);
    const auto& difference = result.plan.difference;
    std::vector<HeldDefinitions> held;
    if (!difference.held_links.empty()) {
        held.push_back(
            {"start_links",
             "Shovels and federation upstreams that reach outside the restored vhosts are held, "
             "because they would take messages from the original broker or vhost, or send it old "
             "ones. If that is gone, start them:",
             command + " --no-hold-links"});
    }
    if (!difference.held_access.empty()) {
        held.push_back(
            {"restore_access",
             "This broker is in use, so the users and permissions that it lacks may have been "
             "deleted on purpose. To restore them:",
             command + " --restore-access --hold-links"});
    }
    return held;
}

void print_held_definitions(const std::vector<HeldDefinitions>& held, Output& output) {
    for (const auto& [key, text, command] : held) {
        output.paragraph(text);
        output.command(command);
    }
}

}  // namespace hot_backup
