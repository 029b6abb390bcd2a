#include "sidecar/cli/worker/backup_catalogue.hpp"

#include "sidecar/base/checksum.hpp"

#include <algorithm>
#include <map>
#include <ranges>
#include <set>

namespace hot_backup {
namespace {

// After this time, a list with an error is read again, although no file has changed.
constexpr std::chrono::seconds error_lifetime{30};
// For the histogram of pauses. A frequent schedule lists at least once a minute.
constexpr std::size_t reported_pauses = 100;

using ListedBackups = std::vector<ListedBackup>;

Json last_check(const ListedBackups& backups, std::optional<ListedCheck> ListedBackup::*kind) {
    const ListedCheck* last = nullptr;
    for (const auto& backup : backups | std::views::filter(&ListedBackup::is_own)) {
        const auto& check = backup.*kind;
        if (check && (last == nullptr || check->time >= last->time)) {
            last = &*check;
        }
    }
    if (last == nullptr) {
        return {};
    }
    return {{"time", last->time.time_since_epoch().count()}, {"is_good", !last->has_findings}};
}

// What `history` depends on.
std::string history_fingerprint(const ListedBackups& backups) {
    Checksum digest;
    for (const auto& backup : backups) {
        const bool is_corrupt = !backup.is_readable() || backup.has_failed_verification();
        digest.update(backup.id + (is_corrupt ? '-' : '+'));
    }
    return digest.digest().hex();
}

Json totals_of(const ListedBackups& backups) {
    const auto count = [&](auto is_counted) { return std::ranges::count_if(backups, is_counted); };
    Json totals{{"count", backups.size()},
                {"protected", count(&ListedBackup::is_protected)},
                {"unreadable", count(std::not_fn(&ListedBackup::is_readable))},
                {"own", count(&ListedBackup::is_own)},
                {"verified", last_check(backups, &ListedBackup::verified)},
                {"booted", last_check(backups, &ListedBackup::booted)},
                {"fingerprint", history_fingerprint(backups)}};
    Json newest;
    std::string to_drill;
    std::string highest_of_cluster;
    std::uint64_t new_bytes = 0;
    std::map<std::string, std::uint64_t> pauses;
    for (const auto& backup : backups | std::views::reverse) {
        if (backup.pause_us && backup.is_own() && pauses.size() < reported_pauses) {
            pauses[backup.id] = *backup.pause_us;
        }
        if (!backup.is_own()) {
            continue;
        }
        new_bytes += backup.new_bytes;
        if (newest.is_null()) {
            newest = backup.to_json();
            newest["pause_us"] = or_null(backup.pause_us);
        }
        // One that failed its drill is tried again: a pass of an older one would hide the failure.
        if (to_drill.empty() && backup.can_boot && backup.is_intact()) {
            to_drill = backup.id;
        }
        if (backup.is_of_cluster) {
            highest_of_cluster = std::max(highest_of_cluster, backup.id);
        }
    }
    totals.update({{"newest", newest},
                   {"to_drill", to_drill},
                   {"highest_of_cluster", highest_of_cluster},
                   {"own_new_bytes", new_bytes},
                   {"pauses", pauses}});
    return totals;
}

}  // namespace

// The output of one run of `list`.
struct BackupCatalogue::Lines {
    Lines(const Lister& list, const std::string& known_stamp) {
        list(known_stamp, [this](std::string_view line) { add(Json::parse(line), line); });
    }

    void add(Json object, std::string_view line) {
        const std::string type = object.at("message_type");
        if (type == "summary") {
            backups.emplace_back(object, line);
        } else if (type == "stamp") {
            stamp = object.at("stamp");
            has_changed = object.at("changed");
        } else if (type == "names") {
            ids = object.at("backups").get<std::vector<std::string>>();
        } else if (type == "in_doubt") {
            in_doubt.push_back(object.at("backup"));
        } else if (type == "assessment") {
            assessment = std::move(object);
        } else if (type == "repository") {
            repository = std::move(object);
        } else if (type == "error") {
            error = std::move(object);
        }
    }

    bool is_unchanged() const { return !has_changed && error.is_null(); }

    std::string stamp = no_stamp;
    bool has_changed = true;
    ListedBackups backups;
    std::optional<std::vector<std::string>> ids;  // of all backups, if `backups` are only changes
    std::vector<std::string> in_doubt;
    Json assessment = Json::object();
    Json repository = Json::object();
    Json error;
};

void BackupCatalogue::refresh(const Lister& list) {
    const bool is_error_stale =
        has_error() && std::chrono::steady_clock::now() - listed_ > error_lifetime;
    if (is_error_stale || !apply(Lines(list, stamp_))) {
        apply(Lines(list, no_stamp));
    }
}

std::optional<Json> BackupCatalogue::space_if_unchanged(const Lister& list,
                                                        const std::string& stamp) {
    const Lines lines(list, stamp);
    return lines.is_unchanged() ? std::optional(lines.repository) : std::nullopt;
}

bool BackupCatalogue::apply(Lines lines) {
    if (lines.is_unchanged()) {
        repository_.update(lines.repository);  // which lacks the space that the backups take
        return true;
    }
    if (lines.ids && !merge(lines)) {
        return false;
    }
    backups_ = std::move(lines.backups);
    stamp_ = lines.has_changed ? lines.stamp : no_stamp;
    error_ = std::move(lines.error);
    repository_ = std::move(lines.repository);
    assessment_ = std::move(lines.assessment);
    if (!assessment_.empty()) {
        assessment_["in_doubt"] = lines.in_doubt;
    }
    relate_backups();
    totals_ = totals_of(backups_);
    listed_ = std::chrono::steady_clock::now();
    return true;
}

// Completes the changes with the known backups.
bool BackupCatalogue::merge(Lines& lines) {
    // A backup whose data is back is not among the changes.
    const bool is_repaired = lines.assessment.value("corrupt", 0) < assessment_.value("corrupt", 0);
    if (has_error() || !lines.error.is_null() || is_repaired) {
        return false;
    }
    std::map<std::string, ListedBackup*> by_id;
    for (auto* backups : {&backups_, &lines.backups}) {
        for (auto& backup : *backups) {
            by_id[backup.id] = &backup;
        }
    }
    if (!std::ranges::all_of(*lines.ids, [&](const auto& id) { return by_id.contains(id); })) {
        return false;
    }
    ListedBackups all;
    all.reserve(lines.ids->size());
    for (const auto& id : *lines.ids) {
        all.push_back(std::move(*by_id.at(id)));
    }
    lines.backups = std::move(all);
    return true;
}

// Moves the lists of IDs out of the assessment, whose size must not grow with them.
void BackupCatalogue::relate_backups() {
    std::map<std::string, std::string> relations;
    const auto ids_by_relation = assessment_.value("relations", Json::object());
    for (const auto& [relation, ids] : ids_by_relation.items()) {
        for (const auto& id : ids) {
            relations[id] = relation;
        }
    }
    const auto skipped = assessment_.value("skipped", std::set<std::string>());
    assessment_.erase("relations");
    assessment_.erase("skipped");
    for (auto& backup : backups_ | std::views::filter(&ListedBackup::is_readable)) {
        const auto other = relations.find(backup.id);
        backup.relation = other == relations.end() ? "own" : other->second;
        backup.only_by_id = skipped.contains(backup.id);
    }
}

const ListedBackup* BackupCatalogue::find(const std::string& id) const {
    // Most questions are about recent backups.
    const auto newest_first = backups_ | std::views::reverse;
    const auto found = std::ranges::find(newest_first, id, &ListedBackup::id);
    return found == newest_first.end() ? nullptr : &*found;
}

Json BackupCatalogue::summary() const {
    auto json = totals_;
    json.update({{"error", error_}, {"repository", repository_}, {"assessment", assessment_}});
    // An error is not believed for long, even if no file changes.
    json["stamp"] = has_error() ? no_stamp : stamp_;
    return json;
}

}  // namespace hot_backup
