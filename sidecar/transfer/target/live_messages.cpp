#include "sidecar/transfer/target/live_messages.hpp"

#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/fields.hpp"

namespace hot_backup {
namespace {

std::deque<Fingerprint> request_fingerprints(Broker& target, const QueueMove& queue,
                                             const AnyQueueType& type,
                                             const std::string& backup_version,
                                             const std::string& rules) {
    const auto& [from, to] = queue;
    std::deque<Fingerprint> all;
    std::optional<Error> failure;
    target.stream_maps("fingerprint_stream",
                       {{"vhost", erlang::binary(to.vhost)},
                        {"queue", erlang::binary(to.name)},
                        {"source_queue", erlang::binary(from.name)},
                        {"source_version", erlang::binary(backup_version)},
                        {"identity_rules", erlang::binary(rules)}},
                       [&](const erlang::Map& item) {
                           const MapFields fields("fingerprints", item);
                           if (fields.find("error") != nullptr) {
                               failure = error_of(item, "error");
                           } else if (fields.find("restart") != nullptr) {
                               all.clear();
                           } else {
                               const auto bytes = from_base64(fields.text("fingerprints"));
                               if (!bytes || bytes->size() % Fingerprint::encoded_size != 0) {
                                   MapFields::throw_unexpected("stream", "fingerprints");
                               }
                               for (std::string_view rest = *bytes; !rest.empty();
                                    rest.remove_prefix(Fingerprint::encoded_size)) {
                                   all.push_back(Fingerprint::decode(rest));
                               }
                           }
                       });
    if (failure) {
        throw Error(ErrorCode::failed,
                    "cannot tell which messages " + describe(to) + " lacks: " + failure->what(),
                    failure->hint());
    }
    // Before 4.0 a stream encodes a restored record anew.
    if (type == QueueType::stream &&
        RabbitmqVersion::of(target.identity().rabbitmq_version) < RabbitmqVersion{4, 0, 0}) {
        for (auto& fingerprint : all) {
            fingerprint.sender = 0;
        }
    }
    return all;
}

}  // namespace

void require_live_messages(TransferTarget& target) {
    if (target.plugin() == nullptr) {
        throw Error(
            ErrorCode::usage,
            "--missing needs the plugin: AMQP cannot read a queue without consuming from it",
            "Name the node with --into rabbit@HOST, or leave out --missing.");
    }
}

void lock_live_queue(Broker& target, const QueueName& queue) {
    target.call(
        "lock_queue",
        make_map({{"vhost", erlang::binary(queue.vhost)}, {"queue", erlang::binary(queue.name)}}),
        std::chrono::minutes(3));
}

std::deque<Fingerprint> read_fingerprints(Broker& target, const QueueMove& queue,
                                          const AnyQueueType& type,
                                          const std::string& backup_version) {
    return request_fingerprints(target, queue, type, backup_version, {});
}

LiveMessages read_live_messages(Broker& target, const QueueMove& queue, const AnyQueueType& type,
                                const std::string& backup_version,
                                const std::optional<MessageKey>& key, bool booted) {
    IdentityRules rules{.key = key, .keeps_annotations = booted, .ignores_expiration = true};
    if (type != QueueType::stream) {
        rules.queues = {queue.from.name, queue.to.name};
    }
    return read_live_messages(target, queue, type, backup_version, rules);
}

LiveMessages read_live_messages(Broker& target, const QueueMove& queue, const AnyQueueType& type,
                                const std::string& backup_version, const IdentityRules& rules) {
    return {queue.to.name,
            request_fingerprints(target, queue, type, backup_version, encode_identity_rules(rules)),
            rules};
}

}  // namespace hot_backup
