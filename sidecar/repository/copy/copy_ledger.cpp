#include "sidecar/repository/copy/copy_ledger.hpp"

#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/copy/copy.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/lineage/backup_order.hpp"
#include "sidecar/storage/object/cache_control.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

constexpr std::string_view ledger_format = "rabbitmq-hot-backup copy ledger";
// The clones of a repository have its UUID, and so share its ledger. An entry that one source lacks
// is therefore kept until this many, plus twice that source's backups, have followed it.
constexpr std::size_t spare_ledger_entries = 250;

// Unreadable backups are omitted.
std::vector<BackupOrigin> read_source_backups(const Repository& source,
                                              const std::vector<std::string>& ids) {
    const HeldListing listing(source.file_system());
    std::vector<BackupOrigin> backups;
    for (const std::string& id : ids) {
        try {
            backups.push_back(origin_in_manifest(source, id));
        } catch (const Error& error) {
            if (!is_damage(error) && error.code() != ErrorCode::not_found) {
                throw;
            }
        }
    }
    return backups;
}

}  // namespace

CopyLedger::CopyLedger(const Repository& source, const Repository& target,
                       std::vector<std::string> source_ids)
    : source_(source), target_(target), source_ids_(std::move(source_ids)) {
    const HeldListing listing(target_.file_system());
    for (const auto& ids : {target_.list_manifests(), target_.clusters()}) {
        present_.insert(ids.begin(), ids.end());
    }
    load();
    if (!stored_ && !present_.empty()) {
        presume_deleted();
    }
}

bool CopyLedger::has_manifests_of(const std::string& id) const try {
    const auto is_there = [&](const std::string& part) { return is_present(part); };
    return is_present(id) && (!source_.has_cluster(id) ||
                              std::ranges::all_of(source_.named_parts_here(id), is_there));
} catch (const Error& error) {
    if (!is_damage(error) && error.code() != ErrorCode::not_found) {
        throw;
    }
    return false;
}

void CopyLedger::load() {
    try {
        ChecksummedTextReader text(target_.file_system(), target_.annotations() / file_name());
        read_format_line(text, ledger_format, 1);
        std::vector<std::string> ids;
        while (const auto line = text.next_line()) {
            ids.push_back(parse_object(*line).text("backup"));
        }
        received_.insert(ids.begin(), ids.end());
        stored_ = std::move(ids);
    } catch (const BadField&) {
        // A corrupt ledger is rebuilt like a missing one.
    } catch (const Error& error) {
        if (!is_damage(error) && error.code() != ErrorCode::not_found) {
            throw;
        }
    }
}

void CopyLedger::presume_deleted() {
    auto backups = read_source_backups(source_, source_ids_);
    // Copies were made in the order of writing.
    std::ranges::sort(backups, {}, [](const BackupOrigin& backup) {
        const auto written =
            backup.offline ? sequence_at(time_of_backup(backup.id)) : backup.sequence;
        return std::tuple(written, backup.instant, std::string_view(backup.id));
    });
    std::set<std::string> copied_later;
    for (const BackupOrigin& backup : backups | std::views::reverse) {
        if (!copied_later.contains(backup.name)) {
            if (is_present(backup.id) && has_copy(source_, target_, backup.id)) {
                copied_later.insert(backup.name);
            }
        } else if (!is_present(backup.id)) {
            presumed_.push_back(backup.id);
            record(backup.id);
        }
    }
    std::ranges::sort(presumed_);
}

std::vector<std::string> CopyLedger::outstanding(const std::vector<std::string>& ids) {
    const auto protected_ids = AnnotationIndex(source_).subjects_of(protected_annotation);
    std::vector<std::string> wanted;
    // Comparing manifests costs requests, so of the recorded copies only the last one is compared.
    bool found_intact = false;
    bool found_deleted = false;
    for (const std::string& id : ids | std::views::reverse) {
        if (!is_present(id)) {
            if (!received_.contains(id) || std::ranges::binary_search(protected_ids, id)) {
                wanted.push_back(id);
            } else {
                found_deleted = true;
            }
        } else if (!found_intact || !received_.contains(id)) {
            if (has_copy(source_, target_, id)) {
                found_intact = true;
                record(id);
            } else {
                received_.erase(id);
                wanted.push_back(id);
            }
        }
    }
    // No retention deletes the newest backup: its copy was lost, or deleted in order to replace it.
    if (wanted.empty() && found_deleted) {
        auto all = read_source_backups(source_, source_ids_);
        sort_by_data(all);
        if (!all.empty() && !is_present(all.back().id) &&
            std::ranges::contains(ids, all.back().id)) {
            wanted.push_back(all.back().id);
        }
    }
    std::ranges::sort(wanted);
    return wanted;
}

void CopyLedger::save(const Lock& lock) {
    auto ids = stored_.value_or(std::vector<std::string>());
    if (stored_ && std::set(ids.begin(), ids.end()) == received_) {
        return;
    }
    std::erase_if(ids, [&](const auto& id) { return std::ranges::binary_search(source_ids_, id); });
    const std::set<std::string> others(ids.begin(), ids.end());
    const auto kept = std::min(ids.size(), spare_ledger_entries + 2 * source_ids_.size());
    ids.erase(ids.begin(), ids.end() - static_cast<std::ptrdiff_t>(kept));
    std::ranges::set_difference(received_, others, std::back_inserter(ids));

    std::string text =
        to_line(OrderedJson{{"format", ledger_format}, {"version", 1}, {"source", source_.id()}}) +
        '\n';
    for (const std::string& id : ids) {
        text += to_line(OrderedJson{{"backup", id}}) + '\n';
    }
    lock.throw_unless_held();
    write_mark_file(target_, file_name(), seal(std::move(text)), Writers::one);
    received_ = {ids.begin(), ids.end()};
    stored_ = std::move(ids);
}

}  // namespace hot_backup
