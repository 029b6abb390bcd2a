// WAL index: the stored form of a WalScan. docs/internals/format.md, "wal_index".
#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"
#include "sidecar/rabbitmq/queue/wal_scan.hpp"

namespace hot_backup {
namespace {

constexpr std::string_view wal_index_magic = "RHWI\1";

}  // namespace

std::string wal_index_path(std::string_view log) {
    return std::string(wal_index_kind).append("/").append(log).append(".spans");
}

// Only full spans are written, so the index of a longer log starts with that of the shorter one.
std::string WalScan::encode_index(std::uint64_t log_size) const {
    std::string bytes(wal_index_magic);
    for (const auto& span : spans_) {
        if (!span.is_full() || span.end > log_size) {
            break;
        }
        append_big_endian(bytes, span.end, 5);
        append_big_endian(bytes, span.last_record, 5);
        bytes.append(span.anchor.bytes.begin(), span.anchor.bytes.end());
        append_big_endian(bytes, span.bindings.size(), 2);
        for (const auto& [writer, offset, uid] : span.bindings) {
            append_big_endian(bytes, writer, 3);
            append_big_endian(bytes, offset, 5);
            append_long_string(bytes, uid);
        }
        append_big_endian(bytes, span.servers.size(), 2);
        for (const auto server : span.servers) {
            append_big_endian(bytes, server, 3);
        }
    }
    return bytes;
}

std::optional<WalScan> WalScan::parse_index(std::string_view bytes) try {
    if (!bytes.starts_with(wal_index_magic)) {
        return std::nullopt;
    }
    WalScan scan;
    for (FieldReader reader(bytes.substr(wal_index_magic.size())); !reader.at_end();) {
        Span span{scan.end(), reader.number(5), reader.number(5)};
        std::ranges::copy(reader.take(span.anchor.bytes.size()), span.anchor.bytes.begin());
        if (span.last_record < span.begin || span.last_record >= span.end) {
            return std::nullopt;
        }
        scan.spans_.push_back(std::move(span));
        for (auto left = reader.number(2); left > 0; --left) {
            scan.bind({reader.number(3), reader.number(5), std::string(reader.long_string())});
        }
        for (auto left = reader.number(2); left > 0; --left) {
            const auto server = static_cast<std::uint32_t>(reader.number(3));
            if (server >= scan.servers_.size()) {
                return std::nullopt;
            }
            scan.add_server(server);
        }
    }
    return scan;
} catch (const Error&) {
    return std::nullopt;
}

}  // namespace hot_backup
