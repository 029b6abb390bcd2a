// Stream tracking: the offsets that consumers have stored, and the sequences of named publishers.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace hot_backup {

struct StreamTracking {
    std::map<std::string, std::uint64_t> offsets = {};
    // Publisher sequences, except those of AMQP channels, which end with their process.
    std::map<std::string, std::uint64_t> sequences = {};

    // Applies a chunk's trailer, or the record of a tracking chunk. False: it is malformed.
    [[nodiscard]] bool apply(std::string_view entries, bool is_snapshot);
};

// Whether Osiris can recover these entries: they are complete and have known types.
bool is_valid_tracking(std::string_view entries, bool is_snapshot);

}  // namespace hot_backup
