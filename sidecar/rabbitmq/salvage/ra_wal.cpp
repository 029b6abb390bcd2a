#include "sidecar/rabbitmq/salvage/ra_wal.hpp"

#include "sidecar/rabbitmq/queue/ra_terms.hpp"
#include "sidecar/rabbitmq/wal_record.hpp"
#include "sidecar/rabbitmq/zlib_checksums.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

constexpr std::uint64_t wal_fields = 24;  // from the checksum to the term
constexpr std::uint64_t wal_known_bit = 0x400000;
constexpr std::uint64_t longest_wal_uid = 44;  // a longer one's length is a character of UIDs
constexpr std::uint64_t wal_window = std::uint64_t{1} << 16U;

bool is_uid_character(char c) {
    return (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '-' || c == '=';
}

class WalScanner {
public:
    WalScanner(DataDirectory& data, const DataFile& file)
        : data_(data), wal_{file}, budget_(16 * file.size + 16 * wal_window) {}

    ScannedWal scan() {
        const std::string magic(read(0, wal_magic.size()));
        find_end_of_data();
        if (magic != wal_magic) {
            wal_.damage.push_back({wal_.file.path, 0,
                                   magic.empty() ? "the file is empty" : "invalid header",
                                   "wrote a new header"});
        }
        for (std::uint64_t at = wal_magic.size(); at < data_end_;) {
            const auto record = header_at(at);
            if (record && is_whole(*record)) {
                add(*record, at, true);
                at = record->end;
            } else {
                at = pass_damage(record, at);
            }
        }
        if (magic != wal_magic && wal_.writers.empty()) {
            wal_.unknown_format = magic.size() == wal_magic.size() && magic.starts_with("RAWA") &&
                                  magic.back() > wal_magic.back();
            wal_.last_damage = 0;
        }
        for (auto& writer : wal_.writers) {
            drop_foreign_records(writer);
        }
        return std::move(wal_);
    }

private:
    std::string_view read(std::uint64_t offset, std::uint64_t size) {
        return data_.read(wal_.file, offset, size);
    }

    std::optional<WalRecord> header_at(std::uint64_t offset) {
        return read_wal_record(
            [this](std::uint64_t at, std::uint64_t size) { return read(at, size); }, offset);
    }

    // Zeros may follow the last record.
    void find_end_of_data() {
        for (data_end_ = wal_.file.size; data_end_ > 0;) {
            const auto size = std::min(data_end_, wal_window);
            const auto last = read(data_end_ - size, size).find_last_not_of('\0');
            data_end_ -= size;
            if (last != std::string_view::npos) {
                data_end_ += last + 1;
                return;
            }
        }
    }

    // Bounds the work on bytes that only look like records.
    bool afford(std::uint64_t size) {
        budget_ -= std::min(budget_, size);
        return budget_ > 0;
    }

    static bool has_likely_position(const WalRecord& record) {
        return record.index >> 44U == 0 && record.term >> 32U == 0;
    }

    bool is_whole(const WalRecord& record) {
        if (record.end > wal_.file.size || !has_likely_position(record) ||
            !afford(record.end - record.checked_offset)) {
            return false;
        }
        const auto checked = read(record.checked_offset, record.end - record.checked_offset);
        return record.adler32 != 0
                   ? record.adler32 == adler32_of(checked)
                   : !has_checksums_ &&
                         ra_decodes([&] { erlang::check_message(checked.substr(16)); });
    }

    ScannedWal::Writer& writer_of(const WalRecord& record) {
        const std::string uid(record.uid_size ? read(record.uid_offset, *record.uid_size) : "");
        auto& writer = by_id_[record.writer];
        const bool renamed = writer != nullptr && !uid.empty() && uid != writer->uid;
        if (writer != nullptr && !renamed) {
            return *writer;
        }
        wal_.writers.push_back({record.writer, uid});
        auto& added = wal_.writers.back();
        // After damage, the record may be part of a message's body.
        writer = renamed && !wal_.damage.empty() && !writer->uid.empty() ? writer : &added;
        return added;
    }

    void add(const WalRecord& record, std::uint64_t begin, bool header_is_intact) {
        has_checksums_ = has_checksums_ || record.adler32 != 0;
        writer_of(record).records.push_back(
            {record.index, record.term, begin, record.entry_offset,
             static_cast<std::uint32_t>(record.end - record.entry_offset), record.adler32,
             header_is_intact});
    }

    // Whether the damage has spared the header, and the first byte of the entry.
    bool is_likely_header(const WalRecord& record) {
        const bool has_writer =
            record.uid_size ? *record.uid_size > 0 &&
                                  std::ranges::all_of(read(record.uid_offset, *record.uid_size),
                                                      is_uid_character)
                            : by_id_.contains(record.writer);
        return has_writer && has_likely_position(record) &&
               read(record.entry_offset, 1).starts_with(erlang::version_byte);
    }

    std::optional<std::uint64_t> end_of_term(std::uint64_t offset) {
        for (std::uint64_t size = 4096; afford(std::min(size, wal_.file.size - offset));
             size *= 8) {
            const auto bytes = read(offset, size);
            std::uint64_t end = 0;
            if (ra_decodes([&] { end = offset + 1 + erlang::check_term(bytes, 1).length; })) {
                return end;
            }
            if (bytes.size() < size) {
                break;
            }
        }
        return std::nullopt;
    }

    bool is_whole_at(std::uint64_t offset) {
        const auto record = header_at(offset);
        return record && is_whole(*record);
    }

    // Returns where to read on. A body is searched for records only if its size is unknown.
    std::uint64_t pass_damage(std::optional<WalRecord> record, std::uint64_t at) {
        const bool likely = record && is_likely_header(*record);
        if (likely && !is_whole_at(record->end)) {
            auto resized = *record;
            resized.end = end_of_term(record->entry_offset).value_or(record->end);
            if (resized.end != record->end && is_whole(resized)) {
                wal_.damage.push_back(
                    {wal_.file.path, at, "a record has a wrong size", "corrected the size"});
                add(resized, at, false);
                return resized.end;
            }
            record = is_whole_at(resized.end) ? resized : *record;
        }
        if (likely ? record->end >= data_end_
                   : data_end_ - at <= 5 + longest_wal_uid + wal_fields) {
            wal_.torn_at = at;
            return data_end_;
        }
        const auto next = next_record(likely ? record->end : at + 1);
        const auto* const reason = record && record->end <= wal_.file.size
                                       ? "a record does not match its checksum"
                                       : "invalid record header";
        wal_.damage.push_back(
            {wal_.file.path, at, reason,
             "skipped " + std::to_string(next - at) +
                 (next < data_end_ ? " bytes and continued" : " bytes at the end")});
        if (likely && next == record->end) {
            writer_of(*record).last_damage = at;
        } else {
            wal_.last_damage = at;
        }
        return next;
    }

    // Where the record begins whose entry is at this offset, if there is one.
    std::uint64_t begin_of_record(std::uint64_t entry_offset) {
        const auto fields = entry_offset - wal_fields;
        const auto size = std::min(fields, longest_wal_uid + 5);
        const auto before = read(fields - size, size);
        const auto length = static_cast<std::uint64_t>(
            std::find_if_not(before.rbegin(), before.rend(), is_uid_character) - before.rbegin());
        const bool named = length > 0 && length + 5 <= size &&
                           from_big_endian(before.substr(size - length - 2, 2)) == length;
        return fields - (named ? length + 5 : 3);
    }

    // Every entry is an external term.
    std::uint64_t next_record(std::uint64_t from) {
        for (auto at = from + 3 + wal_fields; at < data_end_ && budget_ > 0; ++at) {
            const auto bytes = read(at, 256);
            const auto found = bytes.find(erlang::version_byte);
            if (found == std::string_view::npos) {
                at += std::max<std::size_t>(bytes.size(), 1) - 1;
                continue;
            }
            at += found;
            const auto begin = begin_of_record(at);
            const auto record = begin >= from ? header_at(begin) : std::nullopt;
            if (record && record->entry_offset == at && is_whole(*record)) {
                return begin;
            }
        }
        return data_end_;
    }

    // A record between two consecutive entries is another writer's, with a damaged writer ID.
    void drop_foreign_records(ScannedWal::Writer& writer) {
        auto& records = writer.records;
        std::size_t kept = std::min<std::size_t>(records.size(), 1);
        for (std::size_t n = 1; n < records.size(); ++n) {
            const auto& before = records[kept - 1];
            if (n + 1 < records.size() && records[n + 1].index == before.index + 1 &&
                records[n + 1].term == before.term && records[n].adler32 != before.adler32 &&
                records[n].adler32 != records[n + 1].adler32) {
                wal_.damage.push_back({wal_.file.path, records[n].begin,
                                       "a record names the wrong writer", "skipped the record"});
                wal_.last_damage = std::max(wal_.last_damage.value_or(0), records[n].begin);
            } else {
                records[kept++] = records[n];
            }
        }
        records.resize(kept);
    }

    DataDirectory& data_;
    ScannedWal wal_;
    std::uint64_t budget_;
    std::uint64_t data_end_ = 0;
    bool has_checksums_ = false;
    std::map<std::uint64_t, ScannedWal::Writer*> by_id_;
};

}  // namespace

ScannedWal scan_wal(DataDirectory& data, const DataFile& file) {
    return WalScanner(data, file).scan();
}

std::vector<FilePiece> repaired_wal(const ScannedWal& wal, const std::set<std::string>& left_out) {
    std::vector<std::pair<const ScannedWal::Record*, const ScannedWal::Writer*>> kept;
    for (const auto& writer : wal.writers) {
        if (!writer.uid.empty() && !left_out.contains(writer.uid)) {
            for (const auto& record : writer.records) {
                kept.emplace_back(&record, &writer);
            }
        }
    }
    std::ranges::sort(kept, {}, [](const auto& one) { return one.first->begin; });
    std::vector<FilePiece> pieces{std::string(wal_magic)};
    std::map<std::uint64_t, const ScannedWal::Writer*> named;
    for (const auto& [record, writer] : kept) {
        auto begin = record->begin;
        const bool has_uid = record->entry_offset - begin > 3 + wal_fields;
        const bool is_known = std::exchange(named[writer->id], writer) == writer;
        if (!record->header_is_intact || (has_uid ? writer->uid_is_restored : !is_known)) {
            pieces.emplace_back(to_big_endian(writer->id % wal_known_bit, 3) +
                                to_big_endian(writer->uid.size(), 2) + writer->uid +
                                to_big_endian(record->adler32, 4) + to_big_endian(record->size, 4));
            begin = record->entry_offset - 16;
        }
        auto* last = std::get_if<FileRange>(&pieces.back());
        if (last != nullptr && last->offset + last->size == begin) {
            last->size = record->end() - last->offset;
        } else {
            pieces.emplace_back(FileRange{wal.file.path, begin, record->end() - begin});
        }
    }
    return pieces;
}

}  // namespace hot_backup
