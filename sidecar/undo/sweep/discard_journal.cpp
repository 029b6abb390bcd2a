#include "sidecar/undo/sweep/discard_journal.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/storage/target_file.hpp"
#include "sidecar/undo/log/discard_replay.hpp"

#include <fcntl.h>

#include <algorithm>

namespace hot_backup {
namespace {

constexpr char journal_body_tag = 1;
constexpr char journal_step_tag = 2;

// One step, or all steps of a record.
struct JournalPart {
    RemovalHead head;
    std::vector<std::pair<std::uint64_t, std::uint64_t>> bodies = {};  // offsets and sizes
};

void append_journal_keys(std::vector<KeyRange>& keys, const KeyRange& range) {
    if (!keys.empty() && keys.back().end == range.first) {
        keys.back().end = range.end;
    } else {
        keys.push_back(range);
    }
}

void extend_journal_part(JournalPart& record, const JournalPart& step) {
    auto& removal = record.head.removal;
    const auto& added = step.head.removal;
    removal.time = std::max(removal.time, added.time);
    removal.position = added.position;
    removal.messages += added.messages;
    extend_record(*removal.discard, *added.discard);
    for (const auto& range : step.head.keys) {
        append_journal_keys(record.head.keys, range);
    }
    record.bodies.append_range(step.bodies);
}

class DiscardJournalReader {
public:
    DiscardJournalReader(const std::string& directory, const std::string& name)
        : files_(LiveDirectory::Roots{{"data", directory}}),
          file_(files_.find(name).value_or(DataFile{name, 0})) {}

    std::uint64_t file_size() const noexcept { return file_.size; }
    // The end of the last step that next() has returned.
    std::uint64_t offset() const noexcept { return offset_; }

    // Nothing at the end, or at a torn or corrupt step. Bodies keep their own checksums.
    std::optional<JournalPart> next() {
        throw_if_interrupted();
        JournalPart step{};
        auto offset = offset_;
        while (const auto size = spool_record_size(files_, file_, offset + 1)) {
            const bool is_body = files_.read(file_, offset, 1).starts_with(journal_body_tag);
            const auto record = offset + 1;
            offset = record + spool_record_header + *size;
            if (is_body) {
                step.bodies.emplace_back(record, offset - record);
                continue;
            }
            const auto bytes = read_spool_record(files_, file_, record);
            if (!bytes) {
                break;
            }
            FieldReader reader(*bytes);
            step.head.removal = read_logged_removal(reader);
            while (!reader.at_end()) {
                step.head.keys.push_back({reader.number(8), reader.number(8)});
            }
            offset_ = offset;
            return step;
        }
        return std::nullopt;
    }

    void copy(std::uint64_t offset, std::uint64_t size, SpoolReplacement& target) {
        constexpr std::uint64_t piece = std::uint64_t{1} << 20;
        for (std::uint64_t done = 0; done < size; done += piece) {
            target.append(files_.read(file_, offset + done, std::min(piece, size - done)));
        }
    }

private:
    LiveDirectory files_;
    DataFile file_;
    std::uint64_t offset_ = 0;
};

// A killed sweep may have written the file, with steps that have left the journal since.
void write_discard_record(const std::string& directory, const JournalPart& record,
                          DiscardJournalReader& reader) {
    const auto name = record.head.removal.id().append(removal_suffix);
    if (is_there(directory + '/' + name)) {
        return;
    }
    SpoolReplacement file(directory);
    file.append(encode_removal_head(record.head));
    for (const auto& [offset, size] : record.bodies) {
        reader.copy(offset, size, file);
    }
    file.commit(name);
}

}  // namespace

DiscardJournal::DiscardJournal(const std::string& directory, const std::string& uid,
                               std::uint64_t from_index)
    : directory_(directory), name_(std::string(uid).append(discard_journal_suffix)) {
    DiscardJournalReader reader(directory_, name_);
    while (const auto step = reader.next()) {
        if (step->head.removal.position < from_index) {
            size_ = reader.offset();
        }
    }
    intact_size_ = reader.offset();
    if (size_ < reader.file_size()) {
        const auto path = directory_ + '/' + name_;
        set_size(open_target(path, O_WRONLY), size_, path);
    }
}

void DiscardJournal::append(const std::string& bytes) {
    const auto path = directory_ + '/' + name_;
    if (!file_) {
        file_ = open_target(path, O_WRONLY | O_CREAT);
    }
    write_at(file_, bytes, size_, path);
    size_ += bytes.size();
}

void DiscardJournal::add_body(const UndoEntry& entry) {
    append(journal_body_tag + encode_undo_entry(entry));
}

void DiscardJournal::add_step(const LoggedRemoval& removal, std::span<const std::uint64_t> keys) {
    std::vector<KeyRange> ranges;
    for (const auto key : keys) {
        append_journal_keys(ranges, {key, key + 1});
    }
    std::string out;
    append_logged_removal(out, removal);
    for (const auto& range : ranges) {
        append_big_endian(out, range.first, 8);
        append_big_endian(out, range.end, 8);
    }
    append(journal_step_tag + spool_record(out));
}

void DiscardJournal::seal(Timestamp instant) {
    // A step from a clock that is far ahead must not hold up all others.
    const auto latest_plausible = now() + clock_tolerance;
    DiscardJournalReader reader(directory_, name_);
    std::vector<JournalPart> records;
    std::uint64_t sealed = 0;
    while (auto step = reader.next()) {
        const auto& removal = step->head.removal;
        if (removal.time > instant && removal.time <= latest_plausible) {
            break;
        }
        const auto record = std::ranges::find_if(records, [&](const JournalPart& one) {
            return is_same_record(*one.head.removal.discard, *removal.discard);
        });
        if (record == records.end()) {
            records.push_back(std::move(*step));
        } else {
            extend_journal_part(*record, *step);
        }
        sealed = reader.offset();
    }
    for (const auto& record : records) {
        write_discard_record(directory_, record, reader);
    }
    file_ = Descriptor();
    size_ -= sealed;
    if (size_ == 0) {
        remove_tree(directory_ + '/' + name_);
    } else if (sealed > 0) {
        SpoolReplacement rest(directory_);
        reader.copy(sealed, size_, rest);
        rest.commit(name_);
    }
}

}  // namespace hot_backup
