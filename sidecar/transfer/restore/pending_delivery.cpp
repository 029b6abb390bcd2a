#include "sidecar/transfer/restore/pending_delivery.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/storage/target_file.hpp"
#include "sidecar/transfer/messages/message_route.hpp"
#include "sidecar/transfer/target/deadlines.hpp"
#include "sidecar/transfer/target/delivery.hpp"
#include "sidecar/transfer/target/live_messages.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Pending messages of one queue that another one, or the same, is to get.
struct Debt {
    QueueName target;
    QueueType type = QueueType::classic;
    bool is_dead_letter = false;
    bool is_transient = false;
    MessageChoice all = {};
    MessageChoice left = {};
    bool is_in_doubt = false;  // the target may have some of those that are left
    std::string boot = {};     // in which the delivery began

    bool is_paid() const { return left.numbers.empty(); }
};

struct Settlement {
    std::vector<Debt> debts;
    bool is_unchecked = false;  // overdue messages may be missing
};

Json debt_numbers_json(const MessageChoice& choice) {
    auto json = Json::array();
    for (const auto& [first, last] : choice.numbers) {
        json.push_back(Json::array({first, last}));
    }
    return json;
}

MessageChoice debt_numbers_of(const Json& json) {
    MessageChoice choice;
    for (const auto& range : json) {
        choice.numbers.push_back({range.at(0), range.at(1)});
    }
    return choice;
}

Json settlement_json(const Settlement& settlement) {
    auto debts = Json::array();
    for (const auto& debt : settlement.debts) {
        debts.push_back({{"target", pending_name_json(debt.target)},
                         {"type", queue_type_name(debt.type)},
                         {"is_dead_letter", debt.is_dead_letter},
                         {"is_transient", debt.is_transient},
                         {"all", debt_numbers_json(debt.all)},
                         {"left", debt_numbers_json(debt.left)},
                         {"is_in_doubt", debt.is_in_doubt},
                         {"boot", debt.boot}});
    }
    return {{"debts", debts}, {"is_unchecked", settlement.is_unchecked}};
}

Settlement settlement_of(const Json& json) {
    Settlement settlement{{}, json.at("is_unchecked")};
    for (const auto& debt : json.at("debts")) {
        const auto type = AnyQueueType::from_name(debt.at("type").get<std::string>());
        settlement.debts.push_back(
            {pending_name_of(debt.at("target")), type.supported().value(),
             debt.at("is_dead_letter"), debt.at("is_transient"), debt_numbers_of(debt.at("all")),
             debt_numbers_of(debt.at("left")), debt.at("is_in_doubt"), debt.at("boot")});
    }
    return settlement;
}

void drop_numbers_up_to(MessageChoice& choice, std::uint64_t last) {
    std::erase_if(choice.numbers, [&](const NumberRange& range) { return range.last <= last; });
    if (!choice.numbers.empty()) {
        choice.numbers.front().first = std::max(choice.numbers.front().first, last + 1);
    }
}

// The messages of a debt, as its target is to get them. `numbers` is not empty.
class OwedMessages final : public MessageSource {
public:
    OwedMessages(const Path& file, const MessageChoice& numbers, std::optional<Rerouting> route,
                 const Poll& poll)
        : reader_(file), chosen_(reader_, numbers, poll), route_(std::move(route)) {}

    std::optional<Message> next() override {
        auto message = chosen_.next();
        if (message && route_) {
            record_expiry(*message, *route_->expired_in);
            set_message_route(*message, *route_->exchange,
                              route_->routing_key.value_or(message->routing_key));
        }
        return message;
    }
    std::uint64_t number() const { return chosen_.number(); }

private:
    PendingReader reader_;
    ChosenMessages chosen_;
    std::optional<Rerouting> route_;
};

class PendingDelivery {
public:
    PendingDelivery(PendingFiles& files, const PendingPlan& plan, const PendingAttempt& attempt,
                    TransferTarget& target)
        : files_(files), plan_(plan), attempt_(attempt), target_(target) {
        outcome_.problems = plan.problems;
    }

    PendingOutcome run() {
        std::map<QueueName, Settlement> settlements;
        for (const auto& queue : plan_.queues) {
            try_for(queue.name, [&] { settlements[queue.name] = settle_once(queue); });
        }
        for (const auto& queue : plan_.queues) {
            auto& settlement = settlements[queue.name];
            if (settlement.is_unchecked) {
                report(queue.name, too_late);
            }
            for (auto& debt : settlement.debts) {
                try_for(queue.name, [&] { pay(queue, settlement, debt); });
            }
        }
        for (const auto& chain : plan_.chains) {
            try_for(chain.front().queue, [&] { reschedule_once(chain); });
        }
        return std::move(outcome_);
    }

private:
    static constexpr const char* too_late =
        "its overdue messages could not be checked before clients were admitted";

    // Which of a queue's pending messages have expired.
    struct Survey {
        RoutedSource::Share transient;
        RoutedSource::Share expired_transient;
        RoutedSource::Share overdue;  // persistent ones
    };

    void report(const QueueName& queue, const std::string& reason) {
        outcome_.problems.push_back(describe(queue) + ": " + reason);
        unfinished_.insert(queue);
    }

    void try_for(const QueueName& queue, const std::function<void()>& work) try {
        work();
    } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted || error.code() == ErrorCode::unreachable) {
            throw;
        }
        report(queue, error.what());
        outcome_.may_succeed_soon = outcome_.may_succeed_soon || error.code() != ErrorCode::damaged;
    }

    Survey survey(const QueueName& queue, Timestamp at = now()) const {
        const auto time = at.time_since_epoch();
        Survey found;
        PendingReader reader(files_.messages_of(queue));
        ChosenMessages all(reader, {}, poll_);
        while (const auto message = all.next()) {
            const bool is_expired =
                message->expires && std::chrono::milliseconds(*message->expires) <= time;
            if (reader.is_transient()) {
                (is_expired ? found.expired_transient : found.transient).add(reader.number());
            } else if (is_expired) {
                found.overdue.add(reader.number());
            }
        }
        return found;
    }

    // -- Settling

    Path settlement_file(const QueueName& queue) const { return files_.file_of(queue, ".owed"); }

    void save(const QueueName& queue, const Settlement& settlement) const {
        files_.replace(settlement_file(queue), settlement_json(settlement));
    }

    std::vector<std::string> members_of(const QueueName& queue) const {
        const auto found = plan_.members.find(queue);
        return found == plan_.members.end() ? std::vector<std::string>() : found->second;
    }

    // All members of a replicated queue have its messages, and the first one settles it.
    bool is_settled_elsewhere(const QueueName& queue) const {
        return std::ranges::any_of(members_of(queue), [&](const std::string& member) {
            const auto names = attempt_.files.find(member);
            return names != attempt_.files.end() &&
                   (!names->second.contains(files_.messages_of(queue).filename()) ||
                    names->second.contains(settlement_file(queue).filename()));
        });
    }

    Settlement settle_once(const PendingQueue& queue) {
        if (is_there(settlement_file(queue.name))) {
            return settlement_of(Json::parse(read_target(settlement_file(queue.name))));
        }
        auto settlement =
            queue.is_replicated && is_settled_elsewhere(queue.name) ? Settlement() : settle(queue);
        // A member that is still booting can do that.
        if (!(queue.is_replicated && settlement.is_unchecked)) {
            save(queue.name, settlement);
        }
        return settlement;
    }

    // A replicated queue drops dead letters until it has a leader. The survey would miss those
    // that expire after it, so the targets must run first.
    void await_targets(const PendingQueue& queue) {
        constexpr std::chrono::minutes longest_election{1};
        const auto due = survey(queue.name, now() + longest_election).overdue;
        if (due.count == 0) {
            return;
        }
        const RoutedSource routed(files_, {queue.name, queue.name}, due.messages,
                                  *queue.dead_lettering, target_);
        for (const auto& [target, share] : routed.destinations()) {
            if (!lacks_majority(target)) {
                require_running(target);
            }
        }
    }

    void require_running(const QueueName& queue) {
        if (!target_.look_at_queues({queue}).at(0)) {
            throw Error(ErrorCode::failed,
                        "its messages wait for " + describe(queue) + ", which is down");
        }
    }

    std::size_t count_members(const QueueName& queue, const std::set<std::string>& nodes) const {
        return static_cast<std::size_t>(std::ranges::count_if(
            members_of(queue), [&](const std::string& member) { return nodes.contains(member); }));
    }

    bool lacks_majority(const QueueName& queue) const {
        const auto members = members_of(queue).size();
        return members > 0 && 2 * count_members(queue, attempt_.absent) >= members;
    }

    Settlement settle(const PendingQueue& queue) {
        if (queue.may_drop_overdue && !attempt_.has_served) {
            await_targets(queue);
        }
        const auto found = survey(queue.name);
        Settlement settlement;
        if (found.transient.count > 0) {
            settlement.debts.push_back(
                {.target = queue.name, .is_transient = true, .all = found.transient.messages});
        }
        if (queue.dead_lettering) {
            for (auto& debt : route(queue, found.expired_transient.messages)) {
                debt.is_transient = true;
                settlement.debts.push_back(std::move(debt));
            }
        }
        const bool has_overdue = queue.may_drop_overdue && found.overdue.count > 0;
        settlement.is_unchecked = has_overdue && attempt_.has_served;
        if (has_overdue && !attempt_.has_served) {
            const auto gone =
                missing_from_target(queue, {.target = queue.name, .all = found.overdue.messages});
            for (auto& debt : route(queue, gone)) {
                debt.all = dropped_at_startup(queue, debt);
                settlement.debts.push_back(std::move(debt));
            }
        }
        for (auto& debt : settlement.debts) {
            debt.left = debt.all;
        }
        return settlement;
    }

    // RabbitMQ too drops a dead letter that has no route.
    std::vector<Debt> route(const PendingQueue& queue, const MessageChoice& expired) {
        if (expired.numbers.empty()) {
            return {};
        }
        const RoutedSource routed(files_, {queue.name, queue.name}, expired, *queue.dead_lettering,
                                  target_);
        if (routed.unroutable() > 0 && !attempt_.absent.empty()) {
            throw Error(ErrorCode::failed, "its dead letters have no route while nodes are down");
        }
        std::vector<Debt> debts;
        for (const auto& [target, share] : routed.destinations()) {
            debts.push_back({.target = target,
                             .type = share.type,
                             .is_dead_letter = true,
                             .all = share.messages});
        }
        return debts;
    }

    // Of the dead letters that RabbitMQ has tried to deliver, those that have not arrived.
    MessageChoice dropped_at_startup(const PendingQueue& queue, const Debt& debt) {
        if (lacks_majority(debt.target)) {
            return debt.all;
        }
        // Other nodes' clients may have consumed from the target, which then proves nothing. But it
        // has received them all if it was running. A node's classic queues start together.
        const auto members = members_of(debt.target);
        const bool was_running =
            2 * count_members(debt.target, attempt_.up_before) > members.size() ||
            (debt.type == QueueType::classic && !queue.is_replicated &&
             members == members_of(queue.name));
        return attempt_.others_serve && was_running ? MessageChoice()
                                                    : missing_from_target(queue, debt);
    }

    OwedMessages open(const PendingQueue& queue, const Debt& debt, const MessageChoice& numbers) {
        return {files_.messages_of(queue.name), numbers,
                debt.is_dead_letter ? queue.dead_lettering : std::nullopt, poll_};
    }

    MessageChoice missing_from_target(const PendingQueue& queue, const Debt& debt) {
        auto owed = open(queue, debt, debt.all);
        MissingMessages missing(owed,
                                read_live_messages(*target_.plugin(), {debt.target, debt.target},
                                                   debt.type, plan_.rabbitmq_version, {}, false),
                                poll_);
        RoutedSource::Share share;
        while (missing.next()) {
            share.add(owed.number());
        }
        return share.messages;
    }

    // -- Delivering

    void pay(const PendingQueue& queue, Settlement& settlement, Debt& debt) {
        const bool is_lost_again = debt.is_transient && debt.type == QueueType::classic &&
                                   !debt.boot.empty() && debt.boot != attempt_.boot;
        if (!attempt_.has_served && (debt.is_in_doubt || is_lost_again)) {
            debt.left = missing_from_target(queue, debt);
            debt.is_in_doubt = false;
            debt.boot = attempt_.boot;
            save(queue.name, settlement);
        }
        if (debt.is_paid()) {
            return;
        }
        if (debt.is_in_doubt) {
            report(queue.name, "a delivery to " + describe(debt.target) +
                                   " was interrupted, and clients may have consumed part of it");
        } else if (attempt_.has_alarm) {
            report(queue.name, "its messages wait for a resource alarm to clear");
        } else {
            require_running(debt.target);
            deliver(queue, settlement, debt);
        }
    }

    void deliver(const PendingQueue& queue, Settlement& settlement, Debt& debt) {
        constexpr std::uint64_t chunk_messages = 10'000;
        constexpr std::uint64_t chunk_bytes = std::uint64_t{32} << 20;
        if (!debt.is_dead_letter) {
            deadlines_.begin(debt.target, deadlines_.live_settings(debt.target), 0,
                             queue.had_consumers ? QueueConsumers::earlier : QueueConsumers::none);
        }
        auto owed = open(queue, debt, debt.left);
        const auto send_chunk = [&](Delivery& delivery) {
            debt.is_in_doubt = true;
            debt.boot = attempt_.boot;
            save(queue.name, settlement);
            for (std::uint64_t count = 0, bytes = 0; count < chunk_messages && bytes < chunk_bytes;
                 ++count) {
                auto message = owed.next();
                if (!message) {
                    break;
                }
                bytes += message->size();
                const auto fate = debt.is_dead_letter ? MessageFate::enqueued
                                                      : deadlines_.apply(*message, delivery);
                deliver_by_fate(fate, std::move(*message), delivery);
                outcome_.delivered += fate == MessageFate::expired ? 0 : 1;
            }
        };
        // Without consumers, an alarm may never clear.
        const auto blocked = [&](const std::vector<std::string>& alarms) {
            if (!alarms.empty() && !attempt_.has_served) {
                throw Error(ErrorCode::failed, "a resource alarm has interrupted its delivery");
            }
        };
        while (!debt.is_paid()) {
            if (std::chrono::steady_clock::now() > attempt_.deadline) {
                report(queue.name, "its messages are still being delivered");
                return;
            }
            const auto before = owed.number();
            deliver_once(*target_.plugin(), debt.target, blocked, send_chunk);
            if (owed.number() == before) {
                throw Error(ErrorCode::damaged, "its pending messages are truncated");
            }
            drop_numbers_up_to(debt.left, owed.number());
            debt.is_in_doubt = false;
            save(queue.name, settlement);
        }
    }

    // -- Delay levels

    void reschedule_once(const DelayChain& chain) {
        const auto& top = chain.front().queue;
        const Path mark = files_.file_of(top, ".rescheduled");
        const auto has_done_it = [&](const auto& member) {
            return member.second.empty() || member.second.contains(mark.filename());
        };
        const auto is_unfinished = [&](const DelayLevel& level) {
            return unfinished_.contains(level.queue);
        };
        const auto has_overdue = [&](const DelayLevel& level) {
            return survey(level.queue).overdue.count > 0;
        };
        if (is_there(mark) || std::ranges::any_of(chain, is_unfinished)) {
            return;
        }
        if (std::ranges::none_of(attempt_.files, has_done_it) &&
            std::ranges::any_of(chain, has_overdue)) {
            if (attempt_.has_served || attempt_.has_alarm) {
                report(top, "its delay levels were not rescheduled, so their messages may be late");
                return;
            }
            reschedule(chain, files_, plan_.rabbitmq_version, target_, false,
                       [](const std::string&) {});
        }
        files_.replace(mark, true);
    }

    PendingFiles& files_;
    const PendingPlan& plan_;
    const PendingAttempt& attempt_;
    TransferTarget& target_;
    Poll poll_ = [this] { target_.poll(); };
    Deadlines deadlines_{target_, true};
    std::set<QueueName> unfinished_;
    PendingOutcome outcome_;
};

}  // namespace

PendingOutcome deliver_pending(PendingFiles& files, const PendingPlan& plan,
                               const PendingAttempt& attempt, TransferTarget& target) {
    return PendingDelivery(files, plan, attempt, target).run();
}

}  // namespace hot_backup
