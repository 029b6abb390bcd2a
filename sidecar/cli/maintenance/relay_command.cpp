#include "sidecar/base/big_endian.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/relay/repository_server.hpp"
#include "sidecar/repository/open.hpp"

#include <iostream>

namespace hot_backup {

ExitCode relay_command(const RelayArguments& arguments, Output&) {
    const auto& location = arguments.repository.path;
    RepositoryServer server(storage_of(location), location, arguments.rate_limit);
    for (std::string request; std::getline(std::cin, request);) {
        const auto reply = server.answer(request);
        std::cout << to_big_endian(reply.size(), 4) << reply << std::flush;
    }
    return exit_done;
}

}  // namespace hot_backup
