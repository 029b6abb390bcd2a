#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/parallel.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/output/annotations_output.hpp"
#include "sidecar/cli/writer_lock.hpp"
#include "sidecar/repository/maintenance/cluster_parts.hpp"
#include "sidecar/repository/maintenance/removal.hpp"
#include "sidecar/repository/maintenance/retention.hpp"
#include "sidecar/repository/object_lock.hpp"
#include "sidecar/repository/open.hpp"

#include <array>
#include <cstdlib>
#include <ctime>
#include <numeric>

namespace hot_backup {
namespace {

// A backup, what is known of it and what is decided.
struct Candidate {
    RetentionBackup backup;
    std::uint64_t pack_bytes = 0;        // what it added to the repository
    std::vector<std::string> manifests;  // its own, or those of its parts here
    std::string problem;                 // why its manifest cannot be read
    bool is_gone = false;                // deleted since it was listed
    RetentionReasons reasons;            // why it is kept

    bool kept() const noexcept { return !reasons.empty(); }
};

std::uint64_t bytes_of(const std::vector<PackSize>& packs) {
    return std::accumulate(
        packs.begin(), packs.end(), std::uint64_t{0},
        [](std::uint64_t sum, const PackSize& pack) { return sum + pack.bytes; });
}

// Throws the Error that keeps it from being read.
void read(const Repository& repository, Candidate& candidate) {
    auto& backup = candidate.backup;
    if (!repository.has_cluster(backup.id)) {
        const auto summary = repository.read_manifest(backup.id).summary();
        backup.node = summary.node;
        backup.instant = summary.instant;
        candidate.pack_bytes = bytes_of(summary.packs);
        candidate.manifests = {backup.id};
        return;
    }
    // One backup, whichever nodes it is of: no rule of one node counts it. One that lacks nodes
    // does not take the place of a whole one.
    const auto manifest = repository.read_cluster(backup.id);
    backup.node = "cluster/" + manifest.summary.cluster;
    for (const auto& missing : manifest.missing) {
        backup.node += (&missing == &manifest.missing.front() ? " without " : ", ") + missing.node;
    }
    backup.instant = manifest.summary.instant;
    const std::vector<Repository> at_hand{repository};
    for (const auto& [part, state, place] : place_parts(at_hand, backup.id, manifest)) {
        if (state == PartState::here) {
            candidate.manifests.push_back(part.backup);
            candidate.pack_bytes += bytes_of(repository.read_manifest(part.backup).summary().packs);
        }
    }
}

std::vector<Candidate> read_candidates(const Repository& repository) {
    const auto ids = repository.list();
    std::vector<Candidate> candidates(ids.size());
    for_each_index(ids.size(), repository.file_system().reads_at_once(), [&](std::size_t index) {
        throw_if_interrupted();
        Candidate& candidate = candidates[index];
        candidate.backup.id = ids[index];
        try {
            read(repository, candidate);
        } catch (const Error& error) {
            candidate.backup.readable = false;
            candidate.problem = error.what();
            candidate.is_gone = error.code() == ErrorCode::not_found;
        }
        const auto annotations = read_annotations(repository, ids[index]);
        candidate.backup.is_protected = annotations.protection.has_value();
        if (annotations.verified) {
            candidate.backup.intact = annotations.verified->findings == 0;
        }
    });
    std::erase_if(candidates, [](const Candidate& candidate) { return candidate.is_gone; });
    return candidates;
}

void decide(const Repository& repository, std::vector<Candidate>& candidates,
            const PruneArguments& prune) {
    std::vector<RetentionBackup> backups;
    for (const auto& candidate : candidates) {
        backups.push_back(candidate.backup);
    }
    auto reasons = apply_retention(
        backups, prune.rules,
        [&](Timestamp time) { return prune.utc ? std::chrono::seconds{0} : local_offset(time); },
        now());
    for_each_index(candidates.size(), repository.file_system().reads_at_once(), [&](std::size_t i) {
        candidates[i].reasons = std::move(reasons[i]);
        if (!candidates[i].kept() && locked_until(repository, candidates[i].backup.id)) {
            candidates[i].reasons.push_back(RetentionReason::locked);
        }
    });
}

std::string describe_time_zone(bool utc) {
    if (utc) {
        return "UTC";
    }
    const auto now = std::time(nullptr);
    std::tm local{};
    std::array<char, 64> text{};
    if (::localtime_r(&now, &local) == nullptr ||
        std::strftime(text.data(), text.size(), "local time (now %Z, UTC%z)", &local) == 0) {
        return "local time";
    }
    return text.data();
}

std::string describe(const RetentionReasons& reasons) {
    std::string text;
    for (const auto reason : reasons) {
        std::string word(name_of(reason));
        std::replace(word.begin(), word.end(), '_', ' ');
        text += (text.empty() ? "" : ", ") + word;
    }
    return text;
}

void report(const Candidate& candidate, bool dry_run, Output& output) {
    const auto& backup = candidate.backup;
    std::string line = backup.id + "  ";
    if (candidate.kept()) {
        line += "keep    " + describe(candidate.reasons);
    } else {
        line += (dry_run ? "would remove  " : "remove  ") + format_bytes(candidate.pack_bytes) +
                (backup.intact == false ? ", damaged" : "");
    }
    output.line(line + (candidate.problem.empty() ? "" : ": " + printable(candidate.problem)));

    OrderedJson json{{"message_type", "decision"}, {"backup", backup.id}};
    if (backup.readable) {
        json["node"] = backup.node;
        json["instant"] = to_text(backup.instant);
        json["pack_bytes"] = candidate.pack_bytes;
    } else {
        json["unreadable"] = candidate.problem;
    }
    json["keep"] = candidate.kept();
    json["reasons"] = OrderedJson::array();
    for (const auto reason : candidate.reasons) {
        json["reasons"].push_back(name_of(reason));
    }
    output.message(json);
}

void report_all(const std::vector<Candidate>& candidates, const PruneArguments& prune,
                Output& output) {
    output.line("days, weeks, months and years begin in " + describe_time_zone(prune.utc));
    for (const auto& candidate : candidates) {
        report(candidate, prune.dry_run, output);
    }
    const auto unreadable =
        std::count_if(candidates.begin(), candidates.end(),
                      [](const Candidate& candidate) { return !candidate.backup.readable; });
    if (unreadable > 0) {
        output.warning(plural(static_cast<std::uint64_t>(unreadable), "backup", "backups") +
                       " cannot be read and may hold packs of others: see `verify --all`, and "
                       "`delete` what is of no use");
    }
}

// The oldest first.
std::vector<std::string> ids_to_remove(const std::vector<Candidate>& candidates) {
    std::vector<std::string> ids;
    for (const auto& candidate : candidates) {
        if (!candidate.kept()) {
            ids.push_back(candidate.backup.id);
        }
    }
    return ids;
}

void summarize(const std::vector<Candidate>& candidates, const std::vector<std::string>& removed,
               std::uint64_t bytes, const PruneArguments& prune, Output& output) {
    output.line(plural(removed.size(), "backup", "backups") +
                (prune.dry_run ? " would be removed, " : " removed, ") +
                std::to_string(candidates.size() - removed.size()) + " kept, " +
                format_bytes(bytes) + (prune.dry_run ? " would be freed" : " freed"));
    output.summary({{"dry_run", prune.dry_run},
                    {"time_zone", prune.utc ? "utc" : "local"},
                    {"kept", candidates.size() - removed.size()},
                    {"removed", removed},
                    {"bytes_freed", bytes}});
}

void dry_run(const Repository& repository, const PruneArguments& prune, Output& output) {
    auto candidates = read_candidates(repository);
    decide(repository, candidates, prune);
    report_all(candidates, prune, output);
    std::set<std::string> manifests;
    for (const auto& candidate : candidates) {
        if (!candidate.kept()) {
            manifests.insert(candidate.manifests.begin(), candidate.manifests.end());
        }
    }
    summarize(candidates, ids_to_remove(candidates), bytes_freed_without(repository, manifests),
              prune, output);
}

}  // namespace

ExitCode prune_command(const Arguments& arguments, Output& output) {
    const auto& prune = arguments.prune;
    const auto repository = open_repository(arguments.repository);
    if (prune.dry_run) {
        dry_run(repository, prune, output);
        return exit_done;
    }
    const auto lock = lock_for_writing(repository, "prune", arguments.retry_lock, output);
    auto candidates = read_candidates(repository);
    decide(repository, candidates, prune);
    report_all(candidates, prune, output);
    Removal removal(repository, *lock);
    const auto ids = ids_to_remove(candidates);
    const auto removed = removal.delete_manifests(ids, throw_if_interrupted);
    for (const std::string& id : ids) {
        if (!std::ranges::binary_search(removed, id)) {
            output.warning("backup " + id + " stays: it was protected just now");
        }
    }
    // Also what an earlier one, that was interrupted, has left.
    const auto collected = removal.finish();
    summarize(candidates, removed, collected.bytes, prune, output);
    return exit_done;
}

}  // namespace hot_backup
