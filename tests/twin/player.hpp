// Performs a script on one twin, and returns what its clients and its administrator saw.
//
// That never depends on timing. A queue has one consumer, and a step ends only when the consumers
// have received all that their prefetch allows. For that, the player counts each queue's messages.
#pragma once

#include "tests/harness/amqp_client.hpp"
#include "tests/twin/script.hpp"
#include "tests/twin/site.hpp"

#include <map>
#include <memory>
#include <optional>

namespace twin {

using Lines = std::vector<std::string>;

class Player {
public:
    // Both outlive the player.
    Player(const Site& site, const Script& script);

    // Returns when the broker has processed all acknowledgements.
    Lines play(const Act& act);

private:
    struct Consumer {
        std::unique_ptr<harness::AmqpClient> client;
        std::size_t prefetch = 0;
        Habit habit = Habit::holds_all;
        std::vector<std::uint64_t> held = {};
    };
    struct LiveQueue {
        std::string name;
        Queue declaration;
        std::size_t ready = 0;
        std::optional<Consumer> consumer = {};
    };

    void perform(const Declare& step);
    void perform(const Publish& step);
    void perform(const Subscribe& step);
    void perform(const Settle& step);
    void perform(const Disconnect& step);
    void perform(const Get& step);
    void perform(const Limit& step);
    void perform(const Remove& step);
    void perform(const BackUp& step);
    void perform(const Administer& step);

    harness::AmqpClient& client();
    LiveQueue& declared(std::size_t number);
    void publish_batch(const Publish& step, std::size_t count);
    void receive(LiveQueue& queue);
    void await_acknowledgements(const LiveQueue& queue) const;
    void await_ready_messages(const LiveQueue& queue);
    void await_deletion(std::size_t number);
    bool exists(const LiveQueue& queue) const;

    const Site& site_;
    const Script& script_;
    const harness::Broker& node_;
    std::optional<harness::AmqpClient> client_;
    std::map<std::size_t, LiveQueue> queues_;
    std::size_t declarations_ = 0;
    std::size_t messages_ = 0;
    Lines seen_;
};

}  // namespace twin
