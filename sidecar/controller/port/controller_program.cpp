#include "sidecar/controller/port/controller_program.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/random_uuid.hpp"
#include "sidecar/base/version.hpp"
#include "sidecar/controller/controller.hpp"
#include "sidecar/controller/port/linked_plugin.hpp"
#include "sidecar/controller/port/linked_storage.hpp"

namespace hot_backup::controller {
namespace {

Instant monotonic_now() {
    return std::chrono::floor<Duration>(std::chrono::steady_clock::now());
}

Json fields_of_status(const ActivityStatus& status) {
    Json fields{{"schedule", status.schedule.empty() ? Json() : Json(status.schedule)},
                {"next", status.next ? Json(status.next->time_since_epoch().count()) : Json()},
                {"running", status.is_running},
                {"last", nullptr}};
    if (status.last) {
        const auto finished = std::chrono::floor<std::chrono::seconds>(status.last->finished);
        fields["last"] = {{"finished", finished.time_since_epoch().count()},
                          {"outcome", status.last->has_failed ? "failed" : "done"}};
    }
    return fields;
}

Json fields_of_result(const RoundResult& result) {
    return {{"backup", result.backup}, {"failures", fields_of(result.failures)}};
}

// Empty if the round is unknown.
Json fields_of_round(RoundLog& rounds, const std::string& id) {
    if (const auto result = rounds.result(id)) {
        return fields_of_result(*result);
    }
    return rounds.is_open(id) ? Json{{"running", true}} : Json::object();
}

// Empty if there is none.
Json fields_of_failure(const std::optional<NotificationFailure>& failure) {
    if (!failure) {
        return Json::object();
    }
    return {{"time", failure->time.time_since_epoch().count()},
            {"error", fields_of(failure->error)}};
}

FinishedBackup finished_backup_in(const Json& fields) {
    const auto& actor = fields.at("actor");
    return {.id = fields.at("backup"),
            .coordinator = fields.at("coordinator"),
            .is_scheduled = fields.at("is_scheduled"),
            .has_scheduled_scope = fields.at("has_scheduled_scope"),
            .actor = {actor.value("user", ""), actor.value("address", "")},
            .duration = Duration(fields.at("duration").get<std::int64_t>())};
}

LastBackup last_backup_in(const Json& fields) {
    const auto& wanted = fields.at("last_backup");
    if (wanted == "never") {
        return LastBackup::never;
    }
    return wanted == "always" ? LastBackup::always : LastBackup::unless_first;
}

// The requests of rabbit_hot_backup_schedule, on this node or on another member.
Task<Outcome<Json>> answer_request(Controller& controller, const std::string& name,
                                   const Json& fields) {
    auto answer = Json::object();
    const auto backup = fields.value("backup", "");
    if (name == "status") {
        co_await controller.look();
        answer["backup"] = fields_of_status(controller.status(Activity::backup));
        answer["drill"] = fields_of_status(controller.status(Activity::drill));
    } else if (name == "is_busy") {
        answer["is_busy"] = controller.is_busy();
    } else if (name == "notification_failure") {
        answer = fields_of_failure(controller.notification_failure());
    } else if (name == "start_round") {
        const auto id = controller.start_round();
        if (!id) {
            co_return std::unexpected(id.error());
        }
        answer["id"] = *id;
    } else if (name == "round_result") {
        answer = fields_of_round(controller.rounds(), fields.at("id"));
    } else if (name == "finish") {
        answer = fields_of_result(co_await controller.finish(last_backup_in(fields)));
    } else if (name == "review_copies") {
        controller.review_copies();
    } else if (name == "await_part") {
        const auto failures = co_await controller.await_part(backup);
        answer["failures"] = fields_of(failures);
    } else if (name == "copy_again") {
        const auto failures = co_await controller.copy_again(backup);
        answer["failures"] = fields_of(failures);
    } else if (name == "make_room") {
        const bool has_deleted = co_await controller.make_room();
        answer["has_deleted"] = has_deleted;
    } else if (name == "unchanged_since") {
        const auto copied = co_await controller.unchanged_since(backup);
        answer["backup"] = copied;
    } else if (name == "instance") {
        answer["instance"] = controller.instance();
    } else if (name == "demand_upkeep") {
        controller.demand_upkeep();
    } else if (name == "expect_stop") {
        controller.expect_stop_of_member();
    } else {
        co_return std::unexpected(StepError{"unsupported", "unknown request " + name, bug_hint});
    }
    co_return answer;
}

class ControllerProgram {
public:
    explicit ControllerProgram(erlang::Channel& channel) : channel_(channel) {}

    void run() {
        while (!was_signalled()) {
            const auto now = monotonic_now();
            const auto deadline = std::min(loop_.run(now), now + std::chrono::hours(1));
            const auto received = channel_.receive(deadline);
            if (received.what == erlang::Channel::Received::What::closed) {
                return;
            }
            if (received.what == erlang::Channel::Received::What::message) {
                loop_.run(monotonic_now());
                accept(received.message);
            }
        }
    }

private:
    void accept(const erlang::Term& message) {
        const auto* tuple = message.as<erlang::Tuple>();
        if (tuple == nullptr) {
            throw Error(ErrorCode::failed, "the plugin sent an invalid message", bug_hint);
        }
        const auto parts = json_of_term(erlang::list(tuple->elements));
        if (parts.at(0) == "request") {
            tasks_.spawn(serve(parts.at(1), parts.at(3), parts.at(4)));
        } else if (parts.at(0) == "notice") {
            controller_.backup_finished(finished_backup_in(parts.at(2)));
        } else if (parts.at(2) == "ok") {
            link_.accept_reply(parts.at(1), parts.at(3));
        } else {
            link_.accept_reply(parts.at(1), std::unexpected(error_in(parts.at(3))));
        }
    }

    Task<> serve(std::uint64_t id, std::string name, Json fields) {
        const auto answer = co_await answer_request(controller_, name, fields);
        link_.send({erlang::atom("reply"), erlang::integer(id),
                    erlang::atom(answer ? "ok" : "error"),
                    term_of_json(answer ? *answer : fields_of(answer.error()))});
    }

    erlang::Channel& channel_;
    EventLoop loop_{monotonic_now()};
    PluginLink link_{loop_, channel_};
    LinkedPlugin plugin_{link_};
    LinkedBackups backups_{link_};
    LinkedCopies copies_{link_};
    LinkedMembers members_{link_};
    Controller controller_{{loop_, plugin_, backups_, copies_, members_}, random_uuid()};
    TaskGroup tasks_{loop_};
};

}  // namespace

void run_controller(erlang::Channel& channel) {
    erlang::List version;
    for (const auto number : program_version_numbers) {
        version.elements.push_back(erlang::integer(number));
    }
    const auto details = erlang::map({{"version", erlang::binary(program_version)}});
    channel.send(erlang::tuple({erlang::atom("hello"), version, details}),
                 erlang::Clock::now() + std::chrono::minutes(1));
    ControllerProgram(channel).run();
}

}  // namespace hot_backup::controller
