#include "sidecar/rabbitmq/salvage/classic_index_v2.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/salvage/classic_message.hpp"
#include "sidecar/rabbitmq/salvage/classic_queue_store.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup::classic_salvage {
namespace {

constexpr std::string_view index_magic = "RCQI\2";
constexpr std::string_view store_magic = "RCQS\2";
constexpr std::uint64_t default_slots = 4096;

bool has_header(std::string_view content, std::string_view magic) {
    return content.size() >= v2_header_size && content.starts_with(magic);
}

bool has_later_version(std::string_view content, std::string_view magic) {
    constexpr char latest_plausible = 9;
    return content.size() > 4 && content.starts_with(magic.substr(0, 4)) && content[4] > 2 &&
           content[4] <= latest_plausible;
}

// A recovery acknowledges an entry by clearing only its status.
bool is_well_formed(std::string_view bytes) {
    const V2Slot slot(bytes);
    return (bytes[0] & ~1) == 0 && (bytes[1] & ~1) == 0 && bytes[2] == 0 &&
           (slot.store == V2Slot::in_shared_store ||
            (slot.store == V2Slot::in_memory && is_all_zeros(bytes.substr(4, 16))) ||
            (slot.store == V2Slot::in_queue_store && is_all_zeros(bytes.substr(16, 4))));
}

std::string slot_bytes(char store, std::string_view where, std::uint64_t body_size) {
    return std::string{'\1', '\1', '\0', store}.append(where) + to_big_endian(body_size, 4) +
           to_big_endian(0, 8);
}

// What the check of one segment needs to know of the whole queue.
struct SegmentContext {
    std::uint64_t entries_before = 0;  // unacknowledged, in earlier segments
    bool has_later_entries = false;
    bool has_later_records = false;
    // The index has fewer messages than the queue had at its clean shutdown.
    bool is_short_of_shutdown = false;
};

class SegmentCheck {
public:
    SegmentCheck(NodeCheck& check, const SharedStore& shared, QueueDirectory& queue,
                 std::uint64_t number, const SegmentContext& context)
        : check_(check),
          shared_(shared),
          queue_(queue),
          number_(number),
          context_(context),
          index_path_(queue.path + '/' + std::to_string(number) + ".qi"),
          store_path_(queue.path + '/' + std::to_string(number) + ".qs"),
          index_file_(check.data.find(index_path_)),
          store_file_(check.data.find(store_path_)),
          index_(index_file_ ? check.data.read(*index_file_, 0, index_file_->size) : ""),
          store_(store_file_ ? check.data.read(*store_file_, 0, store_file_->size) : "") {}

    // Returns whether the index names an intact record of the store.
    bool run() {
        if ((has_later_version(index_, index_magic) && !has_header(store_, store_magic)) ||
            (has_later_version(store_, store_magic) && !has_header(index_, index_magic))) {
            return false;
        }
        read_slots();
        find_wrong_offsets();
        find_zeroed_pages();
        check_index_ends();
        check_store();
        if (index_damage_ || store_damage_) {
            repair();
        }
        return count(State::stored) > 0;
    }

private:
    enum class State {
        unused,
        elsewhere,  // in the shared store, or transient
        stored,
        missing,  // the store has no intact record there
        damaged,  // stands for any number of the records between its neighbors
    };
    struct Slot {
        State state = State::damaged;
        std::string bytes = {};
        QueueRecord record = {};
    };

    static std::uint64_t offset_of(std::size_t slot) {
        return v2_header_size + slot * V2Slot::width;
    }

    std::uint64_t count(State state) const {
        return static_cast<std::uint64_t>(std::ranges::count(slots_, state, &Slot::state));
    }

    const std::vector<QueueRecord>& records() {
        if (!scan_) {
            scan_ = scan_queue_store(store_);
        }
        return scan_->records;
    }

    void blame_index(std::optional<std::uint64_t> offset, const char* reason) {
        if (!index_damage_) {
            index_damage_ = FileDamage{index_path_, offset, reason, ""};
        }
    }

    void read_slots() {
        for (auto at = v2_header_size; at + V2Slot::width <= index_.size(); at += V2Slot::width) {
            std::string bytes = index_.substr(at, V2Slot::width);
            const V2Slot slot(bytes);
            const QueueRecord record{slot.offset, slot.size};
            State state = State::elsewhere;
            if (!is_well_formed(bytes) && shared_.contains(slot.id)) {
                blame_index(at, "an index entry is corrupt");
                bytes = slot_bytes(V2Slot::in_shared_store, bytes.substr(4, 16),
                                   load_big_endian<4>(&bytes[20]));
            } else if (!is_well_formed(bytes)) {
                blame_index(at, "an index entry is corrupt");
                state = State::damaged;
            } else if (!slot.is_unacknowledged) {
                state = State::unused;
            } else if (slot.is_persistent && slot.store == V2Slot::in_queue_store) {
                state = has_queue_record(store_, record) ? State::stored : State::missing;
            }
            if (state != State::unused && is_impossible_expiry(slot.expiry)) {
                blame_index(at, "the expiry time in an index entry is corrupt");
                bytes.replace(24, 8, 8, '\0');
            }
            slots_.push_back({state, std::move(bytes), record});
        }
    }

    // The records of persistent messages are in the order of their slots, and do not overlap.
    void find_wrong_offsets() {
        constexpr std::uint64_t beyond_any_store = std::uint64_t{1} << 32U;
        std::vector<std::size_t> wrong;
        std::optional<std::size_t> previous;
        std::uint64_t expected = 0;  // where the next slot's record begins; 0: unknown
        for (std::size_t n = 0; n < slots_.size(); ++n) {
            const Slot& slot = slots_[n];
            if (slot.state == State::missing && expected != 0 &&
                has_queue_record(store_, {expected, slot.record.size})) {
                wrong.push_back(n);
            }
            if (slot.state != State::elsewhere) {
                expected = slot.state == State::stored ? slot.record.end() : 0;
            } else if (V2Slot(slot.bytes).store == V2Slot::in_queue_store) {
                expected = 0;
            }
            if (slot.state != State::stored) {
                continue;
            }
            if (previous && slots_[*previous].record.end() > slots_[n].record.offset) {
                wrong.insert(wrong.end(), {*previous, n});
            }
            previous = n;
        }
        std::uint64_t limit = store_.size() + beyond_any_store;
        for (std::size_t n = slots_.size(); n-- > 0;) {
            const QueueRecord& named = slots_[n].record;
            if (slots_[n].state == State::stored) {
                limit = named.offset;
            } else if (slots_[n].state == State::missing) {
                const auto next =
                    std::ranges::upper_bound(records(), named.offset, {}, &QueueRecord::end);
                if (named.offset < v2_header_size || named.offset >= limit || named.size == 0 ||
                    (next != records().end() && next->offset < named.end())) {
                    wrong.push_back(n);
                }
            }
        }
        std::ranges::sort(wrong);
        for (const std::size_t n : wrong) {
            slots_[n].state = State::damaged;
            blame_index(offset_of(n), "an index entry points to no message");
        }
    }

    // An acknowledgement zeroes its slot too, but hardly those of exactly some pages.
    void find_zeroed_pages() {
        constexpr std::uint64_t page = 4096;
        std::optional<std::size_t> previous;
        for (std::size_t n = 0; n < slots_.size(); ++n) {
            if (slots_[n].state == State::unused) {
                continue;
            }
            if (previous && *previous + 1 < n && offset_of(*previous + 1) % page == 0 &&
                offset_of(n) % page == 0 && !queue_.shutdown) {
                slots_[n - 1].state = State::damaged;
                blame_index(offset_of(*previous + 1), "entire pages of the index are zeroed");
            }
            previous = n;
        }
    }

    std::uint64_t entries_at_shutdown() const {
        if (!context_.is_short_of_shutdown) {
            return 0;
        }
        const auto found = queue_.shutdown->segments.find(number_);
        return found == queue_.shutdown->segments.end() ? 0 : found->second;
    }

    // RabbitMQ deletes the index of a finished segment just before its store. A queue whose
    // consumers keep up does that all the time, and leaves a few records after a hole.
    bool may_be_finished() {
        constexpr std::size_t few = 256;
        const auto& found = records();
        const bool is_rest =
            found.empty() || (!index_file_ && found.size() <= few &&
                              found.front().offset > v2_header_size && !context_.has_later_entries);
        return queue_.shutdown || (is_rest && !scan_->has_garbage);
    }

    // The store may be ahead of the index, but not by the whole rest of an older segment.
    bool ends_before_its_store() {
        if (!context_.has_later_entries || queue_.shutdown || slots_.empty() ||
            slots_.size() >= default_slots || slots_.back().state != State::stored) {
            return false;
        }
        const auto next = std::ranges::upper_bound(records(), slots_.back().record.offset, {},
                                                   &QueueRecord::offset);
        return slots_.size() + static_cast<std::size_t>(records().end() - next) == default_slots;
    }

    void check_index_ends() {
        const bool is_short = entries_at_shutdown() > slots_.size() - count(State::unused);
        bool may_lack_slots = is_short;
        if (index_.size() < v2_header_size || is_all_zeros(index_)) {
            const bool had_slots = index_.size() > v2_header_size && !shared_.is_empty();
            if (is_short || had_slots || !may_be_finished()) {
                blame_index(std::nullopt, !index_file_           ? "the file is missing"
                                          : index_.empty()       ? "the file is empty"
                                          : is_all_zeros(index_) ? "the file has only zeros"
                                                                 : "the file is truncated");
                may_lack_slots = true;
            }
        } else if (!has_header(index_, index_magic)) {
            index_damage_ = FileDamage{index_path_, 0, "the header is corrupt", ""};
            if (!slots_.empty() && slots_.front().state == State::unused &&
                is_all_zeros(std::string_view(index_).substr(v2_header_size / 2, V2Slot::width))) {
                slots_.front().state = State::damaged;
            }
        } else if (index_.size() != offset_of(slots_.size()) || ends_before_its_store()) {
            blame_index(index_.size(), "the file is truncated");
            may_lack_slots = true;
        }
        if (is_short) {
            blame_index(std::nullopt, "entries that the queue had at shutdown are missing");
        }
        if (may_lack_slots) {
            slots_.emplace_back();
        }
    }

    // None: a crash explains why the record of `slot` is missing.
    const char* fault_of(const Slot& slot, std::uint64_t position, bool precedes_stored,
                         std::uint64_t missing_after) const {
        constexpr std::uint64_t sector = 512;
        // More records than these, of the default size limit, are never only in a buffer.
        constexpr std::uint64_t most_unwritten = 2048;
        const QueueRecord& record = slot.record;
        // Only an index that was flushed for being full lets a buffered message be acknowledged.
        const bool may_be_acknowledged = queue_.may_be_acknowledged(position) &&
                                         (number_ > 0 || context_.has_later_entries) &&
                                         missing_after < most_unwritten;
        const bool was_written = queue_.shutdown || (precedes_stored && !may_be_acknowledged);
        if (store_.empty()) {
            // An index that was never full has only been written together with its store.
            const bool was_never_full =
                number_ == 0 && !context_.has_later_entries && slots_.size() < default_slots;
            const bool is_lost = was_written || was_never_full || record.offset == v2_header_size;
            return !is_lost ? nullptr : store_file_ ? "the file is empty" : "the file is missing";
        }
        if (record.end() > store_.size()) {
            const bool is_cut =
                record.offset < store_.size() && store_.size() % sector != 0 && missing_after > 0;
            return was_written || is_cut ? "the file is truncated" : nullptr;
        }
        if (is_all_zeros(store_.substr(record.offset, record.end() - record.offset))) {
            return was_written ? "a message is overwritten with zeros" : nullptr;
        }
        const bool is_torn =
            written_end_ < record.end() &&
            size_of_term(store_.substr(record.offset + queue_store_header, record.size)) == 0 &&
            !precedes_stored && !queue_.shutdown;
        return is_torn ? nullptr : "a message has a wrong size or checksum";
    }

    void check_store() {
        written_end_ = store_.find_last_not_of('\0') + 1;
        std::uint64_t position = context_.entries_before + slots_.size() - count(State::unused);
        bool precedes_stored = context_.has_later_records;
        std::uint64_t missing_after = 0;
        for (const Slot& slot : std::views::reverse(slots_)) {
            position -= slot.state == State::unused ? 0U : 1U;
            precedes_stored |= slot.state == State::stored;
            if (slot.state != State::missing) {
                continue;
            }
            if (const char* fault = fault_of(slot, position, precedes_stored, missing_after++)) {
                const auto at = std::min<std::uint64_t>(slot.record.offset, store_.size());
                store_damage_ = FileDamage{
                    store_path_, store_.empty() ? std::nullopt : std::optional(at), fault, ""};
            }
        }
        const bool is_needed = count(State::stored) + count(State::missing) > 0 || index_damage_;
        if (is_needed && !store_.empty() && !has_header(store_, store_magic) && !store_damage_) {
            store_damage_ = FileDamage{store_path_, 0, "the header is corrupt", ""};
        }
    }

    // Gives the damaged slots `window` the persistent messages between the two offsets.
    void restore(const std::vector<std::size_t>& window, std::uint64_t begin, std::uint64_t end) {
        auto slot = window.rbegin();
        const auto first = std::ranges::lower_bound(records(), begin, {}, &QueueRecord::offset);
        const auto last = std::ranges::lower_bound(records(), end, {}, &QueueRecord::offset);
        for (auto record = last; record > first;) {
            --record;
            const auto summary =
                summarize_message(store_.substr(record->offset + queue_store_header, record->size))
                    .value_or(MessageSummary{});
            if (summary.is_persistent) {
                const auto where = to_big_endian(record->offset, 8) +
                                   to_big_endian(record->size, 4) + to_big_endian(0, 4);
                restored_[*slot].push_back(
                    slot_bytes(V2Slot::in_queue_store, where, summary.body_size));
                ++restored_count_;
                slot += slot + 1 == window.rend() ? 0 : 1;
            }
        }
    }

    void restore_damaged_slots() {
        restored_.clear();
        restored_count_ = 0;
        std::vector<std::size_t> window;
        std::uint64_t begin = 0;
        for (std::size_t n = 0; n <= slots_.size(); ++n) {
            const bool is_end = n == slots_.size();
            if (!is_end && slots_[n].state == State::damaged) {
                window.push_back(n);
            } else if (is_end || slots_[n].state == State::stored) {
                if (!window.empty()) {
                    restore(window, begin, is_end ? store_.size() : slots_[n].record.offset);
                }
                window.clear();
                begin = is_end ? begin : std::max(begin, slots_[n].record.end());
            }
        }
    }

    std::string header(std::string_view magic, std::uint64_t capacity) const {
        std::string bytes = std::string(magic) + to_big_endian(number_ * capacity, 8) +
                            to_big_endian((number_ + 1) * capacity, 8);
        bytes.resize(v2_header_size);
        return bytes;
    }

    // The sequence numbers change, which a recovery does not mind.
    void write_index() {
        const std::uint64_t kept = count(State::stored) + count(State::elsewhere);
        const auto capacity = std::max<std::uint64_t>(default_slots, slots_.size() - 1);
        // A store that outlived an earlier index begins with that one's messages.
        std::uint64_t surplus = std::max(kept + restored_count_, capacity) - capacity;
        std::string bytes = header(index_magic, default_slots);
        for (std::size_t n = 0; n < slots_.size(); ++n) {
            if (slots_[n].state == State::stored || slots_[n].state == State::elsewhere) {
                bytes += slots_[n].bytes;
            } else if (const auto found = restored_.find(n); found != restored_.end()) {
                for (const std::string& slot : std::views::reverse(found->second)) {
                    bytes += surplus == 0 ? slot : "";
                    queue_.loss.possible |= surplus > 0;
                    surplus -= surplus > 0 ? 1U : 0U;
                }
            }
        }
        check_.data.replace(index_path_, {std::move(bytes)});
    }

    void repair() {
        restore_damaged_slots();
        if (slots_.size() - count(State::unused) - count(State::damaged) + restored_count_ <
            entries_at_shutdown()) {
            for (Slot& slot : slots_) {
                slot.state = slot.state == State::unused ? State::damaged : slot.state;
            }
            restore_damaged_slots();
        }
        if (count(State::damaged) > 0) {
            // Nothing says which messages of the shared store the damaged slots named.
            queue_.loss.possible |= !shared_.is_empty() || records().empty() ||
                                    scan_->has_garbage || restored_count_ == 0 || store_damage_;
            queue_.loss.duplicates |= restored_count_ > 0;
        }
        if (index_damage_) {
            index_damage_->repair = count(State::damaged) == 0
                                        ? "rewrote the index"
                                        : "rebuilt the entries of " +
                                              messages_text(restored_count_) +
                                              " from the queue's store";
            check_.findings.damage.push_back(*index_damage_);
        }
        const std::uint64_t lost = count(State::missing);
        if (store_damage_) {
            queue_.loss.known += lost;
            store_damage_->repair = lost == 0 ? "rewrote the header"
                                              : "skipped " + messages_text(lost) + " and continued";
            check_.findings.damage.push_back(*store_damage_);
        } else {
            queue_.loss.possible |= lost > 0;
        }
        write_index();
        if (!store_.empty() && !has_header(store_, store_magic)) {
            const auto size = std::max(store_.size(), v2_header_size) - v2_header_size;
            check_.data.replace(store_path_, {header(store_magic, default_slots),
                                              FileRange{store_path_, v2_header_size, size}});
        }
    }

    NodeCheck& check_;
    const SharedStore& shared_;
    QueueDirectory& queue_;
    const std::uint64_t number_;
    const SegmentContext& context_;
    const std::string index_path_;
    const std::string store_path_;
    const std::optional<DataFile> index_file_;
    const std::optional<DataFile> store_file_;
    const std::string index_;
    const std::string_view store_;  // nothing else is read while this object lives
    std::uint64_t written_end_ = 0;
    std::vector<Slot> slots_;
    std::optional<QueueRecords> scan_;
    std::optional<FileDamage> index_damage_;
    std::optional<FileDamage> store_damage_;
    // The slots that replace a damaged one, last first.
    std::map<std::size_t, std::vector<std::string>> restored_;
    std::uint64_t restored_count_ = 0;
};

struct SegmentSurvey {
    std::uint64_t entries = 0;
    std::uint64_t persistent = 0;
    bool begins_with_entry = false;
    bool ends_with_entry = false;  // in the last slot that a segment has
};

std::map<std::uint64_t, SegmentSurvey> survey_segments(DataDirectory& data, QueueDirectory& queue) {
    std::map<std::uint64_t, SegmentSurvey> segments;
    for (const auto& [number, file] : numbered_files(data, queue.path, ".qi")) {
        queue.has_acknowledgements |= segments.empty() && number > 0;
        SegmentSurvey& survey = segments[number];
        const auto content = data.read(file, 0, file.size);
        for (std::size_t n = 0; v2_header_size + (n + 1) * V2Slot::width <= content.size(); ++n) {
            const V2Slot slot(content.substr(v2_header_size + n * V2Slot::width));
            queue.has_acknowledgements |= !slot.is_unacknowledged;
            if (slot.is_unacknowledged) {
                ++survey.entries;
                survey.persistent += slot.is_persistent ? 1U : 0U;
                survey.begins_with_entry |= n == 0;
                survey.ends_with_entry = n + 1 == default_slots;
            }
        }
    }
    for (const auto& store : numbered_files(data, queue.path, ".qs")) {
        segments.try_emplace(store.number);
    }
    return segments;
}

}  // namespace

void check_index_v2(NodeCheck& check, const SharedStore& shared, QueueDirectory& queue) {
    auto segments = survey_segments(check.data, queue);
    queue.is_version_2 |= !segments.empty();
    SegmentContext context;
    std::uint64_t persistent = 0;
    for (const auto& [number, survey] : segments) {
        context.entries_before += survey.entries;
        persistent += survey.persistent;
        const auto next = segments.upper_bound(number);
        if (!queue.shutdown && next != segments.end() && next->first > number + 1 &&
            survey.ends_with_entry && next->second.begins_with_entry) {
            queue.loss.possible = true;
            check.findings.damage.push_back({queue.path + '/' + std::to_string(number + 1) + ".qi",
                                             std::nullopt, "the file is missing",
                                             "continued with the next segment"});
        }
    }
    if (queue.shutdown && queue.shutdown->is_version_2 &&
        persistent < queue.shutdown->persistent_messages) {
        context.is_short_of_shutdown = true;
        for (const auto& recorded : queue.shutdown->segments) {
            segments.try_emplace(recorded.first);
        }
    }
    for (const auto& [number, survey] : std::views::reverse(segments)) {
        context.entries_before -= survey.entries;
        const bool has_records = SegmentCheck(check, shared, queue, number, context).run();
        context.has_later_records |= has_records;
        context.has_later_entries |= survey.entries > 0;
    }
}

}  // namespace hot_backup::classic_salvage
