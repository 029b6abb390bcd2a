#include "sidecar/diagnostics/check_cluster.hpp"

#include "sidecar/diagnostics/check_storage.hpp"
#include "sidecar/repository/format/names.hpp"

#include <sys/vfs.h>

#include <algorithm>
#include <array>

namespace hot_backup {

bool is_remote_storage(const Path& location) {
    // NFS, CIFS, SMB2 and CephFS. Older kernel headers lack some of the names.
    constexpr std::array<std::uint32_t, 4> network_types{0x6969, 0xff534d42, 0xfe534d42, 0xc36400};
    struct statfs mounted {};
    return is_in_store(location) ||
           (::statfs(nearest_existing(location).c_str(), &mounted) == 0 &&
            std::ranges::contains(network_types, static_cast<std::uint32_t>(mounted.f_type)));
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
