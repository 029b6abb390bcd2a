#include "sidecar/cli/transfer/lead_texts.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/cli/output/origin_output.hpp"

namespace hot_backup {

std::string describe(const DatedBackup& backup) {
    return backup.id + " (" + moment_text(backup.instant) + ')';
}

std::string describe(const MessagesLead& lead) {
    const auto& before = lead.shrunken.before;
    return "Backup " + describe(lead.backup) + " has " +
           plural(before.messages, "message", "messages") + " of " + describe(before.queue) +
           ", and the next one lacks " + std::to_string(lead.shrunken.gone.size()) + " of them.";
}

std::string describe(const FormerDataLead& lead) {
    if (lead.has_same_name) {
        return "This broker has lost its data since " + moment_text(lead.last_backup.instant) +
               ", as by a reset or by joining another cluster. The data is in " +
               describe_origin(lead.last_backup) + '.';
    }
    return "If this broker had another host name at " + moment_text(lead.last_backup.instant) +
           ", its data is in " + describe_origin(lead.last_backup) + '.';
}

}  // namespace hot_backup
