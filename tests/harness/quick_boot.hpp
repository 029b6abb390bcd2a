// What halves the boot of a test broker.
#pragma once

#include "tests/harness/broker.hpp"

#include <filesystem>

namespace harness {

// Adds to the environment of a broker of the RabbitMQ in `home`; what it needs goes below `files`.
// Of RabbitMQ's plugins the broker can then enable only those that it was started with.
void boot_quickly(const std::filesystem::path& home, const std::filesystem::path& files,
                  BrokerOptions& options);

}  // namespace harness
