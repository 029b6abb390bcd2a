#include "sidecar/recover/signs_of_life.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/json_fields.hpp"
#include "sidecar/base/moment.hpp"
#include "sidecar/base/process_identity.hpp"
#include "sidecar/base/quantity.hpp"
#include "sidecar/base/sleep.hpp"
#include "sidecar/repository/lineage/lineage.hpp"
#include "sidecar/repository/lock.hpp"
#include "sidecar/restore/neighbours.hpp"
#include "sidecar/storage/lease.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

constexpr std::chrono::seconds life_poll_interval{1};
// For the copy itself, after its backup was due.
constexpr std::chrono::seconds copy_allowance{5};
constexpr auto lock_silence = 2 * lease_renewal_interval;

// Zero for a schedule that is too slow to wait for.
std::chrono::milliseconds quiet_period_of(std::string_view schedule) {
    constexpr std::string_view every = "@every ";
    const auto interval =
        schedule.starts_with(every)
            ? parse_duration(schedule.substr(every.size()), std::chrono::seconds(1))
            : std::nullopt;
    const bool is_frequent = interval && *interval < std::chrono::minutes(1);
    return is_frequent ? 2 * *interval + copy_allowance : std::chrono::milliseconds(0);
}

std::optional<BackupOrigin> find_later_backup(const LifeQuestion& question) {
    const auto& repository = question.repository;
    const auto& known = question.newest;
    auto ids = known.of_cluster ? repository.clusters() : repository.list_manifests();
    std::erase_if(ids, [&](const std::string& id) { return id <= known.id; });
    for (const auto& origin : read_origins_of(repository, ids, few_samples).readable) {
        const bool is_its_own =
            origin.identity == known.identity && origin.timeline == known.timeline;
        if (is_its_own && origin.instant > known.instant) {
            return origin;
        }
    }
    return std::nullopt;
}

std::string short_host_name(std::string_view name) {
    name.remove_prefix(name.find('@') + 1);
    return std::string(name.substr(0, name.find('.')));
}

std::set<std::string> hosts_of_backup(const Repository& repository, const BackupOrigin& backup) {
    std::set<std::string> hosts;
    for (const auto& node : backup.nodes | std::views::keys) {
        hosts.insert(short_host_name(node));
    }
    if (backup.of_cluster) {
        for (const auto& part : repository.read_cluster(backup.id).parts) {
            hosts.insert(short_host_name(part.host));
        }
    }
    return hosts;
}

// This machine may have the name of a lost one. Every writer recognizes its own stale locks.
bool is_lock_of(const std::set<std::string>& hosts, FileSystem& file_system, const Path& lock) try {
    const auto content = read_whole(file_system, lock);
    const auto boot_id = this_process().boot_id;
    return !boot_id.empty() && !content.contains(boot_id) &&
           hosts.contains(short_host_name(parse_object(content).text("host")));
} catch (const std::runtime_error&) {
    throw_if_interrupted();
    return false;  // it is gone, or names nobody
}

}  // namespace

std::string find_running_node(const LifeQuestion& question) {
    const auto is_own = [&](const std::string& node) {
        return std::ranges::contains(question.own_members, node);
    };
    const auto& backup = question.newest;
    auto nodes = backup.of_cluster ? backup.members : std::vector{backup.name};
    std::erase_if(nodes, is_own);
    NeighbourQuestion asked;
    asked.cookie = question.access.cookie;
    asked.tls = question.access.tls;
    asked.lookup = question.access.lookup;
    asked.interrupt = throw_if_interrupted;
    for (const auto& node : ask_neighbours(nodes, asked)) {
        // The old host's name may lead to the new machine by now.
        const bool is_another_broker = std::ranges::none_of(node.members, is_own);
        if (!backup.identity.empty() && node.served_identity == backup.identity &&
            is_another_broker) {
            return node.node + " is running with its data";
        }
    }
    return {};
}

std::string find_arriving_copy(const LifeQuestion& question, const std::string& schedule) {
    const auto quiet_period = quiet_period_of(schedule);
    const auto deadline = std::min(question.newest.instant, now()) + quiet_period;
    if (const auto wait = deadline - now(); wait > life_poll_interval) {
        question.note("its last backup is recent: waiting " + span_text(wait) + " for another");
    }
    for (;; sleep_interruptibly(life_poll_interval)) {
        const bool is_last_look = now() >= deadline;
        if (const auto later = find_later_backup(question)) {
            return "its backup " + later->id + " has just arrived";
        }
        if (is_last_look) {
            return {};
        }
    }
}

void release_lost_locks(const LifeQuestion& question) {
    auto& file_system = question.repository.file_system().back_end();
    const auto hosts = hosts_of_backup(question.repository, question.newest);
    for (const auto& lock : list_locks(file_system, question.repository.directory())) {
        const auto before = file_system.status(lock);
        if (!before || !is_lock_of(hosts, file_system, lock)) {
            continue;
        }
        const auto age =
            std::max<std::chrono::nanoseconds>(now().time_since_epoch() - before->changed, {});
        if (age < lock_silence) {
            const auto wait = std::chrono::ceil<std::chrono::seconds>(lock_silence - age);
            question.note("the old broker has left a lock: waiting " + span_text(wait) +
                          " for its renewal");
            sleep_interruptibly(wait);
        }
        const auto after = file_system.status(lock);
        if (after && after->changed == before->changed) {
            file_system.remove(lock);
        }
    }
}

}  // namespace hot_backup
