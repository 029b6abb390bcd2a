#include "sidecar/cli/undo/replaced_brokers.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/moment.hpp"
#include "sidecar/broker/choose_repository.hpp"
#include "sidecar/broker/node_inquiry.hpp"
#include "sidecar/repository/lineage/predecessor_backups.hpp"
#include "sidecar/repository/open.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

bool has_taken_over_since(const std::vector<BackupOrigin>& origins, const BackupOrigin& own,
                          Timestamp since) {
    return std::ranges::none_of(origins, [&](const BackupOrigin& one) {
        return one.identity == own.identity && one.supersedes == own.supersedes &&
               one.instant <= since;
    });
}

std::vector<Advice> repeat_for_predecessors(UndoArguments arguments, const BackupOrigin& own,
                                            const std::vector<BackupOrigin>& origins) {
    std::vector<Advice> advice;
    for (const auto& [count, last] :
         backups_of_predecessors(origins, own, arguments.recent_start())) {
        arguments.source = last->identity;
        advice.push_back({"This broker has replaced one whose backups end at " +
                              moment_text(last->instant) + ". For events before that, run:",
                          arguments.command_line({{UndoStep::Kind::repeat}}) +
                              (arguments.request.dry_run ? " --dry-run" : "")});
    }
    return advice;
}

std::vector<Advice> repeat_in_copy(UndoArguments arguments, const BackupOrigin& own) try {
    NodeInquiry node(node_access(arguments.target.credentials, arguments.target.node().name));
    const auto location = node.locations().copy_to;
    if (location.empty()) {
        return {};
    }
    adopt_settings_for_copies(node, location);
    arguments.repository.path = location;
    arguments.repository.given = true;
    return repeat_for_predecessors(arguments, own,
                                   read_origins(open_repository(location)).readable);
} catch (const Error& error) {
    throw_if_interrupted();
    return {
        {"This broker has replaced another, whose events are in the off-site copy. That cannot "
         "be read: " +
         std::string(error.what()) + '.'}};
}

}  // namespace

std::vector<Advice> advice_on_replaced_brokers(const UndoArguments& arguments,
                                               const Repository& repository,
                                               const std::string& newest) {
    const auto own = origin_in_manifest(repository, newest);
    if (own.supersedes.empty()) {
        return {};
    }
    const auto origins = read_origins(repository).readable;
    if (!has_taken_over_since(origins, own, arguments.recent_start())) {
        return {};
    }
    auto advice = repeat_for_predecessors(arguments, own, origins);
    return advice.empty() && !arguments.repository.given ? repeat_in_copy(arguments, own) : advice;
}

}  // namespace hot_backup
