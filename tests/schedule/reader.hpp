// A reader of a guide: types the commands behind `$ ` on a terminal, and compares the output that
// the guide shows.
#pragma once

#include "tests/harness/broker.hpp"
#include "tests/harness/s3_server.hpp"

#include <functional>
#include <map>
#include <string>

namespace schedule_tests {

// The text of docs/<page> from one heading up to another, or to the end.
std::string passage(const std::string& page, const std::string& heading,
                    const std::string& next_heading = {});

// Whether the output has the passages between the omissions (`...`), in their order. Colours, line
// breaks, backup IDs and times are ignored.
bool shows(const std::string& output, const std::string& shown);

// A machine with a plain terminal, on which no hourly backup is due during a test.
harness::BrokerOptions readers_machine();
// The same, which also trusts the store's CA, and knows nothing else of it.
harness::BrokerOptions readers_machine(const harness::S3Server& store);

class Reader {
public:
    // Patterns of the guide's examples, and what the test has instead.
    std::map<std::string, std::string> examples;
    // Commands that need a real machine, and what the test does instead.
    std::map<std::string, std::function<void()>> stand_ins;

    // `cat` shows a file that the reader saves in `home`. A command must fail if and only if the
    // guide shows an ERROR, and warn if and only if it shows a WARNING.
    void follow(const std::string& text, const harness::Broker& node,
                const std::filesystem::path& home);
    std::string adapted(std::string text, const harness::Broker& node,
                        const std::filesystem::path& home) const;
    // By all commands so far.
    const std::string& printed() const { return printed_; }

private:
    void type(const std::string& command, const std::string& shown, const harness::Broker& node,
              const std::filesystem::path& home);

    std::string printed_;
};

// The queue gives exactly "order 1" to "order <count>", and is empty afterwards.
void expect_orders(const harness::Broker& node, const std::string& queue, int count);
void publish_orders(const harness::Broker& node, const std::string& queue, int first, int last);

}  // namespace schedule_tests
