// Listing: what the queue readers find in a backup, judged by the clients' ledger and compared with
// what the booted backup served.
#pragma once

#include "tests/exactness/examination.hpp"

#include <filesystem>

namespace exactness {

struct StoredBackup {
    std::string id;
    std::vector<std::filesystem::path> repositories;  // one for each node
};

struct Listing {
    Verdict verdict;
    std::vector<std::string> differences;  // from the boot, that no election explains
    // Replicated queues for which the boot elected a member with a shorter or older log.
    std::vector<std::string> elections;

    bool exact() const { return verdict.exact() && differences.empty(); }
    std::string summary() const;
    std::string problems() const;
};

// Runs `messages` for each durable queue that had confirmed a message and was not being deleted.
// Throws Error if that fails, or falls back to a booted broker.
Listing examine_listing(const StoredBackup& backup, const Examination& boot, const Load& load,
                        const Standstill& standstill);

}  // namespace exactness
