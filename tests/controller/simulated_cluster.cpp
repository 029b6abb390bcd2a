#include "tests/controller/simulated_cluster.hpp"

#include <algorithm>
#include <ranges>

namespace controller_tests {
namespace {

constexpr std::size_t kept_backups = 10;

const StepError network_failure{"failed", "the destination is unreachable"};
const StepError checksum_failure{"damaged", "a checksum differs"};

template <class Value>
Task<> answer_into(Task<Value> request, std::shared_ptr<std::optional<Value>> answer) {
    *answer = co_await request;
}

}  // namespace

SimulatedMember::SimulatedMember(SimulatedCluster& cluster, const std::string& name)
    : ScriptedNode(cluster.loop), cluster_(cluster) {
    configured.node = name;
    configured.destination = "/copies";
}

void SimulatedMember::supervise() {
    if (is_killed_ || faults.is_down) {
        stop_controller();
    }
    if (!controller && !faults.is_down) {
        controller.emplace(parts, std::to_string(life_));
        served_.emplace(loop);
    }
}

void SimulatedMember::stop_controller() {
    served_.reset();
    controller.reset();
    is_killed_ = false;
    ++life_;
}

Task<> SimulatedMember::work(const char* operation) {
    // A rare operation would not be hit by chance.
    const bool is_first = cluster_.kill_chance > 0 && !cluster_.kills.contains(operation);
    if (is_first || cluster_.by_chance(cluster_.kill_chance)) {
        ++cluster_.kills[operation];
        is_killed_ = cluster_.needs_supervision = true;
        co_await loop.until({});
    }
    co_await loop.sleep(Duration(cluster_.below(faults.is_slow ? 20'000 : 100)));
}

template <class Value>
Task<std::optional<Value>> SimulatedMember::ask(SimulatedMember& other, Task<Value> request) {
    const auto answer = std::make_shared<std::optional<Value>>();
    const auto life = other.life_;
    other.served_->spawn(answer_into(std::move(request), answer));
    co_await loop.until([&] { return answer->has_value() || other.life_ != life; });
    co_return *answer;
}

Task<Outcome<NewBackup>> SimulatedMember::back_up(Duration) {
    co_await work("back up");
    const auto backup = cluster_.create_backup(*this, false);
    co_await work("backed up");
    co_return backup;
}

Task<Outcome<bool>> SimulatedMember::verify(std::string backup, Duration, Actor) {
    co_await work("verify");
    const auto part = repository.find(backup);
    if (part == repository.end()) {
        co_return std::unexpected(StepError{"not_found", "it was deleted"});
    }
    part->second.is_verified = true;
    const bool is_corrupt = part->second.is_corrupt;
    co_await work("verified");
    co_return is_corrupt ? std::unexpected(checksum_failure) : Outcome<bool>(true);
}

Task<Outcome<std::string>> SimulatedMember::notify(Notification notification, std::string) {
    co_await work("notify");
    cluster_.last_notified_error = notification.error;
    ++cluster_.events[notification.error.empty() ? "heartbeat" : "alarm"];
    co_return "sent";
}

Task<Outcome<>> SimulatedMember::check_space() {
    const StepError no_space{.message = "the disk is full", .cause = "no_space"};
    co_return faults.is_full ? std::unexpected(no_space) : Outcome<>();
}

Task<Outcome<ListSummary>> SimulatedMember::list() {
    co_await work("list");
    ListSummary summary;
    for (const auto& [id, part] : repository) {
        const auto age = loop.now() - cluster_.backups.at(id).time;
        summary.newest_start = std::chrono::floor<std::chrono::seconds>(clock() - age);
        if (part.is_verified && !part.is_corrupt) {
            summary.last_verified = id;
        }
    }
    co_return summary;
}

Task<std::optional<UnverifiedPart>> SimulatedMember::unverified_part(std::string backup) {
    using Reason = UnverifiedPart::Reason;
    for (const auto& name : cluster_.backups.at(backup).nodes) {
        const auto& other = cluster_.member(name);
        const auto part = other.repository.find(backup);
        if (other.faults.is_down) {
            co_return UnverifiedPart{name, Reason::stopped};
        }
        if (part == other.repository.end() || !part->second.is_verified) {
            co_return UnverifiedPart{name, Reason::later};
        }
        if (part->second.is_corrupt) {
            co_return UnverifiedPart{name, Reason::corrupt};
        }
    }
    co_return std::nullopt;
}

// A backup in a repository is good only with the parts in the other repositories.
bool SimulatedMember::has_good_backup(const SimulatedParts& parts_here) const {
    const auto is_good_everywhere = [&](const std::string& id) {
        return std::ranges::none_of(cluster_.backups.at(id).nodes, [&](const std::string& name) {
            const auto& others = cluster_.member(name).repository;
            return others.contains(id) && others.at(id).is_corrupt;
        });
    };
    return std::ranges::any_of(parts_here, [&](const auto& entry) {
        return !entry.second.is_corrupt &&
               (&parts_here == &copies || is_good_everywhere(entry.first));
    });
}

std::size_t SimulatedMember::delete_oldest(SimulatedParts& parts_here, const char* place) {
    const bool had_good_backup = has_good_backup(parts_here);
    // Like `prune`, it also keeps the newest backup that is known to be intact.
    std::string intact;
    for (const auto& [id, part] : parts_here) {
        intact = part.is_verified && !part.is_corrupt ? id : intact;
    }
    auto old = std::ranges::to<Lines>(parts_here | std::views::keys);
    old.resize(old.size() - std::min(old.size(), kept_backups));
    const auto deleted = std::erase_if(parts_here, [&](const auto& entry) {
        return entry.first != intact && std::ranges::contains(old, entry.first);
    });
    if (had_good_backup && !has_good_backup(parts_here)) {
        cluster_.violations.push_back(configured.node + " deleted its last good " + place);
    }
    cluster_.events[std::string("deleted ") + place] += static_cast<int>(deleted);
    return deleted;
}

Task<Outcome<std::size_t>> SimulatedMember::prune() {
    const auto deleted = delete_oldest(repository, "backup");
    co_await work("prune");
    co_return deleted;
}

Task<bool> SimulatedMember::probe(std::string) {
    co_await work("probe");
    co_await loop.sleep(faults.has_hung_mount ? 10s : 0s);
    co_return !faults.has_hung_mount;
}

Task<CopyReport> SimulatedMember::copy(CopyOrder order) {
    co_await work("copy");
    if (faults.cannot_reach_destination) {
        co_return CopyReport{network_failure};
    }
    CopyReport report;
    for (const auto& [id, part] : repository) {
        const bool is_new = order.scope != CopyOrder::Scope::one && id > last_copied_ &&
                            id < order.backup && !std::ranges::contains(order.unchanged, id);
        const bool is_missing = !copies.contains(id) || copies.at(id).is_corrupt;
        if ((id != order.backup && !is_new) || !is_missing) {
            continue;
        }
        if (part.is_corrupt) {
            report.error = checksum_failure;
        } else {
            copies[id] = {faults.corrupts_copies};
            report.copied.push_back(id);
        }
    }
    if (!copies.contains(order.backup) && !report.error) {
        report.error = {"not_found", "it was deleted"};
    }
    if (order.scope != CopyOrder::Scope::one) {
        last_copied_ = std::max(last_copied_, order.backup);
    }
    co_await work("copied");
    co_return report;
}

Task<Outcome<>> SimulatedMember::verify(std::string, std::string backup) {
    co_await work("verify copy");
    if (faults.cannot_reach_destination || !copies.contains(backup)) {
        co_return std::unexpected(network_failure);
    }
    co_return copies.at(backup).is_corrupt ? std::unexpected(checksum_failure) : Outcome<>();
}

Task<Outcome<std::size_t>> SimulatedMember::prune(std::string) {
    const auto deleted = delete_oldest(copies, "copy");
    co_await work("prune copies");
    co_return deleted;
}

Task<Outcome<Comparison>> SimulatedMember::compare(std::string parent, std::string covered,
                                                   std::string backup) {
    co_await work("compare");
    Comparison comparison;
    for (const auto& id : repository | std::views::keys) {
        if (id > covered && id <= backup) {
            comparison.pending.push_back(id);
        }
    }
    const auto& newest = cluster_.backups.at(backup);
    comparison.is_unchanged = comparison.pending == Lines{backup} && !newest.is_manual &&
                              newest.content == cluster_.backups.at(parent).content;
    comparison.other_members = newest.nodes;
    std::erase(comparison.other_members, configured.node);
    co_return comparison;
}

Task<bool> SimulatedMember::append(std::string, std::string parent, Lines backups, std::string) {
    co_await work("append");
    if (faults.cannot_reach_destination || faults.has_hung_mount || !copies.contains(parent)) {
        co_return false;
    }
    for (const auto& id : backups) {
        if (!repository.contains(id) || repository.at(id).is_corrupt) {
            co_return false;
        }
        copies[id] = {faults.corrupts_copies};
    }
    ++cluster_.events["append"];
    co_await work("appended");
    co_return true;
}

// The record claims that the destination has what this backup has.
Task<> SimulatedMember::record(std::string backup) {
    const auto& claimed = cluster_.backups.at(backup);
    const bool is_there = std::ranges::any_of(copies | std::views::keys, [&](const auto& id) {
        return cluster_.backups.at(id).content >= claimed.content;
    });
    if (!is_there) {
        cluster_.violations.push_back(configured.node + " recorded " + backup + " without a copy");
    }
    if (!copies.contains(backup)) {
        ++cluster_.events["skip"];
    }
    stated_point = claimed.time;
    co_await work("record");
}

Task<> SimulatedMember::record_copy(std::string, std::string backup) {
    return record(std::move(backup));
}

Task<> SimulatedMember::record_appends(CopyChain chain) {
    return record(chain.covered);
}

Task<std::string> SimulatedMember::elect(Activity) {
    const auto others = co_await running();
    co_return others.empty() ? configured.node : std::min(others.front(), configured.node);
}

Task<bool> SimulatedMember::are_all_running() {
    co_return (co_await running()).size() + 1 == cluster_.members.size();
}

Task<Lines> SimulatedMember::running() {
    Lines names;
    for (const auto& other : cluster_.members) {
        if (other.get() != this && !other->faults.is_down) {
            names.push_back(other->configured.node);
        }
    }
    co_return names;
}

Task<Failures> SimulatedMember::await_part(std::string node, std::string backup) {
    auto& other = cluster_.member(node);
    std::optional<Failures> answer;
    if (other.controller) {
        answer = co_await ask(other, other.controller->await_part(backup));
    }
    co_return answer.value_or(Failures{missing_result(node)});
}

Task<Failures> SimulatedMember::copy_again(std::string node, std::string backup) {
    ++cluster_.events["retry"];
    auto& other = cluster_.member(node);
    std::optional<Failures> answer;
    if (other.controller) {
        answer = co_await ask(other, other.controller->copy_again(backup));
    }
    co_return answer.value_or(Failures{missing_result(node)});
}

Task<bool> SimulatedMember::make_room(std::string node) {
    auto& other = cluster_.member(node);
    if (!other.controller) {
        co_return false;
    }
    co_return (co_await ask(other, other.controller->make_room())).value_or(false);
}

Task<std::string> SimulatedMember::unchanged_since(std::string node, std::string backup) {
    auto& other = cluster_.member(node);
    if (!other.controller) {
        co_return "";
    }
    co_return (co_await ask(other, other.controller->unchanged_since(backup))).value_or("");
}

void SimulatedMember::demand_upkeep() {
    for (const auto& other : cluster_.members) {
        if (other->controller) {
            other->controller->demand_upkeep();
        }
    }
}

SimulatedCluster::SimulatedCluster(std::size_t size, std::uint64_t seed) : dice(seed) {
    for (std::size_t number = 0; number < size; ++number) {
        const std::string name(1, static_cast<char>('a' + number));
        members.push_back(std::make_unique<SimulatedMember>(*this, name));
    }
}

void SimulatedCluster::pass(Duration time) {
    const auto end = loop.now() + time;
    needs_supervision = true;
    for (auto next = loop.now(); loop.now() < end;) {
        next = loop.run(std::min(next, end));
        if (std::exchange(needs_supervision, false)) {
            std::ranges::for_each(members, &SimulatedMember::supervise);
            next = loop.now();
        }
    }
}

Outcome<NewBackup> SimulatedCluster::create_backup(SimulatedMember& coordinator, bool is_manual) {
    content_ += has_traffic ? 1 : 0;
    // IDs increase, whatever the members' clocks do.
    const auto id = id_at(WallTime(loop.now().time_since_epoch() + std::chrono::days(20'000)));
    if (backups.contains(id)) {
        return std::unexpected(StepError{"busy", "another backup has just begun"});
    }
    auto& backup = backups[id] = {content_, loop.now(), {}, is_manual};
    NewBackup created{id, members.size() > 1};
    for (const auto& one : members) {
        if (!one->faults.is_down) {
            one->repository[id] = {one->faults.corrupts_backups};
            backup.nodes.push_back(one->configured.node);
        }
    }
    for (const auto& name : backup.nodes) {
        const bool is_coordinator = name == coordinator.configured.node;
        if (!is_coordinator) {
            created.other_members.push_back(name);
        }
        if (auto& controller = member(name).controller) {
            controller->backup_finished(
                {.id = id,
                 .coordinator = is_coordinator ? "" : coordinator.configured.node,
                 .is_scheduled = !is_manual,
                 .actor = {is_manual ? "admin" : ""}});
        }
    }
    ++events["backup"];
    return created;
}

}  // namespace controller_tests
