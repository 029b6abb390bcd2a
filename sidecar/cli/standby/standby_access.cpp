#include "sidecar/cli/standby/standby_access.hpp"

#include "erlang_port/node_channel.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/choose_repository.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/given_keys.hpp"
#include "sidecar/cli/recovery_file_option.hpp"
#include "sidecar/cli/transfer/transfer_output.hpp"

namespace hot_backup {

PluginTarget connect_to_standby(const StandbyArguments& arguments) {
    return {std::make_unique<erlang::NodeChannel>(
                node_access(arguments.node.credentials, arguments.node.name)),
            throw_if_interrupted};
}

RepositoryArguments source_location(RepositoryArguments repository, Broker& standby,
                                    Output& output) {
    if (repository.given) {
        return repository;
    }
    const auto state = state_of_standby(standby);
    // Only the follower's machine is certain to have the file.
    repository.path = state.recovery_file;
    if (state.recovery_file.empty() || !use_recovery_file_and_key(repository, output)) {
        repository.path = state.repository;
        use_key_of(choose_configured_repository());
    }
    return repository;
}

std::vector<Repository> open_source_repositories(const RepositoryArguments& location) {
    configure_object_storage(location);
    return open_repositories(location);
}

AlarmListener alarm_printer(const StandbyArguments& arguments, Output& output) {
    return [&](const std::vector<std::string>& alarms) {
        print_blocked(arguments.node.name, alarms, output);
    };
}

void throw_if_problems(const StandbyState& state, const std::string& what,
                       const std::string& hint) {
    if (!state.problems.empty()) {
        throw Error(ErrorCode::failed, what + ": " + state.problems.front(), hint);
    }
}

}  // namespace hot_backup
