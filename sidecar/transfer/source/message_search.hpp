// Message search: finds the messages that match a filter in the queues and backups of a period.
#pragma once

#include "sidecar/transfer/messages/filter_caveats.hpp"
#include "sidecar/transfer/messages/message_preview.hpp"
#include "sidecar/transfer/source/period_queues.hpp"

#include <chrono>
#include <deque>

namespace hot_backup {

struct FoundMessage {
    QueueName queue;
    std::size_t first_backup = 0;
    Sighting last = {};
    bool from_log = false;  // if set, the message has no position
    std::string exchange;
    std::string routing_key;
    std::uint64_t body_bytes = 0;
    MatchExcerpt excerpt;
    std::optional<Timestamp> received;
    std::string digest;  // only from a log: selection_digest()
    // Only from a log, where no position leads to the message, and only if the matches are limited.
    std::optional<MessagePreview> preview = {};
};

struct SearchResult {
    std::deque<FoundMessage> messages;          // in the order of their first appearance
    std::vector<PeriodReader::Backup> backups;  // those read; `messages` index into this
    std::map<QueueName, FilterCaveats> caveats;
    bool has_more = false;  // earlier matches were dropped
    bool timed_out = false;
};

struct SearchLimits {
    std::size_t messages = SIZE_MAX;  // the last ones are kept
    std::chrono::steady_clock::time_point deadline = std::chrono::steady_clock::time_point::max();
};

struct SearchCallbacks {
    std::function<void(const Error&)> left_out;  // all as for PeriodReader
    BackupDirectory::BeforeRead before_read;
    MinorityWarning minority = {};
    std::function<void(const std::string&)> log_warning = {};
    std::function<void(const WorkDone&)> progress = [](const WorkDone&) {};
};

// Throws like ContentFilter.
SearchResult search_messages(const std::vector<Repository>& repositories, const Period& period,
                             PeriodSelection& selection, const MessageChoice& choice,
                             const SearchCallbacks& callbacks, const SearchLimits& limits = {});

}  // namespace hot_backup
