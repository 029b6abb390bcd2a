#include "sidecar/contents/replay/inventory_search.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/interval_set.hpp"
#include "sidecar/base/plural.hpp"
#include "sidecar/contents/replay/tapped_messages.hpp"
#include "sidecar/rabbitmq/message/basic_properties.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// The search for the messages of one priority.
struct LaneSearch {
    std::vector<Inventory::Range> certain;
    // Only `possible_count` of these numbers are in the queue.
    Inventory::Range possible;
    std::uint64_t possible_count = 0;
    std::uint64_t next = 0;
    std::uint64_t certain_left = 0;
    std::uint64_t possible_found = 0;
    std::uint64_t ceiling = UINT64_MAX;  // older messages with this number or above are gone
    IntervalSet numbers;                 // of `found`
    std::deque<std::pair<std::uint64_t, MessagePlace>> found;

    explicit LaneSearch(const Inventory::Lane& lane)
        : certain(lane.certain()),
          possible(lane.possible()),
          possible_count(lane.possible_count()),
          next(lane.next) {
        for (const auto& range : certain) {
            certain_left += range.end - range.first;
        }
    }

    bool is_certain(std::uint64_t number) const {
        const auto after = std::ranges::upper_bound(certain, number, {}, &Inventory::Range::first);
        return after != certain.begin() && std::prev(after)->contains(number);
    }

    bool is_finished() const {
        return (certain_left == 0 || ceiling <= certain.front().first) &&
               (possible.first == possible.end || ceiling <= possible.first);
    }
};

class InventorySearch {
public:
    InventorySearch(BackupChain& chain, const InventoryRequest& request)
        : chain_(chain), request_(request), inventory_(request.inventory) {
        for (const auto& lane : inventory_.lanes) {
            lanes_.emplace_back(lane).ceiling = is_backlog() ? UINT64_MAX : lane.next;
        }
    }

    FoundInventory run() {
        for (auto index = request_.backup + 1; index-- > 0;) {
            result_.oldest_backup = index;
            try {
                if (!search_backup(index) || is_finished() || request_.trusts_backup) {
                    break;
                }
            } catch (const Error& error) {
                if (!is_about_backup(error) || node_.empty()) {
                    throw;
                }
                gaps_.push_back(
                    {covered_from_, covered_from_,
                     "backup " + chain_.ids()[index] + " cannot be read: " + error.what()});
            }
        }
        return conclude();
    }

private:
    struct Candidate {
        std::uint64_t number = 0;
        std::uint64_t index = 0;
        Timestamp time;
    };

    bool is_backlog() const { return inventory_.kind == Inventory::Kind::backlog; }
    bool is_finished() const { return std::ranges::all_of(lanes_, &LaneSearch::is_finished); }

    // Returns whether an earlier backup can help.
    bool search_backup(std::size_t index) {
        const auto backup = chain_.open(index);
        auto runs = backup->logs_of(request_.queue, false);
        const bool is_first = index == request_.backup;
        if (is_first) {
            while (runs.at(runs.size() - 1).entries->log().id != request_.run) {
                runs.pop_back();
            }
            node_ = runs.back().slice->summary->node;
            opened_ = runs.back().entries->log().opened;
        }
        const auto* node = backup->node(node_);
        if (node == nullptr) {
            return true;
        }
        const bool is_continued = is_first || covered_from_ <= node->instant;
        if (!is_continued) {
            gaps_.push_back({node->instant, covered_from_, no_log_of(node_)});
        }
        const bool has_image = (!is_first || is_backlog()) && search_image(*backup, index);
        if (has_image && opened_ <= node->instant) {
            close_possible();
        }
        const auto* slice = backup->slice_of(node_, request_.queue);
        if (slice == nullptr) {
            return is_continued;
        }
        covered_from_ = slice->from;
        gaps_.append_range(slice->gaps_of(request_.queue));
        for (auto run = runs.size(); run-- > 0 && (is_first || !is_finished());) {
            if (runs[run].slice == slice) {
                search_run(*runs[run].entries,
                           {static_cast<std::uint32_t>(index), static_cast<std::uint32_t>(run)},
                           backup->files().version());
            }
        }
        if (has_image) {
            close_possible();
        }
        return true;
    }

    // Only persistent messages survive a restart, and an image has all those before its slice.
    void close_possible() {
        for (auto& lane : lanes_) {
            lane.possible = {};
        }
    }

    bool search_image(LoggedBackup& backup, std::size_t index) {
        auto& files = backup.files();
        if (!files.has_type(request_.queue, QueueType::classic) ||
            files.home_of(request_.queue) != node_) {
            return false;
        }
        const auto instant = backup.set().instant;
        // One process never reuses a number, so a gap within the inventory's run does not matter.
        const auto time = opened_ <= instant ? Timestamp::max() : instant;
        const auto image = opened_ <= instant ? files.open(request_.queue)
                                              : files.open_recoverable(request_.queue);
        const auto all = files.open(request_.queue);
        for (std::uint64_t at = 0, position = 0; at < image->counts().messages; ++at) {
            const auto key = image->key(at);
            while (all->key(position) != key) {
                ++position;
            }
            if (const auto lane = key >> lane_shift; lane < lanes_.size()) {
                offer(lanes_[lane], key - (lane << lane_shift),
                      {static_cast<std::uint32_t>(index), MessagePlace::in_image, position}, time);
            }
        }
        return true;
    }

    // A message records the numbers before it. If the next one has the same, it did not get that
    // number.
    void search_run(const SliceReader& run, MessagePlace place, RabbitmqVersion version) {
        const bool is_own = run.log().id == request_.run;
        std::vector<std::optional<Candidate>> last(lanes_.size());
        std::vector<std::uint64_t> lowest(lanes_.size(), UINT64_MAX);
        std::vector<std::pair<std::size_t, Candidate>> stored;
        const auto consume = [&](std::uint64_t index, const TappedMessage& tapped) {
            const auto numbers = next_sequences(tapped);
            for (std::size_t lane = 0; lane < lanes_.size() && numbers.size() == 8 * lanes_.size();
                 ++lane) {
                const auto number = from_big_endian(numbers.substr(8 * lane, 8));
                if (const auto before =
                        std::exchange(last[lane], Candidate{number, index, tapped.time});
                    before && before->number < number && wants(lanes_[lane], before->number)) {
                    stored.emplace_back(lane, *before);
                }
                lowest[lane] = std::min(lowest[lane], number);
            }
            if (numbers.empty()) {
                unnumbered_ = std::max(unnumbered_, tapped.time);
            }
            return is_backlog() || !is_own || index <= inventory_.count;
        };
        if (!scan_run(run, consume)) {
            gaps_.push_back(
                {run.log().first_message, run.log().last_message, "the message log is corrupt"});
        }
        for (std::size_t lane = 0; lane < lanes_.size(); ++lane) {
            if (const auto candidate = last[lane];
                candidate && lane == lane_of(read(run, candidate->index, version))) {
                stored.emplace_back(lane, *candidate);
            }
        }
        for (const auto& [lane, candidate] : stored) {
            place.position = candidate.index;
            const bool is_unused = is_own && candidate.index <= inventory_.count &&
                                   candidate.number >= lanes_[lane].next;
            if (!is_unused && candidate.time >= request_.later_from &&
                (is_own || read(run, candidate.index, version).delivery_mode == 2)) {
                offer(lanes_[lane], candidate.number, place, candidate.time);
            }
        }
        for (std::size_t lane = 0; lane < lanes_.size(); ++lane) {
            lanes_[lane].ceiling =
                std::min({lanes_[lane].ceiling, lowest[lane], lanes_[lane].next});
        }
    }

    static BasicProperties read(const SliceReader& run, std::uint64_t index,
                                RabbitmqVersion version) {
        return BasicProperties::decode(
            decode_tapped(parse_tapped_message(run.read(index)), version).message.properties);
    }

    std::size_t lane_of(const BasicProperties& properties) const {
        const auto lowest = lanes_.size() - 1;
        return lowest - std::min<std::size_t>(properties.priority.value_or(0), lowest);
    }

    static bool wants(const LaneSearch& lane, std::uint64_t number) {
        return number < lane.ceiling &&
               (number >= lane.next || lane.is_certain(number) || lane.possible.contains(number));
    }

    void offer(LaneSearch& lane, std::uint64_t number, MessagePlace place, Timestamp time) {
        if (!wants(lane, number) || lane.numbers.contains(number)) {
            return;
        }
        lane.numbers.insert(number);
        lane.found.emplace_back(number, place);
        oldest_ = std::min(oldest_, time);
        if (lane.is_certain(number)) {
            --lane.certain_left;
        } else if (number < lane.next) {
            ++lane.possible_found;
        }
    }

    FoundInventory conclude() {
        std::uint64_t found = 0;
        bool is_exact = true;
        for (auto& lane : lanes_) {
            std::ranges::sort(lane.found, {}, &std::pair<std::uint64_t, MessagePlace>::first);
            is_exact =
                is_exact && lane.certain_left == 0 && lane.possible_found == lane.possible_count;
            for (const auto& [number, place] : lane.found) {
                result_.places.push_back(place);
                found += number < lane.next ? 1 : 0;
            }
        }
        const auto held = inventory_.messages();
        if (!request_.trusts_backup && (!is_exact || found != held)) {
            result_.gaps.push_back({std::min(covered_from_, inventory_.time), inventory_.time,
                                    "it held " + plural(held, "message", "messages") +
                                        ", and the backups have " + std::to_string(found) +
                                        (found < held ? " of them" : " that may be those")});
            oldest_ = {};
        }
        if (unnumbered_ > oldest_) {
            gaps_.push_back({unnumbered_, unnumbered_,
                             "the message log has messages without sequence numbers"});
        }
        std::ranges::copy_if(gaps_, std::back_inserter(result_.gaps), [&](const ResultGap& gap) {
            return gap.to >= oldest_ && gap.from <= inventory_.time;
        });
        return std::move(result_);
    }

    BackupChain& chain_;
    const InventoryRequest& request_;
    const Inventory& inventory_;
    std::vector<LaneSearch> lanes_;
    std::string node_;
    Timestamp opened_;                          // the start of the inventory's run
    Timestamp covered_from_ = inventory_.time;  // the start of the oldest slice so far
    Timestamp oldest_ = Timestamp::max();       // the result relies on the log from this time on
    Timestamp unnumbered_;
    std::vector<ResultGap> gaps_;
    FoundInventory result_;
};

}  // namespace

FoundInventory search_inventory(BackupChain& chain, const InventoryRequest& request) {
    return InventorySearch(chain, request).run();
}

std::optional<Message> PlacedMessages::next() {
    if (next_ == places_.size()) {
        return std::nullopt;
    }
    const auto place = places_[next_++];
    const auto& id = chain_.ids()[place.backup];
    if (place.run == MessagePlace::in_image) {
        if (!image_ || with_image_->set().id != id) {
            image_.reset();
            with_image_ = chain_.open(place.backup);
            image_ = with_image_->files().open(queue_);
        }
        return image_->read(place.position);
    }
    if (runs_.empty() || with_runs_->set().id != id) {
        runs_.clear();
        with_runs_ = chain_.open(place.backup);
        version_ = with_runs_->files().version();
        runs_ = with_runs_->logs_of(queue_, false);
    }
    if (place.run >= runs_.size()) {
        throw Error(ErrorCode::failed,
                    "the message log of backup " + id + " is no longer readable");
    }
    return decode_tapped(parse_tapped_message(runs_[place.run].entries->read(place.position)),
                         version_)
        .message;
}

}  // namespace hot_backup
