#include "sidecar/rabbitmq/queue/classic_store_scan.hpp"

#include "sidecar/rabbitmq/queue/classic_store_v2.hpp"
#include "sidecar/rabbitmq/queue/known_files.hpp"
#include "sidecar/rabbitmq/queue/queue_contents.hpp"
#include "sidecar/rabbitmq/queue/scan_cache.hpp"
#include "sidecar/rabbitmq/queue/scan_memo.hpp"
#include "sidecar/rabbitmq/stored_messages.hpp"

namespace hot_backup {
namespace {

// The messages of one file. A scan continues after the last known record.
struct SharedStoreScan {
    std::vector<SharedRecord> records;
    std::vector<FileBlock> scanned;  // the file's blocks when the records were last complete

    // Holes may follow the last record, and must not be read again for each queue.
    void complete(DataDirectory& data, const DataFile& file) {
        const auto blocks = data.blocks(file);
        if (!blocks.empty() && std::ranges::equal(blocks, scanned)) {
            return;
        }
        scanned.clear();
        extend(data, file);
        records.shrink_to_fit();
        scanned.assign(blocks.begin(), blocks.end());
    }

    void extend(DataDirectory& data, const DataFile& file) {
        const auto old_records = records.size();
        const auto begin = records.empty() ? 0 : records.back().end();
        const ScanMemo::Slot<std::vector<SharedRecord>> slot(data, file, {begin});
        if (const auto* known = slot.find()) {
            records.append_range(*known);
            return;
        }
        if (file.path.ends_with(".sqs")) {
            complete_v2(data, file);
        } else {
            complete_v1(data, file);
        }
        const auto added = std::span(records).subspan(old_records);
        slot.keep(added.size(), [&] { return std::vector(added.begin(), added.end()); });
    }

    void complete_v1(DataDirectory& data, const DataFile& file) {
        constexpr std::size_t length_size = 8;
        const std::uint64_t begin = records.empty() ? 0 : records.back().end();
        const std::string_view content = data.read(file, begin, file.size - begin);
        for (const FilePart& run : stored_messages(content)) {
            for (std::uint64_t at = run.offset; at < run.offset + run.size;) {
                const auto id = classic_message_id(content.substr(at + length_size));
                const std::uint64_t length = stored_length(&content[at]);
                records.push_back({id, begin + at + length_size + id.size(),
                                   static_cast<std::uint32_t>(length - id.size()), 1});
                at += length_size + length + 1;
            }
        }
    }

    void complete_v2(DataDirectory& data, const DataFile& file) {
        using Kind = SqsRecord::Kind;
        if (records.empty() && !sqs_magic.starts_with(data.read(file, 0, sqs_magic.size()))) {
            throw UnsupportedQueue(file.path + " has an unknown format");
        }
        std::uint64_t at = records.empty() ? sqs_header_size : records.back().end();
        for (auto rest = data.read(file, at, file.size); !rest.empty();) {
            const auto [kind, size] = sqs_record_at(rest);
            if (kind == Kind::torn) {
                return;
            }
            if (kind == Kind::invalid) {
                throw UnsupportedQueue(file.path + " has an unknown record at offset " +
                                       std::to_string(at));
            }
            if (kind == Kind::message) {
                records.push_back({classic_message_id(rest.substr(SqsRecord::id_offset)),
                                   at + SqsRecord::term_offset,
                                   static_cast<std::uint32_t>(size - SqsRecord::term_offset), 0});
            }
            at += size;
            rest.remove_prefix(size);
        }
    }
};

}  // namespace

void scan_shared_store(
    DataDirectory& data, const std::string& directory,
    const std::function<bool(const DataFile&, std::span<const SharedRecord>)>& consume) {
    require_known_files(data, directory, DirectoryKind::shared_store);
    // An .rdt file has the messages that RabbitMQ 3.x was moving when it stopped.
    for (const std::string_view suffix : {".rdq", ".rdt", ".sqs"}) {
        for (const auto& [number, file] : numbered_files(data, directory, suffix)) {
            SharedStoreScan uncached;
            auto* cache = data.shared_scans();
            auto& scan = cache != nullptr ? cache->resume<SharedStoreScan>(data, file) : uncached;
            scan.complete(data, file);
            if (!consume(file, scan.records)) {
                return;
            }
        }
    }
}

}  // namespace hot_backup
