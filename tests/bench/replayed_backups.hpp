// Replayed backups: a month of backups of a real node, written in minutes.
//
// Between two real backups, messages were published to one quorum queue. Every prefix of the
// write-ahead log is a state that the node passed through, so each replayed backup has the files of
// the first real one, a longer prefix of the second one's log, and statistics to match.
#pragma once

#include <chrono>
#include <cstddef>
#include <filesystem>
#include <string>

namespace bench {

struct Replay {
    std::filesystem::path source;  // a repository with the two backups
    std::string queue;
    std::size_t backups = 0;
    std::size_t messages_per_backup = 10;
    std::size_t body_size = 1024;  // shorter log entries are not messages
    std::chrono::seconds interval{300};
    // Only every nth backup adds messages. The others repeat it, which is much faster to write.
    std::size_t changes_every = 1;
};

// Creates a repository of verified backups that end at the present.
void replay_backups(const Replay& replay, const std::filesystem::path& destination);

}  // namespace bench
