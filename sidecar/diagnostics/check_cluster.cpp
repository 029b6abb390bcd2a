#include "sidecar/diagnostics/check_cluster.hpp"

#include "sidecar/diagnostics/check_storage.hpp"
#include "sidecar/repository/format/names.hpp"

#include <sys/vfs.h>

#include <algorithm>
#include <array>

namespace hot_backup {

MemberSetup ask_for_member_setup(const erlang::NodeOptions& node) {
    erlang::NodeConnection connection(node);
    const auto setting = [&](const char* name) {
        return connection.rpc("rabbit_hot_backup_settings", name, {}, node.timeout);
    };
    // An older plugin cannot tell, so its node may have some.
    const auto classic =
        connection.rpc("rabbit_hot_backup_queue_compat", "has_local_classic", {}, node.timeout);
    return {.node = connection.node(),
            .has_classic_queues = !classic.is_atom("false"),
            .schedule_needs_all_nodes = setting("schedules_cluster").is_atom("true") &&
                                        setting("schedule_allow_missing").is_atom("false")};
}

bool is_remote_storage(const Path& location) {
    // NFS, CIFS, SMB2 and CephFS. Older kernel headers lack some of the names.
    constexpr std::array<std::uint32_t, 4> network_types{0x6969, 0xff534d42, 0xfe534d42, 0xc36400};
    struct statfs mounted {};
    return is_in_store(location) ||
           (::statfs(nearest_existing(location).c_str(), &mounted) == 0 &&
            std::ranges::count(network_types, static_cast<std::uint32_t>(mounted.f_type)) > 0);
}

CheckResult check_member_setup(const MemberSetup& setup) {
    CheckResult result;
    if (setup.has_classic_queues && !setup.has_backups_elsewhere) {
        result.add(
            {CheckResult::warning,
             "the classic queues of " + setup.node + " have their only backup on their own machine",
             "Set hot_backup.copy_to, or use a repository on shared storage.",
             "only_local_backup"});
    }
    if (setup.schedule_needs_all_nodes) {
        result.add({CheckResult::warning, "scheduled backups fail while any node is down",
                    "Run `rabbitmqctl set_hot_backup schedule.allow_missing true`.",
                    "needs_all_nodes"});
    }
    if (result.findings.empty()) {
        return {CheckResult::ok, "the settings tolerate the loss of " + setup.node};
    }
    return result;
}

}  // namespace hot_backup
