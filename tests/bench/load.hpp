// Publishers at a given speed, and what their confirms took: the load under which pauses are
// measured.
#pragma once

#include "tests/bench/publisher.hpp"
#include "tests/harness/broker.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace bench {

struct LoadOptions {
    double bytes_per_second = 20e6;  // of all publishers together; 0: as fast as it goes
    std::size_t publishers = 2;      // each to its own queue, "load.N", which has a consumer
    std::size_t body_size = 10'000;
    std::string queue_type = "classic";
};

// Runs from its construction to finish().
class Load {
public:
    Load(const harness::Broker& broker, const LoadOptions& options = {});
    ~Load();
    Load(const Load&) = delete;
    Load& operator=(const Load&) = delete;

    // Ends the clients. Throws Error when one of them failed.
    std::vector<Confirmed> finish();

private:
    struct Client;
    std::vector<std::unique_ptr<Client>> clients_;
};

// When something else ran beside the load.
struct Period {
    std::chrono::system_clock::time_point begin;
    std::chrono::system_clock::time_point end;
};

// Prints how long confirms took within these periods, and outside of them.
void print_latency(const std::vector<Confirmed>& confirmed, const std::vector<Period>& periods);

// Puts `count` persistent messages of `body_size` random bytes into a queue, and returns when all
// are confirmed.
void fill(const harness::Broker& broker, const std::string& queue, const std::string& queue_type,
          std::size_t count, std::size_t body_size);

// The same for each of several queues, which take turns as they do in production. Filling one after
// another would hide the cost of reading the files that they share.
void fill_in_turns(const harness::Broker& broker, const std::vector<std::string>& queues,
                   const std::string& queue_type, std::size_t count, std::size_t body_size);

// PREFIX1, PREFIX2 and so on.
std::vector<std::string> numbered_queues(const std::string& prefix, std::size_t count);

}  // namespace bench
