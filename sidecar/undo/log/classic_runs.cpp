#include "sidecar/undo/log/classic_runs.hpp"

#include "sidecar/base/error.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

enum class UndoRecordType : char { mark = 1, start, damage, discard };

constexpr std::uint64_t highest_sequence = (std::uint64_t{1} << lane_shift) - 1;
// The tap numbers the messages that were discarded without entering the queue from here on.
constexpr std::uint64_t first_unqueued = std::uint64_t{1} << (lane_shift - 1);

std::uint64_t classic_key(std::size_t lane, std::uint64_t number) {
    return (std::uint64_t{lane} << lane_shift) + std::min(number, highest_sequence);
}

std::vector<KeyRange> keys_of_lane(const Inventory& inventory, std::size_t lane) {
    std::vector<KeyRange> keys;
    for (const auto& [first, end] : inventory.lanes[lane].certain()) {
        keys.push_back({classic_key(lane, first), classic_key(lane, end)});
    }
    if (const auto [first, end] = inventory.lanes[lane].possible(); first < end) {
        keys.push_back({classic_key(lane, first), classic_key(lane, end), false});
    }
    return keys;
}

// After a restart, a queue knows only the bounds of its backlog. The holes are the messages that
// the run before it no longer had.
std::vector<KeyRange> without_holes(const std::vector<KeyRange>& ranges, const KeySet& held) {
    std::vector<KeyRange> narrowed;
    for (auto range : ranges) {
        if (range.is_certain) {
            narrowed.push_back(range);
            continue;
        }
        while (range.first < range.end) {
            const auto* part = held.find(range.first, range.end);
            if (part == nullptr) {
                break;
            }
            narrowed.push_back(
                {std::max(range.first, part->first), std::min(range.end, part->end), false});
            range.first = part->end;
        }
    }
    return narrowed;
}

std::vector<KeyRange> in_key_order(const KeysByRun& keys) {
    std::vector<KeyRange> all;
    for (const auto& [run, ranges] : keys) {
        all.append_range(ranges);
    }
    std::ranges::sort(all, {}, &KeyRange::first);
    return all;
}

std::string timed_body(UndoRecordType type, Timestamp time) {
    std::string body(1, static_cast<char>(type));
    append_log_time(body, time);
    return body;
}

}  // namespace

ClassicRuns::ClassicRuns(const UndoSpool& spool, Timestamp time)
    : cursor_(spool.cursor), time_(time) {
    for (const auto& file : spool.marks) {
        std::uint64_t offset = 0;
        while (const auto body = read_spool_record(spool.files, file, offset)) {
            offset += spool_record_header + body->size();
            try {
                add_record(*body);
            } catch (const Error&) {
                damaged_until_ = time;
            }
        }
        if (offset < file.size) {
            damaged_until_ = time;
        }
    }
    link_runs();
}

void ClassicRuns::add_record(std::string_view body) {
    FieldReader reader(body);
    const auto type = static_cast<UndoRecordType>(reader.number(1));
    const auto time = read_log_time(reader);
    if (type == UndoRecordType::start) {
        starts_[time] = reader.number(1) != 0;
    } else if (type == UndoRecordType::mark) {
        Mark mark{.body = std::string(body),
                  .time = time,
                  .run = reader.number(8),
                  .opened = read_log_time(reader)};
        const auto flags = reader.number(1);
        mark.is_fresh = (flags & 1U) != 0;
        mark.is_expiry = (flags & 2U) != 0;
        mark.state = static_cast<Mark::State>(reader.number(1));
        mark.queue = read_queue_name(reader);
        for (FieldReader numbers(reader.long_string()); !numbers.at_end();) {
            mark.first.push_back(numbers.number(8));
        }
        mark.declaration = reader.long_string();
        mark.inventory = parse_inventory(reader.rest());
        add_mark(mark);
    } else if (type == UndoRecordType::discard) {
        const auto record = parse_tapped_discard(body);
        discards_[record.run].try_emplace(record.removal.position, record);
    } else {
        damaged_until_ = std::max(damaged_until_, time);
    }
}

// The mark that ends a run repeats its last inventory.
bool ClassicRuns::Mark::is_later_than(const Mark& other) const {
    return std::pair(inventory.count, state) > std::pair(other.inventory.count, other.state);
}

bool ClassicRuns::Run::is_deleted() const {
    return last.inventory.kind == Inventory::Kind::deletion && last.state == Mark::State::exited;
}

void ClassicRuns::add_mark(const Mark& mark) {
    auto& run = runs_.try_emplace(mark.run, Run{mark}).first->second;
    if (mark.is_later_than(run.last)) {
        run.last = mark;
    }
    const bool is_newest = !run.contents || mark.is_later_than(*run.contents);
    if (mark.inventory.kind == Inventory::Kind::purge) {
        run.purges.try_emplace(mark.inventory.count, mark);
    } else if (is_newest && !mark.inventory.lanes.empty()) {
        run.contents = mark;
    }
}

void ClassicRuns::link_runs() {
    std::map<std::pair<QueueName, Timestamp>, Run*> ordered;
    for (auto& [id, run] : runs_) {
        ordered[{run.last.queue, run.last.opened}] = &run;
    }
    Run* previous = nullptr;
    for (const auto& [order, run] : ordered) {
        if (previous != nullptr && previous->last.queue == run->last.queue) {
            previous->next = run;
            run->previous = previous;
        }
        previous = run;
    }
}

// After a crash, the writer's next start is all that shows the end of a run.
std::optional<Timestamp> ClassicRuns::end_of(const Run& run) const {
    if (run.last.state != Mark::State::open) {
        return run.last.time;
    }
    const auto restart = starts_.upper_bound(run.last.time);
    return restart != starts_.end() ? std::optional(restart->first) : std::nullopt;
}

// While no tap was watching, the queue may have been replaced by one with the same keys.
Timestamp ClassicRuns::proven_since(const Run& run) const {
    const auto follows_seamlessly = [&](const Run& later) {
        if (later.previous == nullptr || !later.last.is_fresh) {
            return false;
        }
        const auto& earlier = later.previous->last;
        return earlier.state == Mark::State::exited && earlier.time > damaged_until_ &&
               std::all_of(starts_.upper_bound(earlier.opened),
                           starts_.upper_bound(later.last.opened),
                           [](const auto& start) { return start.second; });
    };
    const auto* oldest = &run;
    while (follows_seamlessly(*oldest)) {
        oldest = oldest->previous;
    }
    return oldest->last.opened;
}

std::vector<KeyRange> ClassicRuns::may_hold(const Run& run, std::size_t lane) {
    std::vector<KeyRange> keys;
    std::uint64_t next = 0;
    if (run.contents && lane < run.contents->inventory.lanes.size()) {
        keys = keys_of_lane(run.contents->inventory, lane);
        next = run.contents->inventory.lanes[lane].next;
    }
    keys.push_back({classic_key(lane, next), classic_key(lane, first_unqueued)});
    return keys;
}

void ClassicRuns::assign_keys(const Run& run, std::size_t lane, std::vector<KeyRange> ranges,
                              KeysByRun& keys) {
    constexpr std::uint64_t forgotten_run = UINT64_MAX;
    const auto* owner = &run;
    while (owner != nullptr && lane < owner->last.first.size() && !ranges.empty()) {
        const auto own = classic_key(lane, owner->last.first[lane]);
        std::vector<KeyRange> inherited;
        for (const auto& range : ranges) {
            if (range.end > own) {
                keys[owner->last.run].push_back(
                    {std::max(range.first, own), range.end, range.is_certain, owner->last.opened});
            }
            if (range.first < own) {
                inherited.push_back({range.first, std::min(range.end, own), range.is_certain});
            }
        }
        owner = owner->previous;
        ranges =
            owner != nullptr ? without_holes(inherited, KeySet(may_hold(*owner, lane))) : inherited;
    }
    for (const auto& range : ranges) {
        keys[forgotten_run].push_back(range);
    }
}

std::vector<const ClassicRuns::Mark*> ClassicRuns::removals_of(const Run& run) const {
    std::vector<const Mark*> marks;
    for (const auto& [count, purge] : run.purges) {
        if (purge.inventory.messages() > 0) {
            marks.push_back(&purge);
        }
    }
    const auto& last = run.last;
    const bool may_have_happened = last.state == Mark::State::exited || !end_of(run);
    if (last.inventory.kind != Inventory::Kind::deletion || !may_have_happened) {
        return marks;
    }
    const auto* declared = &run;
    while (declared->previous != nullptr && !declared->previous->is_deleted()) {
        declared = declared->previous;
    }
    const bool is_in_no_backup = declared->last.is_fresh && declared->last.opened > cursor_.instant;
    if (last.inventory.messages() > 0 || !is_in_no_backup) {
        marks.push_back(&last);
    }
    return marks;
}

LoggedRemoval ClassicRuns::describe_removal(const Mark& mark) {
    return {.queue = mark.queue,
            .is_deletion = mark.inventory.kind == Inventory::Kind::deletion,
            .time = mark.inventory.time,
            .log = std::to_string(mark.run),
            .position = mark.inventory.count,
            .messages = mark.inventory.messages(),
            .is_expiry = mark.is_expiry};
}

// Whether the run ended during the record's window, and the next one has not resumed it.
bool ClassicRuns::has_lost_window(const Run& run, const TappedDiscard& record) const {
    if (run.is_deleted() || end_of(run).value_or(Timestamp::max()) >= record.closes) {
        return false;
    }
    if (run.next == nullptr) {
        return run.last.state != Mark::State::exited;
    }
    const auto later = discards_.find(run.next->last.run);
    return later == discards_.end() ||
           later->second.begin()->second.removal.discard->episode > run.next->last.opened;
}

ClassicRemoval ClassicRuns::describe_discards(const Run& run, const DiscardSeries& series,
                                              Timestamp instant) const {
    auto removal = series.removal();
    auto& discard = *removal.discard;
    removal.queue = run.last.queue;
    // The last record may span the instant. An undo needs its first part from this backup.
    removal.time = std::min(removal.time, instant);
    discard.first = std::min(discard.first, removal.time);
    if (discard.cut_off.empty() && has_lost_window(run, *series.records.back())) {
        discard.cut_off = "the queue or the undo log was interrupted, which ended the recording";
    }
    KeysByRun keys;
    for (const auto& [lane, ranges] : series.keys()) {
        assign_keys(run, lane, ranges, keys);
    }
    return {{removal, proven_since(run), "", in_key_order(keys)}, keys, removal.time};
}

std::vector<ClassicRemoval> ClassicRuns::removals(Timestamp instant) const {
    std::vector<ClassicRemoval> all;
    for (const auto& [id, run] : runs_) {
        for (const auto* mark : removals_of(run)) {
            RemovalHead head{describe_removal(*mark), proven_since(run), mark->declaration};
            KeysByRun keys;
            for (std::size_t lane = 0; lane < mark->inventory.lanes.size(); ++lane) {
                assign_keys(run, lane, keys_of_lane(mark->inventory, lane), keys);
            }
            head.keys = in_key_order(keys);
            head.held = mark->inventory.held();
            const auto finished = head.removal.is_deletion ? end_of(run) : head.removal.time;
            all.push_back({std::move(head), std::move(keys), finished});
        }
        if (const auto records = discards_.find(id); records != discards_.end()) {
            for (const auto& series : discard_series(records->second, cursor_, instant, time_)) {
                all.push_back(describe_discards(run, series, instant));
            }
        }
    }
    return all;
}

KeysByRun ClassicRuns::waiting() const {
    KeysByRun keys;
    for (const auto& [id, run] : runs_) {
        if (run.next != nullptr || run.is_deleted()) {
            continue;
        }
        for (std::size_t lane = 0; lane < run.last.first.size(); ++lane) {
            assign_keys(run, lane, may_hold(run, lane), keys);
        }
    }
    return keys;
}

std::vector<UndoGap> ClassicRuns::gaps() const {
    const std::string untapped = "the undo log did not cover the queue";
    std::vector<UndoGap> all;
    Timestamp interrupted;
    for (const auto& [time, is_continuous] : starts_) {
        interrupted = is_continuous ? interrupted : time;
    }
    all.push_back({{}, false, {}, interrupted, "the node or its undo log stopped unexpectedly"});
    all.push_back({{}, false, {}, damaged_until_, "the spool of the undo log was corrupt"});
    for (const auto& [id, run] : runs_) {
        const auto& mark = run.last;
        if (!mark.is_fresh) {
            all.push_back({mark.queue, false, {}, mark.opened, untapped});
        }
        if (mark.state == Mark::State::stopped) {
            const auto resumed = run.next != nullptr ? run.next->last.opened : Timestamp::max();
            all.push_back({mark.queue, false, mark.time, resumed, untapped});
        }
    }
    return all;
}

// Adds the run's discard records that still matter. Returns whether a backup has yet to store some.
bool ClassicRuns::keep_discards(std::uint64_t run, std::set<std::string>& bodies) const {
    const auto& records = discards_.at(run);
    // The first record of a resumed window may be empty, and precedes the run's first mark.
    if (const auto& first = records.begin()->second; first.removal.time > cursor_.instant) {
        bodies.insert(first.body);
    }
    if (!runs_.contains(run)) {
        return false;
    }
    bool has_unstored = false;
    for (const auto& series : discard_series(records, cursor_, time_, time_)) {
        if (!series.is_stored) {
            has_unstored = true;
            for (const auto* record : series.records) {
                bodies.insert(record->body);
            }
        } else if (series.records.size() > 1) {
            // Only the last shows that the others are stored, and an interruption may leave them.
            bodies.insert(series.records.back()->body);
        }
    }
    return has_unstored;
}

std::string ClassicRuns::compacted() const {
    std::set<std::string> bodies;
    std::set<const Run*> kept;
    std::set<std::uint64_t> with_discards;
    for (const auto& [id, records] : discards_) {
        if (keep_discards(id, bodies)) {
            with_discards.insert(id);
        }
    }
    for (const auto& [id, run] : runs_) {
        auto unstored = removals_of(run);
        std::erase_if(unstored, [&](const Mark* mark) {
            return cursor_.stored.contains(describe_removal(*mark).id());
        });
        for (const auto* mark : unstored) {
            bodies.insert(mark->body);
        }
        const bool has_unstored = !unstored.empty() || with_discards.contains(id);
        // The keys of a removal may be inherited from any earlier run.
        for (const auto* needed = &run; needed != nullptr && has_unstored;
             needed = needed->previous) {
            kept.insert(needed);
        }
        // Applications may declare and delete many queues. Nothing inherits from those.
        const bool was_whole_life = run.is_deleted() && run.last.is_fresh &&
                                    (run.previous == nullptr || run.previous->is_deleted());
        if (!was_whole_life && end_of(run).value_or(Timestamp::max()) >= cursor_.covered) {
            kept.insert(&run);
        }
    }
    auto oldest = cursor_.covered;
    for (const auto* run : kept) {
        oldest = std::min(oldest, run->last.opened);
        bodies.insert(run->last.body);
        bodies.insert(run->contents.value_or(run->last).body);
    }
    for (const auto& [time, is_continuous] : starts_) {
        if (time >= oldest) {
            bodies.insert(timed_body(UndoRecordType::start, time) +
                          static_cast<char>(is_continuous));
        }
    }
    if (damaged_until_ > oldest) {
        bodies.insert(timed_body(UndoRecordType::damage, damaged_until_));
    }
    std::string file;
    for (const auto& body : bodies) {
        file += spool_record(body);
    }
    return file;
}

}  // namespace hot_backup
