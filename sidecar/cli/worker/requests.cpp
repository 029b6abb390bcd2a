#include "sidecar/cli/worker/requests.hpp"

#include "sidecar/broker/node_access.hpp"
#include "sidecar/cli/setup/setup_report.hpp"
#include "sidecar/diagnostics/cached_check.hpp"
#include "sidecar/diagnostics/check.hpp"
#include "sidecar/diagnostics/check_storage.hpp"
#include "sidecar/diagnostics/health.hpp"
#include "sidecar/diagnostics/notification.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/lineage/successors.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/repository/privacy.hpp"
#include "sidecar/setup/recovery_review.hpp"
#include "sidecar/setup/setup_survey.hpp"
#include "sidecar/undo/sweep/sweep.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

OrderedJson answer_protection(const Json& request, Output&) {
    return check_from_cache(request);
}

OrderedJson answer_self_check(const Json& request, Output&) {
    enable_object_cache(true);
    return check_as_node(request);
}

OrderedJson answer_health(const Json& request, Output&) {
    return judge_health(request);
}

OrderedJson answer_acceptance(const Json& request, Output&) {
    return review_acceptance(request);
}

// Before the first backup, that of where the repository will be.
OrderedJson answer_space(const Json& request, Output&) {
    const Path location = request.at("location").get<std::string>();
    const auto space = storage_of(location).space(nearest_existing(location));
    return {{"free_bytes", space.available}, {"total_bytes", space.total}};
}

// Without `writes`, it only asks whether the location needs a key.
OrderedJson answer_probe(const Json& request, Output&) {
    const std::string location = request.at("location");
    if (request.at("writes")) {
        test_proposed_location(location);
    }
    if (needs_encryption_choice(location, keys_for(location))) {
        const std::string setting = request.at("setting");
        throw missing_encryption_choice(location, node_encryption_hint(setting, location));
    }
    return OrderedJson::object();
}

OrderedJson answer_initialize(const Json& request, Output&) {
    const Path location = request.at("location").get<std::string>();
    open_or_create_private(storage_of(location), location, keys_for(location),
                           node_encryption_hint("copy_to", location));
    return OrderedJson::object();
}

OrderedJson answer_survey(const Json& request, Output&) {
    NodeInquiry node(node_access({}, request.at("node")));
    return survey_machine(node, request.at("locations"));
}

DataIdentity data_in_request(const Json& request) {
    return parse_node_state(request.at("state").get<std::string>()).value().data;
}

OrderedJson answer_review_recovery(const Json& request, Output&) {
    NodeControl node(node_access({}, request.at("node")));
    const Path record = request.at("record").get<std::string>();
    const auto review = review_recovery(node, data_in_request(request), record);
    return {{"warning", review.warning}, {"has_new_key", review.has_new_key}};
}

OrderedJson answer_recovery_instructions(const Json& request, Output&) {
    NodeControl node(node_access({}, request.at("node")));
    return recovery_json(present_instructions(node, data_in_request(request).id));
}

OrderedJson answer_move_note(const Json& request, Output&) {
    leave_move_note(request.at("location"), data_in_request(request), request.at("destination"));
    return OrderedJson::object();
}

OrderedJson answer_succession(const Json& request, Output&) {
    const std::string location = request.at("location");
    const auto succession = parse_succession(request.at("succession").get<std::string>());
    if (storage_of(location).status(Path(location) / "repository.json")) {
        const auto repository = open_repository(location);
        const auto origins = read_origins(repository).readable;
        if (std::ranges::contains(origins, succession.predecessor, &BackupOrigin::identity)) {
            record_succession(repository, succession);
        }
    }
    return OrderedJson::object();
}

OrderedJson answer_notify(const Json& request, Output&) {
    return {{"sent", send_notification(request)}};
}

OrderedJson answer_sweep(const Json& json, Output&) {
    SweepRequest request{
        .directory = json.at("directory"),
        .links = json.at("links"),
        .members = json.at("members"),
        .wal_directory = json.at("wal_directory"),
        .started = Timestamp(std::chrono::microseconds(json.at("started").get<std::int64_t>())),
        .exclude = json.at("exclude"),
        .room = json.at("room"),
        .compacts = json.at("compact"),
        .discard_room = json.at("discard_room"),
        .seal = Timestamp(std::chrono::microseconds(json.at("seal").get<std::int64_t>()))};
    for (const auto& wal : json.at("wals")) {
        request.wals.push_back({wal.at("path"), wal.at("name"), wal.at("retained")});
    }
    auto summary = OrderedJson::object();
    if (const auto kept = sweep_undo_spool(request)) {
        summary["kept_bytes"] = *kept;
    }
    return summary;
}

struct RequestEntry {
    std::string_view name;
    RequestHandler* handler;
};

// Besides these, `command` runs a command line.
constexpr std::array request_table{
    // The schedule.
    RequestEntry{"list", answer_list},
    RequestEntry{"space", answer_space},
    RequestEntry{"pending-copies", answer_pending_copies},
    RequestEntry{"append-copies", answer_append_copies},
    RequestEntry{"release-lease", answer_release_lease},
    RequestEntry{"recovery-point", answer_recovery_point},
    RequestEntry{"sweep", answer_sweep},
    // The status.
    RequestEntry{"protection", answer_protection},
    RequestEntry{"self-check", answer_self_check},
    RequestEntry{"health", answer_health},
    RequestEntry{"acceptance", answer_acceptance},
    RequestEntry{"notify", answer_notify},
    // Commands on all repositories of the broker.
    RequestEntry{"inspect", answer_inspect},
    RequestEntry{"change-ring", answer_change_ring},
    // Setup and recovery.
    RequestEntry{"probe", answer_probe},
    RequestEntry{"initialize", answer_initialize},
    RequestEntry{"survey", answer_survey},
    RequestEntry{"review-recovery", answer_review_recovery},
    RequestEntry{"recovery-instructions", answer_recovery_instructions},
    RequestEntry{"move-note", answer_move_note},
    RequestEntry{"succession", answer_succession},
    RequestEntry{"finish-restore", answer_finish_restore},
};

}  // namespace

RequestHandler& handler_of(std::string_view name) {
    const auto entry = std::ranges::find(request_table, name, &RequestEntry::name);
    if (entry == request_table.end()) {
        throw Error(ErrorCode::usage, "unknown request " + std::string(name), bug_hint);
    }
    return *entry->handler;
}

}  // namespace hot_backup
