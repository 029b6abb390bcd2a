#include "sidecar/rabbitmq/queue/wal_scan.hpp"

#include "sidecar/rabbitmq/queue/scan_cache.hpp"
#include "sidecar/rabbitmq/queue/scan_memo.hpp"
#include "sidecar/rabbitmq/zlib_checksums.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

WalScan::Record scanned_record(const WalRecord& record, std::uint32_t server) {
    return {record.index, record.term, record.entry_offset,
            static_cast<std::uint32_t>(record.end - record.entry_offset), server};
}

// Empty if it is absent or unreadable: the log itself has the same information.
std::string read_wal_index(DataDirectory& data, const DataFile& log) try {
    const auto index = data.find(wal_index_path(log.path));
    return index ? std::string(data.read(*index, 0, index->size)) : std::string();
} catch (const Error& error) {
    if (error.code() != ErrorCode::damaged) {
        throw;
    }
    return {};
}

}  // namespace

std::optional<WalRecord> wal_record_at(DataDirectory& data, const DataFile& file,
                                       std::uint64_t offset) {
    const auto record = read_wal_record(
        [&](std::uint64_t at, std::uint64_t size) { return data.read(file, at, size); }, offset);
    return record && record->end <= file.size ? record : std::nullopt;
}

bool has_valid_checksum(DataDirectory& data, const DataFile& file, const WalRecord& record) {
    return record.adler32 == 0 ||
           record.adler32 == adler32_of(data.read(file, record.checked_offset,
                                                  record.end - record.checked_offset));
}

Digest wal_anchor(DataDirectory& data, const DataFile& file, std::uint64_t begin,
                  std::uint64_t end) {
    constexpr std::uint64_t anchor_bytes = 256;
    return checksum(data.read(file, begin, std::min(anchor_bytes, end - begin)));
}

bool WalScan::Span::is_full() const noexcept {
    constexpr std::uint64_t max_bytes = std::uint64_t{1} << 20;
    constexpr std::size_t max_records = 2048;
    return records->empty() || records->size() >= max_records || end - begin >= max_bytes;
}

std::shared_ptr<WalScan> WalScan::of(DataDirectory& data, const DataFile& file,
                                     const WalScan* other) {
    std::shared_ptr<WalScan> uncached;
    auto* cache = data.shared_scans();
    auto& scan = cache != nullptr ? cache->value_of<std::shared_ptr<WalScan>>(file.path) : uncached;
    const auto blocks = data.blocks(file);
    if (scan && !blocks.empty() && std::ranges::equal(blocks, scan->blocks_)) {
        return scan;
    }
    if (!scan || !scan->matches(data, file)) {
        scan = std::make_shared<WalScan>();
    }
    if (other != nullptr && scan->spans_.empty()) {
        scan->adopt(data, file, other->encode_index(file.size));
        scan->share_records(*other);
    }
    if (file.size >= scan->end() + min_indexed_wal) {
        // The reader of an earlier backup may still use it, and its file lacks the new spans.
        scan = scan.use_count() > 1 ? std::make_shared<WalScan>(*scan) : scan;
        scan->adopt(data, file, read_wal_index(data, file));
    }
    while (scan->extend(data, file)) {
    }
    scan->blocks_.assign(blocks.begin(), blocks.end());
    return scan;
}

std::string WalScan::build_index(DataDirectory& data, const DataFile& file,
                                 std::string_view earlier,
                                 const std::function<bool(std::uint64_t)>& goes_on) {
    WalScan scan;
    scan.adopt(data, file, earlier);
    const auto start = scan.end();
    try {
        while (goes_on(scan.end() - start) && scan.scan_span(data, file)) {
            *scan.spans_.back().records = std::vector<Record>();
        }
    } catch (const Error& error) {
        if (error.code() != ErrorCode::damaged) {
            throw;
        }
    }
    return scan.encode_index();
}

std::uint64_t WalScan::end() const noexcept {
    return spans_.empty() ? wal_magic.size() : spans_.back().end;
}

bool WalScan::matches(DataDirectory& data, const DataFile& file) const {
    return !spans_.empty() && end() <= file.size &&
           spans_.back().anchor == wal_anchor(data, file, spans_.back().last_record, end());
}

// Every scan of a log finds the same spans and numbers the servers alike.
void WalScan::adopt(DataDirectory& data, const DataFile& file, std::string_view index) {
    auto indexed = parse_index(index);
    if (!indexed || indexed->end() <= end() || !indexed->matches(data, file)) {
        return;
    }
    indexed->share_records(*this);
    *this = std::move(*indexed);
}

void WalScan::share_records(const WalScan& other) {
    for (std::size_t number = 0; number < std::min(spans_.size(), other.spans_.size()) &&
                                 spans_[number].end == other.spans_[number].end;
         ++number) {
        spans_[number].records = other.spans_[number].records;
    }
}

// Like scan_span(), but through the ScanMemo.
bool WalScan::extend(DataDirectory& data, const DataFile& file) {
    const auto start = end();
    const bool continues = !spans_.empty() && !spans_.back().is_full();
    const auto old_records = continues ? spans_.back().records->size() : 0;
    const auto old_bindings = continues ? spans_.back().bindings.size() : 0;
    const ScanMemo::Slot<Span> slot(data, file, {start, old_records, old_bindings});
    if (const auto* added = slot.find()) {
        append(*added);
        return spans_.back().is_full();
    }
    const bool is_full = scan_span(data, file);
    if (end() > start) {
        const auto& span = spans_.back();
        const auto records = std::span(*span.records).subspan(old_records);
        const auto bindings = std::span(span.bindings).subspan(old_bindings);
        slot.keep(records.size(), [&] {
            Span added{start, span.end, span.last_record, span.anchor};
            added.bindings.assign(bindings.begin(), bindings.end());
            added.records->assign(records.begin(), records.end());
            return added;
        });
    }
    return is_full;
}

void WalScan::append(const Span& added) {
    if (spans_.empty() || spans_.back().is_full()) {
        spans_.push_back({.begin = added.begin});
    }
    for (const auto& binding : added.bindings) {
        bind(binding);
    }
    for (const auto& record : *added.records) {
        add_server(record.server);
    }
    auto& span = spans_.back();
    span.records->append_range(*added.records);
    span.end = added.end;
    span.last_record = added.last_record;
    span.anchor = added.anchor;
}

// Scans until a span is full. False: the log has ended, at zeros or at a torn last record.
bool WalScan::scan_span(DataDirectory& data, const DataFile& file) {
    constexpr std::uint64_t zeros_at_end = 24;
    if (spans_.empty() && file.size >= wal_magic.size() &&
        data.read(file, 0, wal_magic.size()) != wal_magic) {
        throw UnsupportedQueue(file.path + " has an unknown format");
    }
    const auto start = end();
    bool is_full = false;
    while (const auto record = is_full ? std::nullopt : wal_record_at(data, file, end())) {
        const auto at = end();
        std::string uid(record->uid_size ? data.read(file, record->uid_offset, *record->uid_size)
                                         : "");
        const auto known = server_at(record->writer, at);
        if ((!known && !record->uid_size) || !has_valid_checksum(data, file, *record)) {
            if (data.read(file, record->end, zeros_at_end).find_first_not_of('\0') !=
                std::string::npos) {
                throw corrupt_file(file, record->checked_offset - 8,
                                   "a record does not match its checksum");
            }
            break;
        }
        if (spans_.empty() || spans_.back().is_full()) {
            spans_.push_back({.begin = at});
        }
        const auto server =
            record->uid_size ? bind({record->writer, at, std::move(uid)}) : known.value_or(0);
        add_server(server);
        auto& span = spans_.back();
        span.records->push_back(scanned_record(*record, server));
        span.last_record = at;
        span.end = record->end;
        is_full = span.is_full();
    }
    if (end() > start) {
        spans_.back().anchor = wal_anchor(data, file, spans_.back().last_record, end());
    }
    if (is_full) {
        spans_.back().records->shrink_to_fit();
    }
    return is_full;
}

const std::vector<WalScan::Record>& WalScan::records_of(DataDirectory& data, const DataFile& file,
                                                        Span& span) {
    if (!span.records->empty()) {
        return *span.records;
    }
    const ScanMemo::Slot<std::vector<Record>> slot(data, file, {span.begin, span.end});
    if (const auto* known = slot.find()) {
        *span.records = *known;
    } else {
        std::vector<Record> records;
        for (auto at = span.begin; at < span.end;) {
            const auto record = wal_record_at(data, file, at);
            const auto server = record ? server_at(record->writer, at) : std::nullopt;
            if (!record || !server || record->end > span.end ||
                !has_valid_checksum(data, file, *record)) {
                throw corrupt_file(file, at, "a record does not match its checksum");
            }
            records.push_back(scanned_record(*record, *server));
            at = record->end;
        }
        records.shrink_to_fit();
        slot.keep(records.size(), [&] { return records; });
        *span.records = std::move(records);
    }
    return *span.records;
}

void WalScan::for_each(DataDirectory& data, const DataFile& file, const std::string& uid,
                       const std::function<void(const Record&)>& consume, std::size_t spans) {
    const auto server = servers_.find(uid);
    if (server == servers_.end()) {
        return;
    }
    std::span numbers(spans_of_[server->second]);
    // The reader of a later backup may have continued the scan.
    while (!numbers.empty() && spans_[numbers.back()].begin >= file.size) {
        numbers = numbers.first(numbers.size() - 1);
    }
    for (const auto number : numbers.last(std::min(spans, numbers.size()))) {
        for (const auto& record : records_of(data, file, spans_[number])) {
            if (record.server == server->second && record.offset + record.size <= file.size) {
                consume(record);
            }
        }
    }
}

std::optional<WalScan::Record> WalScan::last_of(DataDirectory& data, const DataFile& file,
                                                const std::string& uid) {
    const auto server = servers_.find(uid);
    if (server == servers_.end() || spans_of_[server->second].empty()) {
        return std::nullopt;
    }
    const auto& records = records_of(data, file, spans_[spans_of_[server->second].back()]);
    const auto last =
        std::ranges::find(records.rbegin(), records.rend(), server->second, &Record::server);
    return last == records.rend() ? std::nullopt : std::optional(*last);
}

std::optional<std::uint32_t> WalScan::server_at(std::uint64_t writer, std::uint64_t offset) const {
    const auto next = writers_.upper_bound({writer, offset});
    if (next == writers_.begin() || std::prev(next)->first.first != writer) {
        return std::nullopt;
    }
    return std::prev(next)->second;
}

std::uint32_t WalScan::bind(Binding binding) {
    const auto server = servers_.try_emplace(binding.uid, servers_.size()).first->second;
    spans_of_.resize(servers_.size());
    if (server_at(binding.writer, binding.offset) != server) {
        writers_[{binding.writer, binding.offset}] = server;
        spans_.back().bindings.push_back(std::move(binding));
    }
    return server;
}

void WalScan::add_server(std::uint32_t server) {
    const auto number = static_cast<std::uint32_t>(spans_.size() - 1);
    if (auto& spans = spans_of_[server]; spans.empty() || spans.back() != number) {
        spans.push_back(number);
        spans_.back().servers.push_back(server);
    }
}

}  // namespace hot_backup
