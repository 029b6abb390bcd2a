#include "sidecar/backup/parent_backup.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/maintenance/garbage_collection.hpp"
#include "sidecar/repository/pack_damage.hpp"

#include <algorithm>
#include <unordered_map>

namespace hot_backup {
namespace {

using std::chrono::hours;

constexpr hours day{24};
constexpr hours oldest_extent = 30 * day;
// A pack's utilization is checked only from this age: most data of a busy node is short-lived.
constexpr hours youngest_pack{1};
// The minimum utilization for a pack to be reused.
constexpr std::uint64_t least_use = 10;  // as a divisor of its size

// How much of each pack the backup needs.
std::unordered_map<std::string, std::uint64_t> uses_of(const ParentFiles& backup) {
    std::unordered_map<std::string, std::uint64_t> uses;
    for (const ListedFile& file : backup.listed()) {
        for (const Extent& extent : file.entry.extents) {
            uses[extent.pack.text()] += extent.stored_size();
        }
    }
    return uses;
}

// Finds the packs of which the backup uses too little to justify keeping them.
std::unordered_map<std::string, bool> find_left_packs(const Repository& repository,
                                                      const ParentFiles& backup,
                                                      Timestamp started) {
    std::unordered_map<std::string, bool> left;
    for (const auto& [pack, used] : uses_of(backup)) {
        // IDs stay ahead of a clock that was set back.
        if (std::chrono::abs(started - time_of_backup(backup_of_pack(pack))) > youngest_pack) {
            const auto status = repository.file_system().status(repository.pack_path(pack));
            left[pack] = !status || used < status->size / least_use;
        }
    }
    return left;
}

// Another part may be the one that repairs them.
void record_shared_damage(const Repository& repository, const std::set<std::string>& packs) {
    for (const auto& pack : packs) {
        if (is_shared_pack(pack) && !has_damage_record(repository, pack)) {
            Housekeeping().attempt([&] { write_damage_record(repository, pack, {}); });
        }
    }
}

std::set<std::string> record_suspects(const Repository& repository, const std::string& id,
                                      bool lists_are_corrupt) try {
    auto packs = packs_behind_damage(repository, id, lists_are_corrupt);
    record_shared_damage(repository, packs);
    return packs;
} catch (const Error&) {
    return {};
}

// Reads the parent's file list, keeping only reusable extents. Null if it is unreadable.
std::shared_ptr<const ParentFiles> read_what_is_of_use(const Repository& repository,
                                                       ManifestReader manifest, Timestamp started,
                                                       ScrubSchedule scrub,
                                                       std::set<std::string>& damaged_packs) {
    std::shared_ptr<ParentFiles> backup;
    const auto id = manifest.backup_id();
    try {
        backup = std::make_shared<ParentFiles>(std::move(manifest));
    } catch (const Error& error) {
        if (is_damage(error)) {
            damaged_packs = record_suspects(repository, id, true);
        }
        return nullptr;
    }
    damaged_packs = backup->leave_unusable(repository);
    record_shared_damage(repository, damaged_packs);
    const auto left = find_left_packs(repository, *backup, started);
    backup->leave([&](const FileEntry& file, const Extent& extent) {
        const auto found = left.find(extent.pack.text());
        return found != left.end() &&
               (found->second ||
                (started - time_of_backup(backup_of_pack(found->first)) > oldest_extent &&
                 scrub.includes(file.path)));
    });
    return backup;
}

}  // namespace

bool ScrubSchedule::includes(std::string_view path) const {
    const std::uint64_t number = load_big_endian<8>(checksum(path).bytes.data());
    constexpr auto whole = std::chrono::microseconds(day);
    const std::chrono::microseconds turn(number % static_cast<std::uint64_t>(whole.count()));
    const auto since = (turn - from_.time_since_epoch() % whole + whole) % whole;
    const auto passed = to_ - from_;
    return passed >= whole || (since > std::chrono::microseconds{0} && since <= passed);
}

ParentBackup::ParentBackup(const Repository& repository, const GcResult& collected,
                           std::string_view node, Timestamp started, bool full)
    : scrub_(started, started) {
    const auto newest = newest_of_node(repository, collected.manifests, node);
    if (!newest) {
        return;
    }
    try {
        // Shared: where no thread can be had, std::async takes its arguments a second time.
        const auto manifest = std::make_shared<ManifestReader>(repository.read_manifest(*newest));
        identity_ = {*newest, manifest->digest().hex()};
        if (full ||
            was_found_damaged(repository, repository.cluster_of(*newest).value_or(*newest))) {
            *damaged_packs_ = record_suspects(repository, *newest, false);
            return;
        }
        scrub_ = ScrubSchedule(manifest->summary().started, started);
        const auto read = [&repository, manifest, started, scrub = scrub_,
                           damaged = damaged_packs_] {
            return read_what_is_of_use(repository, std::move(*manifest), started, scrub, *damaged);
        };
        backup_ = std::async(read);
    } catch (const Error&) {
        // `verify` says what is wrong with it.
    }
}

std::shared_ptr<const ParentFiles> ParentBackup::backup() const {
    return backup_.valid() ? backup_.get() : nullptr;
}

std::set<std::string> ParentBackup::damaged_packs() const {
    if (backup_.valid()) {
        backup_.wait();
    }
    return *damaged_packs_;
}

EarlierFiles ParentBackup::files(const std::vector<KnownBackup>& known) const {
    if (!backup_.valid()) {
        return {};
    }
    return {[backup = backup_](std::string_view path) {
                return backup.get() ? backup.get()->find(path) : nullptr;
            },
            std::ranges::contains(known, identity_),
            [scrub = scrub_](std::string_view path) { return scrub.includes(path); },
            [backup = backup_] {
                return backup.wait_for(std::chrono::milliseconds(10)) !=
                       std::future_status::timeout;
            }};
}

}  // namespace hot_backup
