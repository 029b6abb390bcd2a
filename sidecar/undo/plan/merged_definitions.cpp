#include "sidecar/undo/plan/merged_definitions.hpp"

#include "sidecar/definitions/policy_matching.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/stored_snapshot.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// A backup's metadata, followed by further chunks. Both outlive it.
class ExtendedSnapshot final : public SnapshotSource {
public:
    ExtendedSnapshot(const BackedUpNode& node, std::string_view chunks)
        : stored_(*node.repository, node.backup), chunks_(chunks) {}

    void rewind() override {
        stored_.rewind();
        is_at_end_ = false;
    }
    std::optional<std::string_view> next() override {
        if (is_at_end_) {
            return std::nullopt;
        }
        const auto bytes = stored_.next();
        is_at_end_ = !bytes;
        return bytes.value_or(chunks_);
    }

private:
    StoredSnapshot stored_;
    std::string_view chunks_;
    bool is_at_end_ = false;
};

// What one backup contributes to the merged set.
class BackupShare {
public:
    BackupShare(std::size_t backup, const DefinitionSet& definitions,
                const DefiningBackups& sources)
        : backup_(backup), sources_(sources) {
        for (const auto& [key, source] : sources) {
            has_whole_vhosts_ = has_whole_vhosts_ || key.category == Category::vhosts;
        }
        for (const auto& [name, queue] : match_policies(definitions)) {
            if (defines(queue_key(name))) {
                policies_.insert(queue.policies.begin(), queue.policies.end());
            }
        }
        find_feeding_exchanges(definitions);
    }

    bool includes(const DefinitionKey& key, const Definition& definition) const {
        const bool is_in_whole_vhost = defines({Category::vhosts, {}, key.vhost});
        switch (key.category) {
            case Category::vhosts:
            case Category::queues:
                return !is_defined_elsewhere(key);
            case Category::exchanges:
                return defines(key) || feeding_.contains(key) ||
                       !is_defined_elsewhere({Category::vhosts, {}, key.vhost});
            case Category::policies:
                return is_in_whole_vhost || policies_.contains(&definition);
            case Category::bindings:
                return is_in_whole_vhost || includes_binding(definition);
            default:
                // With a whole vhost, the job declares all permissions and parameters of the set.
                return is_in_whole_vhost || !has_whole_vhosts_ || key.vhost.empty();
        }
    }

    bool defines(const DefinitionKey& key) const {
        const auto source = sources_.find(key);
        return source != sources_.end() && source->second == backup_;
    }

private:
    bool is_defined_elsewhere(const DefinitionKey& key) const {
        return sources_.contains(key) && !defines(key);
    }

    // An exchange's other bindings are not declared, but they describe a hash ring or its shards.
    bool includes_binding(const Definition& binding) const {
        const auto source = as_exported(binding_source(binding.declaration));
        const auto destination = as_exported(binding_destination(binding.declaration));
        if (defines(source) || defines(destination)) {
            return true;
        }
        return feeding_.contains(source) && !is_defined_elsewhere(source) &&
               !is_defined_elsewhere(destination);
    }

    // An exchange may feed another one, so this repeats until it finds no further exchange.
    void find_feeding_exchanges(const DefinitionSet& definitions) {
        std::size_t known = 0;
        do {
            known = feeding_.size();
            add_binding_sources(definitions);
        } while (feeding_.size() > known);
    }

    void add_binding_sources(const DefinitionSet& definitions) {
        for (const auto& [key, binding] : in_category(definitions, Category::bindings)) {
            const auto destination = as_exported(binding_destination(binding.declaration));
            if (defines(destination) || feeding_.contains(destination)) {
                feeding_.insert(as_exported(binding_source(binding.declaration)));
            }
        }
    }

    std::size_t backup_;
    const DefiningBackups& sources_;
    bool has_whole_vhosts_ = false;
    std::set<const Definition*> policies_;  // of its queues
    std::set<DefinitionKey> feeding_;       // the exchanges that route to what it defines
};

// In order of preference. A deletion takes the last backup before it. A purge changes no
// definition, so it must not bring back a binding that was removed since. A queue that no backup
// has seen since an undo is as that undo declared it.
std::vector<std::size_t> definition_candidates(const BackupChain& chain,
                                               const std::vector<RemovalEvent>& events,
                                               const std::vector<Receipt>& receipts) {
    std::vector<std::size_t> order;
    for (const auto& event : events) {
        if (may_remove_queue(event)) {
            order.insert(order.end(), {event.before, event.after});
        }
    }
    order.insert(order.end(), {chain.ids().size() - 1, events.back().after, events.back().before,
                               events.front().before});
    for (auto receipt = receipts.rbegin(); receipt != receipts.rend(); ++receipt) {
        if (!receipt->event) {
            continue;
        }
        auto index = events.front().before;
        while (index > 0 && time_of_backup(chain.ids()[index]) > receipt->event->from) {
            --index;
        }
        order.push_back(index);
    }
    return order;
}

}  // namespace

bool may_remove_queue(const RemovalEvent& event) {
    return event.kind == RemovalEvent::Kind::deletion || event.kind == RemovalEvent::Kind::drop;
}

std::optional<std::size_t> find_defining_backup(BackupChain& chain,
                                                const std::vector<RemovalEvent>& events,
                                                const std::vector<Receipt>& receipts) {
    const auto& queue = events.front().name;
    if (events.front().type == QueueType::stream) {
        return events.front().before;
    }
    for (const auto index : definition_candidates(chain, events, receipts)) {
        const auto backup = chain.open(index);
        if (backup->files().is_durable(queue) && !backup->files().is_stream(queue)) {
            return index;
        }
    }
    return std::nullopt;
}

BackupDefinitions definitions_in(LoggedBackup& backup, const std::set<std::string>& vhosts,
                                 std::string_view logged_queues) {
    const auto read = [&](Snapshot& metadata) -> BackupDefinitions {
        auto definitions =
            read_definitions(metadata, backup.set().rabbitmq_version, {vhosts, true});
        return {std::move(definitions), metadata.skipped()};
    };
    if (logged_queues.empty()) {
        auto metadata = backup.files().metadata();
        return read(metadata);
    }
    ExtendedSnapshot source(backup.set().with_metadata(), logged_queues);
    Snapshot snapshot(source, SnapshotIndex::scan(source));
    return read(snapshot);
}

DefinitionSet merge_definitions(const std::map<std::size_t, DefinitionSet>& backups,
                                const DefiningBackups& sources) {
    DefinitionSet merged;
    std::size_t first_position = 0;
    for (const auto& [backup, definitions] : backups) {
        const BackupShare share(backup, definitions, sources);
        for (const auto& [key, definition] : definitions) {
            if (share.defines(key) || (!merged.contains(key) && share.includes(key, definition))) {
                auto& copy = merged[key] = definition;
                copy.position += first_position;
            }
        }
        first_position += definitions.size();
    }
    return merged;
}

}  // namespace hot_backup
