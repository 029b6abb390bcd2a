#include "sidecar/cli/maintenance/configured_retention.hpp"

#include "sidecar/broker/node_inquiry.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <cstdlib>
#include <ctime>

namespace hot_backup {
namespace {

NodeRetention request_retention(const NodeArguments& node) {
    auto access = local_node_access(node.credentials, node.name);
    // Elsewhere, the same path and the same local time may mean something else.
    if (!access) {
        throw Error(ErrorCode::usage, "node " + node.name + " is not on this machine",
                    "Run `prune --configured` on its host. Nothing was deleted.");
    }
    access->timeout = erlang::NodeOptions().timeout;
    try {
        return NodeInquiry(*access).retention();
    } catch (const PluginAbsent& absence) {
        throw Error(absence, absence.what(),
                    "Specify the rules instead, such as --keep-daily 7. Nothing was deleted.");
    }
}

}  // namespace

void ConfiguredRetention::adopt_local_time() const {
    tz ? ::setenv("TZ", tz->c_str(), 1) : ::unsetenv("TZ");
    ::tzset();
}

ConfiguredRetention ask_for_retention(const PruneArguments& given) {
    const auto& node = given.node.name;
    const auto answer = request_retention(given.node);
    auto arguments = parse_prune_options(answer.options);
    if (!is_same_location(arguments.repository.path, given.repository.path)) {
        throw Error(ErrorCode::usage,
                    "the retention of " + node + " applies only to " + arguments.repository.path,
                    "Omit --repository, or specify the rules. Nothing was deleted.");
    }
    arguments.retry_lock = given.retry_lock;
    arguments.dry_run = given.dry_run;
    arguments.yes = given.yes;
    return {arguments, answer.tz};
}

}  // namespace hot_backup
