#include "sidecar/contents/replay/distinct_messages.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/plural.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace hot_backup {
namespace {

constexpr std::uint64_t golden_ratio = 0x9E37'79B9'7F4A'7C15;

}  // namespace

std::size_t DistinctMessages::KeyIndex::start_of(const Key& key) const {
    return (key.high * golden_ratio + key.low) * golden_ratio >>
           (64 - std::countr_zero(places_.size()));
}

void DistinctMessages::KeyIndex::clear(std::size_t expected) {
    places_.assign(std::bit_ceil(expected + expected / 2 + 16), none);
    used_ = 0;
}

template <class Elements>
std::uint32_t DistinctMessages::KeyIndex::find(const Elements& elements, const Key& key) const {
    if (empty()) {
        return none;
    }
    auto at = start_of(key);
    while (places_[at] != none && elements[places_[at]].key != key) {
        at = (at + 1) & (places_.size() - 1);
    }
    return places_[at];
}

template <class Elements>
void DistinctMessages::KeyIndex::insert(const Elements& elements, std::uint32_t place) {
    if (4 * used_ >= 3 * places_.size()) {
        const auto old = std::exchange(places_, {});
        clear(used_);
        for (const auto other : old) {
            if (other != none) {
                insert(elements, other);
            }
        }
    }
    auto at = start_of(elements[place].key);
    while (places_[at] != none) {
        at = (at + 1) & (places_.size() - 1);
    }
    places_[at] = place;
    ++used_;
}

void DistinctMessages::begin(BackupQueue& queue, std::size_t backup) {
    passes_.push_back(backup);
    queue_ = &queue;
    next_position_ = 0;
    newest_before_ = newest_;
    may_be_recreated_ = true;
    current_ = nullptr;
    file_ = nullptr;
}

std::optional<Message> DistinctMessages::next() {
    while (next_position_ < queue_->counts().messages) {
        position_ = next_position_++;
        const auto location = queue_->locate(position_);
        if (auto message = location.in_stream ? visit_in_stream(*location.in_stream)
                                              : visit_stored(location)) {
            return message;
        }
    }
    previous_ = std::vector<Stored>();
    previous_index_ = KeyIndex();
    return std::nullopt;
}

Sighting DistinctMessages::last_seen(std::size_t number) const {
    const auto& message = distinct_.at(number);
    return {passes_[message.pass], message.position};
}

std::vector<std::string> DistinctMessages::warnings(const std::string& subject) const {
    auto texts = doubts_.warnings(subject);
    if (copies_by_content_ > 0) {
        texts.push_back(subject + ": the stream was recreated, and " +
                        plural(copies_by_content_, "message was", "messages were") +
                        " skipped because the earlier stream had the same content. To include such "
                        "messages, start the period after the stream was recreated");
    }
    return texts;
}

std::optional<Message> DistinctMessages::visit_stored(const MessageLocation& location) {
    const bool is_in_blocks = find_block(location);
    if (is_in_blocks && current_ == nullptr) {
        current_ = &known_[location.data->scan_cache()];
        current_->rejected.begin_pass();
        previous_ = std::exchange(current_->stored, {});
        current_->stored.reserve(filter_.accepts ? previous_.size() : queue_->counts().messages);
        previous_index_ = KeyIndex();
        expected_ = 0;
    }
    const auto range = is_in_blocks && filter_.accepts ? select_range(location) : std::nullopt;
    if (range && current_->rejected.contains(*range)) {
        return std::nullopt;
    }
    const auto key = is_in_blocks ? std::optional(key_of(location)) : std::nullopt;
    if (const auto* known = key ? find_previous(*key) : nullptr) {
        current_->stored.push_back(*known);
        // There may be more equal ones than ever before.
        if (known->first == none || count_equal(known->first)) {
            return std::nullopt;
        }
        auto message = queue_->read(position_);
        identify(*message);
        return message;
    }
    auto message = read_if_wanted();
    const auto [first, is_new] = message ? identify(*message) : std::pair(none, false);
    if (range && first == none) {
        current_->rejected.add(*range);
    } else if (key) {
        current_->stored.push_back({*key, first});
    }
    if (!is_new) {
        message.reset();
    }
    return message;
}

// Counts or adds the message. Returns the index of the first message with its identity, and whether
// it is new.
std::pair<std::uint32_t, bool> DistinctMessages::identify(const Message& message) {
    const auto stable = stable_identity_of(message, rules_);
    const Key identity{stable.high ^ stable.route, stable.low ^ stable.sender ^ stable.received};
    auto first = identities_.find(distinct_, identity);
    const bool is_new = first == none || !count_equal(first);
    if (is_new) {
        first = add(identity);
        doubts_.without_id += rules_.key && !stable.body ? 1U : 0U;
    }
    if (stable.body) {
        const auto before =
            std::exchange(distinct_[distinct_[first].last_equal].body, *stable.body);
        doubts_.other_body += !is_new && before != *stable.body ? 1U : 0U;
    }
    return {first, is_new};
}

// A recreated or truncated stream reuses offsets, but with later timestamps.
std::optional<Message> DistinctMessages::visit_in_stream(const StreamPlace& place) {
    if (place.time < filter_.earliest || place.time > filter_.latest) {
        return std::nullopt;
    }
    const Key identity{place.time, place.offset};
    const bool is_first = std::exchange(may_be_recreated_, false);
    if (place.offset <= newest_before_.offset && place.time <= newest_before_.time) {
        if (const auto number = identities_.find(distinct_, identity); number != none) {
            see(number);
        }
        return std::nullopt;
    }
    if (is_first && place.offset <= newest_before_.offset) {
        stream_copies_.recreate(filter_.poll);
    }
    auto message = read_if_wanted();
    newest_ = {place.offset, std::max(newest_.time, place.time)};
    if (!message || (filter_.skips_stream_copies && is_stream_copy(*message))) {
        return std::nullopt;
    }
    add(identity);
    return message;
}

std::optional<Message> DistinctMessages::read_if_wanted() {
    if (filter_.make_test && queue_->rules_out(position_, filter_.make_test)) {
        return std::nullopt;
    }
    auto message = queue_->read(position_);
    if (filter_.accepts && !filter_.accepts(*message)) {
        message.reset();
    }
    return message;
}

bool DistinctMessages::is_stream_copy(const Message& message) {
    const auto identity = stable_identity_of(message, {.key = rules_.key});
    const auto match = stream_copies_.add(identity);
    doubts_.without_id += rules_.key && !identity.body ? 1U : 0U;
    doubts_.other_body += match == StreamCopies::Match::by_id_with_other_body ? 1U : 0U;
    copies_by_content_ += match == StreamCopies::Match::by_content ? 1U : 0U;
    return match != StreamCopies::Match::none;
}

// Moves to the block in which the message begins. False: there is none.
bool DistinctMessages::find_block(const MessageLocation& location) {
    if (location.file == nullptr) {
        return false;
    }
    if (location.file != file_) {
        file_ = location.file;
        blocks_ = location.data->blocks(*file_);
        block_ = blocks_.size();
    }
    if (block_ == blocks_.size() || location.offset < block_begin_ ||
        location.offset >= blocks_[block_].end) {
        block_ = static_cast<std::size_t>(
            std::ranges::upper_bound(blocks_, location.offset, {}, &FileBlock::end) -
            blocks_.begin());
        block_begin_ = block_ == 0 ? 0 : blocks_[block_ - 1].end;
    }
    return block_ < blocks_.size();
}

// Nothing if the message continues in the next block.
std::optional<RejectedRanges::Range> DistinctMessages::select_range(
    const MessageLocation& location) {
    if (location.offset + location.size > blocks_[block_].end) {
        return std::nullopt;
    }
    current_->rejected.select(blocks_[block_].digest);
    const auto begin = location.offset - block_begin_;
    return RejectedRanges::Range{static_cast<std::uint32_t>(begin),
                                 static_cast<std::uint32_t>(begin + location.size)};
}

// The digests of the blocks that hold the message, and where it is in them.
DistinctMessages::Key DistinctMessages::key_of(const MessageLocation& location) const {
    auto block = blocks_.subspan(block_).begin();
    Key key{location.size, block->end - location.offset};
    for (; block != blocks_.end(); ++block) {
        const auto* digest = block->digest.bytes.data();
        key = {key.high * golden_ratio ^ load_big_endian<8>(digest),
               key.low * golden_ratio ^ load_big_endian<8>(digest + 8)};
        if (block->end >= location.offset + location.size) {
            break;
        }
    }
    return key;
}

// Most messages are in the same order as in the previous backup.
const DistinctMessages::Stored* DistinctMessages::find_previous(const Key& key) {
    if (expected_ < previous_.size() && previous_[expected_].key == key) {
        return &previous_[expected_++];
    }
    if (previous_index_.empty()) {
        previous_index_.clear(previous_.size());
        for (std::uint32_t place = 0; place < previous_.size(); ++place) {
            previous_index_.insert(previous_, place);
        }
    }
    const auto place = previous_index_.find(previous_, key);
    if (place == none) {
        return nullptr;
    }
    expected_ = place + std::size_t{1};
    return &previous_[place];
}

// Adds a message and returns the index of the first one with this identity.
std::uint32_t DistinctMessages::add(const Key& identity) {
    if (distinct_.size() == none) {
        throw Error(ErrorCode::usage, "a queue has more than 4 billion messages in the period",
                    "Choose a shorter period with --since and --until.");
    }
    const auto number = static_cast<std::uint32_t>(distinct_.size());
    auto first = identities_.find(distinct_, identity);
    distinct_.push_back({identity});
    if (first == none) {
        identities_.insert(distinct_, number);
        first = number;
    } else {
        distinct_[distinct_[first].last_equal].next_equal = number;
    }
    distinct_[first].last_equal = number;
    see(number);
    return first;
}

// Matches the current message to the next duplicate that this pass has not seen. Returns false if
// none is left.
bool DistinctMessages::count_equal(std::uint32_t first) {
    auto& head = distinct_[first];
    const auto number = head.pass + std::size_t{1} == passes_.size()
                            ? distinct_[head.last_equal].next_equal
                            : first;
    if (number == none) {
        return false;
    }
    head.last_equal = number;
    see(number);
    return true;
}

void DistinctMessages::see(std::uint32_t number) {
    distinct_[number].pass = static_cast<std::uint32_t>(passes_.size() - 1);
    distinct_[number].position = position_;
}

}  // namespace hot_backup
