#include "sidecar/repository/maintenance/verify.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/format/decompressor.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/maintenance/extent_collector.hpp"
#include "sidecar/repository/pack_damage.hpp"
#include "sidecar/repository/stored_snapshot.hpp"
#include "sidecar/repository/stored_statistics.hpp"
#include "sidecar/storage/object/cache_control.hpp"

#include <algorithm>
#include <cerrno>
#include <map>
#include <ranges>
#include <set>

namespace hot_backup {
namespace {

struct TrustedCheck {
    std::string backup_id;  // empty: there is none
    Timestamp begun;
    PiecesByPack named;  // by that backup; a later one may name more of the same packs
};

PiecesByPack pieces_named_by(const Repository& repository, const std::string& id) try {
    auto packs = repository.read_manifest(id).uses() | std::views::transform(&PackUse::pack) |
                 std::ranges::to<std::vector<std::string>>();
    ExtentCollector collector(repository, packs);
    collector.add(id);
    PiecesByPack named;
    for (const auto& pack : packs) {
        std::ranges::transform(collector.take(pack), std::back_inserter(named[pack]), piece_of);
    }
    return named;
} catch (const Error& error) {
    if (!is_damage(error) && error.code() != ErrorCode::not_found) {
        throw;
    }
    return {};
}

// Of the node's last verified backup before this one, if it was found intact since then.
TrustedCheck intact_before(const Repository& repository, const std::string& backup_id,
                           Timestamp since, std::vector<std::string>& ids) {
    if (was_found_damaged(repository, repository.cluster_of(backup_id).value_or(backup_id))) {
        return {};
    }
    const auto node = repository.node_of(backup_id);
    if (!std::ranges::binary_search(ids, backup_id)) {
        ids = repository.list_manifests();
    }
    for (const auto& id : std::views::reverse(ids)) {
        if (id < backup_id && repository.node_of(id) == node) {
            const auto check =
                read_annotations(repository, repository.cluster_of(id).value_or(id)).verified;
            if (!check) {
                continue;  // a frequent schedule verifies only some of its copies
            }
            if (check->findings > 0 || check->when > now()) {
                return {};
            }
            // One that began earlier may have believed what is too old by now.
            const auto begun = check->when - std::chrono::milliseconds(check->duration_us / 1000);
            if (begun < since) {
                return {};
            }
            return {id, begun, pieces_named_by(repository, id)};
        }
    }
    return {};
}

// Whether the extent's turn to be read again lies in [from, to]. Neighbors in a pack have the same
// turn, because they are fetched together.
bool has_turn(const Extent& extent, std::chrono::milliseconds period, Timestamp from,
              Timestamp to) {
    constexpr std::uint64_t stretch = std::uint64_t{8} << 20;
    const Digest digest =
        checksum(extent.pack.text() + ' ' + std::to_string(extent.offset / stretch));
    const std::chrono::milliseconds turn(load_big_endian<8>(digest.bytes.data()) %
                                         static_cast<std::uint64_t>(period.count()));
    return (turn - from.time_since_epoch() % period + period) % period <= to - from;
}

// Two extents with the same one are checked by the same reads and comparisons.
Digest fingerprint_of(const Extent& extent) {
    return checksum(extent.pack.text() + ' ' + std::to_string(extent.offset) + ' ' +
                    std::to_string(extent.size) + ' ' + std::to_string(extent.stored_size()) + ' ' +
                    extent.digest.hex() + extent.stored_digest().hex() +
                    (extent.encoding ? extent.encoding->codec : ""));
}

void add_fingerprints(std::vector<Digest>& fingerprints, const FileEntry& file) {
    std::ranges::transform(file.extents, std::back_inserter(fingerprints), fingerprint_of);
}

class Verification {
public:
    Verification(const Repository& repository, const std::string& backup_id,
                 const VerifyCallbacks& callbacks, const TrustedExtents& trusted)
        : repository_(repository),
          callbacks_(callbacks),
          trusted_(trusted.since ? intact_before(repository, backup_id, *trusted.since,
                                                 (*trusted.listings)[repository.directory()])
                                 : TrustedCheck{}),
          period_(trusted.period),
          just_read_(trusted.just_read),
          is_series_(trusted.is_series && just_read_ != nullptr && !trusted.since),
          usable_(repository) {
        report_.backup_id = backup_id;
        report_.skipped_contents = period_ && !trusted_.backup_id.empty();
    }

    VerifyReport run() {
        std::vector<FileList> lists;
        bool lists_intact = false;
        bypass_cache(repository_.file_system(), repository_.manifest_path(report_.backup_id));
        try {
            ManifestReader manifest = repository_.read_manifest(report_.backup_id);
            total_ = manifest.summary().stored_bytes;
            if (just_read_ != nullptr) {
                take_last_verified(manifest.summary());
            }
            check_made_packs(manifest.summary().packs);
            lists = manifest.lists();
            check_copies(lists);
            if (is_series_) {
                check_changed_files(manifest);
            } else {
                while (const auto entry = manifest.next_file()) {
                    check_file(*entry);
                }
            }
            const auto damage = manifest.damaged_list();
            lists_intact = damage.empty();
            if (!lists_intact) {
                add_manifest("a file list is corrupt and was read from its copy: " + damage);
            }
        } catch (const Error& error) {
            if (!is_damage(error)) {
                throw;
            }
            add_manifest(error.what());
        }
        while (!pending_.empty()) {
            finish_pending();
        }
        compare_with_records(lists, lists_intact);
        if (!report_.whole()) {
            refuse_if_deleted();
        }
        if (last_ != nullptr) {
            leave_files_to_next();
        }
        return std::move(report_);
    }

private:
    void take_last_verified(const Summary& summary) {
        last_ = &(*just_read_)[repository_.directory() / summary.node];
        whole_before_.swap(last_->extents);
        intact_before_ = std::exchange(last_->files, {});
        // Members share extents.
        for (const auto& [node, other] : *just_read_) {
            if (summary.shared_bytes && node.parent_path() == repository_.directory()) {
                whole_before_.append_range(other.extents);
            }
        }
        std::ranges::sort(whole_before_, {}, &Digest::bytes);
    }

    // After a finding, the next backup goes through all its files, but reads only the new extents.
    void leave_files_to_next() {
        if (report_.whole()) {
            last_->files = std::move(files_);
            return;
        }
        for (const auto* file : intact_before_.files()) {
            add_fingerprints(last_->extents, *file);
        }
    }

    void check_changed_files(ManifestReader& manifest) {
        files_ = manifest.read_table(intact_before_);
        std::vector<const FileEntry*> changed;
        done_ = total_;
        for (const auto [before, after] : changes_between(intact_before_, files_)) {
            if (before != nullptr) {
                add_fingerprints(whole_before_, *before);
            }
            if (after != nullptr) {
                changed.push_back(after);
                done_ -= after->stored_size();
            }
        }
        std::ranges::sort(whole_before_, {}, &Digest::bytes);
        report_.files += files_.files().size() - changed.size();
        report_.bytes += done_;
        for (const auto* file : changed) {
            check_file(*file);
        }
    }

    void add(Finding finding) { report_.findings.push_back(std::move(finding)); }

    void add_manifest(const std::string& reason) {
        add({Finding::What::manifest,
             "manifests/" + report_.backup_id + ".manifest",
             {},
             0,
             0,
             reason});
    }

    void add_pack(const std::string& name, const std::string& reason) {
        add({Finding::What::pack, "packs/" + name + ".pack", {}, 0, 0, reason});
        malformed_.insert(name);
    }

    const std::optional<std::vector<Piece>>& record_of(const std::string& pack) {
        const auto known = records_.find(pack);
        return known != records_.end() ? known->second
                                       : records_[pack] = read_damage_record(repository_, pack);
    }

    bool is_recorded(const Extent& extent) {
        const auto& record = record_of(extent.pack);
        return record && contains(*record, piece_of(extent));
    }

    // What check_extent() has not compared: the file lists, and the packs as a whole.
    void compare_with_records(const std::vector<FileList>& lists, bool lists_intact) {
        std::set<std::string> packs;
        bool recorded = false;
        for (const FileList& list : lists) {
            for (const Extent& extent : list.extents) {
                packs.insert(extent.pack);
                recorded = recorded || is_recorded(extent);
            }
        }
        if (recorded == lists_intact) {
            report_.disputed_packs.merge(packs);
        }
        for (const std::string& pack : checked_) {
            const auto& record = record_of(pack);
            if (malformed_.contains(pack) ? !record : record && record->empty()) {
                report_.disputed_packs.insert(pack);
            }
        }
    }

    // Opens the pack, unless it is open, and checks its header the first time. Null when it cannot
    // be opened: then `broken_` has the reason, and the finding is made.
    PackReader* open_pack(const std::string& name) {
        if (pack_ && pack_->name() == name) {
            return &*pack_;
        }
        if (broken_.contains(name)) {
            return nullptr;
        }
        pack_.reset();
        try {
            pack_.emplace(repository_.open_pack(name, PackReader::From::disk));
        } catch (const Error& error) {
            if (!is_damage(error) && error.code() != ErrorCode::not_found) {
                throw;
            }
            broken_[name] = error.code() == ErrorCode::not_found ? "pack is missing" : error.what();
            add_pack(name, broken_[name]);
            return nullptr;
        }
        if (checked_.insert(name).second && !pack_->header_problem().empty()) {
            add_pack(name, pack_->header_problem());
        }
        return &*pack_;
    }

    void check_made_packs(const std::vector<PackSize>& packs) {
        for (const PackSize& pack : packs) {
            const PackReader* reader = open_pack(pack.name);
            if (reader != nullptr && reader->size() != pack.bytes) {
                add_pack(pack.name, "it has " + std::to_string(reader->size()) +
                                        " bytes instead of " + std::to_string(pack.bytes));
            }
        }
    }

    // The lists themselves are read for the files.
    void check_copies(const std::vector<FileList>& lists) {
        for (const FileList& list : lists) {
            if (intact_before_.has_list(list)) {
                continue;
            }
            for (const Extent& extent : list.copy) {
                if (period_ && is_trusted(extent)) {
                    report_.partial = true;
                } else if (const auto problem = check_extent(extent); !problem.empty()) {
                    add_manifest("the copy of a file list is corrupt: " + problem);
                }
            }
        }
    }

    void check_file(const FileEntry& entry) {
        for (const Extent& extent : entry.extents) {
            if (callbacks_.interrupt) {
                callbacks_.interrupt();
            }
            if (is_trusted(extent)) {
                report_.partial = true;
                done_ += extent.stored_size();
                continue;
            }
            if (entry.path == snapshot_path || entry.path == statistics_path) {
                report_.skipped_contents = false;
            }
            check_file_extent(entry.path, extent);
            done_ += extent.stored_size();
            if (callbacks_.progress) {
                callbacks_.progress(done_, total_);
            }
        }
        ++report_.files;
    }

    bool is_trusted(const Extent& extent) {
        // The begin of a check is recorded only roughly, and no turn may fall between two checks.
        constexpr std::chrono::milliseconds slack{10};
        const auto named = trusted_.named.find(extent.pack);
        return named != trusted_.named.end() && contains(named->second, piece_of(extent)) &&
               !(period_ && has_turn(extent, *period_, trusted_.begun - slack, begun_)) &&
               usable_.is_usable(extent.pack, extent.offset + extent.stored_size());
    }

    void check_file_extent(const std::string& path, const Extent& extent) {
        if (was_just_read(extent)) {
            record_result(path, extent, {});
        } else if (begin_decompression(extent)) {
            pending_.emplace_back(path, extent);
        } else {
            record_result(path, extent, check_extent(extent));
        }
        while (decompressor_.is_full()) {
            finish_pending();
        }
    }

    // The header of each pack is looked at all the same.
    bool was_just_read(const Extent& extent) {
        return last_ != nullptr &&
               (checked_.contains(extent.pack) || open_pack(extent.pack) != nullptr) &&
               std::ranges::binary_search(whole_before_, fingerprint_of(extent).bytes, {},
                                          &Digest::bytes);
    }

    // False for a small or suspect extent, which is left to check_extent().
    bool begin_decompression(const Extent& extent) try {
        constexpr std::uint64_t worth_a_thread = std::uint64_t{128} << 10;
        if (extent.size < worth_a_thread || !decompressor_.accepts(extent) || is_recorded(extent) ||
            open_pack(extent.pack) == nullptr) {
            return false;
        }
        decompressor_.push(extent, pack_->read(extent));
        return true;
    } catch (const Error& error) {
        if (!is_damage(error)) {
            throw;
        }
        return false;
    }

    void finish_pending() {
        auto content = decompressor_.pop();
        const auto [path, extent] = std::move(pending_.front());
        pending_.pop_front();
        record_result(path, extent, content ? std::string() : check_extent(extent));
        decompressor_.recycle(std::move(content).value_or(""));
    }

    void record_result(const std::string& path, const Extent& extent, const std::string& problem) {
        if (problem.empty()) {
            report_.bytes += extent.stored_size();
            if (last_ != nullptr) {
                last_->extents.push_back(fingerprint_of(extent));
            }
            return;
        }
        const auto [finding, is_first] = file_findings_.try_emplace(path, report_.findings.size());
        if (is_first) {
            add({Finding::What::file, path, extent.pack, extent.offset, 0, problem});
        }
        ++report_.findings[finding->second].extents;
    }

    // What is wrong with it; empty when nothing is.
    std::string check_extent(const Extent& extent) {
        std::string problem = read_extent(extent);
        if (problem.empty() == is_recorded(extent)) {
            report_.disputed_packs.insert(extent.pack);
        }
        return problem;
    }

    std::string read_extent(const Extent& extent) {
        PackReader* pack = open_pack(extent.pack);
        if (pack == nullptr) {
            return broken_[extent.pack];
        }
        try {
            pack->check(extent);
            return {};
        } catch (const Error& error) {
            if (!is_damage(error)) {
                throw;
            }
            return error.what();
        }
    }

    void refuse_if_deleted() const {
        refresh_listing(repository_.file_system(), repository_.directory());
        if (!repository_.has_backup(report_.backup_id)) {
            throw repository_.deleted_error(report_.backup_id, "verified");
        }
    }

    const Repository& repository_;
    const VerifyCallbacks& callbacks_;
    const TrustedCheck trusted_;  // the extents that it names are not read
    const std::optional<std::chrono::milliseconds> period_;
    const Timestamp begun_ = now();
    JustRead* just_read_;
    const bool is_series_;
    UsablePacks usable_;
    std::map<std::string, std::optional<std::vector<Piece>>> records_;
    std::set<std::string> malformed_;  // packs with a finding of their own
    std::vector<Digest> whole_before_;
    LastVerified* last_ = nullptr;  // receives what this backup proves
    FileTable intact_before_;
    FileTable files_;  // only in a series
    VerifyReport report_;
    std::uint64_t done_ = 0;
    std::uint64_t total_ = 0;
    std::optional<PackReader> pack_;
    Decompressor decompressor_;
    std::deque<std::pair<std::string, Extent>> pending_;  // in the decompressor, with their paths
    std::map<std::string, std::size_t> file_findings_;    // positions in the report, by path
    std::set<std::string> checked_;
    std::map<std::string, std::string> broken_;  // packs that cannot be opened, and why
};

}  // namespace

VerifyReport verify_backup(const Repository& repository, const std::string& backup_id,
                           const VerifyCallbacks& callbacks, TrustedExtents trusted) {
    return Verification(repository, backup_id, callbacks, trusted).run();
}

TrustedExtents trust_for_new(const Repository& repository,
                             std::optional<std::chrono::milliseconds> period) {
    if (!period && is_in_store(repository.directory())) {
        period = std::chrono::days(30);
    }
    // By the clock's hour: each of a chain believes the one before, so an age would never run out.
    const Timestamp since =
        period ? now() - *period : Timestamp(std::chrono::floor<std::chrono::hours>(now()));
    return {.since = since, .period = period};
}

}  // namespace hot_backup
