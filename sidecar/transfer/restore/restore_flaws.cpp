#include "sidecar/transfer/restore/restore_flaws.hpp"

#include "sidecar/base/plural.hpp"

namespace hot_backup {

Failures find_flaws(const QueueOutcome& outcome, const RestoreRequest& request) {
    Failures flaws;
    if (!request.avoids_duplicates()) {
        return flaws;
    }
    const auto subject = describe(outcome.move.to);
    if (const auto doubtful = outcome.doubtful_end - outcome.doubtful_begin; doubtful > 0) {
        flaws.emplace_back(
            ErrorCode::failed,
            subject + " may have " + plural(doubtful, "message", "messages") + " twice",
            "They were in flight when an earlier run was interrupted.");
    }
    const auto& stream = outcome.stream;
    const bool is_shifted =
        stream && (stream->min_shift.value_or(0) != 0 || stream->max_shift.value_or(0) != 0);
    if (is_shifted && !outcome.chosen && !request.period && !request.scope.as) {
        flaws.emplace_back(ErrorCode::failed,
                           subject + " is restored, but its offsets have shifted",
                           "Correct the offsets that applications keep themselves. Or stop its "
                           "publishers, delete it, and run the command again.");
    }
    return flaws;
}

Failures find_withheld(const TransferPlan& plan, const RestoreRequest& request,
                       bool is_same_broker) {
    Failures failures;
    // An undo reports its own.
    if (request.undo) {
        return failures;
    }
    const auto& difference = plan.difference;
    for (const auto index : difference.irreversible) {
        const auto& finding = difference.findings[index];
        failures.emplace_back(
            ErrorCode::failed,
            finding.name +
                " is not restored, because it would evict live messages: " + finding.detail,
            "Create an operator policy of the same name with higher limits.", ErrorCause::eviction);
    }
    if (request.dry_run) {
        return failures;
    }
    if (const auto links = difference.held_links.size(); links > 0) {
        failures.emplace_back(ErrorCode::failed,
                              plural(links, "shovel or federation upstream is",
                                     "shovels or federation upstreams are") +
                                  " held",
                              "If the original broker or vhost is gone, run the same command with "
                              "--no-hold-links. For a rehearsal, add --hold-links.");
    }
    // In the broker that was backed up, someone has deleted them.
    if (const auto access = difference.held_access.size(); access > 0 && !is_same_broker) {
        failures.emplace_back(ErrorCode::failed,
                              plural(access, "user or permission is", "users or permissions are") +
                                  " not restored, because this broker is in use",
                              "To restore them, run the same command with --restore-access.");
    }
    return failures;
}

Error diverted_stream(const QueueName& stream, const std::string& copy, const std::string& reason) {
    return {ErrorCode::failed,
            describe(stream) + " cannot get its messages at their offsets, because " + reason +
                ". They go to the stream " + copy,
            "Let consumers read what they have missed from there. --append adds the history to the "
            "stream itself, at other offsets."};
}

}  // namespace hot_backup
