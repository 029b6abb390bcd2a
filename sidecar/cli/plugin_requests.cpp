// Plugin requests: hidden commands that read one line of JSON from standard input, which keeps
// secrets out of the process list, and print a summary. rabbit_hot_backup_program:request/4.
#include "erlang_port/stdio_channel.hpp"
#include "sidecar/backup/port_program.hpp"
#include "sidecar/base/environment.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/diagnostics/cached_check.hpp"
#include "sidecar/diagnostics/check.hpp"
#include "sidecar/diagnostics/check_storage.hpp"
#include "sidecar/diagnostics/health.hpp"
#include "sidecar/diagnostics/notification.hpp"
#include "sidecar/restore/running_node.hpp"
#include "sidecar/setup/recovery_review.hpp"
#include "sidecar/setup/setup_survey.hpp"
#include "sidecar/undo/sweep/sweep.hpp"

#include <iostream>

namespace hot_backup {
namespace {

ExitCode protection_command(Output& output) {
    output.summary(check_from_cache(read_plugin_request()));
    return exit_done;
}

ExitCode self_check_command(Output& output) {
    enable_object_cache(true);
    output.summary(check_as_node(read_plugin_request()));
    return exit_done;
}

ExitCode health_command(Output& output) {
    output.summary(judge_health(read_plugin_request()));
    return exit_done;
}

ExitCode acceptance_command(Output& output) {
    output.summary(review_acceptance(read_plugin_request()));
    return exit_done;
}

ExitCode probe_command(Output& output) {
    test_proposed_location(read_plugin_request().at("location"));
    output.summary(OrderedJson::object());
    return exit_done;
}

ExitCode survey_command(Output& output) {
    const auto request = read_plugin_request();
    NodeInquiry node(node_access({}, request.at("node")));
    output.summary(survey_machine(node, request.at("locations")));
    return exit_done;
}

DataIdentity data_in_request(const Json& request) {
    return parse_node_state(request.at("state").get<std::string>()).value().data;
}

ExitCode recovery_command(Output& output) {
    const auto request = read_plugin_request();
    NodeControl node(node_access({}, request.at("node")));
    const Path record = request.at("record").get<std::string>();
    output.summary({{"warning", review_recovery(node, data_in_request(request), record)}});
    return exit_done;
}

ExitCode move_note_command(Output& output) {
    const auto request = read_plugin_request();
    leave_move_note(request.at("location"), data_in_request(request), request.at("destination"));
    output.summary(OrderedJson::object());
    return exit_done;
}

ExitCode notify_command(Output& output) {
    output.summary({{"sent", send_notification(read_plugin_request())}});
    return exit_done;
}

ExitCode sweep_command(Output& output) {
    const auto json = read_plugin_request();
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
    output.summary(summary);
    return exit_done;
}

ExitCode port_command(const NoArguments&, Output&) {
    const auto data_directory = environment_value("HOT_BACKUP_DATA_DIR");
    [[maybe_unused]] const auto mark =
        data_directory ? mark_as_used(*data_directory) : Descriptor();
    configure_object_storage(RepositoryArguments());
    run_port_program(std::make_unique<erlang::StdioChannel>());
    return exit_done;
}

}  // namespace

// The parser's own errors would quote the input.
Json read_plugin_request() {
    std::string line;
    std::getline(std::cin, line);
    auto request = Json::parse(line, nullptr, false);
    if (!request.is_object()) {
        throw Error(ErrorCode::usage, "expected a JSON object on standard input");
    }
    return request;
}

void define_plugin_requests(Commands& commands) {
    commands.add<NoArguments>({
        .name = "port",
        .bind = [](CLI::App&, auto&) {},
        .traits = [](const auto&) -> CommandTraits {
            return {.setup = RepositorySetup::none, .cache = CacheUse::routine};
        },
        .run = port_command,
    });
    commands.add(plugin_request<protection_command>("protection"));
    commands.add(plugin_request<self_check_command>("self-check"));
    commands.add(plugin_request<health_command>("health"));
    commands.add(plugin_request<acceptance_command>("acceptance"));
    commands.add(plugin_request<probe_command>("probe"));
    commands.add(plugin_request<survey_command>("survey"));
    commands.add(plugin_request<recovery_command>("review-recovery"));
    commands.add(plugin_request<move_note_command>("move-note"));
    commands.add(plugin_request<notify_command>("notify"));
    commands.add(plugin_request<sweep_command>("sweep"));
}

}  // namespace hot_backup
