// Period oracle: checks the PeriodReader, which reads only what changed, against reading every
// message of every backup.
#pragma once

#include <filesystem>

namespace transfer_tests {

// For all backups and queues of the repository: the same messages, order, and last sightings.
void check_period_reader(const std::filesystem::path& repository);

}  // namespace transfer_tests
