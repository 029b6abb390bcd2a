#include "sidecar/undo/plan/restore_leads.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/repository/lineage/timeline.hpp"
#include "sidecar/transfer/restore/receipts.hpp"
#include "sidecar/undo/plan/event_choice.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

// The plan of the same request decides, so that a definition outside its scope does not count.
std::optional<DefinitionsLead> find_definitions_lead(BackupChain& chain, const RecentPast& past,
                                                     const RestoreRequest& request,
                                                     const RestoreEnvironment& environment) {
    DefinitionDifference difference;
    // A deleted user is a lead too, although a restore needs --restore-access for it.
    auto scope = request.full_scope();
    scope.definitions.guards_users = scope.definitions.guards_permissions = false;
    const auto removed = past.last_with_removed_definitions([&](std::size_t candidate) {
        const auto backup = chain.open(candidate);
        auto snapshot = backup->files().metadata();
        try {
            difference = plan_transfer(snapshot, backup->set().rabbitmq_version,
                                       *environment.connect(), scope)
                             .difference;
        } catch (const Error&) {
            // The backup may be older than a selected queue.
            throw_if_interrupted();
            return false;
        }
        std::erase_if(difference.missing, [](const auto& missing) { return missing.may_exist; });
        return !difference.missing.empty();
    });
    if (!removed) {
        return std::nullopt;
    }
    return DefinitionsLead{DatedBackup::of(chain, *removed), difference.missing.size(),
                           difference.findings[difference.missing.front().finding]};
}

std::optional<MessagesLead> find_messages_lead(BackupChain& chain, const RecentPast& past,
                                               const TransferPlan& plan) {
    auto queues = plan.queues |
                  std::views::transform([](const PlannedQueue& queue) { return queue.move.from; }) |
                  std::ranges::to<std::vector>();
    const auto shrunken = past.last_shrunken(queues);
    if (!shrunken) {
        return std::nullopt;
    }
    return MessagesLead{DatedBackup::of(chain, shrunken->before.backup), *shrunken};
}

}  // namespace

std::optional<BackupOrigin> find_replaced_broker(const BackupOrigin& chosen,
                                                 const RestoreEnvironment& environment) {
    const auto& repositories = environment.repositories;
    const auto former = find_former_data(read_origins(repositories.front()).readable, chosen.id);
    if (!former) {
        return std::nullopt;
    }
    const auto target = environment.connect();
    const bool is_own = !chosen.identity.empty() && chosen.identity == target->identity().data.id;
    if (!is_own || target->plugin() == nullptr) {
        return std::nullopt;
    }
    // A receipt does not name its backup, so one for any of that broker's queues counts.
    const Receipts receipts(*target->plugin());
    BackupChain chain(repositories, {former->last_backup.id},
                      [](std::uint64_t) { throw_if_interrupted(); });
    const auto backup = chain.open(0);
    const bool was_restored =
        std::ranges::any_of(backup->files().definitions(),
                            [&](const auto& queue) { return !receipts.of(queue.first).empty(); });
    return was_restored ? std::nullopt : std::optional(former->last_backup);
}

RestoreLeads find_restore_leads(const ChosenForRestore& chosen, const TransferPlan& plan,
                                const RestoreEnvironment& environment) try {
    const auto origins = read_origins(chosen.repositories.front()).readable;
    const auto history = history_up_to(origins, chosen.backup);
    if (history.empty()) {
        return {};
    }
    auto ids = history | std::views::transform(&BackupOrigin::id) |
               std::ranges::to<std::vector<std::string>>();
    BackupChain chain(chosen.repositories, std::move(ids),
                      [](std::uint64_t) { throw_if_interrupted(); });
    const RecentPast past(chain, history.back()->instant - recent_event_age);
    RestoreLeads leads;
    leads.definitions = find_definitions_lead(chain, past, chosen.request, environment);
    if (!chosen.request.definitions_only) {
        leads.messages = find_messages_lead(chain, past, plan);
    }
    leads.former_data = find_former_data(origins, chosen.backup);
    return leads;
} catch (const Error&) {
    return {};
}

}  // namespace hot_backup
