#include "tests/standby/rule_traffic.hpp"

#include "tests/harness/administration.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

namespace standby_test {
namespace {

constexpr std::int32_t capped_length = 2;
constexpr std::chrono::minutes rule_patience{2};

harness::AmqpTable dead_lettering(const std::string& target, harness::AmqpTable arguments = {}) {
    arguments.push_back({"x-dead-letter-exchange", {std::string()}});
    arguments.push_back({"x-dead-letter-routing-key", {target}});
    return arguments;
}

}  // namespace

RuleTraffic::RuleTraffic(const harness::Broker& primary) {
    harness::add_vhost(primary, vhost);
    harness::allow_guest(primary, vhost);
    auto& client = client_.emplace(primary.amqp_port(), vhost);
    client.disable_confirms();
    for (const std::string type : {"classic", "quorum"}) {
        const auto work = type + ".work";
        declare(client, work, type);
        declare(client, type + ".retry", type, dead_lettering(work, {{"x-message-ttl", {50}}}));
        declare(client, type + ".slow", type,
                dead_lettering(work, {{"x-message-ttl", {86'400'000}}}));
        declare(client, type + ".capped", type,
                dead_lettering(work, {{"x-max-length", {capped_length}}}));
        declare(client, type + ".each", type, dead_lettering(work));
        declare(client, type + ".policy", type);
        ledger_[work].push_back(send(type + ".policy"));
        await_length(type + ".policy", 1);
        harness::set_policy(
            primary,
            {vhost, type, "^" + type + ".policy",
             R"({"message-ttl": 50, "dead-letter-exchange": "", "dead-letter-routing-key": ")" +
                 work + "\"}"});
        holders_.try_emplace(type, primary.amqp_port(), vhost)
            .first->second.consume(type + ".each", 1000);
    }
}

const RuleTraffic::Ledger& RuleTraffic::step() {
    ++steps_;
    for (auto& [type, holder] : holders_) {
        auto& work = ledger_[type + ".work"];
        auto& capped = ledger_[type + ".capped"];
        work.push_back(send(type + ".retry"));
        work.push_back(send(type + ".policy"));
        work.push_back(send(type + ".each", {.expiration = "50"}));
        holder.next_delivery(rule_patience).value();
        ledger_[type + ".slow"].push_back(send(type + ".slow"));
        for (int count = 0; count <= capped_length; ++count) {
            capped.push_back(send(type + ".capped"));
        }
        work.insert(work.end(), capped.begin(), capped.end() - capped_length);
        capped.erase(capped.begin(), capped.end() - capped_length);
        await_length(type + ".policy", steps_ + 1);
        await_length(type + ".slow", steps_);
        await_length(type + ".work", work.size() - (2 * steps_) - 1);
    }
    return ledger_;
}

std::string RuleTraffic::send(const std::string& queue, const harness::PublishOptions& options) {
    auto body = queue + ' ' + std::to_string(++sent_);
    client_->send("", queue, body, options);
    return body;
}

void RuleTraffic::await_length(const std::string& queue, std::size_t length) {
    harness::wait_for(queue + " to have " + std::to_string(length), rule_patience,
                      [&] { return client_->queue_length(queue) == length; });
}

void RuleTraffic::check(const harness::Broker& promoted, const Ledger& ledger) {
    harness::AmqpClient client(promoted.amqp_port(), vhost);
    for (const auto& [queue, expected] : ledger) {
        CAPTURE(queue);
        const auto type = queue.substr(0, queue.find('.'));
        harness::wait_for("the dead letters", rule_patience, [&] {
            return client.queue_length(type + ".policy") + client.queue_length(type + ".each") +
                           client.queue_length(type + ".retry") ==
                       0 &&
                   client.queue_length(queue) >= expected.size();
        });
        Bodies found;
        while (auto body = client.get(queue)) {
            found.push_back(std::move(*body));
        }
        CHECK_THAT(found, Catch::UnorderedEquals(expected));
    }
}

}  // namespace standby_test
