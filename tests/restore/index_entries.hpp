// Entries in the index of a classic queue of version 1, as rabbit_queue_index writes them.
#pragma once

#include "tests/harness/big_endian.hpp"

#include <cstdint>
#include <string>

namespace restore_test {

using harness::big_endian;

// What follows the head of a persistent message, in a segment and in the journal.
inline std::string stored_message(const std::string& term) {
    return std::string(28, 'p') + big_endian(term.size(), 4) + term;
}

inline std::string segment_message(std::uint64_t number, const std::string& term) {
    return big_endian(0xC000U | number, 2) + stored_message(term);
}

// The first of a message is its delivery, the second its acknowledgement.
inline std::string segment_mark(std::uint64_t number) {
    return big_endian(0x4000U | number, 2);
}

inline std::string journal_message(std::uint64_t number, const std::string& term) {
    return big_endian(number, 8) + stored_message(term);
}

inline std::string journal_delivery(std::uint64_t number) {
    return big_endian(std::uint64_t{2} << 62U | number, 8);
}

inline std::string journal_acknowledgement(std::uint64_t number) {
    return big_endian(std::uint64_t{3} << 62U | number, 8);
}

}  // namespace restore_test
