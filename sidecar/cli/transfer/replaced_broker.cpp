#include "sidecar/cli/transfer/replaced_broker.hpp"

#include "sidecar/base/shell_word.hpp"
#include "sidecar/cli/output/origin_output.hpp"
#include "sidecar/cli/suggested_command.hpp"
#include "sidecar/repository/lineage/successors.hpp"
#include "sidecar/undo/plan/restore_leads.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// `recover` has made its own choice.
bool is_recovery_by_restore(const RestoreArguments& arguments) {
    const auto& wishes = arguments.request.scope.definitions;
    return wishes.everything && !wishes.replaces_broker && arguments.backup.is_latest() &&
           !arguments.backup.has_criteria();
}

}  // namespace

void reject_restore_of_replacement(const RestoreArguments& arguments, const BackupOrigin& chosen,
                                   const RestoreEnvironment& environment, Output& output) {
    if (!is_recovery_by_restore(arguments) || !arguments.backup.source.empty()) {
        return;
    }
    if (const auto replaced = find_replaced_broker(chosen, environment)) {
        throw ambiguous_choice({&*replaced, &chosen}, output);
    }
}

void reject_restore_of_predecessor(const RestoreArguments& arguments, const std::string& identity,
                                   const RestoreEnvironment& environment, Output& output) {
    if (!is_recovery_by_restore(arguments) || identity.empty()) {
        return;
    }
    const auto& repository = environment.repositories.front();
    const auto origins = read_origins(repository).readable;
    const auto successions = read_successions(repository);
    const BrokerHistory history(origins, successions);
    const auto own = environment.connect()->identity().data.id;
    if (own == identity || history.successors_of(identity).contains(own)) {
        return;
    }
    auto newer = history.later_brokers(identity);
    std::erase_if(newer, [&](const BackupOrigin* backup) { return backup->identity == own; });
    if (const auto* successor = history.newer_successor(identity)) {
        newer = {successor};
    }
    std::vector<std::string> places;
    for (const auto* backup : newer) {
        places.push_back(describe_restored(*backup));
        print_candidate(*backup, output);
    }
    if (const auto* departure = history.departure_of(identity)) {
        places.push_back("those in " + departure->destination);
    }
    if (places.empty()) {
        return;
    }
    const auto* last = history.newest_of(identity);
    throw Error(ErrorCode::usage,
                "another broker seems to have replaced " +
                    (last != nullptr ? source_name(*last) : "that one") +
                    ", and has newer backups: " + joined(places, "; "),
                "Nothing was restored. Run `" +
                    recover_command_line(arguments.repository, arguments.target.node().name) +
                    " --source " + shell_word(identity) +
                    "`, or give the ID of the backup that you want" +
                    (last != nullptr ? ". The older broker's last one is " + last->id : "") + '.');
}

}  // namespace hot_backup
