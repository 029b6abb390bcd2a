#include "sidecar/diagnostics/check_copy.hpp"

#include "sidecar/base/shell_word.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/diagnostics/check_cluster.hpp"

#include <sys/stat.h>

#include <algorithm>

namespace hot_backup {
namespace {

std::optional<dev_t> local_device_of(Path path) {
    struct stat status {};
    if (!path.is_absolute()) {
        return std::nullopt;
    }
    while (::stat(path.c_str(), &status) != 0 && path.has_relative_path()) {
        path = path.parent_path();
    }
    return is_remote_storage(path) ? std::nullopt : std::optional(status.st_dev);
}

}  // namespace

CheckResult check_copy(const std::string& destination, const JudgedRepository& copy,
                       const AgeLimit& limit, const std::string& fix) {
    const auto newest = check_backups(copy, limit, fix);
    auto findings = newest.findings.empty() ? std::vector{newest} : newest.findings;
    if (const auto& nodes = copy.inspection.uncopied_parts; !nodes.empty()) {
        findings.push_back({CheckResult::warning,
                            "the newest copy lacks the part of " + joined(nodes, ", "), fix,
                            "copy_incomplete"});
    }
    CheckResult result;
    for (auto& finding : findings) {
        finding.message.insert(0, destination + ": ");
        if (finding.code == "backup_bad" || finding.code == "corrupt_backups") {
            finding.fix =
                "Stop whatever deletes or changes files there, such as a lifecycle rule. Then "
                "repair the copy with `rabbitmq-hot-backup copy --to " +
                shell_word(destination) +
                "`, run `verify --all` on it, and `delete` the backups that remain corrupt.";
        }
        result.add(finding);
    }
    result.add(copy.format);
    return result;
}

bool shares_file_system(const Path& destination, const std::vector<Path>& directories) {
    const auto device = local_device_of(destination);
    return device && std::ranges::count(directories, device, local_device_of) > 0;
}

}  // namespace hot_backup
