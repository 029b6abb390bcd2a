#include "sidecar/undo/events/logged_messages.hpp"

#include "sidecar/base/interval_set.hpp"
#include "sidecar/rabbitmq/message/basic_properties.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

struct KeyedPlace {
    std::uint64_t key = 0;
    std::size_t backup = 0;      // that of the removal file, or an earlier one
    std::uint64_t position = 0;  // an offset in that file, or a position in the queue's image
    std::size_t file = 0;        // which of the removal files
};

// Reads the removal files and the images. The chain outlives it.
class KeyedMessages final : public MessageSource {
public:
    KeyedMessages(BackupChain& chain, LoggedRemoval removal, std::vector<RemovalFilePlace> files,
                  std::shared_ptr<const std::vector<KeyedPlace>> places)
        : chain_(chain),
          removal_(std::move(removal)),
          files_(std::move(files)),
          places_(std::move(places)) {}

    std::optional<Message> next() override {
        return next_ < places_->size() ? std::optional(read((*places_)[next_++])) : std::nullopt;
    }
    WorkDone work_done() const override { return WorkDone::messages(next_, places_->size()); }

    Message read(const KeyedPlace& place) {
        return place.backup == files_.front().backup
                   ? read_entry(place)
                   : image(place.backup).read(place.position).value();
    }

    BackupQueue& image(std::size_t backup) {
        auto& opened = images_[backup];
        if (!opened) {
            opened = backups_.emplace_back(chain_.open(backup))
                         ->files()
                         .open_in_any_order(removal_.queue);
        }
        return *opened;
    }

    std::pair<DataDirectory*, DataFile>& removal_file(std::size_t number) {
        if (!opened_.contains(number)) {
            const auto& place = files_[number];
            auto& backup = *backups_.emplace_back(chain_.open(place.backup));
            const auto& logs = backup.undo_logs();
            const auto log = logs.find(place.node);
            const auto path = undo_removal_path(place.number);
            const auto file = log != logs.end() ? log->second.files->find(path) : std::nullopt;
            if (!file) {
                throw Error(ErrorCode::failed, "backup " + backup.set().id + " lacks " + path);
            }
            version_ = backup.files().version();
            opened_.try_emplace(number, log->second.files, *file);
        }
        return opened_.at(number);
    }

private:
    Message read_entry(const KeyedPlace& place) {
        const auto& [files, file] = removal_file(place.file);
        FieldReader reader(read_spool_record(*files, file, place.position).value_or(""));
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
    std::vector<RemovalFilePlace> files_;
    std::shared_ptr<const std::vector<KeyedPlace>> places_;
    std::size_t next_ = 0;
    std::vector<std::shared_ptr<LoggedBackup>> backups_;  // the members below refer to their files
    std::map<std::size_t, std::unique_ptr<BackupQueue>> images_;
    std::map<std::size_t, std::pair<DataDirectory*, DataFile>> opened_;
    RabbitmqVersion version_;
};

class KeySearch {
public:
    KeySearch(BackupChain& chain, const LoggedRemoval& removal,
              const std::vector<RemovalFilePlace>& files,
              const std::optional<std::vector<KeyRange>>& keys)
        : chain_(chain), removal_(removal), files_(files), has_given_keys_(keys.has_value()) {
        if (keys) {
            expect(*keys);
        }
    }

    RemovedMessages run() {
        // An older image helps if the last one is corrupt, or has omitted transient messages.
        constexpr std::size_t most_images = 5;
        for (std::size_t number = 0; number < files_.size(); ++number) {
            attempt(file_.backup, [&] { search_file(number); });
        }
        for (auto index = file_.backup; index-- > 0;) {
            if (is_exhausted_ || images_ == most_images || is_finished()) {
                break;
            }
            attempt(index, [&] { search_backup(index); });
        }
        const auto places = std::make_shared<const std::vector<KeyedPlace>>(in_queue_order());
        const auto open = [&chain = chain_, removal = removal_, files = files_, places] {
            return std::make_unique<KeyedMessages>(chain, removal, files, places);
        };
        RemovedMessages removed{result(), places->size(), oldest_backup_, open, head_.held};
        removed.note_shuffle(head_.shuffle);
        return removed;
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

    void expect(const std::vector<KeyRange>& keys) {
        head_.keys = keys;
        keys_ = KeySet(keys);
        for (const auto& range : keys) {
            certain_left_ += range.is_certain ? range.end - range.first : 0;
        }
    }

    void search_file(std::size_t number) {
        const auto& [files, file] = reader_.removal_file(number);
        const auto head = read_removal_head(*files, file.path);
        head_.proven_since = std::max(head_.proven_since, head.proven_since);
        head_.shuffle = head.shuffle;
        head_.held = head.held;
        logs_.insert(head.removal.log);
        if (!has_given_keys_) {
            expect(head.keys);
        }
        for_each_undo_entry(*files, file, [&](const UndoEntry& entry, std::uint64_t offset) {
            if (const auto* range = keys_.find(entry.key)) {
                offer({entry.key, file_.backup, offset, number}, *range, range->since);
            }
        });
    }

    bool has_same_queue(BackupQueues& files) const {
        const auto& queue = removal_.queue;
        const auto is_source = [&](const std::string& uid) { return logs_.contains(uid); };
        return removal_.is_quorum ? std::ranges::any_of(files.member_uids(queue), is_source)
                                  : files.has_type(queue, QueueType::classic) &&
                                        files.home_of(queue) == file_.node;
    }

    const Summary* recording_node(const LoggedBackup& backup) const {
        for (const auto& file : files_) {
            if (const auto* node = backup.node(file.node)) {
                return node;
            }
        }
        return nullptr;
    }

    void search_backup(std::size_t index) {
        const auto backup = chain_.open(index);
        const auto* node = recording_node(*backup);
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
            const auto reason = reason_.empty() ? "the undo log was interrupted or has dropped "
                                                  "messages, or an earlier backup was deleted"
                                                : reason_;
            result.gaps.push_back(
                {time, time,
                 "it lost " + plural(removal_.messages, "message", "messages") +
                     ", and the backups have " + std::to_string(found_.size()) +
                     (found_.size() < removal_.messages ? " of them: " : " that may be those: ") +
                     reason});
        } else if (oldest_time_ < head_.proven_since) {
            result.gaps.push_back({head_.proven_since, head_.proven_since,
                                   "some of the messages are older than the last start or "
                                   "interruption of the undo log"});
        }
        return result;
    }

    BackupChain& chain_;
    const LoggedRemoval& removal_;
    const std::vector<RemovalFilePlace>& files_;
    const RemovalFilePlace& file_ = files_.front();
    bool has_given_keys_;
    std::set<std::string> logs_{removal_.log};
    KeyedMessages reader_{chain_, removal_, files_, nullptr};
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
                                     const std::vector<RemovalFilePlace>& files,
                                     const std::optional<std::vector<KeyRange>>& keys) {
    return KeySearch(chain, removal, files, keys).run();
}

}  // namespace hot_backup
