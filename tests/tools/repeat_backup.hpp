// Fills a repository with many backups quickly, by repeating one manifest under earlier IDs.
#pragma once

#include <chrono>
#include <filesystem>

namespace tools {

// Repeats the oldest backup of an unencrypted repository of one node, at this interval into the
// past. The repetitions can be listed, but own no packs.
void repeat_oldest_backup(const std::filesystem::path& repository, std::size_t count,
                          std::chrono::seconds interval);

}  // namespace tools
