#include "sidecar/setup/recovery_review.hpp"

#include "sidecar/base/crypto.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/conf_file.hpp"
#include "sidecar/repository/encryption/key_ring.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/lineage/lineage.hpp"
#include "sidecar/repository/maintenance/evidence.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/setup/setup_recovery.hpp"
#include "sidecar/storage/responsiveness.hpp"
#include "sidecar/storage/store_address.hpp"

#include <ranges>

namespace hot_backup {
namespace {

// Not every operator uses `setup`, which ends the warning.
constexpr std::chrono::days outdated_warning_period{30};
// A change that is reverted within this time was a mistake or a test.
constexpr std::chrono::hours reversion_period{1};
constexpr const char* key_change = "the key";

struct RecoveryRecord {
    std::string identity;
    std::string location;
    bool is_copy = false;
    std::string endpoint;  // and the other variables that say where `location` is
    std::string key;
    std::string credentials;         // a digest
    std::set<std::string> outdated;  // what has changed, in words
    std::int64_t changed = 0;        // Unix time in seconds

    std::string before;  // the summary from before the last change, if nothing was outdated then

    std::string summary() const {
        return joined({identity, location, endpoint, key, credentials}, "\n");
    }
    bool operator==(const RecoveryRecord&) const = default;
};

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(RecoveryRecord, identity, location, is_copy, endpoint, key,
                                   credentials, outdated, changed, before)

std::optional<RecoveryRecord> read_recovery_record(const Path& file) try {
    return Json::parse(read_optional_file(file).value_or("")).get<RecoveryRecord>();
} catch (const Json::exception&) {
    return std::nullopt;
}

void write_recovery_record(const Path& file, const RecoveryRecord& record) {
    const auto written = posix_file_system().new_file(file, Writers::several);
    written->append(to_line(Json(record)) + '\n');
    written->commit();
}

RecoveryRecord present_recovery(const MemberSettings& member, const StoreVariables& variables,
                                const std::string& identity) {
    RecoveryRecord record;
    record.identity = identity;
    record.location = recovery_location(member);
    record.is_copy = member.chosen.contains("copy_to");
    if (const auto key = recovery_key_file(member); !key.empty()) {
        record.key = key_name(read_key_file(key));
    }
    for (const auto& setting : reader_settings(member, variables)) {
        if (setting.is_credentials()) {
            record.credentials += to_hex(sha256(read_whole(posix_file_system(), setting.value)));
        } else if (setting.file.empty()) {
            record.endpoint += std::string(setting.name) + '=' + setting.value + ' ';
        }
    }
    return record;
}

std::set<std::string> recovery_changes(const RecoveryRecord& last, const RecoveryRecord& present) {
    std::set<std::string> changes;
    const auto add_if = [&](bool differs, const char* what) {
        if (differs) {
            changes.insert(what);
        }
    };
    add_if(!is_same_location(last.location, present.location) || last.endpoint != present.endpoint,
           "the destination");
    add_if(last.identity != present.identity, "the broker's identity");
    add_if(last.key != present.key, key_change);
    add_if(last.credentials != present.credentials, "the storage credentials");
    return changes;
}

void add_outdated(const RecoveryRecord& last, RecoveryRecord& present) {
    const auto time = now().time_since_epoch() / std::chrono::seconds(1);
    const std::chrono::seconds age(time - last.changed);
    if (present.summary() == last.before && age < reversion_period) {
        return;
    }
    present.outdated = recovery_changes(last, present);
    if (present.outdated.empty()) {
        present.changed = last.changed;
        present.before = last.before;
    } else {
        present.changed = time;
        present.before = last.outdated.empty() ? last.summary() : "";
    }
    if (age < outdated_warning_period) {
        present.outdated.insert(last.outdated.begin(), last.outdated.end());
    }
}

// Whether the node's present settings still lead to the storage of `last`.
bool still_reaches(const RecoveryRecord& last, MemberSettings member,
                   const StoreVariables& variables) {
    if (!has_scheme(last.location)) {
        return true;
    }
    if (last.is_copy != member.chosen.contains("copy_to")) {
        return false;
    }
    (last.is_copy ? member.chosen["copy_to"] : member.repository) = last.location;
    return present_recovery(member, variables, last.identity).endpoint == last.endpoint;
}

// With a member down, only this node's destination is known.
std::vector<MemberSettings> members_if_reachable(NodeControl& node) try {
    return node.members();
} catch (const Error&) {
    throw_if_interrupted();
    return {node.member(node.name())};
}

std::string outdated_warning(NodeControl& node, const RecoveryRecord& record) {
    const auto recovery = present_instructions(node, record.identity);
    std::string text = "what you kept for a recovery is outdated by a change of " +
                       joined({record.outdated.begin(), record.outdated.end()}, " and ") + '.';
    if (record.outdated.contains(key_change)) {
        text += " The earlier key may open no backup any more.";
    }
    for (const auto& [what, file] : recovery.keep) {
        if (!file.empty()) {
            text += " Keep " + what + ": `" + file + "`.";
        }
    }
    return text + " Keep this command: `" + recovery.command +
           "`. Repeating `setup` ends this warning, and with --recovery-file NEW_FILE writes all "
           "of that into one file";
}

}  // namespace

RecoveryInstructions present_instructions(NodeControl& node, const std::string& identity) {
    auto members = members_if_reachable(node);
    std::ranges::stable_partition(
        members, [&](const MemberSettings& member) { return member.node == node.name(); });
    return recovery_instructions(members, node.store_variables(), identity);
}

RecoveryReview review_recovery(NodeControl& node, const DataIdentity& data, const Path& record) {
    const auto member = node.member(node.name());
    const auto variables = node.store_variables();
    auto present = present_recovery(member, variables, data.id);
    const auto last = read_recovery_record(record);
    const bool has_moved = last && !is_same_location(last->location, present.location);
    const bool has_gained_copy = has_moved && is_same_location(last->location, member.repository);
    if (!last || has_gained_copy) {
        write_recovery_record(record, present);
        return {};
    }
    // Unless the change was acknowledged, the node has lost its data and needs the old command.
    if (last->identity != data.id && !std::ranges::contains(data.supersedes, last->identity)) {
        return {};
    }
    add_outdated(*last, present);
    if (present != *last) {
        write_recovery_record(record, present);
    }
    if (has_moved && still_reaches(*last, member, variables)) {
        if (last->is_copy) {
            program_store_config().set_copy_destination(last->location);
        }
        leave_move_note(last->location, data, present.location);
    }
    if (present.outdated.empty()) {
        return {};
    }
    return {outdated_warning(node, present), present.outdated.contains(key_change)};
}

void leave_move_note(const std::string& location, const DataIdentity& data,
                     const std::string& destination) try {
    require_responsive(location);
    const auto repository = open_former_repository(location);
    const auto origins = read_origins(repository);
    for (const BackupOrigin& origin : origins.readable | std::views::reverse) {
        if (origin.identity == data.id && origin.timeline == data.timeline) {
            record_evidence(repository, EvidenceKind::move, {origin.id, now(), false, destination});
            return;
        }
    }
} catch (const Error&) {
    throw_if_interrupted();  // the reason for the move may be that it is gone
}

}  // namespace hot_backup
