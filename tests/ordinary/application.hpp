// One work queue with its publisher, its consumer and their ledger.
//
// The client has the usual defaults: no confirms, and one channel. Its consumer requeues some
// messages and keeps others for a long time, so it acknowledges out of order.
//
// Thread safety: tick() runs on the traffic's thread, and all other functions on the test's.
#pragma once

#include "tests/harness/amqp_client.hpp"
#include "tests/harness/broker.hpp"
#include "tests/ordinary/history.hpp"
#include "tests/ordinary/ledger.hpp"

#include <deque>
#include <functional>
#include <mutex>

namespace ordinary {

struct Profile {
    std::string vhost = "/";
    std::string queue;
    std::string exchange = "work";  // empty: the default exchange
    bool has_durable_exchange = true;
    bool is_quorum = false;
    std::size_t transient_every = 0;  // every nth message is transient; 0: none
    bool has_priorities = false;
    bool has_large_bodies = false;
    bool has_auto_ack = false;
    bool has_retry_loop = false;       // rejected messages return through a queue with a TTL
    bool has_delayed_retries = false;  // from RabbitMQ 4.3, requeued messages wait in the queue
};

enum class Pace {
    idle,     // no publisher and no consumer
    absent,   // no consumer
    stalled,  // the consumer holds its prefetched messages
    slow,     // the consumer is as fast as the publisher, so a backlog stays
    fast,     // the consumer empties the queue
};

class Application {
public:
    // Declares the queue on `node`, and connects there.
    Application(Profile profile, const harness::Broker& node, History& history);

    const Profile& profile() const { return profile_; }
    // VHOST/NAME, as commands take it.
    std::string address() const { return profile_.vhost + '/' + profile_.queue; }
    bool queue_exists(const harness::Broker& node) const;
    // Whether it has a classic queue on that node, which must be running.
    bool lives_on(const harness::Broker& node) const;
    // The unprocessed messages. The second waits until the queue has them all.
    Fingerprints outstanding();
    Fingerprints settled_backlog();

    // Publishes and consumes a little. This and the next three do nothing while it is disconnected.
    void tick();
    void set_pace(Pace pace);
    void add_backlog(std::size_t messages);
    // Publishes and consumes that many messages at full speed, which also clears the backlog.
    void surge(std::size_t messages);

    // A second publisher, which returns when the queue has confirmed all.
    void publish_confirmed(std::size_t messages);
    // Lets the consumer take that many deliveries now.
    void consume(std::size_t deliveries);
    // Processes all that the queue has, and ends its traffic.
    void pause();

    // Declares the queue and its binding, as applications do when they start.
    void declare(const harness::Broker& node);
    // Empties and deletes the queue, and declares it with the other type.
    void migrate(const harness::Broker& node);
    // Does nothing if it is connected, or if the queue does not exist.
    void connect(const harness::Broker& node);
    void disconnect_for_restart_of(const harness::Broker& node);

    // Runs `accident` on a backlog, while the clients continue. It returns how many messages it
    // has removed, which the ledger still expects.
    void lose_messages(const std::function<std::size_t()>& accident);
    // Runs `accident`, which deletes the queue with a backlog. The consumer goes on to process and
    // acknowledge what it has prefetched, and then disconnects. Returns how many messages that
    // were. The publisher pauses, because RabbitMQ would drop the messages that are in flight.
    std::size_t lose_queue(const std::function<void()>& accident);
    // Those messages must come back marked as redelivered.
    void expect_redeliveries();
    // Processes all that the queue has, and returns the ledger's discrepancies.
    std::string audit();

private:
    bool can_lag() const { return !profile_.has_auto_ack && !profile_.has_retry_loop; }
    std::size_t backlog() const { return ledger_.outstanding() - removed_; }
    std::optional<std::size_t> depth() const;
    harness::QueueOptions declaration() const;
    void note(const std::string& step);

    void declare_route(harness::AmqpClient& client) const;
    void open();
    void close();
    void change_pace(Pace pace);
    void publish(std::size_t messages);
    void publish_to(const std::string& exchange);
    bool take_delivery(std::chrono::milliseconds timeout);
    void process(const harness::Delivery& delivery);
    void catch_up();
    void drain();
    void settle();
    void await(const std::string& what, const std::function<bool()>& condition);
    void ensure_backlog();

    Profile profile_;
    History& history_;
    std::mutex mutex_;
    const harness::Broker* node_ = nullptr;
    std::optional<harness::AmqpClient> client_;
    Ledger ledger_;
    Pace pace_ = Pace::fast;
    std::deque<harness::Delivery> held_;
    std::set<std::size_t> requeued_;
    std::set<std::size_t> retrying_;
    std::set<std::size_t> acknowledged_too_late_;
    bool expects_redeliveries_ = false;
    bool may_lack_route_ = false;    // a restart of Mnesia ends a non-durable exchange
    std::size_t removed_ = 0;        // by accidents since the last audit
    bool has_acknowledged_ = false;  // since the queue's depth last matched the ledger
};

}  // namespace ordinary
