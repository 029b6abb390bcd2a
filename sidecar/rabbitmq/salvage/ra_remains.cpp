#include "sidecar/rabbitmq/salvage/ra_remains.hpp"

#include "sidecar/rabbitmq/queue/ra_terms.hpp"
#include "sidecar/rabbitmq/salvage/ra_segments.hpp"

#include <algorithm>
#include <numeric>

namespace hot_backup {
namespace {

constexpr std::uint64_t longest_server_config = std::uint64_t{1} << 20U;
// Each unknown writer costs a pass over the servers.
constexpr std::size_t most_unknown_writers = 1000;

// UIDs end in twelve random characters.
bool is_damaged_copy_of_uid(std::string_view found, std::string_view uid) {
    return found.size() == uid.size() && uid.size() >= 12 &&
           std::inner_product(uid.begin(), uid.end(), found.begin(), 0, std::plus(),
                              std::not_equal_to()) <= 4;
}

bool is_behind_its_progress(const RaServerRemains& server) {
    return server.last_index() < std::max<std::uint64_t>(server.progress.applied, 1);
}

// The only candidate that the writer's records can belong to.
RaServerRemains* owner_of_records(const ScannedWal::Writer& writer, bool name_is_lost,
                                  const std::map<std::string, RaServerRemains*>& candidates) {
    std::vector<RaServerRemains*> owners;
    for (const auto& [uid, server] : candidates) {
        if (is_damaged_copy_of_uid(writer.uid, uid)) {
            return server;
        }
        if (name_is_lost && is_behind_its_progress(*server) &&
            writer.records.back().index > server->last_index()) {
            owners.push_back(server);
        }
    }
    if (owners.size() > 1) {
        std::erase_if(owners, [&](const RaServerRemains* server) {
            return server->progress.applied != writer.records.back().index;
        });
    }
    return owners.size() == 1 ? owners.front() : nullptr;
}

}  // namespace

std::uint64_t RaServerRemains::last_index() const {
    return std::max(entries.all().empty() ? 0 : entries.all().back().index,
                    saved_state ? saved_state->index : 0);
}

std::uint64_t RaServerRemains::last_term() const {
    return std::max(entries.all().empty() ? 0 : entries.term_of(entries.all().back().index),
                    saved_state ? saved_state->term : 0);
}

RaRemains::RaRemains(DataDirectory& data, const std::string& system, std::string node_name,
                     const std::optional<std::string>& only_uid)
    : node(std::move(node_name)),
      directory(system + '/' + node),
      names(read_ra_names(data, directory)),
      meta(read_ra_meta(data, directory)),
      data_(data),
      files_(ra_write_ahead_logs(data, directory)) {
    for (const auto& file : files_) {
        wals.push_back(scan_wal(data, file));
    }
    find_servers();
    std::vector<UnreadableSlot> unreadable;
    for (auto& [uid, server] : servers) {
        if (only_uid.value_or(uid) == uid) {
            read_directory(server, unreadable);
        }
    }
    for (std::size_t number = 0; number < wals.size(); ++number) {
        identify_writers(wals[number]);
        add_records(number);
    }
    std::set<std::size_t> reported;
    for (const auto& [server, file, slot] : unreadable) {
        const auto* copy = server->entries.find(slot.index);
        const bool was_written_again = copy != nullptr &&
                                       server->entries.term_of(slot.index) == slot.term &&
                                       (is_written_ahead(*copy) || copy->file > file ||
                                        (copy->file == file && copy->offset > slot.offset));
        if (!was_written_again && reported.insert(file).second) {
            const auto& segment = files_[file];
            const bool is_cut =
                slot.offset > segment.size || slot.size > segment.size - slot.offset;
            server->damage.push_back(
                {segment.path,
                 std::min(slot.offset, segment.size),
                 is_cut ? "the file ends before an entry" : "an entry does not match its checksum",
                 {}});
        }
    }
    for (auto& [uid, server] : servers) {
        server.is_deleted = was_deleted(server);
    }
}

std::string_view RaRemains::read(const RaEntry& entry) const {
    return data_.read(files_[entry.file], entry.offset, entry.size);
}

std::string_view RaRemains::read_state(const RaSnapshot& snapshot) const {
    return state_in_ra_snapshot(data_.read(snapshot.file, 0, snapshot.file.size));
}

FileRange RaRemains::range_of(const RaEntry& entry) const {
    return {files_[entry.file].path, entry.offset, entry.size};
}

// A directory without files is not listed, and a damaged table may have rows that are wrong.
void RaRemains::find_servers() {
    std::set<std::string> writers;
    for (const auto& wal : wals) {
        for (const auto& writer : wal.writers) {
            writers.insert(writer.uid);
        }
    }
    const auto add = [&](const std::string& uid) {
        if (!uid.empty() && uid.find_first_of("/.") == std::string::npos) {
            servers.try_emplace(uid, RaServerRemains{uid, directory + '/' + uid});
        }
    };
    for (const auto& file : data_.list(directory)) {
        const auto below = file.path.substr(directory.size() + 1);
        if (const auto slash = below.find('/'); slash != std::string::npos) {
            add(below.substr(0, slash));
        }
    }
    for (const auto& uid : writers) {
        if (data_.has_directory(directory + '/' + uid)) {
            add(uid);
        }
    }
    for (const auto& [uid, name] : names.rows) {
        if (writers.contains(uid) || meta.rows.contains(uid)) {
            add(uid);
        }
    }
    for (auto& [uid, server] : servers) {
        if (const auto row = meta.rows.find(uid); row != meta.rows.end()) {
            server.progress = row->second;
        }
        const auto row = names.rows.find(uid);
        server.name = row != names.rows.end() ? row->second : server.progress.server;
    }
}

void RaRemains::read_directory(RaServerRemains& server, std::vector<UnreadableSlot>& unreadable) {
    if (const auto file = data_.find(server.directory + "/config")) {
        server.config =
            check_ra_server_config(data_.read(*file, 0, longest_server_config), server.uid, node);
    }
    // The encoding of other characters in `config` depends on the release.
    const auto& name = server.config.server;
    if (server.name.empty() || (server.config.is_intact && std::ranges::all_of(name, [](char c) {
                                    return (c & 0x80) == 0;
                                }))) {
        server.name = name;
    }
    read_snapshots(server);
    const auto segments = numbered_files(data_, server.directory, ".segment");
    for (const auto& [number, file] : segments) {
        // The newest one was being created, unless entries turn out to be missing.
        if (file.size == 0 && number == segments.back().number) {
            server.broken_files.push_back(file);
            continue;
        }
        auto segment = scan_ra_segment(data_, file);
        server.unknown_format = server.unknown_format || segment.unknown_format;
        for (auto slot : segment.readable) {
            // A copy of an entry has its size. It may have the keys of a map in another order.
            const auto* known = server.entries.find(slot.index);
            if (known != nullptr && server.entries.term_of(slot.index) == slot.term &&
                known->size != slot.size) {
                slot.index = server.entries.all().back().index + 1;
                segment.damage.push_back(
                    {file.path, slot.offset, "an entry has a wrong index", {}});
            }
            server.entries.add(
                ra_entry(slot.index, files_.size(), slot.offset, slot.size, slot.crc32), slot.term);
        }
        for (const auto& slot : segment.unreadable) {
            unreadable.push_back({&server, files_.size(), slot});
        }
        server.damage.append_range(segment.damage);
        files_.push_back(file);
    }
}

void RaRemains::read_snapshots(RaServerRemains& server) {
    for (const auto& file : ra_snapshot_files(data_, server.directory)) {
        const bool is_snapshot = file.path.starts_with(server.directory + "/snapshots/");
        if (server.snapshot || (server.saved_state && !is_snapshot)) {
            continue;
        }
        const auto content = data_.read(file, 0, file.size);
        std::optional<RaSnapshot> saved;
        if (content.size() > 4 && content.starts_with("RASN") && content[4] > 1 &&
            content[4] < 16) {
            server.unknown_format = true;
        } else if (!ra_decodes([&] { saved = parse_ra_snapshot(file, content); })) {
            server.damage.push_back({file.path, 0, "invalid header", {}});
        } else if (!saved) {
            server.broken_files.push_back(file);
        } else {
            server.snapshot = is_snapshot ? saved : std::nullopt;
            server.saved_state = server.saved_state ? server.saved_state : saved;
        }
    }
}

// A writer is named once in each file, by a UID that no checksum covers. Without damage, an unknown
// UID is that of a deleted server.
void RaRemains::identify_writers(ScannedWal& wal) {
    std::map<std::string, RaServerRemains*> candidates;
    for (auto& [uid, server] : servers) {
        if (data_.has_directory(server.directory)) {
            candidates[uid] = &server;
        }
    }
    for (const auto& writer : wal.writers) {
        candidates.erase(writer.uid);
    }
    const auto number = static_cast<std::size_t>(&wal - wals.data());
    std::size_t unknown = 0;
    for (auto& writer : wal.writers) {
        if (writer.records.empty() || servers.contains(writer.uid)) {
            continue;
        }
        const bool name_is_lost =
            writer.uid.empty() ||
            !std::ranges::all_of(writer.uid, [](char c) { return c > ' ' && c < 0x7F; });
        const auto& last = writer.records.back();
        const bool deleted = is_deletion(number, last.entry_offset, last.size);
        auto* owner = deleted || ++unknown > most_unknown_writers
                          ? nullptr
                          : owner_of_records(writer, name_is_lost, candidates);
        if (owner == nullptr && !name_is_lost) {
            continue;
        }
        wal.damage.push_back(
            {wal.file.path, writer.records.front().begin,
             "the writer of " + std::to_string(writer.records.size()) + " records is unknown",
             owner != nullptr ? "assigned them to " + owner->uid : "skipped them"});
        writer.uid = owner != nullptr ? owner->uid : "";
        writer.uid_is_restored = true;
        if (owner != nullptr) {
            candidates.erase(owner->uid);
        } else if (!deleted) {
            wal.last_damage = std::max(wal.last_damage.value_or(0), writer.records.front().begin);
        }
    }
    const auto is_unassigned = [](const auto& one) {
        return one.uid.empty() && one.records.size() > 1;
    };
    if (wal.last_damage &&
        (wal.writers.empty() || std::ranges::any_of(wal.writers, is_unassigned))) {
        for (const auto& [uid, server] : candidates) {
            server->tail_in_doubt = true;
        }
    }
}

void RaRemains::add_records(std::size_t number) {
    const auto& wal = wals[number];
    for (const auto& writer : wal.writers) {
        const auto found = servers.find(writer.uid);
        if (found == servers.end()) {
            continue;
        }
        auto& server = found->second;
        for (const auto& record : writer.records) {
            server.entries.add(ra_entry(record.index, number, record.entry_offset, record.size, 0),
                               record.term);
        }
        server.tail_in_doubt =
            writer.records.empty() ||
            std::max(wal.last_damage.value_or(0), writer.last_damage) > writer.records.back().begin;
    }
}

bool RaRemains::is_deletion(std::size_t file, std::uint64_t offset, std::uint64_t size) const {
    constexpr std::uint64_t longest_deletion = 4096;
    if (size > longest_deletion) {
        return false;
    }
    const auto bytes = data_.read(files_[file], offset, size);
    bool found = false;
    ra_decodes([&] { found = erlang::TermView::of_message(bytes).is_record("$ra_cluster"); });
    return found;
}

// Ra logs the deletion, then removes the row of meta.dets, the directory and the name. The tables
// reach the disk seconds later.
bool RaRemains::was_deleted(const RaServerRemains& server) const {
    // Commands of clients may follow it.
    constexpr std::size_t last_entries = 256;
    const auto& all = server.entries.all();
    for (auto n = all.size() - std::min(all.size(), last_entries); n < all.size(); ++n) {
        if (is_deletion(all[n].file, all[n].offset, all[n].size)) {
            return true;
        }
    }
    const bool has_begun = server.last_index() > 0 || server.progress.applied > 0;
    if (!data_.has_directory(server.directory)) {
        return !names.closed || !has_begun;
    }
    if (names.usable && meta.usable && !names.rows.contains(server.uid) &&
        !meta.rows.contains(server.uid)) {
        const bool is_partly_removed =
            has_begun && !server.snapshot && server.entries.find(1) == nullptr;
        return is_partly_removed || !server.config.is_intact;
    }
    // Or it was being created.
    return !server.config.is_intact && !has_begun && !server.tail_in_doubt;
}

}  // namespace hot_backup
