#include "sidecar/restore/shutdown_files.hpp"

#include "sidecar/base/crypto.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/rabbitmq/dets.hpp"
#include "sidecar/rabbitmq/mnesia_log.hpp"
#include "sidecar/rabbitmq/salvage/classic_shutdown.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

using erlang::atom;
using erlang::integer;
using erlang::Term;

Term shutdown_property(std::string_view name, Term value) {
    return erlang::tuple({atom(name), std::move(value)});
}

// Identifies a queue to the shared store. Any 16 bytes that are unique in the vhost will do.
std::string store_client_id(const std::string& directory) {
    return md5(directory);
}

Term recovery_terms_of(const std::string& directory,
                       const std::vector<RecoveredSegment>& segments) {
    erlang::Map counts;
    std::uint64_t messages = 0;
    std::uint64_t bytes = 0;
    std::uint64_t end = 0;
    for (const RecoveredSegment& segment : segments) {
        if (segment.messages > 0) {
            counts.pairs.emplace_back(integer(segment.number), integer(segment.messages));
            messages += segment.messages;
            bytes += segment.body_bytes;
            end = std::max(end, (segment.number + std::uint64_t{1}) * index_segment_slots);
        }
    }
    // As after a crash, new messages begin a new segment, and all others count as redelivered.
    return erlang::list(
        {shutdown_property("v2_index_state", erlang::tuple({integer(2), std::move(counts)})),
         shutdown_property("next_seq_id", integer(end)),
         shutdown_property("next_deliver_seq_id", integer(end)),
         shutdown_property("persistent_ref", erlang::binary(store_client_id(directory))),
         shutdown_property("persistent_count", integer(messages)),
         shutdown_property("persistent_bytes", integer(bytes))});
}

// The format of ets:tab2file/2: a disk_log with the table's properties, and then its records.
template <class Rows, class RecordOf>
void encode_ets_table(std::string_view name, std::string_view type, const Rows& rows,
                      const RecordOf& record_of, const AppendBytes& append) {
    constexpr std::size_t buffer_size = std::size_t{1} << 16;
    std::string buffer(closed_mnesia_log);
    buffer += mnesia_log_entry(erlang::tuple(
        {shutdown_property("name", atom(name)), shutdown_property("type", atom(type)),
         shutdown_property("protection", atom("public")),
         shutdown_property("named_table", atom("false")), shutdown_property("keypos", integer(2)),
         shutdown_property("size", integer(rows.size()))}));
    for (const auto& row : rows) {
        buffer += mnesia_log_entry(record_of(row));
        if (buffer.size() >= buffer_size) {
            append(buffer);
            buffer.clear();
        }
    }
    append(buffer);
}

}  // namespace

void encode_recovery_terms(const RecoveredQueues& queues, const AppendBytes& append) {
    std::vector<Term> rows;
    for (const auto& [directory, segments] : queues) {
        erlang::List key;
        for (const char letter : directory) {
            key.elements.push_back(integer(static_cast<unsigned char>(letter)));
        }
        rows.push_back(erlang::tuple({std::move(key), recovery_terms_of(directory, segments)}));
    }
    append(unclosed_dets_set(rows));
}

void encode_store_clients(const RecoveredQueues& queues, const AppendBytes& append) {
    std::vector<std::string> clients;
    for (const auto& queue : queues) {
        clients.push_back("<<16#" + to_hex(store_client_id(queue.first)) + ":128>>");
    }
    append(std::string(classic_salvage::restored_shutdown_comment) + "{client_refs,[" +
           joined(clients, ",\n") + "]}.\n");
}

void encode_store_index(const StoreIndexRecords& records, const AppendBytes& append) {
    const auto location_of = [](const StoreIndexRecord& record) {
        return erlang::tuple({atom("msg_location"),
                              erlang::binary({record.id.data(), record.id.size()}),
                              integer(record.references), integer(record.file),
                              integer(record.offset), integer(record.size)});
    };
    encode_ets_table("rabbit_msg_store_ets_index", "set", records, location_of, append);
}

void encode_file_summary(const SharedFileUsages& files, const AppendBytes& append) {
    const auto record_of = [](const SharedFileUsages::value_type& file) {
        const Term unused = atom("undefined");
        const Term locked = atom("false");
        return erlang::tuple({atom("file_summary"), integer(file.first), integer(file.second.bytes),
                              unused, unused, integer(file.second.end), locked, unused});
    };
    encode_ets_table("rabbit_msg_store_file_summary", "ordered_set", files, record_of, append);
}

}  // namespace hot_backup
