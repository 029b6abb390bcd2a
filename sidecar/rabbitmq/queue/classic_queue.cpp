#include "sidecar/rabbitmq/queue/classic_queue.hpp"

#include "erlang_port/term_view.hpp"
#include "sidecar/rabbitmq/queue/classic_index.hpp"
#include "sidecar/rabbitmq/queue/classic_store_scan.hpp"
#include "sidecar/rabbitmq/queue/expiry_times.hpp"
#include "sidecar/rabbitmq/queue/known_files.hpp"
#include "sidecar/rabbitmq/queue/scan_cache.hpp"
#include "sidecar/rabbitmq/queue/transient_export.hpp"

#include <algorithm>
#include <bit>
#include <deque>
#include <limits>

namespace hot_backup {
namespace {

constexpr const char* shared_store_name = "/msg_store_persistent";
constexpr const char* transient_store_name = "/msg_store_transient";

// The records of a .qs file that were found valid.
struct QueueStoreScan {
    struct Record {
        std::uint64_t offset;
        std::uint64_t size;
        std::uint64_t end() const { return offset + queue_store_header + size; }
    };
    std::vector<Record> records;
};

// A Bloom filter with one hash. Each queue looks at every record of the shared store, and this
// rejects most records of other queues without a search.
class MessageIdFilter {
public:
    explicit MessageIdFilter(std::size_t ids)
        : mask_(std::bit_ceil(32 * ids) - 1), bits_(mask_ + 1) {}

    void add(const ClassicMessageId& id) { bits_[bit_of(id)] = true; }
    bool may_contain(const ClassicMessageId& id) const { return bits_[bit_of(id)]; }

private:
    // RabbitMQ's IDs are pseudorandom already.
    std::size_t bit_of(const ClassicMessageId& id) const {
        const auto [first, second] = std::bit_cast<std::array<std::uint64_t, 2>>(id);
        return (first + second) & mask_;
    }

    std::size_t mask_;
    std::vector<bool> bits_;
};

class ClassicQueue final : public QueueContents {
public:
    // `directories` are in the order of delivery.
    ClassicQueue(DataDirectory& data, const std::string& vhost_directory,
                 const std::vector<std::string>& directories,
                 const std::optional<DataFile>& exported)
        : data_(data) {
        auto lanes =
            exported ? read_transient_export(data_, *exported) : std::vector<TransientLane>();
        lanes.resize(directories.size());
        Unresolved unresolved;
        for (std::size_t lane = 0; lane < directories.size(); ++lane) {
            require_known_files(data_, directories[lane], DirectoryKind::classic_queue);
            read_lane(vhost_directory, directories[lane], lane, lanes[lane], exported, unresolved);
        }
        in_shared_store_ = unresolved.persistent.size() + unresolved.transient.size();
        locate_shared(unresolved.persistent, vhost_directory + shared_store_name);
        locate_shared(unresolved.transient, vhost_directory + transient_store_name);
        for (std::size_t position = 0; position < locations_.size(); ++position) {
            if (unresolved.is_transient[position] && locations_[position].file != absent) {
                ++transient_;
            }
        }
        incomplete_ =
            std::erase_if(locations_, [](const Location& place) { return place.file == absent; });
        for (const auto& location : locations_) {
            stored_bytes_ += location.size;
        }
    }

    QueueCounts counts() const override {
        return {.messages = locations_.size(),
                .incomplete = incomplete_,
                .in_shared_store = in_shared_store_,
                .transient = transient_,
                .stored_bytes = stored_bytes_};
    }

    StoredMessage read(std::uint64_t position) override {
        const Location& location = locations_.at(position);
        const DataFile& file = files_[location.file].file;
        const auto bytes = bytes_at(location);
        if (!bytes) {
            throw corrupt_file(file, location.offset, "a message has a wrong size or checksum");
        }
        try {
            return {
                .bytes = bytes->substr(0, 1 + erlang::TermView::of_message(*bytes).bytes().size()),
                .expires = expiries_.find(location.key)};
        } catch (const Error&) {
            throw corrupt_file(file, location.offset, "a message is not a valid Erlang term");
        }
    }

    MessageLocation locate(std::uint64_t position) override {
        const Location& location = locations_.at(position);
        const auto& [file, is_queue_store] = files_[location.file];
        return {&data_, &file, location.offset,
                location.size + (is_queue_store ? queue_store_header : 0)};
    }

    std::uint64_t key(std::uint64_t position) const override { return locations_.at(position).key; }

private:
    static constexpr std::uint32_t absent = std::numeric_limits<std::uint32_t>::max();

    struct MessageFile {
        DataFile file;
        bool is_queue_store = false;
    };
    struct Location {
        std::uint64_t offset = 0;
        std::uint32_t size = 0;
        std::uint32_t file = absent;  // in files_
        std::uint64_t key = 0;
    };
    struct SharedMessage {
        ClassicMessageId id;
        std::size_t position;  // in locations_
    };

    // Needed only while the queue is opened.
    struct Unresolved {
        std::deque<SharedMessage> persistent;
        std::deque<SharedMessage> transient;
        std::vector<bool> is_transient;  // for each of locations_
    };

    // Merges the index with the exported messages, by sequence number.
    void read_lane(const std::string& vhost_directory, const std::string& directory,
                   std::uint64_t lane, const TransientLane& transient,
                   const std::optional<DataFile>& exported, Unresolved& unresolved) {
        auto next = transient.messages.begin();
        const auto add_exported_below = [&](std::uint64_t end) {
            for (; next != transient.messages.end() && next->sequence < end; ++next) {
                add({ClassicIndexEntry::Store::index,
                     &*exported,
                     next->offset,
                     next->size,
                     {},
                     next->sequence,
                     false},
                    lane, unresolved);
            }
        };
        const auto add_indexed = [&](const ClassicIndexEntry& entry) {
            add_exported_below(entry.sequence);
            // The queue may have written a message after it was exported.
            const bool is_exported =
                next != transient.messages.end() && next->sequence == entry.sequence;
            if (entry.is_persistent || (!is_exported && entry.sequence >= transient.first)) {
                add(entry, lane, unresolved);
            }
        };
        const std::size_t first = locations_.size();
        read_classic_index(data_, vhost_directory, directory, add_indexed,
                           transient.first != UINT64_MAX);
        add_exported_below(UINT64_MAX);
        check_newest_records(first);
    }

    std::uint32_t number_of(const DataFile& file, bool is_queue_store) {
        if (files_.empty() || files_.back().file.path != file.path) {
            files_.push_back({file, is_queue_store});
        }
        return static_cast<std::uint32_t>(files_.size() - 1);
    }

    void add(const ClassicIndexEntry& entry, std::uint64_t lane, Unresolved& unresolved) {
        using Store = ClassicIndexEntry::Store;
        Location location{entry.offset, entry.size, absent, lane << 56U | entry.sequence};
        if (entry.store == Store::shared) {
            (entry.is_persistent ? unresolved.persistent : unresolved.transient)
                .push_back({entry.id, locations_.size()});
        } else if (entry.store == Store::index) {
            location.file = number_of(*entry.file, false);
        } else if (entry.store == Store::queue && entry.offset <= entry.file->size &&
                   queue_store_header + entry.size <= entry.file->size - entry.offset) {
            location.file = number_of(*entry.file, true);
        }
        if (entry.expiry != 0) {
            expiries_.add(location.key, entry.expiry / 1000 + 1);
        }
        locations_.push_back(location);
        unresolved.is_transient.push_back(!entry.is_persistent);
    }

    // None: the record is not valid.
    std::optional<std::string_view> bytes_at(const Location& location) {
        const auto& [file, is_queue_store] = files_[location.file];
        if (!is_queue_store) {
            return data_.read(file, location.offset, location.size);
        }
        const auto record = data_.read(file, location.offset, queue_store_header + location.size);
        if (!is_queue_store_record(record, location.size)) {
            return std::nullopt;
        }
        return record.substr(queue_store_header);
    }

    // The index may be ahead of the queue's store, but only by what the queue had buffered. Older
    // records are not read before they are needed.
    void check_newest_records(std::size_t first) {
        constexpr std::size_t newest = 16384;
        const std::size_t end = locations_.size();
        std::uint32_t scanned = absent;
        QueueStoreScan* scan = nullptr;
        for (std::size_t position = end - std::min(end - first, newest); position < end;
             ++position) {
            Location& location = locations_[position];
            if (location.file == absent || !files_[location.file].is_queue_store) {
                continue;
            }
            if (auto* cache = data_.scan_cache(); cache != nullptr && scanned != location.file) {
                scanned = location.file;
                scan = &cache->resume<QueueStoreScan>(data_, files_[scanned].file);
            }
            if (!(scan != nullptr ? is_valid(location, *scan) : bytes_at(location).has_value())) {
                location.file = absent;
            }
        }
    }

    bool is_valid(const Location& location, QueueStoreScan& scan) {
        const auto known = std::ranges::lower_bound(scan.records, location.offset, {},
                                                    &QueueStoreScan::Record::offset);
        if (known != scan.records.end()) {
            return (known->offset == location.offset && known->size == location.size) ||
                   bytes_at(location);
        }
        if (!bytes_at(location)) {
            return false;
        }
        scan.records.push_back({location.offset, location.size});
        return true;
    }

    void locate_shared(std::deque<SharedMessage>& shared, const std::string& store) {
        if (shared.empty()) {
            return;
        }
        std::ranges::sort(shared, {}, &SharedMessage::id);
        MessageIdFilter filter(shared.size());
        for (const auto& message : shared) {
            filter.add(message.id);
        }
        std::size_t missing = shared.size();
        scan_shared_store(data_, store, [&](const DataFile& file, auto records) {
            missing -= locate_in(file, records, shared, filter);
            return missing > 0;
        });
    }

    // Returns the number of entries that got a location.
    std::size_t locate_in(const DataFile& file, std::span<const SharedRecord> records,
                          const std::deque<SharedMessage>& shared, const MessageIdFilter& filter) {
        std::size_t found = 0;
        for (const auto& record : records) {
            if (!filter.may_contain(record.id)) {
                continue;
            }
            for (const auto& message :
                 std::ranges::equal_range(shared, record.id, {}, &SharedMessage::id)) {
                if (Location& location = locations_[message.position]; location.file == absent) {
                    location = {record.offset, record.size, number_of(file, false), location.key};
                    ++found;
                }
            }
        }
        return found;
    }

    DataDirectory& data_;
    std::vector<MessageFile> files_;
    std::deque<Location> locations_;  // grows without a second copy
    ExpiryTimes expiries_;
    std::uint64_t incomplete_ = 0;
    std::uint64_t in_shared_store_ = 0;
    std::uint64_t transient_ = 0;
    std::uint64_t stored_bytes_ = 0;
};

std::string directory_of_vhost(std::string_view vhost) {
    return "msg_stores/vhosts/" + hashed_directory_name(vhost);
}

}  // namespace

std::vector<std::string> classic_queue_directories(std::string_view vhost, std::string_view name,
                                                   std::optional<std::int64_t> max_priority) {
    const std::string parent = directory_of_vhost(vhost) + "/queues/";
    std::vector<std::string> directories;
    const auto add_directory = [&](const std::string& suffix) {
        const std::string key = std::string("queue").append(vhost).append(name).append(suffix);
        directories.push_back(parent + hashed_directory_name(key));
    };
    if (max_priority) {
        for (auto level = std::clamp<std::int64_t>(*max_priority, 1, 255); level >= 0; --level) {
            add_directory({'\0', static_cast<char>(level)});
        }
    } else {
        add_directory("");
    }
    return directories;
}

std::string shared_store_directory(std::string_view vhost) {
    return directory_of_vhost(vhost) + shared_store_name;
}

std::string transient_store_directory(std::string_view vhost) {
    return directory_of_vhost(vhost) + transient_store_name;
}

std::unique_ptr<QueueContents> open_classic_queue(DataDirectory& data, std::string_view vhost,
                                                  std::string_view name,
                                                  std::optional<std::int64_t> max_priority,
                                                  bool with_transient) {
    const std::string vhost_directory = directory_of_vhost(vhost);
    if (!data.has_directory(vhost_directory)) {
        throw UnsupportedQueue("the directory of its vhost, " + vhost_directory + ", is missing");
    }
    return std::make_unique<ClassicQueue>(
        data, vhost_directory, classic_queue_directories(vhost, name, max_priority),
        with_transient ? data.find(transient_export_path(vhost, name)) : std::nullopt);
}

}  // namespace hot_backup
