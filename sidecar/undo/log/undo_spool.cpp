#include "sidecar/undo/log/undo_spool.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"

#include <algorithm>
#include <cstdlib>

namespace hot_backup {
namespace {

constexpr std::uint64_t undo_batch_header = 32;
constexpr std::uint64_t references_flag = std::uint64_t{1} << 63;

// An entry of a batch with references. Its term has the distance to a record, and that one's size.
struct SharedReference {
    std::uint64_t key = 0;
    Timestamp time;
    std::uint64_t offset = 0;
    std::uint64_t size = 0;
};

// None if the batch is corrupt. Error failed: it is invalid.
std::vector<SharedReference> read_references(DataDirectory& files, const DataFile& file,
                                             const UndoBatch& batch) {
    std::vector<SharedReference> references;
    const auto body = read_spool_record(files, file, batch.offset);
    for (FieldReader reader(body ? body->substr(undo_batch_header) : ""); !reader.at_end();) {
        const auto entry = read_undo_entry(reader);
        FieldReader term(entry.term);
        const auto distance = term.number(8);
        const auto size = term.number(8);
        const bool precedes_batch = size <= distance && distance <= batch.offset;
        if (!precedes_batch || size < spool_record_header + undo_batch_header) {
            throw Error(ErrorCode::failed,
                        "the undo log's file " + file.path + " has an invalid reference");
        }
        references.push_back({entry.key, entry.time, batch.offset - distance, size});
    }
    return references;
}

// Without a valid cursor, nothing counts as stored, and only a new spool as complete.
UndoCursor read_undo_cursor(DataDirectory& files, Timestamp started) {
    if (!files.find("cursor")) {
        return {started};
    }
    FieldReader reader(read_first_record(files, "cursor").value_or(""));
    try {
        UndoCursor cursor{read_log_time(reader), read_log_time(reader)};
        while (!reader.at_end()) {
            cursor.stored.emplace(reader.long_string());
        }
        return cursor;
    } catch (const Error&) {
        return {now()};
    }
}

void append_progress_number(std::string& out, std::optional<std::uint64_t> number) {
    append_big_endian(out, number.value_or(UINT64_MAX), 8);
}

std::optional<std::uint64_t> read_progress_number(FieldReader& reader) {
    const auto number = reader.number(8);
    return number != UINT64_MAX ? std::optional(number) : std::nullopt;
}

void append_discard_progress(std::string& out, const RaftProgress::Discards& discards) {
    append_progress_number(out, discards.unreplayed);
    append_big_endian(out, static_cast<std::uint64_t>(discards.spare_returns), 8);
    append_big_endian(out, discards.journal_size, 8);
    append_big_endian(out, discards.windows.size(), 4);
    for (const auto& [index, window] : discards.windows) {
        append_big_endian(out, index, 8);
        append_log_time(out, window.opened);
        append_progress_number(out, window.limits.max_length);
        append_progress_number(out, window.limits.max_bytes);
        append_progress_number(out, window.limits.ttl);
    }
}

RaftProgress::Discards read_discard_progress(FieldReader& reader) {
    RaftProgress::Discards discards{.unreplayed = read_progress_number(reader),
                                    .spare_returns = static_cast<std::int64_t>(reader.number(8)),
                                    .journal_size = reader.number(8)};
    for (auto left = reader.number(4); left > 0; --left) {
        auto& window = discards.windows[reader.number(8)];
        window.opened = read_log_time(reader);
        window.limits.max_length = read_progress_number(reader);
        window.limits.max_bytes = read_progress_number(reader);
        window.limits.ttl = read_progress_number(reader);
    }
    return discards;
}

RaftProgress parse_raft_progress(FieldReader reader) {
    RaftProgress progress{read_log_time(reader), std::string(reader.long_string()),
                          reader.number(8)};
    for (auto left = reader.number(4); left > 0; --left) {
        const auto writer = reader.number(8);
        progress.writers[writer] = reader.long_string();
    }
    for (auto left = reader.number(4); left > 0; --left) {
        auto& member = progress.members[std::string(reader.long_string())];
        member.last = read_progress_number(reader);
        member.last_time = read_log_time(reader);
        for (auto removals = reader.number(4); removals > 0; --removals) {
            const auto index = reader.number(8);
            member.removals[index] = reader.number(8);
        }
        member.discards = read_discard_progress(reader);
    }
    progress.gaps = read_undo_gaps(reader);
    progress.sealed = read_log_time(reader);
    return progress;
}

}  // namespace

// A member that was down sees a removal late, when the last backup lacks its messages too.
Timestamp UndoCursor::lacks_since(Timestamp removed) const {
    return removed <= instant ? Timestamp() : covered - clock_tolerance;
}

bool RaftProgress::lacks_discards(Timestamp instant) const {
    return sealed < instant && std::ranges::any_of(members, [](const auto& member) {
               return member.second.discards.are_waiting();
           });
}

std::string encode_undo_cursor(const UndoCursor& cursor) {
    std::string out;
    append_log_time(out, cursor.instant);
    append_log_time(out, cursor.covered);
    for (const auto& id : cursor.stored) {
        append_long_string(out, id);
    }
    return spool_record(out);
}

std::string encode_raft_progress(const RaftProgress& progress) {
    std::string out;
    append_log_time(out, progress.swept);
    append_long_string(out, progress.wal);
    append_big_endian(out, progress.offset, 8);
    append_big_endian(out, progress.writers.size(), 4);
    for (const auto& [writer, uid] : progress.writers) {
        append_big_endian(out, writer, 8);
        append_long_string(out, uid);
    }
    append_big_endian(out, progress.members.size(), 4);
    for (const auto& [uid, member] : progress.members) {
        append_long_string(out, uid);
        append_progress_number(out, member.last);
        append_log_time(out, member.last_time);
        append_big_endian(out, member.removals.size(), 4);
        for (const auto& [index, term] : member.removals) {
            append_big_endian(out, index, 8);
            append_big_endian(out, term, 8);
        }
        append_discard_progress(out, member.discards);
    }
    append_undo_gaps(out, progress.gaps);
    append_log_time(out, progress.sealed);
    return spool_record(out);
}

RaftProgress UndoSpool::read_progress(Timestamp time) const {
    if (!files.find(raft_progress_path)) {
        return {};
    }
    const FieldReader reader(read_first_record(files, raft_progress_path).value_or(""));
    try {
        return parse_raft_progress(reader);
    } catch (const Error&) {
        return {.gaps = {{{}, true, {}, time, "the spool of the undo log was corrupt"}}};
    }
}

void UndoSpool::for_each_batch(const DataFile& file,
                               const std::function<void(const UndoBatch&)>& consume) const {
    std::uint64_t offset = 0;
    while (const auto size = spool_record_size(files, file, offset)) {
        if (*size >= undo_batch_header) {
            FieldReader reader(files.read(file, offset + spool_record_header, undo_batch_header));
            const auto run = reader.number(8);
            const bool is_shared_message = run == 0;
            if (!is_shared_message) {
                consume({.offset = offset,
                         .size = spool_record_header + *size,
                         .run = run & ~references_flag,
                         .time = read_log_time(reader),
                         .first = reader.number(8),
                         .end = reader.number(8),
                         .has_references = (run & references_flag) != 0});
            }
        }
        offset += spool_record_header + *size;
    }
}

void UndoSpool::for_each_entry(const DataFile& file, const UndoBatch& batch,
                               const std::function<void(const UndoEntry&)>& consume) const {
    if (batch.has_references) {
        for (const auto& reference : read_references(files, file, batch)) {
            const auto shared = read_spool_record(files, file, reference.offset);
            if (shared && spool_record_header + shared->size() == reference.size) {
                consume({reference.key, reference.time, shared->substr(undo_batch_header)});
            }
        }
    } else if (const auto body = read_spool_record(files, file, batch.offset)) {
        for (FieldReader reader(body->substr(undo_batch_header)); !reader.at_end();) {
            consume(read_undo_entry(reader));
        }
    }
}

SharedRecords UndoSpool::shared_records(const DataFile& file, const UndoBatch& batch) const {
    SharedRecords records;
    if (batch.has_references) {
        for (const auto& reference : read_references(files, file, batch)) {
            records.emplace(reference.offset, reference.size);
        }
    }
    return records;
}

std::uint64_t UndoSpool::full_size(const DataFile& file, const UndoBatch& batch) const {
    auto total = batch.size;
    for (const auto& [offset, size] : shared_records(file, batch)) {
        total += size;
    }
    return total;
}

std::string UndoSpool::moved_record(const DataFile& file, const UndoBatch& batch,
                                    std::uint64_t offset,
                                    const std::map<std::uint64_t, std::uint64_t>& moved) const {
    if (!batch.has_references) {
        return std::string(files.read(file, batch.offset, batch.size));
    }
    std::string body(files.read(file, batch.offset + spool_record_header, undo_batch_header));
    for (const auto& reference : read_references(files, file, batch)) {
        append_big_endian(body, reference.key, 8);
        append_log_time(body, reference.time);
        const auto distance = offset - moved.at(reference.offset);
        append_long_string(body, to_big_endian(distance, 8) + to_big_endian(reference.size, 8));
    }
    return spool_record(body);
}

std::optional<UndoSpool> open_undo_spool(DataDirectory& files,
                                         const std::vector<std::string>& names, Timestamp started) {
    std::set<std::pair<std::uint64_t, std::string>> ascending;
    std::uint64_t being_written = 0;
    for (const auto& name : names) {
        const std::uint64_t number = std::strtoull(name.c_str(), nullptr, 10);
        ascending.emplace(number, name);
        if (name.ends_with(".marks")) {
            being_written = std::max(being_written, number);
        }
    }
    UndoSpool spool{files, read_undo_cursor(files, started)};
    for (const auto& [number, name] : ascending) {
        std::vector<DataFile>* group = nullptr;
        if (name.ends_with(removal_suffix)) {
            group = &spool.removals;
        } else if (number < being_written && name.ends_with(".marks")) {
            group = &spool.marks;
        } else if (number < being_written && name.ends_with(".batches")) {
            group = &spool.batches;
        } else {
            continue;
        }
        const auto file = files.find(name);
        if (!file) {
            return std::nullopt;
        }
        group->push_back(*file);
    }
    return spool;
}

}  // namespace hot_backup
