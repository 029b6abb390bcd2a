#include "sidecar/standby/promotion_source.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/repository/copy/copy.hpp"

namespace hot_backup {
namespace {

// Without --at, an earlier backup would take messages away.
bool suits_promotion(const SourceChoice& choice, const PromotionRequest& request,
                     const StandbyState& state) {
    return choice.newest && (request.until || choice.newest->id == state.backup ||
                             is_after_applied(*choice.newest, state));
}

// Another follower may prune the copy meanwhile.
void pin_in_local_copy(PromotionSource& source, const StandbyState& state, const LocalCopy& copy) {
    std::set ids{source.backup, state.backup};
    ids.erase("");
    if (!ids.empty() && !copy.repositories().empty()) {
        source.pin = std::make_unique<BackupPin>(copy.repositories().front(),
                                                 std::vector(ids.begin(), ids.end()), "standby");
    }
}

// Throws if the repository is at fault. If the copy is, the backup is read from the repository.
void fetch_for_promotion(PromotionSource& source, LocalCopy& copy) {
    try {
        copy.fetch(source.repositories, source.backup);
    } catch (const Error& error) {
        throw_if_interrupted();
        const bool has_fallback = !copy.repositories().front().list().empty();
        if (has_fallback &&
            (error.code() == ErrorCode::damaged || !source.followed->has_backup(source.backup))) {
            throw;
        }
    }
}

PromotionSource source_in_repository(const PromotionRequest& request, const StandbyState& state,
                                     LocalCopy& copy) {
    PromotionSource source;
    source.repositories = request.open_sources();
    source.followed = source.repositories.front();
    source.choice = SourceBackups(source.repositories).choose(state, request.until);
    if (!suits_promotion(source.choice, request, state)) {
        throw Error(ErrorCode::not_found,
                    "the repository has no backup of " + state.source_name +
                        (request.until ? " at or before " + to_text(*request.until)
                                       : " as new as the standby"),
                    "`list` shows the backups.");
    }
    source.backup = source.choice.newest->id;
    if (!request.until && !source.choice.damaged.empty()) {
        source.problems.push_back("the later backup " + source.choice.damaged.front() +
                                  " is corrupt");
    }
    pin_in_local_copy(source, state, copy);
    if (!request.dry_run && !copy.repositories().empty()) {
        fetch_for_promotion(source, copy);
    }
    if (copy.has(source.backup)) {
        source.repositories = copy.repositories();
    }
    return source;
}

PromotionSource source_in_local_copy(const PromotionRequest& request, const StandbyState& state,
                                     const LocalCopy& copy, const Error& cause) {
    PromotionSource source;
    source.repositories = copy.repositories();
    if (!source.repositories.empty()) {
        source.choice = SourceBackups(source.repositories).choose(state, request.until);
    }
    if (source.choice.newest && !copy.has(source.choice.newest->id)) {
        source.choice = {};
    }
    if (!suits_promotion(source.choice, request, state)) {
        const auto& older = source.choice.newest;
        throw Error(cause, cause.what(),
                    cause.hint() +
                        (older ? " This node's local copy has only the older backup " + older->id +
                                     ": promote on the node that has " + state.local_copy +
                                     ", or add --at " + to_text(older->instant) + '.'
                               : " `standby promote --as-is` needs no repository."));
    }
    source.backup = source.choice.newest->id;
    source.problems.push_back("backup " + source.backup +
                              " is from the local copy, and newer ones may exist: " + cause.what());
    source.is_fallback = true;
    pin_in_local_copy(source, state, copy);
    return source;
}

PromotionSource source_as_applied(const StandbyState& state, const LocalCopy& copy) {
    PromotionSource source;
    source.repositories = copy.repositories();
    source.backup = copy.has(state.applying) ? state.applying
                    : copy.has(state.backup) ? state.backup
                                             : "";
    if (!source.backup.empty() || (state.held_back == 0 && state.deferred.empty())) {
        if (!source.backup.empty()) {
            source.choice = SourceBackups(source.repositories).choose(state, {});
        }
        pin_in_local_copy(source, state, copy);
        return source;
    }
    // A promotion is final, so a missing key or the wrong node must not cost what was held back.
    const auto last_resort =
        " To promote without what was held back, move " + copy.directory().string() + " away.";
    if (const auto& failure = copy.failure()) {
        throw Error(*failure, failure->what(), failure->hint() + last_resort);
    }
    if (!source.repositories.empty() && !source.repositories.front().list().empty()) {
        throw Error(ErrorCode::not_found,
                    "this node's local copy lacks the applied backup " + state.backup,
                    "Promote on the node that has " + state.local_copy + ", or omit --as-is." +
                        last_resort);
    }
    return source;
}

}  // namespace

PromotionSource choose_promotion_source(const PromotionRequest& request, const StandbyState& state,
                                        LocalCopy& copy) {
    if (request.as_is) {
        return source_as_applied(state, copy);
    }
    try {
        return source_in_repository(request, state, copy);
    } catch (const Error& error) {
        if (error.code() == ErrorCode::usage || error.code() == ErrorCode::interrupted) {
            throw;
        }
        return source_in_local_copy(request, state, copy, error);
    }
}

}  // namespace hot_backup
