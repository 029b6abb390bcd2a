#include "sidecar/standby/admission.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/broker/broker_snapshot.hpp"
#include "sidecar/repository/backup_log.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/standby/standby_operations.hpp"
#include "sidecar/transfer/target/live_stream.hpp"

namespace hot_backup {
namespace {

constexpr std::string_view promotion_event = "promoted";

std::string promotion_log_text(const std::string& node) {
    return "the standby " + node;
}

// Describes the queues that contain messages or do not report a count.
std::vector<std::string> describe_filled_queues(Broker& broker,
                                                const std::vector<QueueName>& queues) {
    const auto found = look_at_queues(broker, queues);
    std::vector<std::string> filled;
    for (std::size_t n = 0; n < queues.size(); ++n) {
        const auto& queue = found[n];
        if (!queue || queue->consumers > 0 ||
            (queue->is_stream ? LiveStream(broker, queues[n]).tail().last_message.has_value()
                              : queue->messages > 0)) {
            filled.push_back(describe(queue_key(queues[n])));
        }
    }
    return filled;
}

std::string find_own_backup(const std::string& location, const NodeIdentity& broker,
                            const BackupOrigin& source) {
    std::string found;
    try {
        const auto repository = open_repository(location);
        visit_recent_backups(
            repository, repository.list_manifests(), broker.node, [&](const BackupOrigin& backup) {
                if (backup.identity != broker.data.id && backup.identity != source.identity) {
                    found = backup.id;
                }
                return false;
            });
    } catch (const Error& error) {
        if (error.code() != ErrorCode::not_found) {
            throw Error(error,
                        std::string("cannot check whether this node has backups of its own: ") +
                            error.what(),
                        error.hint());
        }
    }
    return found;
}

}  // namespace

OwnDefinitions survey_empty_broker(PluginTarget& target, const DefinitionSet& source) {
    Broker& plugin = *target.plugin();
    BrokerSnapshot stored(plugin);
    Snapshot snapshot(stored, SnapshotIndex::scan(stored));
    const auto broker = read_broker_metadata(snapshot, target.identity().rabbitmq_version);
    const auto rules = read_standby_rules(target);
    // An idle production broker has empty queues too.
    const bool is_unused = activity_on_standby(plugin).clients.empty();
    std::vector<std::string> occupants;
    std::vector<QueueName> shared;
    for (const auto& key : find_occupants(broker, rules)) {
        if (!is_unused || !source.contains(key)) {
            occupants.push_back(describe(key));
        } else if (key.category == Category::queues) {
            shared.push_back(key.resource());
        }
    }
    occupants.append_range(describe_filled_queues(plugin, shared));
    snapshot.for_each(Category::queues, [&](const erlang::Term& record) {
        if (const auto queue = queue_of(record); !queue.is_lasting() && !is_unused) {
            occupants.push_back("transient " +
                                describe(queue_key({std::string(queue.resource.vhost),
                                                    std::string(queue.resource.name)})));
        }
    });
    if (!occupants.empty()) {
        throw Error(ErrorCode::usage,
                    target.identity().node + " is not empty: it has " + abridged(occupants),
                    "Nothing was changed. A standby deletes whatever the backup does not have, so "
                    "start it on a new broker.");
    }
    OwnDefinitions own;
    for (const auto& [key, definition] : broker.definitions) {
        if (key.category == Category::users) {
            own.users.insert(key.name);
        } else if (key.category == Category::vhosts) {
            own.vhosts.insert(key.name);
        } else if (key.category == Category::global_parameters &&
                   !belongs_to_standby(key, rules, {})) {
            own.global_parameters.insert(key.name);
        }
    }
    return own;
}

void record_promotion(const Repository& repository, const std::string& backup,
                      const NodeIdentity& promoted) {
    try {
        for (const auto& node : promoted.members) {
            append_to_log(repository, backup,
                          {now(), std::string(promotion_event), promotion_log_text(node)});
        }
    } catch (const Error&) {
        throw_if_interrupted();  // a standby needs only read access
    }
}

void throw_if_formerly_promoted(const NodeIdentity& broker, const BackupOrigin& source,
                                const std::vector<Repository>& followed,
                                const std::vector<std::string>& own) {
    const auto refuse = [&](const std::string& evidence) {
        throw Error(
            ErrorCode::usage,
            broker.node + " may be a production broker that has lost its data: " + evidence,
            "Restore its last backup, and remove hot_backup.standby.repository. To make it a "
            "standby anyway, run `rabbitmq-hot-backup standby --once --into " +
                shell_word(broker.node) + " --repository " +
                shell_word(followed.front().directory().string()) +
                "` with the options that its settings imply.");
    };
    for (const auto& location : own) {
        if (const auto backup = find_own_backup(location, broker, source); !backup.empty()) {
            refuse("its backup " + backup + " in " + location + " has another identity");
        }
    }
    for (const auto& repository : followed) {
        for (const auto& event : read_later_log(repository, source.id)) {
            if (event.event == promotion_event && event.text == promotion_log_text(broker.node)) {
                refuse("it was promoted at " + to_text(event.when));
            }
        }
    }
}

}  // namespace hot_backup
