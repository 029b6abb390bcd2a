// Backup listing: the queues of one backup, with the depths that the backup records.
#pragma once

#include "sidecar/base/checksum.hpp"
#include "sidecar/definitions/queue_inventory.hpp"
#include "sidecar/rabbitmq/queue/queue_name.hpp"

namespace hot_backup {

// Names and types, which most backups share with their neighbours.
class QueueCatalogue {
public:
    struct Entry {
        QueueName name;
        AnyQueueType type;
    };

    // Sorted by name, in UTF-8. Several queues may have the same name: see list_queues().
    explicit QueueCatalogue(std::vector<Entry> entries);
    // Nothing if it is not a text().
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
    // From the least to the most reliable.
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
    std::vector<RecordedDepth> depths;  // for each of its entries

    // With its name, its type and an estimate of its messages.
    StoredQueue queue(std::size_t position) const;

    // The catalogue's ID and the depths.
    std::string encode() const;
    // Returns null for an unknown ID.
    using FindCatalogue =
        std::function<std::shared_ptr<const QueueCatalogue>(const std::string& id)>;
    static std::optional<BackupListing> decode(std::string_view bytes, const FindCatalogue& find);
};

}  // namespace hot_backup
