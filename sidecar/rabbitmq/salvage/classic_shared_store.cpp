#include "sidecar/rabbitmq/salvage/classic_shared_store.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/queue/classic_store_v2.hpp"
#include "sidecar/rabbitmq/salvage/classic_message.hpp"
#include "sidecar/rabbitmq/stored_messages.hpp"

#include <algorithm>
#include <unordered_map>

namespace hot_backup::classic_salvage {
namespace {

constexpr std::size_t length_size = 8;
constexpr std::size_t id_size = 16;
constexpr std::size_t record_header = length_size + id_size;

std::string_view bytes_of(const ClassicMessageId& id) {
    return {id.data(), id.size()};
}

// Whether the bytes at the end of a file are the beginning of a record, maybe with zeros after it.
bool is_torn_record(std::string_view rest) {
    const auto written = rest.find_last_not_of('\0') + 1;
    if (written < record_header + message_prefix.size()) {
        return true;
    }
    const auto term = rest.substr(record_header, written - record_header);
    const auto length = stored_length(rest.data());
    const auto term_size = size_of_term(term);
    return term.starts_with(message_prefix) && length >= written - length_size &&
           (term_size == 0 || term_size + id_size == length);
}

bool is_torn_v2_record(std::string_view rest) {
    return sqs_record_at(rest).kind == SqsRecord::Kind::torn &&
           (rest.size() <= SqsRecord::term_offset ||
            size_of_term(rest.substr(SqsRecord::term_offset)) == 0);
}

// The total size of the holes at the beginning of `bytes`.
std::size_t size_of_holes(std::string_view bytes) {
    std::size_t end = 0;
    while (end < bytes.size()) {
        const auto record = sqs_record_at(bytes.substr(end));
        if (record.kind != SqsRecord::Kind::hole) {
            break;
        }
        end += record.size;
    }
    return end;
}

// Compaction overwrites the beginning of a removed record, and may leave its end, with the id that
// is in the term.
bool may_be_fragment(std::string_view gap, std::size_t id_offset) {
    constexpr std::string_view binary_of_id("m\0\0\0\x10", 5);
    const bool begins_with_record =
        gap.size() > record_header && (gap.substr(record_header).starts_with(message_prefix) ||
                                       stored_length(gap.data()) == gap.size() - length_size - 1);
    return !begins_with_record &&
           (id_offset < length_size || gap.substr(0, id_offset).ends_with(binary_of_id));
}

}  // namespace

std::size_t SharedStore::StoreFile::id_offset() const {
    return is_v2() ? SqsRecord::id_offset : length_size;
}

FileRange SharedStore::StoreFile::term_of(const Record& record) const {
    const auto header = id_offset() + id_size;
    return {file.path, record.offset + header, record.size - header - (is_v2() ? 0 : 1)};
}

SharedStore::SharedStore(NodeCheck& check, const std::string& vhost_directory)
    : check_(check), directory_(vhost_directory + "/msg_store_persistent") {
    for (const char* suffix : {".rdq", ".sqs"}) {
        for (auto& numbered : numbered_files(check.data, directory_, suffix)) {
            files_.push_back({std::move(numbered.file)});
        }
    }
    if (!files_.empty()) {
        files_.back().is_newest = true;
    }
    for (auto& numbered : numbered_files(check.data, directory_, ".rdt")) {
        files_.push_back({std::move(numbered.file)});
    }
    for (std::size_t number = 0; number < files_.size(); ++number) {
        if (files_[number].is_v2()) {
            scan_v2(number);
        } else {
            scan_v1(number);
        }
    }
    std::ranges::sort(records_, {}, &Record::id);
}

// Fills in the id. Returns false if the record's term is not a message.
bool SharedStore::add_record(std::string_view content, Record record) {
    const StoreFile& holder = files_[record.file];
    const auto term = holder.term_of(record);
    const auto summary = summarize_message(content.substr(term.offset, term.size));
    if (!summary) {
        return false;
    }
    record.id = classic_message_id(content.substr(record.offset + holder.id_offset()));
    records_.push_back(record);
    if (summary->id && summary->id != record.id) {
        by_inner_id_.emplace(*summary->id, record);
    }
    return true;
}

void SharedStore::scan_v1(std::size_t number) {
    StoreFile& scanned = files_[number];
    const auto content = check_.data.read(scanned.file, 0, scanned.file.size);
    scanned.is_blank = is_all_zeros(content);
    std::uint64_t end = 0;
    const auto add_gap = [&](std::uint64_t next) {
        if (!is_all_zeros(content.substr(end, next - end))) {
            scanned.gaps.push_back({scanned.file.path, end, next - end});
        }
    };
    for (const FilePart& run : stored_messages(content)) {
        for (std::uint64_t at = run.offset; at < run.offset + run.size;) {
            const std::uint64_t size = length_size + stored_length(&content[at]) + 1;
            if (add_record(content, {{}, at, size, number})) {
                add_gap(at);
                end = at + size;
            }
            at += size;
        }
    }
    add_gap(content.size());
}

// This format has no gaps, and RabbitMQ's recovery gives up at the first one. So each is damage,
// except a torn last record. Holes are searched too, in case their size is corrupt.
void SharedStore::scan_v2(std::size_t number) {
    StoreFile& scanned = files_[number];
    const auto content = check_.data.read(scanned.file, 0, scanned.file.size);
    scanned.is_blank = is_all_zeros(content.substr(std::min(content.size(), sqs_header_size)));
    if (!sqs_magic.starts_with(content.substr(0, sqs_magic.size()))) {
        if (content.starts_with(sqs_magic.substr(0, 4))) {
            return;  // a later version, which the reader declines
        }
        report(scanned, 0, "invalid message store header", "rebuilt the header");
    }
    std::size_t end = sqs_header_size;
    const auto add_gap = [&](std::size_t next) {
        end += size_of_holes(content.substr(end, next - end));
        if (end == next) {
            return;
        }
        scanned.gaps.push_back({scanned.file.path, end, next - end});
        if (next < content.size() || !is_torn_v2_record(content.substr(end))) {
            has_lost_messages_ = true;
            report(scanned, end, "a record is corrupt",
                   "skipped " + std::to_string(next - end) + " bytes");
        }
    };
    for (auto at = end; at < content.size();
         at = content.find(SqsRecord::message_type, std::max(at + 1, end))) {
        const auto [kind, size] = sqs_record_at(content.substr(at));
        if (kind == SqsRecord::Kind::message && add_record(content, {{}, at, size, number})) {
            add_gap(at);
            scanned.messages.push_back({scanned.file.path, at, size});
            end = at + size;
        }
    }
    if (end < content.size()) {
        add_gap(content.size());
    }
}

const SharedStore::Record* SharedStore::find(const ClassicMessageId& id) const {
    const auto found = std::ranges::lower_bound(records_, id, {}, &Record::id);
    return found != records_.end() && found->id == id ? &*found : nullptr;
}

std::string_view SharedStore::term_of(const ClassicMessageId& id) {
    const Record* record = find(id);
    if (record == nullptr) {
        return {};
    }
    const auto term = files_[record->file].term_of(*record);
    return check_.data.original().read(files_[record->file].file, term.offset, term.size);
}

void SharedStore::add_reference(QueueDirectory& queue, std::uint64_t position,
                                const ClassicMessageId& id, const std::string& index) {
    if (!contains(id)) {
        missing_.push_back({&queue, position, id, index});
        return;
    }
    for (auto earlier = missing_.rbegin();
         earlier != missing_.rend() && earlier->queue == &queue && !earlier->precedes_stored;
         ++earlier) {
        earlier->precedes_stored = true;
    }
}

void SharedStore::report(StoreFile& store_file, std::optional<std::uint64_t> offset,
                         std::string reason, std::string repair) {
    store_file.is_damaged = true;
    check_.findings.damage.push_back(
        {store_file.file.path, offset, std::move(reason), std::move(repair)});
}

// A message is not lost if only its id is damaged, in the record's header or in the index. Ids are
// random, so one half identifies it.
void SharedStore::match_damaged_ids() {
    constexpr std::size_t half = id_size / 2;
    std::unordered_map<std::string_view, const Record*> by_half;
    for (const Missing& entry : missing_) {
        by_half.emplace(bytes_of(entry.id).substr(0, half), nullptr);
        by_half.emplace(bytes_of(entry.id).substr(half), nullptr);
    }
    for (const Record& record : records_) {
        for (const std::size_t at : {std::size_t{0}, half}) {
            if (const auto found = by_half.find(bytes_of(record.id).substr(at, half));
                found != by_half.end()) {
                found->second = &record;
            }
        }
    }
    std::set<ClassicMessageId> matched;
    for (const Missing& entry : missing_) {
        const auto inner = by_inner_id_.find(entry.id);
        const Record* record = by_half.at(bytes_of(entry.id).substr(0, half));
        record = record != nullptr ? record : by_half.at(bytes_of(entry.id).substr(half));
        record = inner != by_inner_id_.end() ? &inner->second : record;
        if (record == nullptr || !matched.insert(entry.id).second) {
            continue;
        }
        StoreFile& holder = files_[record->file];
        holder.copies.emplace_back(entry.id, *record);
        if (inner != by_inner_id_.end()) {
            report(holder, record->offset + holder.id_offset(), "the id of a message is corrupt",
                   "recovered the id from the message");
        } else {
            holder.is_damaged = true;
            check_.findings.damage.push_back({entry.index, std::nullopt,
                                              "the id in an index entry is corrupt",
                                              "found the message by the rest of its id"});
        }
    }
    std::erase_if(missing_, [&](const Missing& entry) { return matched.contains(entry.id); });
}

// The id of a message is in its header and in its term, so damage rarely destroys both.
void SharedStore::find_damaged_records() {
    constexpr std::uint64_t sector = 512;
    std::unordered_map<std::string_view, bool> ids;  // whether all entries may be acknowledged
    for (const Missing& entry : missing_) {
        ids.emplace(bytes_of(entry.id), true).first->second &= entry.may_be_acknowledged();
    }
    const bool is_clean = std::ranges::any_of(
        missing_, [](const Missing& entry) { return entry.queue->shutdown.has_value(); });
    for (StoreFile& searched : files_) {
        for (const FileRange& gap : searched.gaps) {
            const auto bytes = check_.data.read(searched.file, gap.offset, gap.size);
            const bool is_torn =
                gap.offset + gap.size == searched.file.size &&
                (searched.is_v2() ? is_torn_v2_record(bytes) : is_torn_record(bytes));
            // A crash cuts a write short at the end of a sector, or loses only its last record.
            if (is_torn && searched.is_newest && !is_clean &&
                (ids.size() == 1 || searched.file.size % sector == 0 || bytes.back() == '\0')) {
                continue;
            }
            bool is_named = false;
            for (std::size_t at = 0; at + id_size <= bytes.size(); ++at) {
                const auto found = ids.find(bytes.substr(at, id_size));
                if (found != ids.end() && !(found->second && may_be_fragment(bytes, at))) {
                    is_named = true;
                    damaged_ids_.insert(classic_message_id(found->first));
                }
            }
            // scan_v2() has reported all but a torn record.
            if (is_named && (is_torn || !searched.is_v2())) {
                has_lost_messages_ = true;
                report(searched, gap.offset,
                       is_torn ? "the file ends within a message" : "a message is corrupt",
                       "skipped " + std::to_string(gap.size) + " bytes" +
                           (is_torn ? "" : " and continued"));
            }
        }
    }
}

// RabbitMQ deletes a file with its last message, so only the newest file may be blank.
void SharedStore::find_blank_files() {
    const bool is_combining = !files_.empty() && !files_.back().is_newest;
    for (StoreFile& blank : files_) {
        const bool is_first_ever =
            files_.size() == 1 && blank.file.path.starts_with(directory_ + "/0.");
        const bool is_empty_file = blank.file.size <= (blank.is_v2() ? sqs_header_size : 0);
        if (blank.is_blank && !is_combining &&
            (!blank.is_newest || is_first_ever || !is_empty_file)) {
            has_lost_messages_ = true;
            report(blank, std::nullopt,
                   is_empty_file ? "the file is empty" : "the file has only zeros",
                   "skipped its messages");
        }
    }
}

void SharedStore::rewrite_v1(const StoreFile& damaged) {
    std::vector<FilePiece> pieces;
    std::uint64_t at = 0;
    for (const FileRange& gap : damaged.gaps) {
        pieces.emplace_back(FileRange{gap.path, at, gap.offset - at});
        at = gap.offset + gap.size;
    }
    if (!damaged.is_blank) {
        pieces.emplace_back(FileRange{damaged.file.path, at, damaged.file.size - at});
    }
    for (const auto& [id, record] : damaged.copies) {
        pieces.emplace_back(
            to_big_endian(record.size - length_size - 1, length_size).append(bytes_of(id)));
        pieces.emplace_back(FileRange{damaged.file.path, record.offset + record_header,
                                      record.size - record_header});
    }
    check_.data.replace(damaged.file.path, std::move(pieces));
}

void SharedStore::rewrite_v2(const StoreFile& damaged) {
    std::string header(sqs_magic);
    header.resize(sqs_header_size);
    std::vector<FilePiece> pieces{header};
    pieces.append_range(damaged.messages);
    for (const auto& [id, record] : damaged.copies) {
        pieces.emplace_back(FileRange{damaged.file.path, record.offset, SqsRecord::id_offset});
        pieces.emplace_back(std::string(bytes_of(id)));
        pieces.emplace_back(damaged.term_of(record));
    }
    check_.data.replace(damaged.file.path, std::move(pieces));
}

std::map<const QueueDirectory*, std::uint64_t> SharedStore::finish() {
    if (!missing_.empty()) {
        match_damaged_ids();
    }
    if (!missing_.empty()) {
        find_damaged_records();
        find_blank_files();
    }
    const auto is_unexplained = [](const Missing& entry) {
        return entry.queue->shutdown || (entry.precedes_stored && !entry.may_be_acknowledged());
    };
    if (!has_lost_messages_ && !missing_.empty() &&
        (files_.empty() || std::ranges::any_of(missing_, is_unexplained))) {
        has_lost_messages_ = true;
        check_.findings.damage.push_back(
            {directory_, std::nullopt,
             "a file is missing or truncated: the queue indexes refer to " +
                 messages_text(missing_.size()) + " that no file contains",
             "skipped them"});
    }
    for (const StoreFile& store_file : files_) {
        if (store_file.is_damaged && store_file.is_v2()) {
            rewrite_v2(store_file);
        } else if (store_file.is_damaged) {
            rewrite_v1(store_file);
        }
    }
    std::map<const QueueDirectory*, std::uint64_t> absent;
    for (const Missing& entry : missing_) {
        ++absent[entry.queue];
        if (has_lost_messages_) {
            const bool is_certain = damaged_ids_.contains(entry.id) || !entry.may_be_acknowledged();
            entry.queue->loss.known += is_certain ? 1U : 0U;
            entry.queue->loss.possible |= !is_certain;
        }
    }
    return absent;
}

}  // namespace hot_backup::classic_salvage
