#include "sidecar/cli/recover/locate_broker.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/recovery_file.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/output/origin_output.hpp"
#include "sidecar/repository/maintenance/evidence.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/storage/responsiveness.hpp"
#include "sidecar/storage/store_address.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

using SourceKind = RecoverySource::Kind;

// Where newer backups are, and of which identity.
struct Onward {
    std::string location;
    std::string identity;
    std::string last_backup;  // here
};

// The usual hints are about starting a new repository.
Repository open_existing_repository(const std::string& path) try {
    return open_repository(path);
} catch (const Error& error) {
    if (error.code() != ErrorCode::not_found) {
        throw;
    }
    throw Error(error, error.what(),
                "Name the recovery file, or the directory or URL that has the backups. If that is "
                "a share, mount it first." +
                    undelete_advice(path));
}

LocatedBroker open_recovery_location(const RepositoryArguments& location,
                                     const std::string& source) {
    require_responsive(location.path);
    LocatedBroker located{location, open_existing_repository(location.path), {}, {}};
    located.origins = read_origins(located.repository).readable;
    located.is_named = std::ranges::contains(located.origins, source, &BackupOrigin::id);
    try {
        located.successions = read_successions(located.repository);
    } catch (const Error& error) {
        if (error.code() != ErrorCode::damaged || !located.is_named) {
            throw;
        }
    }
    return located;
}

std::optional<Onward> find_onward(const LocatedBroker& located, const RecoverySource& found,
                                  const std::string& source, const RecoveryTarget& target) {
    const bool is_open = found.kind == SourceKind::lost || found.kind == SourceKind::none;
    if (located.is_named || !is_open) {
        return std::nullopt;
    }
    const auto* backup = found.backup;
    const auto last = backup != nullptr ? backup->id : "";
    const BrokerHistory history(located.origins, located.successions);
    const auto* departure = history.departure_of(backup != nullptr ? backup->identity : source);
    if (departure != nullptr && departure->successor != target.data.id) {
        return Onward{departure->destination, departure->successor, last};
    }
    const auto move =
        backup != nullptr ? find_move(located.repository, located.origins, *backup) : std::nullopt;
    return move ? std::optional(Onward{move->destination, backup->identity, last}) : std::nullopt;
}

// The key and the credentials may well open that location too.
RepositoryArguments moved_to(RepositoryArguments location, const std::string& path) {
    if (!location.recovery_file.empty() && store_kind(path) == store_kind(location.path)) {
        bind_storage(read_recovery_file(location.recovery_file), path, program_store_config());
    }
    location.path = path;
    location.with.clear();
    location.recovery_file.clear();
    configure_object_storage(location);
    return location;
}

Error unreachable_onward(const Onward& onward, const Error& error) {
    return {
        ErrorCode::failed, "the newer backups are in " + onward.location + ", but: " + error.what(),
        "Nothing was changed. Run `recover` with that location, or with its recovery file." +
            (onward.last_backup.empty()
                 ? ""
                 : " To accept the older state instead, add --source " + onward.last_backup + '.')};
}

Error ambiguous_broker(const std::vector<const BackupOrigin*>& candidates, Output& output) {
    std::vector<std::string> choices;
    for (const auto* candidate : candidates) {
        choices.push_back(describe_restored(*candidate));
        print_candidate(*candidate, output);
    }
    return {ErrorCode::usage,
            "there are backups of " + std::to_string(candidates.size()) +
                " brokers that may be meant: " + joined(choices, "; "),
            "Nothing was changed. Choose one with --source and the ID of its backup."};
}

void reject_unless_recoverable(const LocatedBroker& located, const RecoverySource& found,
                               const std::string& source, const RecoveryTarget& target,
                               Output& output) {
    switch (found.kind) {
        case SourceKind::none:
            throw Error(ErrorCode::not_found,
                        located.repository.directory().string() + " has no readable backup" +
                            (source.empty() ? "" : " of " + source),
                        "`rabbitmq-hot-backup list --repository LOCATION` shows what it has.");
        case SourceKind::ambiguous:
            throw ambiguous_broker(found.candidates, output);
        case SourceKind::itself:
            throw Error(
                ErrorCode::usage,
                target.node + " is the broker that has made these backups, so it is not lost",
                "Run `recover` on a new broker. To bring back messages or definitions here, "
                "use `undo` or `restore`.");
        case SourceKind::outdated:
            throw Error(ErrorCode::usage,
                        target.node + " has been replaced, and its successor has made " +
                            describe_restored(*found.backup),
                        "Its own data is outdated. Run `recover` on a new or reset broker.");
        default:
            return;
    }
}

}  // namespace

LocatedBroker locate_broker(RepositoryArguments location, std::string source,
                            const RecoveryTarget& target, Output& output) {
    std::optional<Onward> followed;
    std::set<std::pair<std::string, std::string>> visited;
    try {
        for (;;) {
            auto located = open_recovery_location(location, source);
            const auto found =
                choose_recovery_source(located.origins, located.successions, source, target);
            const auto onward = find_onward(located, found, source, target);
            if (onward && visited.emplace(onward->location, onward->identity).second) {
                output.line(printable("newer backups are in " + onward->location));
                followed = followed.value_or(*onward);
                followed->location = onward->location;
                location = moved_to(std::move(location), onward->location);
                source = onward->identity;
                continue;
            }
            reject_unless_recoverable(located, found, source, target, output);
            located.kind = found.kind;
            if (found.backup != nullptr) {
                located.backup = *found.backup;
            }
            if (found.succession != nullptr) {
                located.succession = *found.succession;
            }
            return located;
        }
    } catch (const Error& error) {
        throw_if_interrupted();
        throw followed ? unreachable_onward(*followed, error) : error;
    }
}

}  // namespace hot_backup
