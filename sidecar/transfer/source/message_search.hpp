// Message search: finds the messages that have a text, across the queues and backups of a period.
#pragma once

#include "sidecar/transfer/source/period_queues.hpp"

namespace hot_backup {

struct FoundMessage {
    QueueName queue;
    std::size_t first_backup = 0;
    Sighting last = {};
    std::string exchange;
    std::string routing_key;
    std::uint64_t body_bytes = 0;
    std::string excerpt;  // some 200 bytes of the body: around the text, or else its beginning
};

struct SearchResult {
    std::vector<FoundMessage> messages;         // in the order of their first appearance
    std::vector<PeriodReader::Backup> backups;  // that were read, as the messages count them
};

struct SearchCallbacks {
    std::function<void(const Error&)> left_out;  // both as for PeriodReader
    BackupDirectory::BeforeRead before_read;
};

// Matches like has_text().
SearchResult search_messages(const std::vector<Repository>& repositories, const Period& period,
                             PeriodSelection& selection, const std::string& text,
                             const SearchCallbacks& callbacks);

}  // namespace hot_backup
