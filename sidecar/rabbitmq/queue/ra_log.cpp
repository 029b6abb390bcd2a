#include "sidecar/rabbitmq/queue/ra_log.hpp"

#include "erlang_port/term_view.hpp"
#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/queue/known_files.hpp"
#include "sidecar/rabbitmq/queue/ra_config.hpp"
#include "sidecar/rabbitmq/queue/scan_cache.hpp"
#include "sidecar/rabbitmq/ra_segment.hpp"
#include "sidecar/rabbitmq/zlib_checksums.hpp"

#include <algorithm>
#include <charconv>

namespace hot_backup {
namespace {

constexpr std::uint64_t ra_snapshot_header = 13;

std::uint64_t ra_number(std::string_view bytes, std::size_t offset, std::size_t size) {
    return from_big_endian(bytes.substr(offset, size));
}

[[noreturn]] void unknown_ra_format(const DataFile& file) {
    throw UnsupportedQueue(file.path + " has an unknown format");
}

// A node may keep its write-ahead logs on a disk of their own.
std::vector<std::string> write_ahead_directories(const std::string& system) {
    const auto slash = system.find('/');
    const auto apart = system.substr(0, slash) + "_wal";
    return {system, apart, apart + system.substr(slash)};
}

}  // namespace

RaEntry ra_entry(std::uint64_t index, std::size_t file, std::uint64_t offset, std::uint64_t size,
                 std::uint64_t checksum) {
    return {index, offset & 0xFF'FFFF'FFFF, file & 0xFF'FFFF, static_cast<std::uint32_t>(size),
            static_cast<std::uint32_t>(checksum)};
}

// Their directories are named TERM_INDEX, with 16 hexadecimal digits each.
std::vector<DataFile> ra_snapshot_files(const DataDirectory& data, const std::string& directory) {
    auto files = data.list(directory);
    std::erase_if(files,
                  [](const DataFile& file) { return !file.path.ends_with("/snapshot.dat"); });
    std::ranges::sort(files, std::greater(), [](const DataFile& file) {
        return std::string_view(file.path).substr(file.path.rfind('_') + 1);
    });
    return files;
}

std::optional<RaSnapshot> parse_ra_snapshot(const DataFile& file, std::string_view content) {
    if (content.size() <= ra_snapshot_header ||
        ra_number(content, 5, 4) != crc32_of(content.substr(9)) ||
        ra_number(content, 9, 4) >= content.size() - ra_snapshot_header) {
        return std::nullopt;
    }
    if (!content.starts_with("RASN\1")) {
        unknown_ra_format(file);
    }
    const auto metadata = erlang::TermView::of_message(content.substr(ra_snapshot_header));
    const auto field = [&](const char* key) {
        const auto value = metadata.find(key);
        return value ? value->integer() : 0;
    };
    return RaSnapshot{static_cast<std::uint64_t>(field("index")),
                      static_cast<std::uint64_t>(field("term")), field("machine_version"), file};
}

std::string_view state_in_ra_snapshot(std::string_view content) {
    return content.substr(ra_snapshot_header + ra_number(content, 9, 4));
}

std::vector<DataFile> ra_write_ahead_logs(const DataDirectory& data, const std::string& directory) {
    std::vector<DataFile> files;
    for (const auto& place : write_ahead_directories(directory)) {
        for (const auto& log : numbered_files(data, place, ".wal")) {
            files.push_back(log.file);
        }
    }
    return files;
}

// An index that comes again with the same term is a copy, from a log that was being moved into
// segments or from a compaction. With another term, a new leader has replaced all from there on.
void RaEntries::add(const RaEntry& entry, std::uint64_t term) {
    if (!entries_.empty() && entry.index > entries_.back().index && term == last_term_) {
        entries_.push_back(entry);
        return;
    }
    if (!entries_.empty() && entry.index <= entries_.back().index) {
        const auto place = std::ranges::lower_bound(entries_, entry.index, {}, &RaEntry::index);
        if (place->index == entry.index && term_of(entry.index) == term) {
            *place = entry;
            return;
        }
        if (place->index != entry.index && term <= term_of(place->index)) {
            // Fills a gap that a compaction has left.
            terms_.insert_or_assign(place->index, term_of(place->index));
            terms_.insert_or_assign(entry.index, term);
            entries_.insert(place, entry);
            return;
        }
        entries_.erase(place, entries_.end());
        terms_.erase(terms_.lower_bound(entry.index), terms_.end());
    }
    if (terms_.empty() || terms_.rbegin()->second != term) {
        terms_.insert_or_assign(entry.index, term);
    }
    entries_.push_back(entry);
    last_term_ = term;
}

const RaEntry* RaEntries::find(std::uint64_t index) const {
    // Without gaps, the distance from the last index is the place.
    if (!entries_.empty() && entries_.back().index - index < entries_.size()) {
        const auto& entry = entries_[entries_.size() - 1 - (entries_.back().index - index)];
        if (entry.index == index) {
            return &entry;
        }
    }
    const auto place = std::ranges::lower_bound(entries_, index, {}, &RaEntry::index);
    return place != entries_.end() && place->index == index ? &*place : nullptr;
}

std::uint64_t RaEntries::term_of(std::uint64_t index) const {
    return std::prev(terms_.upper_bound(index))->second;
}

std::pair<std::uint64_t, std::uint64_t> RaLog::last() const {
    const auto& entries = entries_.all();
    if (!entries.empty() && (!snapshot_ || entries.back().index > snapshot_->index)) {
        return {entries_.term_of(entries.back().index), entries.back().index};
    }
    return {snapshot_ ? snapshot_->term : 0, snapshot_ ? snapshot_->index : 0};
}

std::uint64_t RaLog::index_after(std::uint64_t index) const {
    const auto later = std::ranges::upper_bound(entries_.all(), index, {}, &RaEntry::index);
    return later != entries_.all().end() ? later->index : UINT64_MAX;
}

std::string_view RaLog::read_snapshot() const {
    return state_in_ra_snapshot(data_->read(snapshot_->file, 0, snapshot_->file.size));
}

std::string_view RaLog::read(std::uint64_t index) const {
    const auto* entry = entries_.find(index);
    if (entry == nullptr) {
        throw UnsupportedQueue("its log lacks entry " + std::to_string(index));
    }
    const auto& file = files_[entry->file];
    const auto bytes = holder_of(*entry)->read(file, entry->offset, entry->size);
    if (entry->crc32 != 0 && entry->crc32 != crc32_of(bytes)) {
        throw corrupt_file(file, entry->offset, "an entry does not match its checksum");
    }
    return bytes;
}

MessageLocation RaLog::locate(std::uint64_t index) const {
    const auto& entry = *entries_.find(index);
    return {holder_of(entry), &files_[entry.file], entry.offset, entry.size};
}

DataDirectory* RaLog::holder_of(const RaEntry& entry) const {
    return entry.file < own_files_ ? data_ : other_data_;
}

// Logs that end in the same term were written by the same leader.
bool RaLog::continues(std::pair<std::uint64_t, std::uint64_t> other_last) const {
    const auto [term, end] = last();
    auto index = other_last.second;
    while (index < end && has(index + 1) && term_of(index + 1) == term) {
        ++index;
    }
    return other_last.first == term && index == end;
}

void RaLog::append(const RaLog& newer) {
    own_files_ = files_.size();
    other_data_ = newer.data_;
    for (auto index = last().second + 1; index <= newer.last().second && newer.has(index);
         ++index) {
        const auto& entry = *newer.entries_.find(index);
        const auto& file = newer.files_[entry.file];
        if (files_.size() == own_files_ || files_.back().path != file.path) {
            files_.push_back(file);
        }
        entries_.add(ra_entry(index, files_.size() - 1, entry.offset, entry.size, entry.crc32),
                     newer.term_of(index));
    }
}

// An incomplete entry was still being written: the write-ahead log still has it.
void RaLog::add_segment(const DataFile& file) {
    const auto bytes = data_->read(file, 0, ra_segment_header);
    if (bytes.size() < ra_segment_header) {
        return;
    }
    const auto header = parse_ra_segment_header(bytes);
    if (!header || !header->is_supported()) {
        unknown_ra_format(file);
    }
    const auto slot_size = ra_slot_size(header->version);
    auto slots = data_->read(file, ra_segment_header, header->slots * slot_size);
    for (; slots.size() >= slot_size; slots.remove_prefix(slot_size)) {
        const auto slot = parse_ra_slot(slots.substr(0, slot_size));
        if (slot.offset == 0 || slot.offset > file.size || slot.size > file.size - slot.offset) {
            break;
        }
        entries_.add(ra_entry(slot.index, files_.size(), slot.offset, slot.size, slot.crc32),
                     slot.term);
    }
    files_.push_back(file);
}

// An incomplete snapshot was still being written, so the log before it still exists.
void RaLog::find_snapshot(const std::string& directory) {
    for (const auto& file : ra_snapshot_files(*data_, directory)) {
        snapshot_ = parse_ra_snapshot(file, data_->read(file, 0, file.size));
        if (snapshot_) {
            return;
        }
    }
}

RaSystem::RaSystem(DataDirectory& data, std::string_view node, std::string_view system)
    : data_(data), directory_(std::string(system).append("/").append(node)) {}

std::optional<RaLog> RaSystem::open(const std::string& vhost, const std::string& queue, Part part) {
    const auto* member = find_member(vhost, queue);
    if (member == nullptr) {
        return std::nullopt;
    }
    require_known_files(data_, member->directory, DirectoryKind::raft_member);
    auto log = open_server(member->uid(), part);
    log.config_ = member->config;
    return log;
}

std::optional<std::string> RaSystem::uid_of(const std::string& vhost, const std::string& queue) {
    const auto* member = find_member(vhost, queue);
    return member != nullptr ? std::optional(member->uid()) : std::nullopt;
}

RaLog RaSystem::open_segments(const std::vector<DataFile>& segments) {
    RaLog log(data_);
    for (const auto& segment : segments) {
        log.add_segment(segment);
    }
    return log;
}

std::uint64_t RaSystem::last_index(const std::string& uid, std::uint64_t last_entry) {
    const auto snapshots = ra_snapshot_files(data_, directory_ + '/' + uid);
    if (snapshots.empty()) {
        return last_entry;
    }
    const auto& path = snapshots.front().path;
    auto named = UINT64_MAX;
    std::from_chars(&path[path.rfind('_') + 1], path.data() + path.size(), named, 16);
    return named <= last_entry
               ? last_entry
               : std::max(last_entry, open_server(uid, Part::snapshot).stale_until());
}

RaLog RaSystem::open_server(const std::string& uid, Part part) {
    auto newest = part == Part::snapshot ? RaEntries() : written_ahead(uid, part);
    RaLog log(data_);
    log.directory_ = directory_ + '/' + uid;
    log.find_snapshot(log.directory_);
    if (part == Part::snapshot) {
        return log;
    }
    log.files_ = write_ahead_logs_;
    for (const auto& segment : numbered_files(data_, log.directory_, ".segment")) {
        log.add_segment(segment.file);
    }
    if (log.size() == 0) {
        log.entries_ = std::move(newest);
        return log;
    }
    for (const auto& entry : newest.all()) {
        log.entries_.add(entry, newest.term_of(entry.index));
    }
    return log;
}

// Logs of one member that end in the same entry are equal. The block in which that entry begins has
// the leader's time, which tells apart the logs of a node that was restored and went on
// differently.
void RaSystem::add_fingerprint(Checksum& sum, const std::string& vhost, const std::string& queue) {
    const auto* member = find_member(vhost, queue);
    if (member == nullptr) {
        return;
    }
    hot_backup::add_fingerprint(sum, data_, member->directory);
    scan_write_ahead_logs();
    for (auto number = scans_.size(); number > 0; --number) {
        const auto& file = write_ahead_logs_[number - 1];
        if (const auto last = scans_[number - 1]->last_of(data_, file, member->uid())) {
            const auto blocks = data_.blocks(file);
            const auto block = std::ranges::upper_bound(blocks, last->offset, {}, &FileBlock::end);
            std::string bytes = block != blocks.end() ? block->digest.hex() : std::string();
            append_big_endian(bytes, last->index, 8);
            append_big_endian(bytes, last->term, 8);
            sum.update(bytes);
            return;
        }
    }
}

const RaSystem::Member* RaSystem::find_member(const std::string& vhost, const std::string& queue) {
    if (!members_) {
        members_ = find_members();
    }
    const auto [member, end] = members_->by_queue.equal_range({vhost, queue});
    if (member == end) {
        if (members_->unreadable) {
            std::rethrow_exception(members_->unreadable);
        }
        return nullptr;
    }
    if (std::next(member) == end) {
        return &member->second;
    }
    // A reset of Khepri leaves the files of all queues.
    const auto current =
        std::find_if(member, end, [&](const auto& entry) { return is_registered(entry.second); });
    if (current == end) {
        throw UnsupportedQueue("files of a deleted queue with the same name remain");
    }
    return &current->second;
}

// A table that was not closed may still have the deleted queue.
bool RaSystem::is_registered(const Member& member) {
    if (!names_) {
        names_ = read_ra_names(data_, directory_);
    }
    return names_->closed && names_->rows.contains(member.uid());
}

RaEntries RaSystem::written_ahead(const std::string& uid, Part part) {
    // In a shared scan, the server's records in its last span may all be those of a later backup.
    const std::size_t spans = part == Part::end ? 2 : SIZE_MAX;
    scan_write_ahead_logs();
    RaEntries entries;
    for (std::size_t number = 0; number < scans_.size(); ++number) {
        const auto add = [&](const WalScan::Record& record) {
            entries.add(ra_entry(record.index, number, record.offset, record.size, 0), record.term);
        };
        scans_[number]->for_each(data_, write_ahead_logs_[number], uid, add, spans);
    }
    return entries;
}

std::shared_ptr<const RaSystem::Members> RaSystem::find_members() {
    auto configs = data_.list(directory_);
    std::erase_if(configs, [&](const DataFile& file) {
        // Older versions of Ra create the file before they write it.
        return !file.path.ends_with("/config") || file.size == 0 ||
               file.path.find('/', directory_.size() + 1) != file.path.rfind('/');
    });
    auto* cache = data_.scan_cache();
    if (cache == nullptr && shared_ == nullptr) {
        return std::make_shared<Members>(parse_members(configs));
    }
    Checksum sum;
    hot_backup::add_fingerprint(sum, data_, configs);
    auto& known =
        cache == nullptr ? shared_->members : cache->value_of<std::shared_ptr<Members>>(directory_);
    if (!known || known->unreadable || known->configs != sum.digest()) {
        known = std::make_shared<Members>(parse_members(configs));
        known->configs = sum.digest();
    }
    return known;
}

RaSystem::Members RaSystem::parse_members(const std::vector<DataFile>& configs) {
    Members members;
    for (const auto& file : configs) {
        try {
            auto config = parse_ra_config(data_.read(file, 0, longest_ra_config));
            if (const auto queue = queue_of_ra_config(config)) {
                members.by_queue.emplace(
                    std::pair(queue->vhost, queue->name),
                    Member{file.path.substr(0, file.path.rfind('/')), std::move(config)});
            }
        } catch (const Error& error) {
            if (error.code() == ErrorCode::interrupted) {
                throw;
            }
            members.unreadable = std::current_exception();
        }
    }
    return members;
}

std::shared_ptr<WalScan> RaSystem::scan(const DataFile& log) {
    constexpr std::size_t most_shared = 2;  // those before and after a rollover
    if (shared_ == nullptr) {
        return WalScan::of(data_, log);
    }
    auto& known = shared_->scans;
    const auto is_same = [&](const auto& one) { return one.first == log.path; };
    const auto other = std::ranges::find_if(known, is_same);
    auto own = WalScan::of(data_, log, other != known.end() ? other->second.get() : nullptr);
    std::erase_if(known, is_same);
    known.emplace_front(log.path, own);
    known.resize(std::min(known.size(), most_shared));
    return own;
}

void RaSystem::scan_write_ahead_logs() {
    if (scanned_) {
        return;
    }
    for (const auto& place : write_ahead_directories(directory_)) {
        require_known_files(
            data_, place,
            place == directory_ ? DirectoryKind::raft_system : DirectoryKind::raft_wal);
    }
    write_ahead_logs_ = ra_write_ahead_logs(data_, directory_);
    scans_.clear();
    for (const auto& file : write_ahead_logs_) {
        scans_.push_back(scan(file));
    }
    scanned_ = true;
}

}  // namespace hot_backup
