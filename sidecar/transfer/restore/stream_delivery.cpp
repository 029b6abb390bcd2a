#include "sidecar/transfer/restore/stream_delivery.hpp"

#include <algorithm>
#include <iterator>

namespace hot_backup {
namespace {

std::int64_t shift_of(const StreamMarks::value_type& mark) {
    return static_cast<std::int64_t>(mark.second - mark.first);
}

std::string with_sign(std::int64_t number) {
    return (number > 0 ? "+" : "") + std::to_string(number);
}

std::string names_of(const std::map<std::string, std::uint64_t>& entries) {
    std::string names;
    for (const auto& entry : entries) {
        names += (names.empty() ? "" : ", ") + entry.first;
    }
    return names;
}

}  // namespace

std::uint64_t translate_offset(std::uint64_t offset, const StreamMarks& marks, bool keeps_offsets) {
    if (marks.empty()) {
        return offset;
    }
    const auto after = marks.upper_bound(offset);
    if (after == marks.begin()) {
        return keeps_offsets ? offset : std::max<std::uint64_t>(after->second, 1) - 1;
    }
    const std::uint64_t last_read = std::prev(after)->second;
    return keeps_offsets ? std::max(offset, last_read) : last_read;
}

bool StreamDelivery::is_possible(const Broker& target, const Delivery& delivery,
                                 const std::string& backup_version) {
    auto series = RabbitmqVersion::of(backup_version).value_or(RabbitmqVersion{});
    series.patch = 0;
    return delivery.accepts("chunk") &&
           (delivery.accepts("record") ||
            RabbitmqVersion::of(target.identity().rabbitmq_version) >= series);
}

StreamOutcome StreamDelivery::without_chunks(const std::string& reason) {
    return {.warnings = {reason +
                         ", so its messages were republished. Not restored: their offsets and "
                         "chunk timestamps, consumers' stored offsets, publishers' sequences, and "
                         "filter values set over the stream protocol. They may take more space, "
                         "which counts against retention"}};
}

StreamDelivery::StreamDelivery(Broker& target, QueueName stream, Delivery& delivery,
                               BackupQueues& backup, const QueueName& source, QueueJournal& journal,
                               bool of_period)
    : live_(target, std::move(stream)),
      delivery_(delivery),
      journal_(journal),
      of_period_(of_period),
      source_(read_source(backup, source)),
      builder_(builder_options()) {}

StreamDelivery::Source StreamDelivery::read_source(BackupQueues& backup, const QueueName& stream) {
    try {
        const auto queue = backup.open(stream);
        return {queue->counts().messages, queue->tracking(), queue->counts().end_offset};
    } catch (const UnsupportedQueue&) {
        return {};
    }
}

ChunkBuilder::Options StreamDelivery::builder_options() {
    const auto info = live_.info();
    if (delivery_.position() == 0 && (journal_.sent == 0 || !delivery_.remembered())) {
        // Stored offsets and an interrupted attempt take offsets without adding a message.
        const bool has_messages = info.next_offset > 0 && live_.tail().last_message.has_value();
        journal_.stream.start_offset = has_messages ? info.next_offset : 0;
    }
    ChunkBuilder::Options options{delivery_.position(), is_new(), info.filter_size};
    for (const auto& consumer : source_.tracking.offsets) {
        options.stored_offsets.insert(consumer.second);
    }
    return options;
}

bool StreamDelivery::add(const StreamPlace& place) {
    if (!last_offset_) {
        leave_room_before(place.offset);
    }
    is_mixed_ = is_mixed_ || place.offset < last_offset_;
    last_offset_ = place.offset;
    auto chunk = builder_.add(place);
    if (chunk) {
        delivery_.add(std::move(*chunk));
    }
    return chunk.has_value();
}

// A consumer that is to resume at the first message needs an offset before it.
void StreamDelivery::leave_room_before(std::uint64_t first_offset) {
    const auto is_before = [&](const auto& consumer) { return consumer.second < first_offset; };
    if (is_new() && std::ranges::any_of(source_.tracking.offsets, is_before)) {
        live_.update({}, 1);
    }
}

void StreamDelivery::finish(std::uint64_t messages) {
    if (auto chunk = builder_.finish()) {
        delivery_.add(std::move(*chunk));
    }
    delivery_.await_confirms();
    const bool is_whole = !of_period_ && messages == source_.messages;
    if (!source_.messages || is_mixed_) {
        outcome_.warnings.emplace_back(
            "stored offsets and sequences are not restored, because the stream was deleted between "
            "these backups");
    } else if (messages > 0 || is_whole) {
        restore_tracking(is_whole);
    }
    const bool keeps_offsets = is_whole && is_new();
    if (keeps_offsets) {
        // Consumers may hold offsets beyond the last message, so new messages must not get those.
        live_.update({}, source_.end_offset);
    }
    if (!journal_.stream.marks.empty()) {
        report_offsets(keeps_offsets);
    }
    if (const auto lost = builder_.lost_filters(); lost > 0) {
        outcome_.warnings.push_back("up to " + std::to_string(lost) +
                                    " messages lost their filter value, and a consumer with a "
                                    "filter may miss them");
    }
}

void StreamDelivery::report_offsets(bool keeps_offsets) {
    const auto& marks = journal_.stream.marks;
    const auto [lowest, highest] = std::ranges::minmax_element(marks, {}, shift_of);
    const std::int64_t least = shift_of(*lowest);
    std::int64_t most = shift_of(*highest);
    // A mark misses what a client has published at the same moment, but the last message shows it.
    if (keeps_offsets) {
        const std::uint64_t last = live_.tail().last_message.value_or(0);
        most = std::max(most, shift_of({marks.rbegin()->first, last}));
    }
    outcome_.min_shift = least;
    outcome_.max_shift = most;
    if (least != 0 || most != 0) {
        outcome_.warnings.push_back("offsets that applications keep themselves have shifted by " +
                                    with_sign(least) +
                                    (least == most ? "" : " to " + with_sign(most)));
    }
    outcome_.warnings.emplace_back(
        "its chunks have the time of the restore, which counts for max-age and for consumers that "
        "attach by timestamp");
    const std::uint64_t first = marks.begin()->second;
    if (const auto oldest = live_.info().first_offset; is_new() && oldest + 1 < first) {
        outcome_.warnings.push_back("RabbitMQ counts the " + std::to_string(first - oldest) +
                                    " offsets before its first message as messages, until "
                                    "retention removes the first segment");
    } else if (oldest > first) {
        outcome_.warnings.push_back(
            "retention has already dropped restored messages: the stream "
            "now begins at offset " +
            std::to_string(oldest));
    }
}

void StreamDelivery::restore_tracking(bool is_whole) {
    if (is_whole) {
        outcome_.sequences = store("sequence", source_.tracking.sequences);
    } else if (!source_.tracking.sequences.empty()) {
        outcome_.warnings.push_back(
            "sequences are not restored in a partial restore, because the stream would "
            "drop the others if they were published again: " +
            names_of(source_.tracking.sequences));
    }
    if (source_.tracking.offsets.empty()) {
        return;
    }
    if (!is_new() && (!is_whole || journal_.stream.marks.empty())) {
        outcome_.warnings.push_back(
            "stored offsets are not restored, because their consumers would skip messages that the "
            "stream had already: " +
            names_of(source_.tracking.offsets));
        return;
    }
    Entries offsets;
    for (const auto& [name, offset] : source_.tracking.offsets) {
        offsets[name] = translate_offset(offset, journal_.stream.marks, is_whole && is_new());
    }
    outcome_.offsets = store("offset", offsets);
    if (!is_new() && outcome_.offsets > 0) {
        outcome_.warnings.push_back(
            "consumers whose stored offset was restored resume after what the stream had already, "
            "below offset " +
            std::to_string(journal_.stream.start_offset));
    }
}

// Returns how many of the entries the stream has afterwards.
std::uint64_t StreamDelivery::store(const std::string& type, const Entries& entries) {
    std::vector<TrackingEntry> wanted;
    for (const auto& [name, value] : entries) {
        wanted.push_back({type, name, value});
    }
    std::uint64_t stored = entries.size();
    for (const auto& [name, value] : live_.store_absent(wanted)) {
        if (const auto entry = entries.find(name);
            entry != entries.end() && entry->second != value) {
            --stored;
            outcome_.warnings.push_back(
                name + " keeps the " + type + " " + std::to_string(value) +
                " that it has in the live stream; the restored one would be " +
                std::to_string(entry->second));
        }
    }
    return stored;
}

}  // namespace hot_backup
