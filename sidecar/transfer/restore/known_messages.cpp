#include "sidecar/transfer/restore/known_messages.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/base/plural.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/contents/replay/logged_backup.hpp"
#include "sidecar/transfer/messages/message_route.hpp"
#include "sidecar/transfer/restore/earlier_delivery.hpp"
#include "sidecar/transfer/target/delivery.hpp"

#include <algorithm>
#include <list>

namespace hot_backup {
namespace {

constexpr NumberRange all_numbers{1, UINT64_MAX};

Error cannot_tell(const QueueName& queue, const std::string& reason, const std::string& hint) {
    return {ErrorCode::failed, describe(queue) + " gets nothing: " + reason, hint};
}

std::string choices_hint(TransferTarget& target) {
    return std::string(target.plugin() != nullptr
                           ? "--missing adds every message that the queue lacks now. "
                           : "") +
           "--append adds all messages, and --as restores a copy under another name.";
}

std::string describe_restore(const Receipt& receipt) {
    return std::string(receipt.messages ? "the " : "the unfinished ") +
           (receipt.event ? "undo" : "restore") + " at " + moment_text(receipt.time);
}

bool is_repeat_of(const Receipt& receipt, const std::string& selection) {
    return receipt.messages && receipt.delivery.selection == selection;
}

// A journal of 2.0.0 names no selection.
bool is_of_selection(const SkippedMessages& journaled, const QueueSelection& chosen) {
    return journaled.selection.empty() || journaled.selection == chosen.selection;
}

std::uint64_t consumed_since(const Receipt& restore, std::uint64_t total) {
    const auto before = restore.delivery.consumed;
    const bool has_restarted = total < before;
    return has_restarted ? total : total - before;
}

bool has_live_messages(const PlannedQueue& queue) {
    return !queue.there || queue.there->messages > 0;
}

}  // namespace

// Reads the chosen messages once, and weighs the evidence for each.
class KnownMessages::Comparison {
public:
    Comparison(const KnownMessages& known, const QueueSelection& chosen,
               const std::vector<Receipt>& earlier, std::optional<Interruption> interruption)
        : known_(known),
          job_(known.job_),
          chosen_(chosen),
          interruption_(std::move(interruption)),
          live_(read_live(), job_.poll),
          may_have_copies_(known.restore_.is_same_broker || !earlier.empty() || interruption_),
          skipped_{.selection = chosen.selection} {
        for (const auto& receipt : earlier) {
            restores_.push_back({receipt, is_repeat_of(receipt, chosen.selection)});
            if (!restores_.back().is_repeated && receipt.messages) {
                restores_.back().messages = read_delivered(receipt.delivery.backup);
            }
        }
    }

    SkippedMessages run() {
        constexpr std::uint64_t messages_between_polls = 1000;
        WantedMessages messages(*chosen_.source, chosen_.queue, known_.rules_, job_.poll);
        for (std::uint64_t number = 1; auto message = messages.next(); ++number) {
            weigh(*message, number);
            if (number % messages_between_polls == 0) {
                job_.poll();
            }
        }
        throw_if_doubtful();
        return std::move(skipped_);
    }

private:
    struct Restore {
        Receipt receipt;
        bool is_repeated = false;
        // None: only their number and arrivals are known.
        std::optional<MessageClaims> messages = {};
        std::uint64_t delivered = 0;  // of the chosen messages
        std::uint64_t present = 0;    // of the chosen messages within those arrivals
        std::uint64_t absent = 0;

        bool is_known() const { return is_repeated || messages; }
        bool has_delivered() const { return delivered > 0; }
        bool leaves_doubt() const {
            return absent > 0 && present < receipt.messages.value_or(UINT64_MAX);
        }
    };

    LiveMessages read_live() {
        const auto& queue = chosen_.queue;
        return has_live_messages(queue) ? read_live_messages(queue, *chosen_.source, known_.rules_)
                                        : LiveMessages{queue.move.to.name, {}, {}};
    }

    // Nothing if that backup cannot be read any more.
    std::optional<MessageClaims> read_delivered(const std::string& id) const try {
        if (id.empty()) {
            return std::nullopt;
        }
        const auto& [from, to] = chosen_.queue.move;
        const auto backup = find_backup_set(job_.repositories, id);
        BackupQueues files(backup, [this](std::uint64_t) { job_.poll(); });
        LiveMessages delivered{
            to.name, {}, {.queues = {from.name, to.name}, .ignores_expiration = true}};
        for (const auto reader = files.open(to); const auto message = reader->next();) {
            if (!message->received) {
                return std::nullopt;
            }
            delivered.fingerprints.push_back(
                Fingerprint::of(stable_identity_of(*message, delivered.rules)));
        }
        return MessageClaims(std::move(delivered), job_.poll);
    } catch (const Error& error) {
        if (!is_about_backup(error)) {
            throw;
        }
        return std::nullopt;
    }

    void weigh(Message& message, std::uint64_t number) {
        const auto matches_by_content = live_.present().by_content;
        const bool is_matched = live_.claim(message);
        const bool is_guess = live_.present().by_content > matches_by_content;
        // A broker that no restore has reached has only messages of its own clients.
        const bool is_present = is_matched && (may_have_copies_ || !is_guess);
        const bool was_sent = was_sent_before_interruption(number, is_present);
        const bool was_restored = was_delivered(message) || was_sent;
        if (is_present || was_restored) {
            skipped_.add(number);
        }
        present_ += is_present ? 1U : 0U;
        if (was_restored && !is_present) {
            ++skipped_.restored_earlier;
            const bool may_have_expired = ttl_of_message(message).has_value();
            departed_ += may_have_expired ? 0U : 1U;
        }
        guesses_ += is_present && is_guess && !was_restored ? 1U : 0U;
        for (auto& restore : restores_) {
            if (!restore.is_known() && restore.receipt.delivery.arrivals.may_contain(message)) {
                restore.present += is_present ? 1U : 0U;
                restore.absent += is_present || was_restored ? 0U : 1U;
            }
        }
    }

    // Each restore claims the message, so that equal ones are counted for each of them.
    bool was_delivered(Message& message) {
        bool is_delivered = false;
        for (auto& restore : restores_) {
            if (restore.is_known() && restore.receipt.delivery.arrivals.may_contain(message)) {
                const bool is_claimed = restore.is_repeated || restore.messages->claim(message);
                restore.delivered += is_claimed ? 1U : 0U;
                is_delivered = is_delivered || is_claimed;
            }
        }
        return is_delivered;
    }

    bool was_sent_before_interruption(std::uint64_t number, bool is_present) {
        if (!interruption_) {
            return false;
        }
        skipped_.has_restored = true;
        const auto& ranges = interruption_->skipped.numbers;
        const auto range = std::ranges::lower_bound(ranges, number, {}, &NumberRange::last);
        if (range != ranges.end() && range->first <= number) {
            return true;
        }
        if (++position_ <= interruption_->confirmed) {
            has_lost_confirmed_ = has_lost_confirmed_ || !is_present;
            has_witness_ = true;
            return true;
        }
        if (position_ <= interruption_->sent) {
            has_witness_ = has_witness_ || (is_present && absent_in_flight_ == 0);
            absent_in_flight_ += is_present ? 0U : 1U;
        }
        return false;
    }

    // Consumers take the oldest messages first. So while a queue has all earlier ones, it has
    // never had the absent messages that were in flight.
    bool is_in_flight_doubtful() const {
        return absent_in_flight_ > 0 && (has_lost_confirmed_ || !has_witness_);
    }

    // RabbitMQ does not record a purge, so only another way out rules it out.
    bool may_be_purged() const {
        const auto& queue = chosen_.queue;
        const auto& limits = queue.settings.limits;
        const bool drops = limits.message_ttl || limits.max_length || limits.max_length_bytes;
        if (drops || departed_ == 0) {
            return false;
        }
        // RabbitMQ's counters outlive a deleted queue, and so do the receipts of a classic one.
        const auto first = std::ranges::find_if(restores_, &Restore::has_delivered);
        const auto departed = departed_ + count_departed_others();
        return first != restores_.end()
                   ? !known_.were_consumed(departed, first->receipt, queue.move.to)
                   : departed > known_.consumed_since_restore(queue.move.to);
    }

    // Consumers have also taken the restored messages that are not among the chosen ones.
    std::uint64_t count_departed_others() const {
        std::uint64_t others = 0;
        for (const auto& restore : restores_) {
            const auto all = restore.has_delivered() ? restore.receipt.messages.value_or(0) : 0;
            others += all - std::min(all, restore.delivered);
        }
        const auto live = chosen_.queue.there ? chosen_.queue.there->messages : 0;
        return others - std::min(others, live - std::min(live, present_));
    }

    void throw_if_doubtful() const {
        const auto& name = chosen_.queue.move.to;
        const auto hint = choices_hint(job_.target);
        if (is_in_flight_doubtful()) {
            throw cannot_tell(
                name,
                "consumers may have taken " +
                    plural(absent_in_flight_, "message that was", "messages that were") +
                    " in flight when the earlier run was interrupted",
                "--append resumes, and may duplicate those. If no consumer has run, "
                "--missing is exact.");
        }
        if (guesses_ > 0) {
            throw cannot_tell(
                name,
                plural(guesses_, "of its messages equals", "of its messages equal") +
                    " one in the backup, but no time of arrival shows that it is the same",
                hint);
        }
        if (const auto doubtful = std::ranges::find_if(restores_, &Restore::leaves_doubt);
            doubtful != restores_.end()) {
            throw cannot_tell(name,
                              describe_restore(doubtful->receipt) +
                                  " may have delivered messages that it no longer has",
                              hint);
        }
        if (may_be_purged()) {
            throw cannot_tell(name,
                              plural(departed_, "message", "messages") +
                                  " of an earlier restore have left it, and may have been purged "
                                  "rather than consumed",
                              hint);
        }
    }

    const KnownMessages& known_;
    const SourceContext& job_;
    const QueueSelection& chosen_;
    std::optional<Interruption> interruption_;
    MessageClaims live_;
    bool may_have_copies_;
    std::list<Restore> restores_;
    SkippedMessages skipped_;
    std::uint64_t present_ = 0;
    std::uint64_t guesses_ = 0;   // skipped only because of equal contents
    std::uint64_t departed_ = 0;  // restored, absent, and without a TTL of their own
    // About the interrupted attempt.
    std::uint64_t position_ = 0;
    std::uint64_t absent_in_flight_ = 0;
    bool has_lost_confirmed_ = false;
    bool has_witness_ = false;  // a message that was sent before all absent ones
};

std::optional<KnownMessages::Interruption> KnownMessages::find_interruption(
    const QueueSelection& chosen) const {
    const auto& name = chosen.queue.move.to;
    if (!job_.journal || chosen.queue.to_declare) {
        return std::nullopt;
    }
    const auto earlier = find_earlier_delivery(job_.target, *job_.journal, name);
    auto skipped = job_.journal->skipped(name);
    const bool awaits_rest = skipped.has_restored && job_.journal->find(name).sent == 0;
    if (!(earlier.is_begun || awaits_rest) || !is_of_selection(skipped, chosen)) {
        return std::nullopt;
    }
    skipped.selection = chosen.selection;
    return Interruption{std::move(skipped), earlier.position, earlier.position + earlier.in_doubt};
}

std::optional<SkippedMessages> KnownMessages::resume(const QueueSelection& chosen,
                                                     bool accepts_doubt) const {
    auto interruption = find_interruption(chosen);
    if (!interruption || (interruption->sent > interruption->confirmed && !accepts_doubt)) {
        return std::nullopt;
    }
    return std::move(interruption->skipped);
}

std::string KnownMessages::live_identity(const PlannedQueue& queue) const {
    auto* const plugin = job_.target.plugin();
    const auto status =
        plugin != nullptr ? read_delivery_status(*plugin, "", queue.move.to) : std::nullopt;
    return status ? status->identity : "";
}

std::vector<Receipt> KnownMessages::earlier_restores(const QueueSelection& chosen) const {
    const auto& queue = chosen.queue;
    auto receipts = receipts_.of(queue.move.to);
    if (queue.to_declare || receipts.empty()) {
        return {};
    }
    auto restore = restore_;
    restore.since = chosen.since;
    restore.queue = live_identity(queue);
    // The journal of another source does not say which of these messages its attempt has sent.
    if (job_.journal && job_.journal->find(queue.move.to).sent > 0 &&
        !is_of_selection(job_.journal->skipped(queue.move.to), chosen)) {
        restore.job.task.clear();
    }
    return find_earlier_restores(std::move(receipts), restore);
}

// Only its retention has removed messages from it.
bool KnownMessages::is_same_stream(const QueueSelection& chosen) const {
    const auto& definitions = job_.files.definitions();
    const auto stored = definitions.find(chosen.queue.move.from);
    return job_.is_same_timeline && chosen.queue.type == QueueType::stream &&
           stored != definitions.end() &&
           live_identity(chosen.queue) == to_base64(stored->second.placement.directory);
}

bool KnownMessages::is_stream_in_use(const QueueSelection& chosen) const {
    const auto& queue = chosen.queue;
    if (queue.type != QueueType::stream || !queue.there || queue.there->messages == 0 ||
        find_interruption(chosen) || is_same_stream(chosen)) {
        return false;
    }
    return std::ranges::none_of(earlier_restores(chosen), [&](const Receipt& receipt) {
        return is_repeat_of(receipt, chosen.selection);
    });
}

SkippedMessages KnownMessages::decide(const QueueSelection& chosen) const {
    const auto& queue = chosen.queue;
    if (queue.to_declare) {
        return {chosen.selection};
    }
    const bool is_stream = queue.type == QueueType::stream;
    const bool can_compare =
        chosen.source != nullptr && job_.target.plugin() != nullptr && !is_stream;
    auto interruption = find_interruption(chosen);
    if (interruption && !can_compare) {
        throw cannot_tell(queue.move.to,
                          "it may or may not have " +
                              plural(interruption->sent - interruption->confirmed,
                                     "message that was", "messages that were") +
                              " in flight when the earlier run was interrupted",
                          "--append resumes, and may duplicate those. To start over, delete the "
                          "queue.");
    }
    const auto earlier = earlier_restores(chosen);
    if (!can_compare) {
        return decide_without_reading(chosen, earlier);
    }
    if (!has_live_messages(queue) && earlier.empty() && !interruption) {
        return {chosen.selection};
    }
    return Comparison(*this, chosen, earlier, std::move(interruption)).run();
}

SkippedMessages KnownMessages::decide_without_reading(const QueueSelection& chosen,
                                                      const std::vector<Receipt>& earlier) const {
    const auto& queue = chosen.queue;
    const bool has_plugin = job_.target.plugin() != nullptr;
    const bool is_stream = queue.type == QueueType::stream;
    const auto repeated = std::ranges::find_if(
        earlier, [&](const Receipt& receipt) { return is_repeat_of(receipt, chosen.selection); });
    if (has_plugin && repeated != earlier.end()) {
        const auto live = queue.there ? queue.there->messages : 0;
        const auto departed = *repeated->messages - std::min(*repeated->messages, live);
        const bool is_explained = is_stream || were_consumed(departed, *repeated, queue.move.to);
        if (is_explained) {
            return {chosen.selection, {all_numbers}, departed};
        }
    }
    if (is_same_stream(chosen)) {
        return {chosen.selection, {all_numbers}};
    }
    if (!earlier.empty()) {
        throw cannot_tell(
            queue.move.to,
            describe_restore(earlier.back()) + " may have delivered the same messages",
            choices_hint(job_.target));
    }
    // AMQP does not show a stream's length.
    const bool may_have_messages = has_live_messages(queue) || (is_stream && !has_plugin);
    if (may_have_messages && (restore_.is_same_broker || is_stream || !has_plugin)) {
        throw cannot_tell(queue.move.to,
                          "it may already have some of the messages, and they cannot be compared",
                          choices_hint(job_.target));
    }
    return {chosen.selection};
}

void KnownMessages::decide(DelayedMessages& delayed, const std::string& selection) const {
    const auto& exchange = delayed.exchange.to;
    const bool is_begun =
        job_.journal && job_.journal->find(exchange, Destination::exchange).sent > 0;
    if (delayed.to_declare || is_begun) {
        return;
    }
    const auto earlier =
        find_earlier_restores(receipts_.of(receipt_name_of_exchange(exchange)), restore_);
    if (std::ranges::any_of(earlier,
                            [&](const auto& one) { return is_repeat_of(one, selection); })) {
        delayed.wanted = false;
    } else if (restore_.is_same_broker || !earlier.empty()) {
        delayed.obstacle =
            "it may have them or have delivered them, and they cannot be compared (--delayed-only "
            "--append adds them anyway)";
    }
}

std::uint64_t KnownMessages::consumed_since_restore(const QueueName& queue) const {
    auto restore = restore_;
    restore.job.task.clear();
    const auto earlier = find_earlier_restores(receipts_.of(queue), restore);
    return earlier.empty() ? 0 : consumed_since(earlier.front(), receipts_.consumed(queue));
}

// Running consumers may have taken more since the counters were read.
bool KnownMessages::were_consumed(std::uint64_t messages, const Receipt& restore,
                                  const QueueName& queue) const {
    return messages <= consumed_since(restore, receipts_.consumed(queue)) ||
           messages <= consumed_since(restore, Receipts::read(job_.target).consumed(queue));
}

}  // namespace hot_backup
