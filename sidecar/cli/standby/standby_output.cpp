#include "sidecar/cli/standby/standby_output.hpp"

#include "sidecar/base/moment.hpp"

namespace hot_backup {
namespace {

OrderedJson optional_time(const std::optional<Timestamp>& time) {
    return time ? OrderedJson(to_text(*time)) : OrderedJson();
}

double seconds_since(Timestamp time) {
    return std::chrono::duration<double>(now() - time).count();
}

OrderedJson standby_summary(const std::string& node, const StandbyState& state) {
    const bool promoted = state.phase == StandbyState::Phase::promoted;
    return {{"node", node},
            {"state", name_of(state.phase)},
            {"reason", state.reason},
            {"source", state.source_name},
            {"identity", state.source},
            {"repository", state.repository},
            {"backup", state.backup.empty() ? OrderedJson() : OrderedJson(state.backup)},
            {"instant", optional_time(state.instant)},
            {"lag_seconds", state.instant && !promoted ? OrderedJson(seconds_since(*state.instant))
                                                       : OrderedJson()},
            {"delay_seconds", state.delay_ms / 1000},
            {"checked", optional_time(state.checked)},
            {"queues", state.queues},
            {"messages", state.messages},
            {"held_back", state.held_back},
            {"problems", state.problems},
            {"omissions", state.omissions},
            {"excluded_queues", state.exclusion.queues},
            {"excluded_vhosts", state.exclusion.vhosts},
            {"vhosts", state.exclusion.only_vhosts},
            {"notices", state.notices},
            {"local_copy", state.local_copy},
            {"deferred_queues", state.deferred.size()},
            {"deferred_messages", state.deferred_messages}};
}

}  // namespace

void RoundPrinter::print(const Round& round, const StandbyState& state) {
    const auto& definitions = round.definitions;
    std::set<std::string> warnings(state.problems.begin(), state.problems.end());
    warnings.insert(definitions.notices.begin(), definitions.notices.end());
    warnings.insert(state.notices.begin(), state.notices.end());
    const auto known = std::exchange(warnings_, warnings);
    const auto changed = definitions.added + definitions.changed + definitions.removed;
    const bool is_new = std::exchange(backup_, round.backup) != round.backup;
    if (!is_new && changed == 0 && round.queues.empty() && !round.compared && known == warnings) {
        return;
    }
    std::uint64_t appended = 0;
    std::uint64_t removed = 0;
    auto rebuilt = OrderedJson::array();
    for (const auto& [name, change] : round.queues) {
        appended += change.appended;
        removed += change.removed;
        if (!change.rebuilt.empty()) {
            rebuilt.push_back(
                {{"vhost", name.vhost}, {"name", name.name}, {"reason", change.rebuilt}});
            output_.line("rebuilt " + printable(describe(name)) + ": " + printable(change.rebuilt));
        }
    }
    output_.line((is_new ? "applied " : "checked ") + round.backup + ": " +
                 plural(appended, "message", "messages") + " appended, " + std::to_string(removed) +
                 " removed, " + plural(changed, "definition", "definitions") + " changed; lag " +
                 span_text(now() - round.instant) +
                 (state.deferred_messages == 0
                      ? ""
                      : "; " + std::to_string(state.deferred_messages) + " of " +
                            plural(state.messages, "message", "messages") + " deferred"));
    for (const auto& warning : warnings) {
        if (!known.contains(warning)) {
            output_.warning(printable(warning));
        }
    }
    output_.message({{"message_type", "round"},
                     {"backup", round.backup},
                     {"instant", to_text(round.instant)},
                     {"lag_seconds", seconds_since(round.instant)},
                     {"appended", appended},
                     {"removed", removed},
                     {"definitions",
                      {{"added", definitions.added},
                       {"changed", definitions.changed},
                       {"removed", definitions.removed}}},
                     {"rebuilt", std::move(rebuilt)},
                     {"compared", round.compared},
                     {"problems", state.problems},
                     {"notices", definitions.notices}});
    output_.finish();
}

void RoundPrinter::print_retry(const Error& error, bool waiting) {
    if (std::exchange(error_, error.what()) != error.what()) {
        output_.warning(printable(error_) + "; trying again");
        output_.message({{"message_type", "retry"},
                         {"message", error_},
                         {"hint", error.hint()},
                         {"waiting", waiting}});
        output_.finish();
    }
}

void RoundPrinter::print_recovery() {
    if (!std::exchange(error_, {}).empty()) {
        output_.line("following again");
        output_.message({{"message_type", "recovered"}});
        output_.finish();
    }
}

OrderedJson print_standby_state(const std::string& node, const StandbyState& state,
                                std::optional<bool> has_follower, Output& output,
                                const std::optional<PromotionForecast>& forecast) {
    const bool promoted = state.phase == StandbyState::Phase::promoted;
    const auto row = [&](std::string_view label, const std::string& text) {
        output.line("  " + pad(label, 15) + printable(text));
    };
    output.line(printable(node) + ": " + std::string(name_of(state.phase)) +
                (state.reason.empty() ? "" : ", because " + printable(state.reason)) +
                (forecast ? "; a promotion now would give" : ""));
    row("source", state.source_name + " in " + state.repository);
    row("backup", state.backup.empty() ? "none yet" : state.backup);
    if (state.instant) {
        row("point in time", moment_text(*state.instant));
    }
    if (state.instant && !promoted) {
        row("lag",
            span_text(now() - *state.instant) +
                (state.delay_ms == 0 ? ""
                                     : ", with a delay of " +
                                           span_text(std::chrono::milliseconds(state.delay_ms))));
    }
    row("contents", plural(state.queues, "queue", "queues") + ", " +
                        plural(state.messages, "message", "messages") + " outside streams");
    if (forecast) {
        row("duration", "about " + span_text(forecast->duration) + ", to deliver " +
                            plural(forecast->to_deliver, "message", "messages"));
    } else if (!state.deferred.empty()) {
        row("deferred", plural(state.deferred.size(), "queue", "queues") + " with " +
                            std::to_string(state.deferred_messages) +
                            " of these, until the promotion");
    }
    if (has_follower && !promoted) {
        row("follower", !*has_follower           ? "not running"
                        : state.applying.empty() ? "running"
                                                 : "applying " + state.applying);
    }
    if (!state.exclusion.empty()) {
        row(state.exclusion.only_vhosts.empty() ? "excluded" : "selection",
            state.exclusion.options());
    }
    for (const auto& problem : state.problems) {
        row("problem", problem);
    }
    for (const auto& omission : state.omissions) {
        output.warning(printable(omission));
    }
    for (const auto& notice : state.notices) {
        row("notice", notice);
    }
    // Otherwise the copy may be the only source of what is missing.
    if (std::error_code ignored; promoted && state.problems.empty() && state.exclusion.empty() &&
                                 std::filesystem::exists(state.local_copy, ignored)) {
        output.note(
            "Once this broker has its own backups, remove hot_backup.standby.* from its "
            "configuration, and delete " +
            printable(state.local_copy) + " and the other nodes' local copies.");
    }
    auto json = standby_summary(node, state);
    if (!state.exclusion.empty() && (promoted || forecast)) {
        const auto warning =
            "the excluded queues and vhosts are missing or out of date; `restore --into` "
            "restores them. The standby follows with " +
            state.exclusion.options();
        output.warning(warning);
        json["notices"].push_back(warning);  // for rabbitmqctl and the management UI
    }
    if (forecast) {
        json["dry_run"] = true;
        json["to_deliver"] = forecast->to_deliver;
        json["expected_seconds"] = forecast->duration.count();
    }
    if (has_follower) {
        json["follower"] = *has_follower;
    }
    return json;
}

}  // namespace hot_backup
