#include "sidecar/transfer/restore/retained_messages.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/rabbitmq/message/retained_store.hpp"

#include <algorithm>
#include <chrono>
#include <map>

namespace hot_backup {
namespace {

// A request to the plugin is at most 1 MiB long (docs/internals/protocol.md).
constexpr std::size_t retained_batch_bytes = 1000 * 1024;
constexpr std::size_t retained_batch_messages = 1000;
constexpr std::chrono::minutes retaining_time{2};

std::string retained_count(std::uint64_t count) {
    return std::to_string(count) + " retained MQTT message" + (count == 1 ? "" : "s");
}

bool concerns_vhost_only(const Error& error) {
    return error.code() != ErrorCode::interrupted && error.code() != ErrorCode::unreachable;
}

// The retained messages of one vhost.
class RetainedTransfer {
public:
    RetainedTransfer(std::string vhost, Failures& failures)
        : vhost_(std::move(vhost)), failures_(failures) {}

    // Of nodes that disagree on a topic the first counts: the messages carry no time.
    void read(DataDirectory& node, const std::string& source_vhost) {
        for (const std::string suffix : {".dets", ".ets"}) {
            const auto file = node.find(retained_store_name(source_vhost) + suffix);
            if (!file) {
                continue;
            }
            try {
                const auto bytes = node.read(*file, 0, file->size);
                add(suffix == ".dets" ? read_retained_dets(bytes) : read_retained_ets(bytes));
            } catch (const Error& error) {
                if (!concerns_vhost_only(error)) {
                    throw;
                }
                fail(error.code(), "those in " + file->path + " cannot be read: " + error.what(),
                     "Restore them from another backup.");
            }
        }
    }

    std::size_t size() const noexcept { return messages_.size(); }

    // Returns what to say of them, or nothing if the target takes none.
    std::optional<std::string> restore(TransferTarget& target) {
        if (target.plugin() == nullptr) {
            fail(ErrorCode::failed, "AMQP cannot deliver them",
                 "Restore into a node that has the plugin.");
            return {};
        }
        try {
            send_all(*target.plugin());
        } catch (const Error& error) {
            if (!concerns_vhost_only(error)) {
                throw;
            }
            fail(ErrorCode::failed, error.what(), error.hint());
            return {};
        }
        if (!refused_.empty()) {
            fail(ErrorCode::failed,
                 std::to_string(refused_.size()) +
                     " are larger than 1000 KiB or malformed, the first on topic " +
                     replace_invalid_utf8(refused_.front()),
                 "Publish these again.");
        }
        const auto part = [](std::uint64_t count, const char* what) {
            return count == 0 ? std::string() : "; " + std::to_string(count) + what;
        };
        return retained_count(restored_) + " into vhost " + vhost_ +
               part(present_, " skipped because the topic already has one") +
               part(expired_, " expired") +
               part(conflicts_, " differed between the nodes, and the first node's was used");
    }

private:
    void add(std::vector<RetainedMessage> messages) {
        for (auto& message : messages) {
            const auto known = messages_.find(message.topic);
            if (known == messages_.end()) {
                auto topic = message.topic;
                messages_.emplace(std::move(topic), std::move(message));
            } else if (known->second.payload != message.payload) {
                ++conflicts_;
            }
        }
    }

    void send_all(Broker& target) {
        const auto now = static_cast<std::uint64_t>(
            std::chrono::system_clock::to_time_t(std::chrono::system_clock::now()));
        std::size_t batch_bytes = 0;
        for (auto& [topic, message] : messages_) {
            if (message.expires) {
                if (*message.expires <= now) {
                    ++expired_;
                    continue;
                }
                message.properties.push_back(
                    erlang::tuple({erlang::binary("Message-Expiry-Interval"),
                                   erlang::integer(*message.expires - now)}));
            }
            auto term = erlang::tuple({erlang::binary(topic), erlang::integer(message.qos),
                                       erlang::Binary{std::move(message.payload)},
                                       erlang::list(std::move(message.properties))});
            std::string encoded;
            erlang::encode_item(term, encoded);
            if (encoded.size() > retained_batch_bytes) {
                refused_.push_back(topic);
                continue;
            }
            if (batch_bytes + encoded.size() > retained_batch_bytes ||
                batch_.size() == retained_batch_messages) {
                send_batch(target);
                batch_bytes = 0;
            }
            batch_.push_back(std::move(term));
            batch_bytes += encoded.size();
        }
        if (!batch_.empty()) {
            send_batch(target);
        }
    }

    void send_batch(Broker& target) {
        const auto reply =
            target.call("retain_messages",
                        make_map({{"vhost", erlang::binary(vhost_)},
                                  {"messages", erlang::list(std::exchange(batch_, {}))}}),
                        retaining_time);
        const MapFields fields("answer to retain_messages", reply);
        restored_ += fields.count("retained");
        present_ += fields.count("present");
        refused_.append_range(fields.texts("refused"));
    }

    void fail(ErrorCode code, const std::string& why, const std::string& hint) {
        failures_.emplace_back(
            code, "retained MQTT messages of vhost " + vhost_ + " are left behind: " + why, hint);
    }

    std::string vhost_;  // in the target
    Failures& failures_;
    std::map<std::string, RetainedMessage> messages_;  // by topic
    std::vector<erlang::Term> batch_;
    std::vector<std::string> refused_;  // topics
    std::uint64_t restored_ = 0;
    std::uint64_t present_ = 0;
    std::uint64_t expired_ = 0;
    std::uint64_t conflicts_ = 0;
};

}  // namespace

std::vector<StateNotice> transfer_retained_messages(const TransferPlan& plan, BackupQueues& backup,
                                                    TransferTarget& target, RetainedAction action,
                                                    Failures& failures) {
    std::vector<StateNotice> notices;
    for (const auto& [from, to] : plan.mqtt_vhosts) {
        const auto notice = [&notices, vhost = to](bool restored, const std::string& text) {
            notices.push_back({"retained_messages", vhost, "", restored, text});
        };
        Failures problems;
        RetainedTransfer transfer(to, problems);
        for (auto* node : backup.directories()) {
            transfer.read(*node, from);
        }
        if (transfer.size() > 0) {
            const auto all = retained_count(transfer.size());
            if (action == RetainedAction::leave_behind) {
                notice(false, "left behind: " + all + " of vhost " + from +
                                  ". Use --everything to restore them");
            } else if (action == RetainedAction::announce) {
                notice(true, "to deliver: " + all + " into vhost " + to);
            } else if (const auto outcome = transfer.restore(target)) {
                notice(true, *outcome);
            }
        }
        for (const auto& problem : problems) {
            if (action == RetainedAction::restore) {
                failures.push_back(problem);
            } else {
                notice(false, problem.what());
            }
        }
    }
    return notices;
}

}  // namespace hot_backup
