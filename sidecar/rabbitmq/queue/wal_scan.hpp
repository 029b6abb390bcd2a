// WAL scan: where the entries of each Ra server are in one write-ahead log.
//
// The log is divided into spans of about 1 MiB. Its index (docs/internals/format.md, "wal_index")
// names the servers of each span, so a reader scans only the spans that it needs, and those after
// the index. A log is only appended to. So a scan or an index stays valid while its last record is
// in its place.
#pragma once

#include "sidecar/rabbitmq/queue/queue_contents.hpp"
#include "sidecar/rabbitmq/wal_record.hpp"

#include <functional>
#include <map>
#include <memory>

namespace hot_backup {

inline constexpr std::string_view wal_index_kind = "wal_index";
// A shorter log is scanned as fast as an index is fetched.
inline constexpr std::uint64_t min_indexed_wal = std::uint64_t{8} << 20;

// The path of the index of a DataFile, both in a backup and in a DataDirectory.
std::string wal_index_path(std::string_view log);

// Nothing at zeros, or if the record is not complete.
std::optional<WalRecord> wal_record_at(DataDirectory& data, const DataFile& file,
                                       std::uint64_t offset);
bool has_valid_checksum(DataDirectory& data, const DataFile& file, const WalRecord& record);
// A digest of the start of the record in this range, which has the leader's time.
Digest wal_anchor(DataDirectory& data, const DataFile& file, std::uint64_t begin,
                  std::uint64_t end);

class WalScan {
public:
    struct Record {
        std::uint64_t index = 0;
        std::uint64_t term = 0;
        std::uint64_t offset = 0;  // of the entry
        std::uint32_t size = 0;
        std::uint32_t server = 0;
    };

    // Continues the directory's earlier scan of the file, or its index, if either is valid. `other`
    // may be a scan of the same log in an earlier or later backup: the two then share their common
    // spans. Throws UnsupportedQueue, and Error damaged.
    static std::shared_ptr<WalScan> of(DataDirectory& data, const DataFile& file,
                                       const WalScan* other = nullptr);
    // The file's index, which continues `earlier` if that is valid. It ends before the first
    // corrupt record, or when `goes_on` returns false for the number of newly scanned bytes.
    static std::string build_index(DataDirectory& data, const DataFile& file,
                                   std::string_view earlier,
                                   const std::function<bool(std::uint64_t)>& goes_on);

    // The server's records in the order of the file, from its last `spans` spans. Both throw Error
    // damaged.
    void for_each(DataDirectory& data, const DataFile& file, const std::string& uid,
                  const std::function<void(const Record&)>& consume, std::size_t spans = SIZE_MAX);
    std::optional<Record> last_of(DataDirectory& data, const DataFile& file,
                                  const std::string& uid);

private:
    // Maps a writer number to a server's UID, from `offset` on.
    struct Binding {
        std::uint64_t writer = 0;
        std::uint64_t offset = 0;
        std::string uid;
    };
    struct Span {
        std::uint64_t begin = 0;
        std::uint64_t end = 0;
        std::uint64_t last_record = 0;  // its offset
        Digest anchor = {};             // of that record
        std::vector<Binding> bindings = {};
        std::vector<std::uint32_t> servers = {};
        // Empty: only the index has described the span. Scans of one log share them.
        std::shared_ptr<std::vector<Record>> records = std::make_shared<std::vector<Record>>();

        bool is_full() const noexcept;
    };

    // In wal_index.cpp. Nothing: the bytes are not an index.
    static std::optional<WalScan> parse_index(std::string_view bytes);
    std::string encode_index(std::uint64_t log_size = UINT64_MAX) const;

    std::uint64_t end() const noexcept;
    bool matches(DataDirectory& data, const DataFile& file) const;
    void adopt(DataDirectory& data, const DataFile& file, std::string_view index);
    void share_records(const WalScan& other);
    bool extend(DataDirectory& data, const DataFile& file);
    void append(const Span& added);
    bool scan_span(DataDirectory& data, const DataFile& file);
    const std::vector<Record>& records_of(DataDirectory& data, const DataFile& file, Span& span);
    std::optional<std::uint32_t> server_at(std::uint64_t writer, std::uint64_t offset) const;
    // Both add to the last span.
    std::uint32_t bind(Binding binding);
    void add_server(std::uint32_t server);

    std::vector<Span> spans_;
    std::map<std::string, std::uint32_t> servers_;      // by UID, numbered as they first appear
    std::vector<std::vector<std::uint32_t>> spans_of_;  // by server
    std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint32_t> writers_;  // the bindings
    std::vector<FileBlock> blocks_;  // of the file, when it was last scanned
};

}  // namespace hot_backup
