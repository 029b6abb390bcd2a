#include "sidecar/transfer/restore/pending_preparation.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/contents/consumed_queues.hpp"
#include "sidecar/definitions/link_hosts.hpp"
#include "sidecar/rabbitmq/data_files.hpp"
#include "sidecar/rabbitmq/queue/classic_queue.hpp"
#include "sidecar/rabbitmq/queue/transient_export.hpp"
#include "sidecar/storage/target_file.hpp"
#include "sidecar/transfer/messages/message_route.hpp"
#include "sidecar/transfer/restore/overdue.hpp"
#include "sidecar/transfer/restore/pending_files.hpp"

#include <fcntl.h>

#include <algorithm>

namespace hot_backup {
namespace {

class FirstStartPreparation {
public:
    FirstStartPreparation(const Repository& repository, const PendingPreparation& request)
        : request_(request),
          repositories_{repository},
          backup_(find_backup_set(repositories_, request.backup)),
          files_(backup_, [](std::uint64_t) { throw_if_interrupted(); }),
          pending_(request.data_directory / data_file_path(pending_directory)),
          plan_{backup_.id, backup_.rabbitmq_version} {
        // Each member may have only its own part.
        files_.allow_minority([](const std::string&) {});
        auto metadata = files_.metadata();
        definitions_ = read_all_definitions(metadata, backup_.rabbitmq_version);
        policies_ = QueuePolicies(definitions_);
        risks_ = find_overdue_risks(definitions_, backup_.of_cluster);
    }

    PreparedStart run() {
        hold_links();
        add_chains();
        for (const auto& [key, definition] : in_category(definitions_, Category::queues)) {
            add_queue(key.resource(), definition);
        }
        // A member without messages has a plan too: it keeps its clients waiting for the others.
        if (backup_.of_cluster) {
            add_members();
        }
        if (vhost_) {
            create_directories(pending_.directory());
            pending_.write_plan(plan_);
            mark_unstarted(*vhost_);
        }
        if (is_there(pending_.directory())) {
            for (const auto& entry : std::filesystem::directory_iterator(pending_.directory())) {
                request_.created(entry.path());
            }
        }
        result_.problems = plan_.problems;
        return std::move(result_);
    }

private:
    void create_directories(const Path& path) const {
        if (!is_there(path)) {
            create_directories(path.parent_path());
            make_directory(path);
            request_.created(path);
        }
    }

    // RabbitMQ empties this store when it starts the vhost. So the plugin can tell whether the node
    // has run without it.
    void mark_unstarted(const std::string& vhost) const {
        const Path store = request_.data_directory / transient_store_directory(vhost);
        create_directories(store);
        open_target(store / pending_directory, O_WRONLY | O_CREAT);
        request_.created(store / pending_directory);
    }

    bool is_held(const DefinitionKey& key, const Definition& definition) const {
        if (request_.held == HeldLinks::all) {
            return key.is_parameter("shovel") || key.is_parameter("federation-upstream");
        }
        return request_.held == HeldLinks::naming_host && names_host(key, definition.text);
    }

    void hold_links() {
        auto links = Json::array();
        for (const auto& [key, definition] : in_category(definitions_, Category::parameters)) {
            if (is_held(key, definition)) {
                result_.links.push_back(key);
                links.push_back(Json::array({to_base64(key.vhost), to_base64(key.qualifier),
                                             to_base64(parameter_name(key))}));
            }
        }
        if (!links.empty()) {
            create_directories(pending_.directory());
            pending_.replace(pending_.directory() / held_links_file, links);
        }
    }

    // The mirrors of a classic queue do not count.
    static std::vector<std::string> nodes_with(const BackupMetadata::Definition& queue) {
        return queue.type.is_replicated() ? queue.placement.members
                                          : std::vector{queue.placement.leader};
    }

    bool is_member(const QueueName& queue) {
        return std::ranges::contains(nodes_with(files_.definitions().at(queue)), request_.node);
    }

    void add_chains() {
        for (const auto& chain : risks_.chains) {
            const auto is_readable = [&](const DelayLevel& level) {
                return is_member(level.queue) || !files_.lacks_part(level.queue);
            };
            if (!std::ranges::all_of(chain, is_readable)) {
                add_problem(chain.front().queue,
                            "its delay levels cannot be rescheduled without other nodes' parts");
                continue;
            }
            plan_.chains.push_back(chain);
            for (const auto& level : chain) {
                levels_.insert(level.queue);
            }
        }
    }

    bool has_transient_export(const QueueName& queue) {
        const auto path = transient_export_path(queue.vhost, queue.name);
        return std::ranges::any_of(files_.directories(), [&](const DataDirectory* directory) {
            return directory->find(path).has_value();
        });
    }

    void add_queue(const QueueName& name, const Definition& definition) {
        const bool is_own = files_.has_queue(name) && is_member(name);
        PendingQueue queue{name, queue_type_of(definition).is_replicated(),
                           is_own && risks_.queues.contains(name)};
        const bool has_transient = is_own && has_transient_export(name);
        if (!queue.may_drop_overdue && !has_transient && !levels_.contains(name)) {
            return;
        }
        const auto settings = policies_.settings_of(name, definition);
        queue.had_consumers = settings.limits.message_ttl && consumed_.contains(name);
        if (settings.dead_letter_target) {
            queue.dead_lettering = Rerouting{false, settings.dead_letter_exchange,
                                             settings.dead_letter_key, name.name};
        }
        try {
            write_messages(queue, settings, is_own);
        } catch (const Error& error) {
            if (error.code() == ErrorCode::interrupted) {
                throw;
            }
            remove_tree(pending_.messages_of(name));
            add_problem(name, error.what());
        }
    }

    void add_problem(const QueueName& queue, const std::string& reason) {
        plan_.problems.push_back(describe(queue) + ": " + reason);
        vhost_ = queue.vhost;
    }

    // A message that was only in memory has no recorded expiry time.
    static void derive_expiry(Message& message, const QueueSettings& settings) {
        const auto ttl = std::min(ttl_of_message(message).value_or(UINT64_MAX),
                                  settings.limits.message_ttl.value_or(UINT64_MAX));
        const auto entered = message.enqueued ? message.enqueued : message.received;
        if (!message.expires && entered && ttl != UINT64_MAX) {
            message.expires = *entered + ttl;
        }
    }

    void write_messages(const PendingQueue& queue, const QueueSettings& settings, bool is_own) {
        const auto persistent = files_.open_recoverable(queue.name);
        const auto all = files_.open(queue.name);
        // Only the head of a queue expires.
        const auto head = queue.may_drop_overdue ? persistent->read(0) : std::nullopt;
        const bool is_level = levels_.contains(queue.name);
        const bool expires = is_level || (head && head->expires);
        // The other members of a replicated queue take the lack of this file for its completion.
        const bool is_shared = queue.is_replicated && backup_.of_cluster;
        if (!expires && !is_shared && all->counts().transient == 0) {
            return;
        }
        create_directories(pending_.directory());
        PendingWriter writer(pending_.messages_of(queue.name));
        std::uint64_t next_persistent = 0;
        for (std::uint64_t position = 0; position < all->counts().messages; ++position) {
            const bool is_transient = next_persistent == persistent->counts().messages ||
                                      persistent->key(next_persistent) != all->key(position);
            next_persistent += is_transient ? 0 : 1;
            auto message = is_transient || expires ? all->read(position) : std::nullopt;
            if (is_transient) {
                derive_expiry(*message, settings);
            }
            if (message && (is_transient || is_level || message->expires)) {
                writer.add(*message, is_transient && is_own);
                ++(is_transient ? result_.transient : result_.expiring);
            }
        }
        writer.flush();
        plan_.queues.push_back(queue);
        vhost_ = queue.name.vhost;
    }

    void add_members() {
        std::set<std::string> vhosts;
        for (const auto& [queue, settings] : risks_.queues) {
            vhosts.insert(queue.vhost);
            vhost_ = queue.vhost;
        }
        for (const auto& [queue, definition] : files_.definitions()) {
            if (vhosts.contains(queue.vhost)) {
                plan_.members[queue] = nodes_with(definition);
            }
        }
    }

    const PendingPreparation& request_;
    std::vector<Repository> repositories_;
    BackupSet backup_;
    BackupQueues files_;
    ConsumedQueues consumed_{backup_};
    DefinitionSet definitions_;
    QueuePolicies policies_;
    OverdueRisks risks_;
    std::set<QueueName> levels_;
    PendingFiles pending_;
    PendingPlan plan_;
    std::optional<std::string> vhost_;  // any that the plan concerns; none: no plan is needed
    PreparedStart result_;
};

}  // namespace

PreparedStart prepare_first_start(const Repository& repository, const PendingPreparation& request) {
    return FirstStartPreparation(repository, request).run();
}

}  // namespace hot_backup
