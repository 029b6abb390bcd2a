#include "sidecar/contents/removals/logged_messages.hpp"

#include "sidecar/base/interval_set.hpp"
#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"
#include "sidecar/undo_log/removal_file.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

struct KeyedPlace {
    std::uint64_t key = 0;
    std::size_t backup = 0;      // that of the removal file, or an earlier one
    std::uint64_t position = 0;  // an offset in that file, or a position in the queue's image
};

// Reads the removal file and the images. The chain outlives it.
class KeyedMessages final : public MessageSource {
public:
    KeyedMessages(BackupChain& chain, LoggedRemoval removal, RemovalFilePlace file,
                  std::shared_ptr<const std::vector<KeyedPlace>> places)
        : chain_(chain),
          removal_(std::move(removal)),
          file_(std::move(file)),
          places_(std::move(places)) {}

    std::optional<Message> next() override {
        return next_ < places_->size() ? std::optional(read((*places_)[next_++])) : std::nullopt;
    }
    WorkDone work_done() const override { return WorkDone::messages(next_, places_->size()); }

    Message read(const KeyedPlace& place) {
        return place.backup == file_.backup ? read_entry(place.position)
                                            : image(place.backup).read(place.position).value();
    }

    BackupQueue& image(std::size_t backup) {
        auto& opened = images_[backup];
        if (!opened) {
            opened = backups_.emplace_back(chain_.open(backup))->files().open(removal_.queue);
        }
        return *opened;
    }

    std::pair<DataDirectory*, DataFile>& removal_file() {
        if (!opened_) {
            auto& backup = *backups_.emplace_back(chain_.open(file_.backup));
            const auto& logs = backup.undo_logs();
            const auto log = logs.find(file_.node);
            const auto path = undo_removal_path(file_.number);
            const auto file = log != logs.end() ? log->second.files->find(path) : std::nullopt;
            if (!file) {
                throw Error(ErrorCode::failed, "backup " + backup.set().id + " lacks " + path);
            }
            version_ = backup.files().version();
            opened_.emplace(log->second.files, *file);
        }
        return *opened_;
    }

private:
    Message read_entry(std::uint64_t offset) {
        const auto& [files, file] = removal_file();
        FieldReader reader(read_spool_record(*files, file, offset).value_or(""));
        const auto entry = read_undo_entry(reader);
        auto message = message_of_term(entry.term, version_);
        const auto time = static_cast<std::uint64_t>(
            std::chrono::ceil<std::chrono::milliseconds>(entry.time.time_since_epoch()).count());
        if (!removal_.is_quorum) {
            message.enqueued = time;
        } else if (time != 0) {
            message.expires = time;
        }
        return message;
    }

    BackupChain& chain_;
    LoggedRemoval removal_;
    RemovalFilePlace file_;
    std::shared_ptr<const std::vector<KeyedPlace>> places_;
    std::size_t next_ = 0;
    std::vector<std::shared_ptr<LoggedBackup>> backups_;  // the members below refer to their files
    std::map<std::size_t, std::unique_ptr<BackupQueue>> images_;
    std::optional<std::pair<DataDirectory*, DataFile>> opened_;
    RabbitmqVersion version_;
};

class KeySearch {
public:
    KeySearch(BackupChain& chain, const LoggedRemoval& removal, const RemovalFilePlace& file)
        : chain_(chain), removal_(removal), file_(file) {}

    RemovedMessages run() {
        // An older image helps if the last one is corrupt, or has omitted transient messages.
        constexpr std::size_t most_images = 5;
        attempt(file_.backup, [&] { search_file(); });
        for (auto index = file_.backup; index-- > 0;) {
            if (is_exhausted_ || images_ == most_images || is_finished()) {
                break;
            }
            attempt(index, [&] { search_backup(index); });
        }
        const auto places = std::make_shared<const std::vector<KeyedPlace>>(in_queue_order());
        const auto open = [&chain = chain_, removal = removal_, file = file_, places] {
            return std::make_unique<KeyedMessages>(chain, removal, file, places);
        };
        return {result(), places->size(), oldest_backup_, open, head_.declaration};
    }

private:
    bool is_finished() const { return found_.size() >= removal_.messages && certain_left_ == 0; }

    void attempt(std::size_t backup, const std::function<void()>& step) try {
        step();
    } catch (const Error& error) {
        if (!is_about_backup(error)) {
            throw;
        }
        reason_ = "backup " + chain_.ids()[backup] + " cannot be read: " + error.what();
    }

    void search_file() {
        const auto& [files, file] = reader_.removal_file();
        head_ = read_removal_head(*files, file.path);
        keys_ = KeySet(head_.keys);
        for (const auto& range : head_.keys) {
            certain_left_ += range.is_certain ? range.end - range.first : 0;
        }
        for_each_undo_entry(*files, file, [&](const UndoEntry& entry, std::uint64_t offset) {
            if (const auto* range = keys_.find(entry.key)) {
                offer({entry.key, file_.backup, offset}, *range, range->since);
            }
        });
    }

    bool has_same_queue(BackupQueues& files) const {
        const auto& queue = removal_.queue;
        return removal_.is_quorum ? files.member_uids(queue).contains(removal_.log)
                                  : files.has_type(queue, QueueType::classic) &&
                                        files.home_of(queue) == file_.node;
    }

    void search_backup(std::size_t index) {
        const auto backup = chain_.open(index);
        const auto* node = backup->node(file_.node);
        if (node == nullptr || node->instant >= removal_.time ||
            !backup->files().has_members(removal_.queue)) {
            return;
        }
        // An image from before a gap is a guess, which only the last one is worth.
        const bool is_second_guess = images_ > 0 && node->instant < head_.proven_since;
        is_exhausted_ = is_second_guess || !has_same_queue(backup->files());
        if (is_exhausted_) {
            return;
        }
        const auto& image = reader_.image(index);
        for (std::uint64_t position = 0; position < image.counts().messages; ++position) {
            const auto* range = keys_.find(image.key(position));
            // Within an uncertain range, a message that a later image lacks had left by then.
            if (range != nullptr && range->since <= node->instant &&
                (range->is_certain || images_ == 0)) {
                offer({image.key(position), index, position}, *range, node->instant);
            }
        }
        ++images_;
        if (const auto omitted = backup->recorded().of(removal_.queue).transient_omitted;
            omitted && reason_.empty()) {
            reason_ = "backup " + backup->set().id + " omits " + omitted_transient(*omitted);
        }
    }

    bool is_persistent(const KeyedPlace& place) {
        const auto message = reader_.read(place);
        return BasicProperties::decode(message.properties).delivery_mode == 2;
    }

    // The message had this key at `time`.
    void offer(const KeyedPlace& place, const KeyRange& range, Timestamp time) {
        if (found_keys_.contains(place.key) || (!range.is_certain && !is_persistent(place))) {
            return;
        }
        found_keys_.insert(place.key);
        found_.push_back(place);
        certain_left_ -= range.is_certain ? 1 : 0;
        oldest_time_ = std::min(oldest_time_, time);
        oldest_backup_ = std::min(oldest_backup_, place.backup);
    }

    std::vector<KeyedPlace> in_queue_order() {
        std::ranges::sort(found_, {}, &KeyedPlace::key);
        std::vector<KeyedPlace> ordered;
        for (const auto& range : head_.keys) {
            auto place = std::ranges::lower_bound(found_, range.first, {}, &KeyedPlace::key);
            for (; place != found_.end() && place->key < range.end; ++place) {
                ordered.push_back(*place);
            }
        }
        return ordered;
    }

    QueueResult result() const {
        const auto time = removal_.time;
        QueueResult result{removal_.queue, QueueResult::Source::undo_log, time, time};
        if (found_.size() != removal_.messages || certain_left_ != 0) {
            const auto reason = reason_.empty() ? "the node has crashed, its spool was full or too "
                                                  "slow, or an earlier backup was deleted"
                                                : reason_;
            result.gaps.push_back(
                {time, time,
                 "it lost " + plural(removal_.messages, "message", "messages") +
                     ", and the backups have " + std::to_string(found_.size()) +
                     (found_.size() < removal_.messages ? " of them: " : " that may be those: ") +
                     reason});
        } else if (oldest_time_ < head_.proven_since) {
            result.gaps.push_back({head_.proven_since, head_.proven_since,
                                   "the undo log began then, or had been interrupted, and some of "
                                   "the messages are older"});
        }
        return result;
    }

    BackupChain& chain_;
    const LoggedRemoval& removal_;
    const RemovalFilePlace& file_;
    KeyedMessages reader_{chain_, removal_, file_, nullptr};
    RemovalHead head_;
    KeySet keys_{std::vector<KeyRange>()};
    std::uint64_t certain_left_ = 0;
    std::vector<KeyedPlace> found_;
    IntervalSet found_keys_;
    std::size_t images_ = 0;
    bool is_exhausted_ = false;  // no earlier backup can help
    Timestamp oldest_time_ = Timestamp::max();
    std::size_t oldest_backup_ = file_.backup;
    std::string reason_;  // why messages may be missing
};

}  // namespace

RemovedMessages find_logged_messages(BackupChain& chain, const LoggedRemoval& removal,
                                     const RemovalFilePlace& place) {
    return KeySearch(chain, removal, place).run();
}

}  // namespace hot_backup
