#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/maintenance_arguments.hpp"
#include "sidecar/cli/writer_lock.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/maintenance/removal.hpp"
#include "sidecar/repository/open.hpp"

#include <algorithm>

namespace hot_backup {

namespace {

// Also what is no backup yet, and may never be one: parts in doubt, by the ID of the whole.
std::string resolve_for_deletion(const Repository& repository, const std::string& text,
                                 const BackupsToChange& wanted, Output& output) {
    const bool in_doubt =
        is_backup_id(text) && !repository.has_backup(text) && !repository.parts_here(text).empty();
    return in_doubt ? text : choose_backup_to_change(repository, text, wanted, output);
}

// The parts of a cluster backup that its deletion here leaves where they are.
std::vector<ClusterPart> parts_elsewhere(const Repository& repository, const std::string& id) {
    try {
        auto parts = repository.read_cluster(id).parts;
        std::erase_if(parts, [&](const ClusterPart& part) {
            return part.repository == repository.id() || repository.has_part(part);
        });
        return parts;
    } catch (const Error&) {
        return {};  // it is none, or nobody can tell any more
    }
}

OrderedJson report_remaining(const std::vector<ClusterPart>& parts, Output& output) {
    auto remaining = OrderedJson::array();
    for (const auto& part : parts) {
        output.line("  remains elsewhere: " + printable(part.node) + " in " + printable(part.path) +
                    " on host " + printable(part.host));
        remaining.push_back({{"node", part.node},
                             {"backup", part.backup},
                             {"repository", part.repository},
                             {"path", part.path},
                             {"host", part.host}});
    }
    return remaining;
}

}  // namespace

// All IDs are resolved and looked at before the first backup goes: a typing error in the last one
// deletes nothing, and neither does a protected one among them.
ExitCode delete_command(const DeleteArguments& arguments, Output& output) {
    const auto repository = open_repository(arguments.repository.path);
    const auto lock = lock_for_writing(repository, "delete", arguments.retry_lock, output);
    std::vector<std::string> ids;
    for (const auto& text : arguments.backup.ids) {
        ids.push_back(resolve_for_deletion(repository, text, arguments.backup, output));
    }
    std::sort(ids.begin(), ids.end());
    ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
    const auto honored = arguments.force ? HonoredPins::none : HonoredPins::of_restores;
    const auto blocking_pins = honored_pins(repository, honored);
    const auto all_pins = live_pins(repository);
    for (const auto& id : ids) {
        if (const auto reason = reason_to_keep(repository, id, blocking_pins)) {
            throw Error(*reason);
        }
    }
    for (const auto& id : ids) {
        const auto elsewhere = parts_elsewhere(repository, id);
        const bool of_cluster = repository.has_cluster(id);
        const auto removed = delete_backup(repository, *lock, id, honored);
        output.line("deleted " + id + ", " + format_bytes(removed.bytes) + " freed");
        if (const auto warning = removed.housekeeping.warning()) {
            output.warning(*warning);
        }
        if (removed.kept > 0) {
            output.warning(std::to_string(removed.kept) +
                           " packs are kept, because an unreadable manifest may refer to them; "
                           "see rabbitmq-hot-backup verify --all");
        }
        OrderedJson json{{"backup", id}, {"deleted", true}, {"bytes_freed", removed.bytes}};
        if (const LivePin* pin = find_pin(all_pins, id)) {
            output.warning("backup " + id + " was " + pin->describe());
            json["overridden_pin"] = {{"holder", pin->holder}, {"until", to_text(pin->expires)}};
        }
        auto remaining = report_remaining(elsewhere, output);
        if (of_cluster) {
            json["remaining"] = std::move(remaining);
        }
        output.summary(std::move(json));
    }
    return exit_done;
}

}  // namespace hot_backup
