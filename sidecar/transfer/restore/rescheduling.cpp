#include "sidecar/transfer/restore/rescheduling.hpp"

#include "sidecar/transfer/messages/chosen_messages.hpp"
#include "sidecar/transfer/messages/delay_levels.hpp"
#include "sidecar/transfer/source/routed_source.hpp"
#include "sidecar/transfer/target/deadlines.hpp"
#include "sidecar/transfer/target/delivery.hpp"
#include "sidecar/transfer/target/held_messages.hpp"
#include "sidecar/transfer/target/live_messages.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

// "celery_delayed_27" and "nsb.v2.delay-level-27" without the number.
QueueName chain_name(const QueueName& level) {
    return {level.vhost, level.name.substr(0, level.name.find_last_not_of("0123456789") + 1)};
}

bool would_be_late(const Message& message, const DelayLevel& level) {
    const auto time = static_cast<std::uint64_t>(
        std::chrono::floor<std::chrono::milliseconds>(now().time_since_epoch()).count());
    const auto overdue = time - std::min(time, message.expires.value_or(time));
    return shorten_delay_key(message.routing_key, level.ttl, overdue)
               .value_or(message.routing_key) != message.routing_key;
}

class Rescheduling {
public:
    // The backup's messages that are still in some level.
    struct Waiting {
        std::map<QueueName, RoutedSource::Share> messages;  // by their level in the backup
        std::uint64_t late = 0;
        std::uint64_t others = 0;  // live messages that the backup lacks
        bool is_held = true;       // the live messages are exactly the held ones
    };

    Rescheduling(const DelayChain& chain, QueueSource& backup, std::string backup_version,
                 TransferTarget& target)
        : chain_(chain),
          backup_(backup),
          backup_version_(std::move(backup_version)),
          target_(target) {
        for (const auto& level : chain_) {
            rules_.queues.push_back(level.queue.name);
        }
    }

    Waiting compare() {
        Waiting waiting;
        std::deque<Fingerprint> all;
        for (const auto& [queue, ttl] : occupied_levels()) {
            // The type only tells streams from other queues.
            const auto live = read_live_messages(*target_.plugin(), {queue, queue},
                                                 QueueType::quorum, backup_version_, rules_);
            all.append_range(live.fingerprints);
            waiting.is_held = waiting.is_held && live.fingerprints.size() == held_[queue].count;
        }
        waiting.others = all.size();
        ClaimSet<Fingerprint> live(std::move(all), poll_);
        for (const auto& level : chain_) {
            const auto reader = backup_.open(level.queue, poll_);
            ChosenMessages messages(*reader, {}, poll_);
            while (const auto message = messages.next()) {
                if (live.claim(Fingerprint::of(stable_identity_of(*message, rules_))) != nullptr) {
                    waiting.messages[level.queue].add(messages.number());
                    waiting.late += would_be_late(*message, level) ? 1U : 0U;
                    --waiting.others;
                }
            }
        }
        return waiting;
    }

    // Returns whether it took any message. They only move down, so it begins at the top.
    bool hold() {
        constexpr std::uint64_t batch = 200;
        bool took = false;
        for (const auto& [queue, ttl] : occupied_levels()) {
            for (auto& held = held_[queue];;) {
                const auto taken = take_messages(*target_.plugin(), MessageHolder::restore, queue,
                                                 batch, held.count);
                if (taken.empty()) {
                    break;
                }
                took = true;
                held.count += taken.size();
                std::ranges::transform(taken, std::back_inserter(held.batches.emplace_back()),
                                       &TakenMessage::id);
            }
        }
        return took;
    }

    void replace(const Waiting& waiting, const WarningSink& warn) {
        Deadlines deadlines(target_, true);
        for (const auto& level : chain_ | std::views::reverse) {
            const auto share = waiting.messages.find(level.queue);
            if (share == waiting.messages.end()) {
                continue;
            }
            deadlines.begin(level.queue, deadlines.live_settings(level.queue), 0);
            const auto reader = backup_.open(level.queue, poll_);
            ChosenMessages messages(*reader, share->second.messages, poll_);
            deliver_once(
                *target_.plugin(), level.queue, [](const auto&...) {},
                [&](Delivery& delivery) {
                    while (auto message = messages.next()) {
                        const auto fate = deadlines.apply(*message, delivery);
                        deliver_by_fate(fate, std::move(*message), delivery);
                    }
                });
            std::ranges::for_each(deadlines.warnings(), warn);
        }
        for (const auto& [queue, held] : held_) {
            for (const auto& ids : held.batches) {
                acknowledge_messages(*target_.plugin(), MessageHolder::restore, queue, ids);
            }
        }
    }

private:
    struct Held {
        std::uint64_t count = 0;
        std::vector<std::vector<std::uint64_t>> batches;
    };

    DelayChain occupied_levels() {
        DelayChain levels;
        std::ranges::copy_if(chain_, std::back_inserter(levels), [&](const DelayLevel& level) {
            const auto there = target_.look_at_queues({level.queue}).at(0);
            return !there || there->messages > 0 || held_[level.queue].count > 0;
        });
        return levels;
    }

    const DelayChain& chain_;
    QueueSource& backup_;
    std::string backup_version_;
    TransferTarget& target_;
    Poll poll_ = [this] { target_.poll(); };
    IdentityRules rules_{.ignores_expiration = true};
    std::map<QueueName, Held> held_;
};

}  // namespace

std::vector<DelayChain> find_delay_chains(const std::map<QueueName, QueueSettings>& queues) {
    std::map<QueueName, DelayChain> named;
    for (const auto& [queue, settings] : queues) {
        if (const auto ttl = settings.limits.message_ttl.value_or(0); is_delay_level_ttl(ttl)) {
            named[chain_name(queue)].push_back({queue, ttl});
        }
    }
    std::vector<DelayChain> chains;
    for (auto& [name, chain] : named) {
        if (chain.size() == delay_levels) {
            std::ranges::sort(chain, std::greater(), &DelayLevel::ttl);
            chains.push_back(std::move(chain));
        }
    }
    return chains;
}

std::uint64_t reschedule(const DelayChain& chain, QueueSource& backup,
                         const std::string& backup_version, TransferTarget& target, bool dry_run,
                         const WarningSink& warn) {
    Rescheduling levels(chain, backup, backup_version, target);
    auto waiting = levels.compare();
    if (waiting.late == 0 || (dry_run && waiting.others == 0)) {
        return waiting.late;
    }
    // A message that moves during a comparison is seen twice, so only a later one is conclusive.
    for (std::size_t attempt = 0; !dry_run && attempt < 2 * delay_levels; ++attempt) {
        if (levels.hold()) {
            continue;
        }
        waiting = levels.compare();
        if (waiting.is_held && waiting.others == 0) {
            levels.replace(waiting, warn);
            return waiting.late;
        }
        if (waiting.is_held) {
            break;
        }
    }
    throw Error(
        ErrorCode::failed, "the levels also have messages that are not from the backup",
        "Nothing was removed from them. Rescheduling works only before publishers connect.");
}

}  // namespace hot_backup
