// The site's applications: a slow publisher for each queue, which reconnects and keeps a ledger.
#pragma once

#include "tests/gameday/ledger.hpp"
#include "tests/gameday/site.hpp"
#include "tests/harness/amqp_client.hpp"

#include <list>
#include <memory>
#include <string>
#include <thread>

namespace gameday {

// The defaults are those of most client libraries.
struct Workload {
    std::string queue;
    std::string type;
    Node home;  // where the queue is declared
    bool persistent = false;
    bool confirms = false;
};

class Client {
public:
    Client(Site& site, Workload workload) : site_(site), workload_(std::move(workload)) {}

    const Workload& workload() const { return workload_; }
    Ledger& ledger() { return ledger_; }
    bool is_replicated() const { return workload_.type != "classic"; }
    // Whether a restart of its node discards the messages, and a backup omits them.
    bool is_transient() const { return !is_replicated() && !workload_.persistent; }

    // Declares the queue and starts publishing. A classic queue is deleted first, because a
    // restore may have moved it to another node.
    void start();
    void stop() { publisher_ = {}; }
    void resume() { launch(false); }
    void purge() { connect(node_a)->purge_queue(workload_.queue); }
    // Stops publishing, and checks that the queue accepts a message and agrees with the ledger.
    void audit();

private:
    std::unique_ptr<harness::AmqpClient> connect(Node node) const;
    void launch(bool queue_is_empty);
    void publish(const std::stop_token& stop, bool queue_is_empty);
    void read_into(std::vector<std::size_t>& contents);

    Site& site_;
    Workload workload_;
    Ledger ledger_;
    std::jthread publisher_;  // last: it uses the members above
};

// Every queue type. The first is the manual's "orders", a classic queue on rabbit@c.
std::list<Client> make_clients(Site& site);

}  // namespace gameday
