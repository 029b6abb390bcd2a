#include "sidecar/cli/maintenance/other_repositories.hpp"

#include "erlang_port/shared_port.hpp"
#include "sidecar/broker/broker_repositories.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::vector<BrokerRepository> survey_without(const BrokerRepositories& broker,
                                             const Repository& own,
                                             const std::set<std::string>& backups) {
    const auto local = broker.find_local(own.directory().string());
    if (!local) {
        return {};
    }
    auto others = broker.survey(backups);
    std::erase_if(others, [&](const BrokerRepository& one) {
        const bool is_own = one.facts.id == own.id() || one.node == local->node;
        return is_own && is_same_location(one.location, local->location);
    });
    return others;
}

OrderedJson other_repository_line(const BrokerRepository& repository,
                                  const std::optional<Error>& error, const OrderedJson& findings) {
    OrderedJson line{{"message_type", "other_repository"},
                     {"node", repository.node},
                     {"location", repository.location}};
    line.update(findings);
    if (error) {
        line["error"] = replace_invalid_utf8(error->what());
    }
    return line;
}

std::optional<Error> verify_on_node(const BrokerRepositories& broker,
                                    const BrokerRepository& repository, Output& output) {
    const auto result = repository.error
                            ? PeerResult{.error = repository.error}
                            : broker.run(repository, {{"verify", "--all"}, std::chrono::days(7)});
    std::size_t intact = 0;
    std::vector<std::string> corrupt;
    for (const auto& line : result.lines) {
        if (line.value("message_type", "") != "summary" || !line.contains("backup")) {
            continue;
        }
        if (line.at("whole")) {
            ++intact;
        } else {
            corrupt.push_back(line.at("backup"));
        }
    }
    const auto& error = result.error;
    const auto name = repository.describe();
    output.line(printable(name) + "  " + plural(intact, "backup", "backups") + " intact" +
                (error ? "; NOT ALL VERIFIED: " + printable(error->what()) : ""));
    for (const auto& id : corrupt) {
        output.line("  CORRUPT " + printable(id));
    }
    output.message(
        other_repository_line(repository, error, {{"intact", intact}, {"corrupt", corrupt}}));
    return error.transform([&](const Error& cause) {
        const bool is_corrupt = cause.code() == ErrorCode::damaged;
        return Error(is_corrupt ? ErrorCode::damaged : ErrorCode::failed,
                     name + ": " + cause.what(), cause.hint());
    });
}

}  // namespace

std::optional<Error> verify_other_repositories(const Repository& own, const PeerArguments& peers,
                                               Output& output) {
    const auto broker = BrokerRepositories::of_local_node(peers.node.credentials, peers.node.name);
    if (!broker) {
        output.warning("only this repository was verified, because the node is not running");
        return std::nullopt;
    }
    std::optional<Error> worst;
    for (const auto& repository : survey_without(*broker, own, {})) {
        // --all-nodes has verified the nodes' own repositories, or named what it skipped.
        if (peers.all_nodes && !repository.is_copy) {
            continue;
        }
        const auto failure = verify_on_node(*broker, repository, output);
        if (failure && (!worst || failure->code() == ErrorCode::damaged)) {
            worst = failure;
        }
    }
    return worst;
}

void report_other_holders(const Repository& own, const NodeArguments& node,
                          const std::set<std::string>& backups, Output& output) {
    const auto broker = erlang::is_run_by_plugin()
                            ? std::nullopt
                            : BrokerRepositories::of_local_node(node.credentials, node.name);
    if (!broker) {
        return;
    }
    std::set<std::string> remaining;
    for (const auto& repository : survey_without(*broker, own, backups)) {
        const auto& error = repository.error;
        const auto& held = error ? backups : repository.facts.backups;
        if (held.empty()) {
            continue;
        }
        remaining.insert_range(held);
        output.line((error ? "may still be in " : "still in ") + printable(repository.describe()) +
                    ": " +
                    (error ? printable(error->what()) : joined({held.begin(), held.end()}, " ")));
        output.message(other_repository_line(repository, error, {{"backups", held}}));
    }
    if (!remaining.empty()) {
        output.line("To delete everywhere:");
        output.command("rabbitmq-hot-backup delete --everywhere " +
                       joined({remaining.begin(), remaining.end()}, " "));
    }
}

}  // namespace hot_backup
