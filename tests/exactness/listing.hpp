// Listing: what the queue readers find in a backup, judged by the clients' ledger and compared with
// what the booted backup served.
#pragma once

#include "tests/exactness/examination.hpp"

#include <filesystem>

namespace exactness {

struct StoredBackup {
    std::string id;
    std::filesystem::path repository;
};

struct Listing {
    Verdict verdict;
    // Differences from the boot that no election explains, and shortfalls against `expected`.
    std::vector<std::string> differences;
    std::uint64_t expected = 0;  // the sum of the lower bounds from the queues' own counts
    // Replicated queues for which the boot elected a member with a shorter or older log.
    std::vector<std::string> elections;
    std::chrono::milliseconds time_to_pause{};  // from the beginning of the backup

    bool exact() const { return verdict.exact() && differences.empty(); }
    std::string summary() const;
    std::string problems() const;
};

// Runs `messages` for each durable queue that owes a message and was not being deleted.
// Throws Error if that fails, or falls back to a booted broker.
Listing examine_listing(const StoredBackup& backup, const Examination& boot, const Load& load,
                        const Standstill& standstill);

}  // namespace exactness
