// Backup listing: the queues of one backup, with the depths that the backup records.
#pragma once

#include "sidecar/base/checksum.hpp"
#include "sidecar/definitions/queue_inventory.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"

namespace hot_backup {

// Queue names and types. Most backups share them with their neighbours.
class QueueCatalogue {
public:
    struct Entry {
        QueueName name;
        AnyQueueType type;
    };

    // `entries` are sorted by name, in UTF-8. Names may repeat: see list_queues().
    explicit QueueCatalogue(std::vector<Entry> entries);
    // Parses the output of text(). Returns nothing if it is invalid.
    static std::optional<QueueCatalogue> parse(std::string_view text);

    const std::vector<Entry>& entries() const noexcept { return entries_; }
    // The position of the first queue with this name.
    std::optional<std::size_t> find(const QueueName& name) const;
    const std::string& text() const noexcept { return text_; }
    // The digest of the text, in hexadecimal.
    const std::string& id() const noexcept { return id_; }

private:
    std::vector<Entry> entries_;
    std::string text_;
    std::string id_;
};

struct RecordedDepth {
    // The source of the count, from the least to the most reliable.
    enum class Basis : std::uint8_t {
        unknown,
        statistics,  // they lag by seconds
        flush,       // the queue's state just before the pause
    };
    Basis basis = Basis::unknown;
    std::uint64_t messages = 0;
};

struct BackupListing {
    std::shared_ptr<const QueueCatalogue> catalogue;
    std::vector<RecordedDepth> depths;  // one per catalogue entry

    // Returns the queue's name, type and estimated message count.
    StoredQueue queue(std::size_t position) const;

    // Serializes the catalogue's ID and the depths.
    std::string encode() const;
    // Returns null for an unknown ID.
    using FindCatalogue =
        std::function<std::shared_ptr<const QueueCatalogue>(const std::string& id)>;
    static std::optional<BackupListing> decode(std::string_view bytes, const FindCatalogue& find);
};

}  // namespace hot_backup
