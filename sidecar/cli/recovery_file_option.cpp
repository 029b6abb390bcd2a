#include "sidecar/cli/recovery_file_option.hpp"

#include "sidecar/base/pattern.hpp"
#include "sidecar/broker/recovery_file.hpp"
#include "sidecar/cli/given_keys.hpp"
#include "sidecar/repository/lineage/successors.hpp"
#include "sidecar/repository/open.hpp"

#include <algorithm>
#include <filesystem>

namespace hot_backup {
namespace {

// The environment only has defaults, and a node's programs get that node's key there.
bool has_key_option(const GivenKeys& keys) {
    GivenKeys exported;
    take_key_from_environment(exported);
    return keys.key_file != exported.key_file || keys.password_file != exported.password_file ||
           keys.password_command != exported.password_command;
}

}  // namespace

bool use_recovery_file(RepositoryArguments& repository) {
    if (!names_recovery_file(repository.path)) {
        return false;
    }
    const auto file = read_recovery_file(repository.path);
    repository.recovery_file = repository.path;
    repository.broker = file.broker;
    repository.path = file.destinations.front();
    for (const auto& location : file.destinations) {
        bind_storage(file, location, program_store_config());
        if (location != repository.path && !std::ranges::contains(repository.with, location)) {
            repository.with.push_back(location);
        }
    }
    if (auto& keys = repository.keys; !has_key_option(keys)) {
        keys = {.key_file = file.key ? repository.recovery_file : "",
                .password_file = {},
                .password_command = {},
                .password = {},
                .allow_unencrypted = keys.allow_unencrypted};
    }
    return true;
}

bool use_recovery_file_and_key(RepositoryArguments& repository, Output& output) {
    if (!use_recovery_file(repository)) {
        return false;
    }
    keys_at_hand() = key_source(repository.keys, output.json(), output);
    return true;
}

Error naming_recovery_file(const Error& error, const std::string& path) {
    const auto renamed = [&](std::string text) {
        for (const auto& found : Pattern(R"(/proc/self/fd/\d+)", {}).find_all(text)) {
            text.replace(text.find(found[0]), found[0].size(), path);
        }
        return text;
    };
    return {error, renamed(error.what()), renamed(error.hint())};
}

std::string broker_of_recovery_file(const RepositoryArguments& repository,
                                    std::optional<Timestamp> moment) {
    if (repository.broker.empty()) {
        return {};
    }
    const auto opened = open_repository(repository.path);
    auto origins = read_origins(opened).readable;
    std::erase_if(origins,
                  [&](const BackupOrigin& origin) { return moment && origin.instant > *moment; });
    const auto successions = read_successions(opened);
    const auto* successor = BrokerHistory(origins, successions).newer_successor(repository.broker);
    return successor != nullptr ? successor->identity : repository.broker;
}

}  // namespace hot_backup
