#include "sidecar/repository/lineage/successors.hpp"

#include "sidecar/base/checksum.hpp"
#include "sidecar/base/json_fields.hpp"
#include "sidecar/repository/annotation_file.hpp"
#include "sidecar/repository/format/checksummed_text.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

constexpr std::string_view succession_format = "rabbitmq-hot-backup succession";
constexpr std::string_view succession_prefix = "successor_";

BrokerSuccession read_succession_file(const Repository& repository, const std::string& name) {
    ChecksummedTextReader text(repository.file_system(), repository.annotations() / name);
    try {
        return parse_succession(read_format_line(text, succession_format, 1));
    } catch (const BadField& bad) {
        throw text.damaged(bad.what());
    }
}

using IdentityLinks = std::set<std::pair<std::string, std::string>>;

std::set<std::string> reachable_identities(const IdentityLinks& links, const std::string& start) {
    std::set<std::string> reached{start};
    std::vector<std::string> pending{start};
    while (!pending.empty()) {
        const auto from = std::move(pending.back());
        pending.pop_back();
        for (const auto& [earlier, later] : links) {
            if (earlier == from && reached.insert(later).second) {
                pending.push_back(later);
            }
        }
    }
    reached.erase(start);
    return reached;
}

}  // namespace

std::vector<BrokerSuccession> read_successions(const Repository& repository) {
    std::vector<BrokerSuccession> successions;
    if (!repository.file_system().status(repository.annotations())) {
        return successions;
    }
    for (const auto& name : repository.file_system().list(repository.annotations())) {
        if (!name.starts_with(succession_prefix) || name.ends_with(temporary_suffix)) {
            continue;
        }
        try {
            successions.push_back(read_succession_file(repository, name));
        } catch (const Error& error) {
            if (error.code() != ErrorCode::damaged) {
                throw;
            }
            throw Error(error, error.what(),
                        "It says which broker has replaced which. Choose a backup from "
                        "`rabbitmq-hot-backup list`, and give its ID.");
        }
    }
    std::ranges::sort(successions, {}, &BrokerSuccession::time);
    return successions;
}

BrokerSuccession parse_succession(std::string_view line) {
    const auto fields = parse_object(line);
    return {.predecessor = fields.text("predecessor"),
            .predecessor_timeline = fields.text("predecessor_timeline"),
            .predecessor_node = fields.text("predecessor_node"),
            .backup = fields.text("backup"),
            .instant = fields.time("instant"),
            .through = fields.number("through"),
            .successor = fields.text("successor"),
            .successor_timeline = fields.text("successor_timeline"),
            .time = fields.time("time"),
            .is_complete = fields.boolean("complete"),
            .keeps_retention = fields.boolean("keeps_retention"),
            .destination = fields.text("destination")};
}

std::string to_text(const BrokerSuccession& succession) {
    const OrderedJson line{{"format", succession_format},
                           {"version", 1},
                           {"predecessor", succession.predecessor},
                           {"predecessor_timeline", succession.predecessor_timeline},
                           {"predecessor_node", succession.predecessor_node},
                           {"backup", succession.backup},
                           {"instant", to_text(succession.instant)},
                           {"through", succession.through},
                           {"successor", succession.successor},
                           {"successor_timeline", succession.successor_timeline},
                           {"time", to_text(succession.time)},
                           {"complete", succession.is_complete},
                           {"keeps_retention", succession.keeps_retention},
                           {"destination", succession.destination}};
    return to_line(line);
}

void record_succession(const Repository& repository, const BrokerSuccession& succession) {
    const auto digest = checksum(succession.predecessor + ' ' + succession.successor).hex();
    write_mark_file(repository, std::string(succession_prefix) + digest,
                    seal(to_text(succession) + '\n'));
}

BrokerHistory::BrokerHistory(const std::vector<BackupOrigin>& origins,
                             const std::vector<BrokerSuccession>& successions)
    : origins_(origins), successions_(successions) {
    for (const auto& succession : successions) {
        links_.emplace(succession.predecessor, succession.successor);
    }
    for (const auto& origin : origins) {
        for (const auto& earlier : origin.supersedes) {
            links_.emplace(earlier, origin.identity);
        }
    }
}

std::set<std::string> BrokerHistory::successors_of(const std::string& identity) const {
    return reachable_identities(links_, identity);
}

std::set<std::string> BrokerHistory::predecessors_of(const std::string& identity) const {
    IdentityLinks reversed;
    for (const auto& [earlier, later] : links_) {
        reversed.emplace(later, earlier);
    }
    return reachable_identities(reversed, identity);
}

// The clocks of two machines may differ, so the backup's own statement comes first.
bool BrokerHistory::counts(const BackupOrigin& backup) const {
    const auto is_before_end = [&](const BrokerSuccession& succession) {
        return succession.successor == backup.identity && backup.instant < succession.time &&
               !std::ranges::contains(backup.supersedes, succession.predecessor);
    };
    return backup.skipped_because.empty() && std::ranges::none_of(successions_, is_before_end);
}

const BackupOrigin* BrokerHistory::newest_of(const std::string& identity) const {
    for (const auto& origin : origins_ | std::views::reverse) {
        if (origin.identity == identity && counts(origin)) {
            return &origin;
        }
    }
    return nullptr;
}

const BackupOrigin* BrokerHistory::newer_successor(const std::string& identity) const {
    const auto* own = newest_of(identity);
    const auto* newest = own;
    for (const auto& successor : successors_of(identity)) {
        const auto* backup = newest_of(successor);
        if (backup != nullptr && (newest == nullptr || backup->position > newest->position)) {
            newest = backup;
        }
    }
    return newest != own ? newest : nullptr;
}

std::vector<const BackupOrigin*> BrokerHistory::later_brokers(const std::string& identity) const {
    std::set<std::string> identities;
    for (const auto& origin : origins_) {
        identities.insert(origin.identity);
    }
    std::vector<const BackupOrigin*> later;
    for (const auto& other : identities) {
        const auto* newest = newest_of(other);
        const bool has_queues = newest != nullptr && newest->queues > 0;
        if (has_queues && began_after(other, identity) && predecessors_of(other).empty()) {
            later.push_back(newest);
        }
    }
    return later;
}

bool BrokerHistory::began_after(const std::string& later, const std::string& earlier) const {
    const auto first = std::ranges::find(origins_, later, &BackupOrigin::identity);
    const auto has_earlier = [&](auto begin, auto end) {
        return std::ranges::contains(begin, end, earlier, &BackupOrigin::identity);
    };
    return first != origins_.end() && has_earlier(origins_.begin(), first) &&
           !has_earlier(first, origins_.end());
}

const BrokerSuccession* BrokerHistory::departure_of(const std::string& identity) const {
    auto family = successors_of(identity);
    family.insert(identity);
    for (const auto& succession : successions_ | std::views::reverse) {
        if (family.contains(succession.predecessor)) {
            const auto* returned = newest_of(succession.successor);
            return succession.destination.empty() || returned != nullptr ? nullptr : &succession;
        }
    }
    return nullptr;
}

}  // namespace hot_backup
