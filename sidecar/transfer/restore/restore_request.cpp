#include "sidecar/transfer/restore/restore_request.hpp"

#include "sidecar/base/checksum.hpp"
#include "sidecar/repository/format/names.hpp"

#include <filesystem>

namespace hot_backup {

TransferRequest RestoreRequest::full_scope() const {
    auto full = scope;
    if (auto& wanted = full.definitions; wanted.everything) {
        full.selection.all = wanted.users = wanted.permissions = wanted.parameters = true;
    }
    return full;
}

// Changing the key of an existing kind of request orphans the journals of interrupted restores.
JournalLocation locate_journal(const RestoreRequest& request, const Repository& repository,
                               const BackupSet& backup, const std::string& cluster) {
    const auto& scope = request.scope;
    const auto& period = request.period;
    const auto& [queues, vhosts, all] = scope.selection;
    const Path& directory = repository.directory();
    const auto location =
        is_in_store(directory) ? directory : std::filesystem::canonical(directory);
    Json key{cluster, scope.as.value_or(""), queues, vhosts, all, location.string()};
    if (scope.to_vhost) {
        key.push_back(*scope.to_vhost);
    }
    if (!to_text(request.messages).empty()) {
        key.push_back({{"messages", to_text(request.messages)}});
    }
    if (!scope.exclusion.empty()) {
        key.push_back(scope.exclusion.options());
    }
    if (scope.delayed_only) {
        key.push_back("delayed");
    }
    if (period) {
        key.push_back({{"period", period->text}, {"source", period->source}});
    }
    const auto name = "rabbitmq-hot-backup-restore-" + (period ? "period" : backup.id) + "-" +
                      checksum(to_line(key)).hex().substr(0, 16) + ".journal";
    return {name,
            request.journal.value_or((request.scratch / name).string()),
            {period ? period->text : backup.id, period ? period->source : backup.name, cluster,
             scope.as.value_or(""), to_text(request.messages)}};
}

}  // namespace hot_backup
