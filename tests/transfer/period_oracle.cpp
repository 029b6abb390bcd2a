#include "tests/transfer/period_oracle.hpp"

#include "sidecar/transfer/source/period_queues.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

namespace transfer_tests {
namespace period_oracle {

using namespace hot_backup;

using Identity = std::array<std::uint64_t, 6>;

struct Seen {
    Identity identity;
    std::size_t first_backup = 0;
    std::size_t last_backup = 0;
    std::uint64_t last_position = 0;
    bool operator==(const Seen&) const = default;
};
using SeenByQueue = std::map<QueueName, std::vector<Seen>>;

Identity identity_with_offset(const Message& message, const QueueName& queue) {
    const auto stable = stable_identity_of(message, {.queues = {queue.name}});
    return {stable.high,   stable.low,      stable.route,
            stable.sender, stable.received, message.in_stream ? message.in_stream->offset : 0};
}

SeenByQueue read_everything(const std::vector<Repository>& repositories, const Period& period) {
    SeenByQueue seen;
    std::map<QueueName, std::map<Identity, std::vector<std::size_t>>> equal;
    for (std::size_t number = 0; number < period.backups.size(); ++number) {
        const auto backup = find_backup_set(repositories, period.backups[number]);
        BackupQueues files(backup, [](std::uint64_t) {});
        auto metadata = files.metadata();
        for (const auto& name : choose_queues(metadata, {{}, {}, true}).queues) {
            std::map<Identity, std::size_t> counted;
            const auto queue = files.open(name);
            for (std::uint64_t position = 0; const auto message = queue->next(); ++position) {
                const auto identity = identity_with_offset(*message, name);
                auto& known = equal[name][identity];
                if (counted[identity] == known.size()) {
                    known.push_back(seen[name].size());
                    seen[name].push_back({identity, number});
                }
                auto& one = seen[name][known[counted[identity]++]];
                one.last_backup = number;
                one.last_position = position;
            }
        }
    }
    return seen;
}

SeenByQueue read_changes(const std::vector<Repository>& repositories, const Period& period) {
    PeriodSelection all({{}, {}, true});
    PeriodReader reader(repositories, period,
                        {[&](Snapshot& metadata, const auto&) { return all.choose(metadata); },
                         {},
                         [](const Error& error) { FAIL_CHECK(error.what()); },
                         [](std::uint64_t) {}});
    SeenByQueue seen;
    while (const auto message = reader.next()) {
        seen[reader.queue()].push_back(
            {identity_with_offset(*message, reader.queue()), reader.backups().size() - 1});
    }
    for (auto& [name, messages] : seen) {
        for (std::size_t number = 0; number < messages.size(); ++number) {
            const auto last = reader.last_seen(name, number);
            messages[number].last_backup = last.backup;
            messages[number].last_position = last.position;
        }
    }
    return seen;
}

}  // namespace period_oracle

void check_period_reader(const std::filesystem::path& repository) {
    const std::vector repositories{
        hot_backup::Repository::open(hot_backup::posix_file_system(), repository)};
    const hot_backup::Period period{.backups = repositories.front().list()};
    REQUIRE(period.backups.size() > 1);
    const auto expected = period_oracle::read_everything(repositories, period);
    auto found = period_oracle::read_changes(repositories, period);
    REQUIRE_FALSE(expected.empty());
    CHECK(found.size() == expected.size());
    for (const auto& [name, messages] : expected) {
        INFO(describe(name));
        CHECK(found[name].size() == messages.size());
        const auto [wanted, got] = std::ranges::mismatch(messages, found[name]);
        if (wanted != messages.end() && got != found[name].end()) {
            INFO("message " << wanted - messages.begin());
            CHECK((got->identity == wanted->identity));
            CHECK(got->first_backup == wanted->first_backup);
            CHECK(got->last_backup == wanted->last_backup);
            CHECK(got->last_position == wanted->last_position);
        }
    }
}

}  // namespace transfer_tests
