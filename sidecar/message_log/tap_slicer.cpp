#include "sidecar/message_log/tap_slicer.hpp"

#include "sidecar/message_log/inventory.hpp"
#include "sidecar/message_log/slice_reader.hpp"
#include "sidecar/message_log/tap_audit.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

class TapSlicer {
public:
    TapSlicer(DataDirectory& files, const SealedSpool& spool, SliceBuilder& slice)
        : files_(files), spool_(spool), slice_(slice), audit_(spool, slice) {}

    void run(SpoolRelease& release) {
        auto& cursor = release.cursor;
        auto previous = cursor.stored_tap = spool_.cursor.stored_tap;
        for (const auto& [number, path] : spool_.taps) {
            if (number > previous) {
                if (number != previous + 1) {
                    audit_.interrupt();
                }
                const bool had_later = has_later_;
                scan(path, number <= spool_.cursor.audited_tap);
                if (!had_later) {
                    cursor.stored_tap = has_later_ ? number - 1 : number;
                }
                previous = number;
            }
            if (!has_later_) {
                release.files.push_back(path);
            }
        }
        // A seal that the writer has served closes a file.
        if (previous <= spool_.cursor.audited_tap) {
            audit_.interrupt();
        }
        cursor.audited_tap = std::max(previous, spool_.cursor.audited_tap);
        cursor.runs = audit_.finish();
        auto& gaps = slice_.table.gaps;
        std::ranges::copy_if(gaps, std::back_inserter(cursor.gaps),
                             [&](const LogGap& gap) { return gap.to > spool_.instant; });
        gaps.insert(gaps.begin(), spool_.cursor.gaps.begin(), spool_.cursor.gaps.end());
        for (const auto& [number, log] : logs_) {
            slice_.table.logs[log].is_open = cursor.runs.contains(number);
        }
    }

private:
    void scan(const std::string& path, bool is_audited) {
        const auto file = files_.find(path);
        std::uint64_t offset = 0;
        while (const auto record = file ? read_tap_record(files_, *file, offset) : std::nullopt) {
            if (record->type == TapRecord::Type::inventory) {
                store_inventory(*record, is_audited);
            } else if (!is_audited) {
                audit_.add(*record);
            }
            if (record->type == TapRecord::Type::mark) {
                describe_run(*record);
            } else if (record->type == TapRecord::Type::restorer && !is_audited) {
                slice_.table.restorers.emplace_back(record->payload);
            } else if (record->type == TapRecord::Type::message &&
                       (!is_audited || record->time > spool_.cursor.instant)) {
                store(*record);
            }
            spool_.on_read(record->end - offset);
            offset = record->end;
        }
        if (!file || offset < file->size) {
            audit_.interrupt();
        }
    }

    void describe_run(const TapRecord& mark) {
        const auto number = logs_[mark.run] = slice_.open(std::to_string(mark.run), mark.queue);
        auto& log = slice_.table.logs[number];
        log.opened = mark.opened;
        log.rejects = log.rejects || mark.rejects;
        note_empty(log, mark.empty_at);
        has_ended_ = mark.has_ended;
    }

    // Every mark repeats the run's last inventory. A deletion counts once the queue has exited.
    void store_inventory(const TapRecord& record, bool is_audited) {
        const auto known = logs_.find(record.run);
        if (known == logs_.end()) {
            return;
        }
        auto& log = slice_.table.logs[known->second];
        log.has_inventories = true;
        const auto inventory = parse_inventory(record.payload);
        if (inventory.kind == Inventory::Kind::backlog) {
            if (record.time <= spool_.instant) {
                log.backlog = record.payload;
            }
            return;
        }
        const bool is_purge = inventory.kind == Inventory::Kind::purge;
        if (is_purge ? !inventory.lanes.empty() && inventory.messages() == 0 : !has_ended_) {
            return;
        }
        if (is_later(record.time)) {
            has_later_ = true;
        } else if (((!is_audited && !is_purge) || record.time > spool_.cursor.instant) &&
                   (log.removals.empty() || log.removals.back() != record.payload)) {
            log.removals.emplace_back(record.payload);
        }
    }

    // A time after the seal means that the clock was set back.
    bool is_later(Timestamp time) const { return time > spool_.instant && time <= spool_.sealed; }

    void note_empty(SlicedLog& log, Timestamp time) const {
        if (time <= spool_.instant) {
            log.empty_at = std::max(log.empty_at, time);
        }
    }

    void store(const TapRecord& message) {
        const auto known = logs_.find(message.run);
        if (known == logs_.end()) {
            audit_.interrupt();
            return;
        }
        auto& log = slice_.table.logs[known->second];
        if (is_later(message.time)) {
            has_later_ = true;
            note_empty(log, parse_tapped_message(message.payload).empty_at);
        } else {
            log.note_message(message.time);
            slice_.append(known->second, message.count, 0, message.payload);
        }
    }

    DataDirectory& files_;
    const SealedSpool& spool_;
    SliceBuilder& slice_;
    TapAudit audit_;
    std::map<std::uint64_t, std::size_t> logs_;  // by run
    bool has_later_ = false;
    bool has_ended_ = false;  // according to the last mark
};

}  // namespace

void slice_taps(DataDirectory& files, const SealedSpool& spool, SliceBuilder& slice,
                SpoolRelease& release) {
    TapSlicer(files, spool, slice).run(release);
}

}  // namespace hot_backup
