#include "sidecar/base/big_endian.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/relay/repository_server.hpp"
#include "sidecar/repository/open.hpp"

#include <iostream>

namespace hot_backup {
namespace {

// `relay`: the plugin runs it to serve this node's repository to the other nodes.
struct RelayArguments {
    RepositoryArguments repository;
    std::uint64_t rate_limit = 0;
};

ExitCode relay_command(const RelayArguments& arguments, Output&) {
    const auto& location = arguments.repository.path;
    RepositoryServer server(storage_of(location), location, arguments.rate_limit);
    for (std::string request; std::getline(std::cin, request);) {
        const auto reply = server.answer(request);
        std::cout << to_big_endian(reply.size(), 4) << reply << std::flush;
    }
    return exit_done;
}

}  // namespace

void define_relay(Commands& commands) {
    commands.add<RelayArguments>({
        .name = "relay",
        .bind =
            [](CLI::App& command, auto& arguments) {
                command.add_option("--repository", arguments.repository.path)->required();
                command.add_option("--rate-limit", arguments.rate_limit);
            },
        .traits = [](const auto&) -> CommandTraits {
            return {.setup = RepositorySetup::configure};
        },
        .run = relay_command,
    });
}

}  // namespace hot_backup
