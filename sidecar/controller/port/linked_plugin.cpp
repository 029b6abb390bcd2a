#include "sidecar/controller/port/linked_plugin.hpp"

#include "sidecar/base/timestamp.hpp"
#include "sidecar/controller/port/hook.hpp"

#include <array>

namespace hot_backup::controller {
namespace {

constexpr std::chrono::minutes make_room_timeout{10};
// Twice the time for which the member itself waits.
constexpr std::chrono::seconds member_vote_timeout{6};

const char* activity_name(Activity activity) {
    return activity == Activity::backup ? "backup" : "drill";
}

Duration duration_in(const Json& milliseconds) {
    return Duration(milliseconds.get<std::int64_t>());
}

Schedule schedule_in(const Json& fields, const char* key) {
    const auto& schedule = fields.at(key);
    if (schedule.is_null()) {
        return {};
    }
    return {schedule.at("text"), fields.at("time_zone"), schedule.at("is_interval")};
}

}  // namespace

Task<Settings> LinkedPlugin::settings() {
    const auto fields = co_await link_.require("settings");
    co_return Settings{.node = fields.at("node"),
                       .read_at = link_.loop().now(),
                       .time = WallTime(duration_in(fields.at("time"))),
                       .clock_offset = duration_in(fields.at("clock_offset")),
                       .is_booted = fields.at("is_booted"),
                       .backups = schedule_in(fields, "backup"),
                       .drills = schedule_in(fields, "drill"),
                       .is_frequent = fields.at("is_frequent"),
                       .is_paused = fields.at("is_paused"),
                       .verifies = fields.at("verifies"),
                       .is_drilling = fields.at("is_drilling"),
                       .has_retention = fields.at("has_retention"),
                       .repository = fields.at("repository"),
                       .destination = fields.at("destination"),
                       .copy_upkeep_interval = duration_in(fields.at("copy_upkeep_interval")),
                       .before_hook = fields.at("before_hook"),
                       .after_hook = fields.at("after_hook"),
                       .hook_timeout = duration_in(fields.at("hook_timeout")),
                       .notifies = fields.at("notifies")};
}

Task<SpoolState> LinkedPlugin::spools() {
    const auto fields = co_await link_.require("spools");
    co_return SpoolState{fields.at("is_half_full"), fields.at("has_gap"),
                         fields.at("is_backing_up"), fields.at("earlier_nodes")};
}

Task<sys_seconds> LinkedPlugin::next_due(Activity activity, sys_seconds after) {
    const Json request{{"activity", activity_name(activity)},
                       {"since", after.time_since_epoch().count()}};
    const auto fields = co_await link_.require("next_due", request);
    co_return sys_seconds(std::chrono::seconds(fields.at("time").get<std::int64_t>()));
}

Task<Outcome<NewBackup>> LinkedPlugin::back_up(Duration retry) {
    const Json request{{"retry", retry.count()}};
    const auto reply = co_await link_.ask("back_up", request);
    co_return reply.transform([](const Json& fields) {
        return NewBackup{fields.at("backup"), fields.at("is_of_cluster"), fields.at("members")};
    });
}

Task<Outcome<bool>> LinkedPlugin::verify(std::string backup, Duration patience, Actor actor) {
    Json request{{"backup", backup}, {"patience", patience.count()}};
    if (!actor.user.empty()) {
        request["actor"]["user"] = actor.user;
    }
    if (!actor.address.empty()) {
        request["actor"]["address"] = actor.address;
    }
    const auto reply = co_await link_.ask("verify", request);
    co_return reply.transform([](const Json& fields) { return fields.at("has_begun") == true; });
}

Task<Outcome<>> LinkedPlugin::drill(std::string backup) {
    const Json request{{"backup", backup}};
    co_return without_fields(co_await link_.ask("drill", request));
}

Task<Outcome<>> LinkedPlugin::run_hook(std::string path, std::vector<std::string> variables,
                                       Duration timeout) {
    const auto result = co_await execute_hook(link_.loop(), path, variables, timeout);
    if (!result.report.empty()) {
        log(result.level, result.report);
    }
    co_return result.outcome;
}

Task<Outcome<std::string>> LinkedPlugin::notify(Notification notification, std::string previous) {
    const bool has_failed = !notification.error.empty();
    const Json event{
        {"kind", name_of(notification.kind)},
        {"outcome", has_failed ? "failed" : "done"},
        {"error", has_failed ? Json(notification.error) : Json()},
        {"backup", notification.backup.empty() ? Json() : Json(notification.backup)},
        {"time", iso_time(std::chrono::floor<std::chrono::seconds>(notification.time))}};
    const Json request{{"event", event}, {"previous", previous}};
    const auto reply = co_await link_.ask("notify", request);
    if (!reply) {
        link_.tell("warn_hourly", {{"topic", reply.error().message},
                                   {"text", "a notification failed (logged once an hour): " +
                                                reply.error().text()}});
    }
    co_return reply.transform(
        [](const Json& fields) { return fields.at("sent").get<std::string>(); });
}

void LinkedPlugin::log(LogLevel level, const std::string& text) {
    constexpr std::array names{"debug", "info", "warning"};
    link_.tell("log", {{"level", names.at(static_cast<std::size_t>(level))}, {"text", text}});
}

void LinkedPlugin::log_repeated(const std::string& topic, const std::string& text) {
    link_.tell("log_repeated", {{"topic", topic}, {"text", text}});
}

void LinkedPlugin::report_failure(Step step, const StepError& error) {
    link_.tell("failed",
               {{"step", name_of(step)}, {"error", fields_of(error)}, {"job", error.job}});
}

void LinkedPlugin::report_skipped(Activity activity, const StepError& error) {
    link_.tell("skipped", {{"activity", activity_name(activity)}, {"error", fields_of(error)}});
}

void LinkedPlugin::report_success(Step step) {
    link_.tell("done", {{"step", name_of(step)}});
}

void LinkedPlugin::report_plan(std::optional<sys_seconds> backup,
                               std::optional<sys_seconds> drill) {
    auto times = Json::object();
    if (backup) {
        times["backup"] = backup->time_since_epoch().count();
    }
    if (drill) {
        times["drill"] = drill->time_since_epoch().count();
    }
    link_.tell("planned", times);
}

Task<> LinkedPlugin::conclude_round(bool steps_have_passed) {
    const Json request{{"steps_have_passed", steps_have_passed}};
    (void)co_await link_.ask("conclude_round", request);
}

Task<std::string> LinkedMembers::elect(Activity activity) {
    const Json request{{"activity", activity_name(activity)}};
    co_return (co_await link_.require("elect", request)).at("node").get<std::string>();
}

Task<bool> LinkedMembers::are_all_running() {
    co_return (co_await link_.require("members")).at("are_all_running") == true;
}

Task<std::vector<std::string>> LinkedMembers::running() {
    co_return (co_await link_.require("members")).at("running").get<std::vector<std::string>>();
}

Task<bool> LinkedMembers::makes_copies(std::string node) {
    const Json request{{"node", node}};
    co_return (co_await link_.require("member", request)).at("makes_copies") == true;
}

Task<Failures> LinkedMembers::await_part(std::string node, std::string backup) {
    return ask_for_failures(std::move(node), "await_part", std::move(backup));
}

Task<Failures> LinkedMembers::copy_again(std::string node, std::string backup) {
    return ask_for_failures(std::move(node), "copy_again", std::move(backup));
}

Task<bool> LinkedMembers::make_room(std::string node) {
    const auto reply = co_await ask(node, "make_room", {}, make_room_timeout);
    co_return reply.has_value() && reply->at("has_deleted") == true;
}

Task<std::string> LinkedMembers::unchanged_since(std::string node, std::string backup) {
    const auto reply = co_await ask(node, "unchanged_since", backup, member_vote_timeout);
    co_return reply ? reply->at("backup").get<std::string>() : std::string();
}

Task<std::string> LinkedMembers::instance(std::string node) {
    const auto reply = co_await ask(node, "instance", {}, member_vote_timeout);
    co_return reply ? reply->at("instance").get<std::string>() : std::string();
}

void LinkedMembers::demand_upkeep() {
    link_.tell("tell_members", {{"request", "demand_upkeep"}});
}

void LinkedMembers::announce_stop() {
    link_.tell("tell_members", {{"request", "expect_stop"}});
}

Task<Outcome<Json>> LinkedMembers::ask(const std::string& node, const char* request,
                                       const std::string& backup, std::optional<Duration> timeout) {
    Json fields{{"node", node}, {"request", request}, {"backup", backup}};
    if (timeout) {
        fields["timeout"] = timeout->count();
    }
    return link_.ask("ask_member", std::move(fields));
}

Task<Failures> LinkedMembers::ask_for_failures(std::string node, const char* request,
                                               std::string backup) {
    const auto reply = co_await ask(node, request, backup, std::nullopt);
    if (!reply) {
        co_return Failures{missing_result(node)};
    }
    co_return failures_in(reply->at("failures"));
}

}  // namespace hot_backup::controller
