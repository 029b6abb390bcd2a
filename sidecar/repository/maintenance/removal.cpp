#include "sidecar/repository/maintenance/removal.hpp"

#include "sidecar/base/parallel.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/maintenance/highest_id.hpp"
#include "sidecar/repository/maintenance/live_packs.hpp"
#include "sidecar/repository/object_lock.hpp"
#include "sidecar/storage/object/cache_control.hpp"

#include <algorithm>
#include <deque>
#include <thread>

namespace hot_backup {
namespace {

void note_uses(const Repository& repository, const std::string& manifest_id,
               std::map<std::string, std::uint64_t>& most) {
    try {
        auto manifest = repository.read_manifest(manifest_id);
        for (const PackSize& made : manifest.summary().packs) {
            most.try_emplace(made.name);  // it may need nothing of it
        }
        for (const PackUse& use : manifest.uses()) {
            most[use.pack] = std::max(most[use.pack], use.bytes);
        }
    } catch (const Error&) {
        // What it had to itself goes with its packs.
    }
}

std::string last_of(const std::vector<std::string>& ids) {
    return ids.empty() ? "" : ids.back();
}

// Tools such as `mc mirror` upload no directory markers. Without them, the directories would
// vanish with the last backup, and the repository would look corrupt.
void put_directory_markers(const Repository& repository) {
    if (is_in_store(repository.directory())) {
        repository.file_system().make_directory(repository.manifests() / "");
        repository.file_system().make_directory(repository.packs() / "");
    }
}

}  // namespace

std::vector<LivePin> honored_pins(const Repository& repository, HonoredPins honored) {
    if (honored == HonoredPins::none) {
        return {};
    }
    refresh_listing(repository.file_system(), repository.annotations());
    auto pins = live_pins(repository);
    if (honored == HonoredPins::of_restores) {
        std::erase_if(pins, std::not_fn(&LivePin::of_restore));
    }
    return pins;
}

void throw_if_cluster_part(const Repository& repository, const std::string& backup_id) {
    if (const auto whole = repository.cluster_of(backup_id);
        whole && repository.file_system().probe(repository.cluster_path(*whole))) {
        throw Error(ErrorCode::failed,
                    backup_id + " is a part of cluster backup " + *whole +
                        " and cannot be deleted separately",
                    "Delete the cluster backup: `rabbitmq-hot-backup delete " + *whole + "`.");
    }
}

Removal::Removal(const Repository& repository, const Lock& lock, HonoredPins honored)
    : repository_(repository), lock_(lock), honored_(honored) {}

std::vector<std::string> Removal::manifests_of(const std::string& backup_id) {
    if (repository_.has_manifest(backup_id)) {
        throw_if_cluster_part(repository_, backup_id);
        return {backup_id};
    }
    if (!parts_) {
        parts_ = repository_.parts_by_cluster();
    }
    const auto& parts = (*parts_)[backup_id];
    if (parts.empty() && !repository_.has_cluster(backup_id)) {
        throw repository_.no_such_backup(backup_id);
    }
    return parts;
}

std::vector<std::string> Removal::delete_manifests(const std::vector<std::string>& backup_ids,
                                                   const std::function<void()>& before_each) {
    // Taking the lock of the marks and listing the pins costs more than a deletion, and grows with
    // the repository. So batches grow too, but are cut short in time, because others wait for it.
    constexpr std::size_t shortest_batch = 20;
    constexpr std::chrono::seconds longest_hold{1};
    const std::size_t at_once = repository_.file_system().removals_at_once();
    const std::size_t under_one_lock = std::max({shortest_batch, at_once, backup_ids.size() / 20});
    const auto last_manifest = last_of(repository_.list_manifests());
    const auto newest = std::max(last_manifest, last_of(repository_.clusters()));
    const auto prepare_for = [&](const std::string& id) {
        const auto last = last_of(manifests_.at(id));
        if (last == last_manifest) {
            put_directory_markers(repository_);
        }
        if (id == newest || last == newest) {
            remember_id(repository_, lock_, highest_deleted_ = newest);
        }
    };
    std::vector<std::string> deleted;
    Housekeeping deletions;
    std::deque<std::string> batch;
    for (auto next = backup_ids.begin(); next != backup_ids.end() || !batch.empty();) {
        if (!batch.empty()) {
            std::this_thread::sleep_for(std::chrono::milliseconds(100));  // lets a waiter in
        }
        for (; next != backup_ids.end() && batch.size() < under_one_lock; ++next) {
            batch.push_back(*next);
            for (const std::string& id : manifests_[*next] = manifests_of(*next)) {
                note_uses(repository_, id, used_);
            }
        }
        // From the look at the mark until the manifest is gone, nobody protects the backup.
        const AnnotationsLock annotations_lock(repository_);
        const auto pins = honored_pins(repository_, honored_);
        const auto deadline = std::chrono::steady_clock::now() + longest_hold;
        for (std::size_t done = 0; !batch.empty() && (done < shortest_batch ||
                                                      std::chrono::steady_clock::now() < deadline);
             done += at_once) {
            std::vector<std::string> ids;
            for (; !batch.empty() && ids.size() < at_once; batch.pop_front()) {
                before_each();
                ids.push_back(batch.front());
            }
            ids = deletable(std::move(ids), pins);
            std::ranges::for_each(ids, prepare_for);
            deleted.append_range(
                deletions.attempt_batch(ids, [&](const auto& some) { remove_manifests(some); }));
        }
    }
    if (const auto& failure = deletions.first_failure()) {
        if (!deleted.empty()) {
            deletions.attempt([&] { finish(); });
        }
        throw Error(*failure);
    }
    return deleted;
}

std::vector<std::string> Removal::deletable(std::vector<std::string> backup_ids,
                                            const std::vector<LivePin>& pins) const {
    const auto at_once = repository_.file_system().reads_at_once();
    for_each_index(backup_ids.size(), at_once, [&](std::size_t index) {
        if (reason_to_keep(repository_, backup_ids[index], pins)) {
            backup_ids[index].clear();
        }
    });
    std::erase(backup_ids, "");
    return backup_ids;
}

void Removal::remove_manifests(std::span<const std::string> backup_ids) {
    auto& file_system = repository_.file_system();
    std::vector<Path> clusters;
    std::vector<Path> manifests;
    for (const std::string& id : backup_ids) {
        const auto& parts = manifests_.at(id);
        const Path cluster = repository_.cluster_path(id);
        const bool is_of_cluster = parts != std::vector{id};
        if (is_of_cluster && (repository_.has_cluster(id) || file_system.probe(cluster))) {
            clusters.push_back(cluster);
        }
        for (const std::string& part : parts) {
            manifests.push_back(repository_.manifest_path(part));
        }
    }
    lock_.throw_unless_held();
    if (!clusters.empty()) {
        // First, and for good: what is left without its parts must not look like a backup.
        file_system.remove_together(clusters);
        file_system.sync_directory(repository_.cluster_manifests());
    }
    file_system.remove_together(manifests);
    // It saves taking the lock of the marks again. On a disk the manifest's removal is not durable
    // yet, so there they are left to the garbage collection.
    if (is_in_store(repository_.directory())) {
        std::vector<Path> marks;
        for (const std::string& id : backup_ids) {
            for (const std::string& name : list_annotations(repository_, id)) {
                marks.push_back(repository_.annotations() / name);
            }
        }
        // Garbage collection retries and reports a failure.
        Housekeeping().attempt([&] { file_system.remove_together(marks); });
    }
}

GcResult Removal::finish(const TrimLimits& limits) {
    auto collected = collect_garbage(repository_, lock_, used_, limits);
    remember_id(repository_, lock_, highest_deleted_);
    return collected;
}

std::optional<Error> reason_to_keep(const Repository& repository, std::string_view backup_id,
                                    const std::vector<LivePin>& pins) {
    if (is_protected(repository, backup_id)) {
        return protected_error(repository, backup_id);
    }
    if (const auto until = locked_until(repository, backup_id)) {
        return Error(
            ErrorCode::kept,
            "backup " + std::string(backup_id) + " is under object lock until " + to_text(*until),
            "The lock cannot be removed. Delete the backup after it expires, or let `prune` delete "
            "it.");
    }
    if (const LivePin* pin = find_pin(pins, backup_id)) {
        return Error(
            ErrorCode::kept, "backup " + std::string(backup_id) + " is " + pin->describe(),
            "Complete the restore, or abandon it with `rabbitmq-hot-backup delete --force " +
                std::string(backup_id) + "`.");
    }
    return std::nullopt;
}

GcResult delete_backup(const Repository& repository, const Lock& lock, std::string_view backup_id,
                       HonoredPins honored) {
    Removal removal(repository, lock, honored);
    if (removal.delete_manifests({std::string(backup_id)}).empty()) {
        throw reason_to_keep(repository, backup_id, honored_pins(repository, honored))
            .value_or(protected_error(repository, backup_id));
    }
    return removal.finish();
}

GcResult discard_doubtful(const Repository& repository, const Lock& lock,
                          std::string_view cluster_id) {
    if (repository.file_system().probe(repository.cluster_path(cluster_id))) {
        throw Error(ErrorCode::failed,
                    "cannot discard cluster backup " + std::string(cluster_id) +
                        ": its manifest is in repository " + repository.directory().string(),
                    "To remove it, use `delete`.");
    }
    return delete_backup(repository, lock, cluster_id);
}

std::uint64_t bytes_freed_without(const Repository& repository,
                                  const std::set<std::string>& manifests) {
    std::map<std::string, std::uint64_t> used;
    for (const std::string& id : manifests) {
        note_uses(repository, id, used);
    }
    auto left = repository.list_manifests();
    std::erase_if(left, [&](const std::string& id) { return manifests.contains(id); });
    LivePacks needed(repository, std::move(left));
    std::uint64_t bytes = 0;
    for (const auto& [pack, most] : used) {
        if (needed.has_owner(pack)) {
            continue;
        }
        const auto answer = needed.ask(pack);
        if (answer == LivePacks::Answer::no) {
            bytes += repository.file_system()
                         .status(repository.pack_path(pack))
                         .value_or(FileStatus())
                         .taken();
        } else if (answer == LivePacks::Answer::yes) {
            bytes += most - std::min(most, needed.bytes_of(pack, most));
        }
    }
    return bytes;
}

}  // namespace hot_backup
