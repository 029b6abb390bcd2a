// Shared store check: compares the store files of a vhost with what its queues' indexes name.
//
// The files have no checksums, and compaction leaves zeros and fragments in them. So only a message
// that an index names and that is not there shows damage, and only if a crash does not explain it:
// an index may be ahead of the store, and may lack the latest acknowledgements.
#pragma once

#include "sidecar/rabbitmq/queue/classic_format.hpp"
#include "sidecar/rabbitmq/salvage/classic_directory.hpp"
#include "sidecar/rabbitmq/salvage/node_check.hpp"

namespace hot_backup::classic_salvage {

class SharedStore {
public:
    // Scans all files.
    SharedStore(NodeCheck& check, const std::string& vhost_directory);

    bool is_empty() const { return records_.empty(); }
    bool contains(const ClassicMessageId& id) const { return find(id) != nullptr; }
    // Empty if the store does not have the message. Valid until the next read of the directory.
    std::string_view term_of(const ClassicMessageId& id);

    // Adds an index entry. Call it queue by queue, in index order. `queue` must outlive finish().
    void add_reference(QueueDirectory& queue, std::uint64_t position, const ClassicMessageId& id,
                       const std::string& index);
    // Reports and repairs the damage, and counts the queues' losses. Returns how many of the
    // references of each queue have no message.
    std::map<const QueueDirectory*, std::uint64_t> finish();

private:
    struct Record {
        ClassicMessageId id;
        std::uint64_t offset;
        std::uint64_t size;  // including its header and trailer
        std::size_t file;
    };
    struct StoreFile {
        DataFile file;
        bool is_newest = false;
        bool is_blank = false;  // empty, or all zeros
        // The bytes between the messages, unless they are zeros.
        std::vector<FileRange> gaps = {};
        // The records to add under another id.
        std::vector<std::pair<ClassicMessageId, Record>> copies = {};
        bool is_damaged = false;
        // Version 2: the messages, which are all that a repair keeps.
        std::vector<FileRange> messages = {};

        bool is_v2() const { return file.path.ends_with(".sqs"); }
        // The offset of the message id within a record.
        std::size_t id_offset() const;
        FileRange term_of(const Record& record) const;
    };
    struct Missing {
        QueueDirectory* queue;
        std::uint64_t position;
        ClassicMessageId id;
        std::string index;
        bool precedes_stored = false;
        bool may_be_acknowledged() const { return queue->may_be_acknowledged(position); }
    };

    const Record* find(const ClassicMessageId& id) const;
    bool add_record(std::string_view content, Record record);
    void scan_v1(std::size_t number);
    void scan_v2(std::size_t number);
    void match_damaged_ids();
    void find_damaged_records();
    void find_blank_files();
    void report(StoreFile& store_file, std::optional<std::uint64_t> offset, std::string reason,
                std::string repair);
    void rewrite_v1(const StoreFile& damaged);
    void rewrite_v2(const StoreFile& damaged);

    NodeCheck& check_;
    std::string directory_;
    std::vector<StoreFile> files_;
    std::vector<Record> records_;  // ordered by id
    // The records whose term and header have different ids, keyed by the id in the term.
    std::map<ClassicMessageId, Record> by_inner_id_;
    std::vector<Missing> missing_;
    std::set<ClassicMessageId> damaged_ids_;  // of `missing_`, those whose remains were found
    bool has_lost_messages_ = false;
};

}  // namespace hot_backup::classic_salvage
