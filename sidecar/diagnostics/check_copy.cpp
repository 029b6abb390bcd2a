#include "sidecar/diagnostics/check_copy.hpp"

#include "sidecar/base/shell_word.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/diagnostics/check_cluster.hpp"
#include "sidecar/storage/node_limits.hpp"

#include <sys/stat.h>

#include <algorithm>

namespace hot_backup {
namespace {

// The path or its nearest visible ancestor. Nothing for remote storage.
std::optional<Path> local_place_of(Path path) {
    struct stat status {};
    if (!path.is_absolute()) {
        return std::nullopt;
    }
    while (::stat(path.c_str(), &status) != 0 && path.has_relative_path()) {
        path = path.parent_path();
    }
    return is_remote_storage(path) ? std::nullopt : std::optional(path);
}

}  // namespace

CheckResult check_copy(const std::string& destination, const JudgedRepository& copy,
                       const AgeLimit& limit, const std::string& fix) {
    if (copy.damage.status == CheckResult::failed) {
        CheckResult result;
        result.add(copy.damage);
        return result;
    }
    const auto newest = check_backups(copy, limit, fix);
    auto findings = newest.findings.empty() ? std::vector{newest} : newest.findings;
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
    return result;
}

CheckResult check_absent_parts(const std::string& location, const BackupFacts& facts,
                               const AgeLimit& limit) {
    if (facts.parts.absent.empty()) {
        return {CheckResult::skipped, ""};
    }
    const auto& complete = facts.last_complete();
    const bool is_too_old = complete ? now() - complete.instant > limit.age : limit.demanded;
    return {is_too_old ? CheckResult::failed : CheckResult::warning,
            location + ": the newest copy lacks the part of " + joined(facts.parts.absent, ", ") +
                "; last complete backup: " + (complete ? describe_sketch(complete) : "none"),
            "Run `rabbitmq-hot-backup check` on " + facts.parts.absent.front() + '.',
            is_too_old ? "copy_too_old" : "copy_incomplete"};
}

std::optional<std::string> why_not_off_site(const Path& destination,
                                            const std::vector<Path>& directories) {
    const auto place = local_place_of(destination);
    if (!place) {
        return std::nullopt;
    }
    for (const Path& directory : directories) {
        if (const auto own = local_place_of(directory); own && shares_space(*own, *place)) {
            return "the copy is on the same file system as the repository or the node's data";
        }
    }
    if (is_ephemeral(*place)) {
        return "the copy is in memory or in a container's writable layer";
    }
    return std::nullopt;
}

}  // namespace hot_backup
