#include "sidecar/undo/plan/definition_search.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/undo/plan/definition_history.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

// Nothing if the backup's metadata is incomplete or unreadable, which adds a warning.
std::optional<DefinitionState> read_definition_state(BackupChain& chain, std::size_t index,
                                                     std::vector<std::string>& warnings) {
    const auto warn = [&](const std::string& reason) {
        warnings.push_back("the definitions of backup " + chain.ids()[index] +
                           " were not compared: " + reason);
    };
    try {
        const auto backup = chain.open(index);
        if (backup->set().with_metadata().summary.not_bootable) {
            warn("it has only those of its queues");
            return std::nullopt;
        }
        auto metadata = backup->files().metadata();
        DefinitionScope scope{{}, true};
        metadata.for_each(Category::vhosts, [&](const erlang::Term& record) {
            scope.vhosts.insert(replace_invalid_utf8(vhost_of(record).name));
        });
        auto definitions = read_definitions(metadata, backup->set().rabbitmq_version, scope);
        return DefinitionState{index, backup->set().instant, std::move(definitions),
                               metadata.skipped()};
    } catch (const Error& error) {
        if (!is_about_backup(error)) {
            throw;
        }
        warn(error.what());
        return std::nullopt;
    }
}

// Equal for two backups only if their definitions are. Empty: they cannot be compared.
std::string definitions_fingerprint(BackupChain& chain, std::size_t index) try {
    const auto backup = chain.open(index);
    if (backup->set().with_metadata().summary.not_bootable) {
        return {};
    }
    auto metadata = backup->files().metadata();
    return backup->set().rabbitmq_version + metadata.digest_of_definitions().hex();
} catch (const Error& error) {
    if (!is_about_backup(error)) {
        throw;
    }
    return {};
}

}  // namespace

FoundDefinitionEvents find_definition_events(BackupChain& chain, const DefinitionSearch& search) {
    FoundDefinitionEvents found;
    const auto& ids = chain.ids();
    auto end = ids.size();
    while (end > 0 && time_of_backup(ids[end - 1]) > search.until) {
        --end;
    }
    // Two comparable backups cover the time of those between them.
    std::vector<std::string> uncovered;
    std::optional<DefinitionState> later;
    for (auto index = end; index < ids.size() && !later; ++index) {
        later = read_definition_state(chain, index, uncovered);
    }
    const auto step_back_to = [&](DefinitionState earlier) {
        if (!later) {
            found.warnings = uncovered;
        } else if (earlier.time < search.until) {
            add_earlier_events(found.events, earlier, *later);
            found.warnings.append_range(warnings_of(uncompared_records(earlier, *later),
                                                    "Its change or removal cannot be undone"));
        }
        later = std::move(earlier);
    };
    std::string later_fingerprint;
    for (auto index = end; index-- > 0;) {
        auto fingerprint = definitions_fingerprint(chain, index);
        if (!fingerprint.empty() && fingerprint == later_fingerprint) {
            later->backup = index;
            later->time = chain.open(index)->set().instant;
        } else if (auto earlier = read_definition_state(chain, index, uncovered)) {
            step_back_to(std::move(*earlier));
            later_fingerprint = std::move(fingerprint);
        } else {
            continue;
        }
        uncovered.clear();
        found.from = std::max(search.since, later->time);
        const bool has_enough =
            search.is_enough && std::ranges::any_of(found.events, search.is_enough);
        // The last interval is compared however late it is.
        const bool is_late = index + 1 < end && std::chrono::steady_clock::now() > search.deadline;
        if (later->time <= search.since || has_enough || is_late) {
            break;
        }
    }
    found.warnings.append_range(std::views::as_rvalue(uncovered));
    return found;
}

DefinitionSet newest_definitions(BackupChain& chain) {
    std::vector<std::string> ignored;
    for (auto index = chain.ids().size(); index-- > 0;) {
        if (auto state = read_definition_state(chain, index, ignored)) {
            return std::move(state->definitions);
        }
    }
    return {};
}

}  // namespace hot_backup
