// The clients' own record of one queue: each published message must be processed exactly once.
//
// It tolerates no redelivery of a processed message, because the clients wait for their
// acknowledgements before they disconnect. Not thread-safe.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace ordinary {

// A message's number, and a hash of its body.
using Fingerprint = std::pair<std::size_t, std::size_t>;
using Fingerprints = std::multiset<Fingerprint>;

class Ledger {
public:
    explicit Ledger(std::string queue) : queue_(std::move(queue)) {}

    // Records the next message, and returns its body. Messages are numbered from 0.
    std::string publish(bool is_transient, std::size_t padding);
    void process(const std::string& body);
    void report(const std::string& discrepancy, std::size_t number) {
        discrepancies_[discrepancy].insert(number);
    }
    // A restart has dropped the outstanding transient messages, which must not come back.
    void drop_transient();

    static std::size_t number_of(const std::string& body);
    static Fingerprint fingerprint_of(const std::string& body);
    Fingerprints outstanding_messages() const;
    std::size_t published() const { return messages_.size(); }
    std::size_t outstanding() const { return outstanding_.size(); }
    bool is_outstanding(std::size_t number) const { return outstanding_.contains(number); }

    // Call it when the queue is empty. Returns a line for each kind of discrepancy since the last
    // audit, so an empty text means that the ledger is exact.
    std::string audit();

private:
    struct Message {
        std::size_t padding = 0;
        bool is_transient = false;
        bool is_dropped = false;
    };

    std::string body_of(std::size_t number) const;

    std::string queue_;
    std::vector<Message> messages_;
    std::set<std::size_t> outstanding_;
    std::map<std::string, std::set<std::size_t>> discrepancies_;
};

}  // namespace ordinary
