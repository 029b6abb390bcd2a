#include "sidecar/cli/transfer/lead_texts.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/cli/output/origin_output.hpp"

namespace hot_backup {

std::string dated_backup(BackupChain& chain, std::size_t backup) {
    return chain.ids()[backup] + " (" + moment_text(chain.open(backup)->set().instant) + ')';
}

std::string describe_shrunken(BackupChain& chain, const ShrunkenQueue& shrunken) {
    const auto& [backup, queue, messages] = shrunken.before;
    return "Backup " + dated_backup(chain, backup) + " has " +
           plural(messages, "message", "messages") + " of " + describe(queue) +
           ", and the next one lacks " + std::to_string(shrunken.gone.size()) + " of them.";
}

std::string describe_former_host(const BackupOrigin& last_backup) {
    return "If this broker had another host name at " + moment_text(last_backup.instant) +
           ", its data is in " + describe_origin(last_backup) + '.';
}

}  // namespace hot_backup
