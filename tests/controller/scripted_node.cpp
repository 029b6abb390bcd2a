#include "tests/controller/scripted_node.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/repository/format/identifier.hpp"

#include <format>

namespace controller_tests {

std::string id_at(WallTime time) {
    return hot_backup::next_backup_id(time, "");
}

void pass_time(EventLoop& loop, Duration time) {
    const auto end = loop.now() + time;
    for (auto next = loop.run(loop.now()); next <= end;) {
        next = loop.run(next);
    }
    loop.run(end);
}

ScriptedNode::ScriptedNode(EventLoop& given_loop)
    : loop(given_loop), parts{loop, *this, *this, *this, *this} {
    configured.node = "a";
    configured.is_booted = true;
    configured.has_retention = true;
    configured.repository = "/backups";
    configured.copy_upkeep_interval = 5min;
    configured.notifies = true;
}

void ScriptedNode::schedule(std::chrono::seconds interval) {
    interval_ = interval;
    configured.backups = {std::format("@every {}s", interval.count()), "utc", true};
    configured.is_frequent = interval < 1min;
}

Lines ScriptedNode::lines_of(const std::string& start) const {
    auto lines = steps;
    std::erase_if(lines, [&](const std::string& line) { return !line.starts_with(start); });
    return lines;
}

Task<Outcome<>> ScriptedNode::perform(std::string line) {
    steps.push_back(line);
    for (const auto& [start, delay] : std::map(delays)) {
        if (line.starts_with(start)) {
            co_await loop.sleep(delay);
        }
    }
    for (auto& [start, waiting] : errors) {
        if (line.starts_with(start) && !waiting.empty()) {
            const auto error = waiting.front();
            waiting.pop_front();
            co_return std::unexpected(error);
        }
    }
    co_return Outcome<>();
}

Task<Settings> ScriptedNode::settings() {
    auto current = configured;
    current.read_at = loop.now();
    current.time = clock();
    current.clock_offset = clock_offset;
    co_return current;
}

Task<sys_seconds> ScriptedNode::next_due(Activity activity, sys_seconds after) {
    const auto& schedule = activity == Activity::backup ? configured.backups : configured.drills;
    const std::chrono::seconds period = schedule.is_interval ? interval_ : 24h;
    const std::chrono::seconds phase = schedule.is_interval ? 0min : 150min;
    co_return after - (after.time_since_epoch() - phase + period) % period + period;
}

Task<Outcome<NewBackup>> ScriptedNode::back_up(Duration) {
    NewBackup backup{fixed_id.empty() ? id_at(clock()) : fixed_id, !members.empty(), members};
    co_return (co_await perform("back up")).transform([&] { return backup; });
}

Task<Outcome<bool>> ScriptedNode::verify(std::string backup, Duration patience, Actor actor) {
    const auto verified = co_await perform("verify " + backup + (patience == 0s ? " now" : "") +
                                           (actor.user.empty() ? "" : " for " + actor.user));
    if (!verified && verified.error().code == "later") {
        co_return false;
    }
    co_return verified.transform([] { return true; });
}

Task<Outcome<>> ScriptedNode::run_hook(std::string path, Lines variables, Duration) {
    hook_variables = std::move(variables);
    return perform(std::move(path));
}

Task<Outcome<std::string>> ScriptedNode::notify(Notification notification, std::string) {
    notifications.push_back(notification);
    const auto sent = co_await perform("notify");
    std::erase(steps, "notify");
    co_return sent.transform([] { return std::string("sent"); });
}

Task<Outcome<>> ScriptedNode::check_space() {
    return perform("check space");
}

Task<Outcome<ListSummary>> ScriptedNode::list() {
    co_return (co_await perform("list")).transform([&] { return listed; });
}

Task<bool> ScriptedNode::has_part(std::string, std::string node) {
    (void)co_await perform("find part of " + node);
    co_return shares_repository;
}

Task<std::optional<UnverifiedPart>> ScriptedNode::unverified_part(std::string backup) {
    // It is asked once a second, and recorded once.
    if (lines_of("await parts of " + backup).empty()) {
        steps.push_back("await parts of " + backup);
    }
    co_return unverified;
}

Task<> ScriptedNode::note(std::string backup, std::string text, WallTime) {
    logged.push_back(backup + ": " + text);
    co_return;
}

Task<Outcome<std::size_t>> ScriptedNode::prune() {
    co_return (co_await perform("prune")).transform([&] { return prunable; });
}

Task<> ScriptedNode::review_list() {
    (void)co_await perform("review list");
}

Task<bool> ScriptedNode::probe(std::string) {
    co_return (co_await perform("probe")).has_value();
}

Task<CopyReport> ScriptedNode::copy(CopyOrder order) {
    constexpr std::array scopes{"all", "one", "upkeep"};
    const auto copied = co_await perform(
        std::format("copy {} {}", scopes.at(static_cast<std::size_t>(order.scope)), order.backup));
    if (copied) {
        co_return CopyReport{std::nullopt, {order.backup}};
    }
    if (copied.error().cause == "id_taken") {
        co_return CopyReport{std::nullopt, {}, {order.backup}};
    }
    co_return CopyReport{copied.error()};
}

Task<Outcome<>> ScriptedNode::verify(std::string, std::string backup) {
    return perform("check copy " + backup);
}

Task<Outcome<std::size_t>> ScriptedNode::prune(std::string) {
    co_return (co_await perform("delete copies")).transform([&] { return prunable; });
}

Task<Outcome<Comparison>> ScriptedNode::compare(std::string, std::string, std::string backup) {
    co_return Comparison{{backup}, is_unchanged, members};
}

Task<bool> ScriptedNode::append(std::string, std::string, Lines backups, std::string group) {
    lease_group = std::move(group);
    co_return (co_await perform("append " + hot_backup::joined(backups, " "))).has_value();
}

Task<> ScriptedNode::release_lease() {
    lease_group.clear();
    co_return;
}

Task<> ScriptedNode::record_copy(std::string, std::string backup) {
    (void)co_await perform("record " + backup);
}

Task<> ScriptedNode::record_appends(CopyChain chain) {
    (void)co_await perform("record " + chain.covered);
}

Task<> ScriptedNode::record_copier(std::string, std::string node) {
    if (node != configured.node) {
        (void)co_await perform("leave copies to " + node);
    }
}

Task<Failures> ScriptedNode::ask_member(std::string line, std::string node) {
    const auto answer = co_await perform(std::move(line));
    Failures failures;
    if (!answer) {
        failures.push_back({node, Step::copy, answer.error()});
    }
    co_return failures;
}

Task<Failures> ScriptedNode::await_part(std::string node, std::string) {
    return ask_member("await member " + node, node);
}

Task<Failures> ScriptedNode::copy_again(std::string node, std::string) {
    return ask_member("repeat copy on " + node, node);
}

Task<bool> ScriptedNode::make_room(std::string node) {
    (void)co_await perform("make room on " + node);
    co_return false;
}

Task<std::string> ScriptedNode::unchanged_since(std::string, std::string) {
    co_return vote_of_members;
}

}  // namespace controller_tests
