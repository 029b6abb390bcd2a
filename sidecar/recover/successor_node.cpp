#include "sidecar/recover/successor_node.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/configured_repository.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/broker/plugin_call.hpp"
#include "sidecar/broker/term_json.hpp"
#include "sidecar/restore/stored_settings.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// The plugin reads the repositories of all members for it.
constexpr std::chrono::minutes succession_timeout{10};
constexpr std::size_t password_salt_size = 4;

bool began_with(const BackupSet& backup, const std::string& user, const std::string& password) try {
    const auto& node = backup.with_metadata();
    const auto conf = read_stored_settings(*node.repository, node.backup).rabbitmq_conf;
    const auto former_user = value_in_settings(conf, "default_user");
    return value_in_settings(conf, "default_pass") == password &&
           (former_user.empty() ? "guest" : former_user) == user;
} catch (const Error&) {
    throw_if_interrupted();
    return false;
}

}  // namespace

bool SuccessorNode::has_queues() {
    return ask("rabbit_amqqueue", "count").as_unsigned() != 0U;
}

// Nothing if the setting is absent, or is not text.
std::optional<std::string> SuccessorNode::configured(const char* key) {
    const auto value = ask("application", "get_env",
                           {erlang::atom("rabbit"), erlang::atom(key), erlang::atom("")});
    const auto text =
        connection().rpc("rabbit_data_coercion", "to_binary", {value}, succession_timeout);
    const auto* binary = text.as<erlang::Binary>();
    return binary != nullptr && !binary->bytes.empty() ? std::optional(binary->bytes)
                                                       : std::nullopt;
}

// False also if this node lacks the hashing algorithm.
bool SuccessorNode::has_password(const Definition& user, const std::string& password) {
    const auto hash = from_base64(text_of(user.text, "password_hash")).value_or("");
    const auto salt = hash.substr(0, password_salt_size);
    const auto digest = connection().rpc("rabbit_password", "salted_hash",
                                         {erlang::atom(text_of(user.text, "hashing_algorithm")),
                                          erlang::binary(salt), erlang::binary(password)},
                                         succession_timeout);
    return digest == erlang::binary(hash.substr(salt.size()));
}

SeededBroker SuccessorNode::compare_seeds(const BackupSet& backup, Snapshot metadata,
                                          TransferTarget& target, const Exclusion& exclusion,
                                          bool converts_queues) {
    Seeds seeds{.vhost = configured("default_vhost").value_or("/"),
                .queue_type = configured("default_queue_type").value_or(""),
                .user = configured("default_user").value_or("guest")};
    // RabbitMQ keeps the type's module: rabbit_quorum_queue.
    seeds.queue_type = AnyQueueType::from_module(seeds.queue_type).name();
    seeds.has_queues_in_vhost =
        ask("rabbit_amqqueue", "list_names", {erlang::binary(seeds.vhost)}) != erlang::list({});

    const DefinitionScope scope{{seeds.vhost}, true};
    const auto stored = read_definitions(metadata, backup.rabbitmq_version, scope);
    const auto live = target.read_definitions(scope, {}, {});
    SeedWishes wishes{!exclusion.covers_vhost(seeds.vhost), converts_queues};
    wishes.is_backup_complete =
        !backup.with_metadata().summary.not_bootable &&
        std::ranges::none_of(metadata.skipped(), [](const SkippedRecord& record) {
            return record.category <= Category::permissions;
        });

    const auto password = configured("default_pass").value_or("");
    const auto has_seeded_password = [&](const DefinitionSet& definitions) {
        const auto user = definitions.find({Category::users, {}, seeds.user});
        return user != definitions.end() && has_password(user->second, password);
    };
    seeds.has_seeded_password = has_seeded_password(live);
    seeds.is_password_common = password == "guest" || has_seeded_password(stored) ||
                               began_with(backup, seeds.user, password);
    return {seeds, plan_seed_changes(stored, live, seeds, wishes),
            shares_password_hash(stored, live)};
}

void SuccessorNode::change_seeds(const SeededBroker& seeded, TransferTarget& target) {
    const auto& changes = seeded.changes;
    if (const auto refusals = target.declare(changes.declarations); !refusals.empty()) {
        throw Error(
            ErrorCode::failed,
            name() + " refused the backup's default user or vhost: " + refusals.front().reason,
            "See the broker's log, and repeat the command.");
    }
    const auto user = erlang::binary(seeded.seeds.user);
    const auto vhost = erlang::binary(seeded.seeds.vhost);
    if (changes.removes_permission) {
        change("rabbit_auth_backend_internal", "clear_permissions", {user, vhost});
    }
    if (changes.removes_user) {
        change("rabbit_auth_backend_internal", "delete_user", {user});
    }
    if (changes.removes_vhost) {
        change("rabbit_vhost", "delete", {vhost});
    }
}

// RabbitMQ's functions take the acting user last.
void SuccessorNode::change(const char* module, const char* function,
                           std::vector<erlang::Term> values) {
    values.push_back(erlang::binary(recovery_actor));
    const auto answer = connection().call(module, function, std::move(values), succession_timeout);
    if (!answer.is_atom("ok")) {
        throw Error(ErrorCode::failed,
                    name() + " refused " + module + ':' + function + ": " + to_string(answer),
                    "See the broker's log, and repeat the command.");
    }
}

std::optional<std::string> SuccessorNode::take_cluster_name(const std::string& name) {
    if (name.empty()) {
        return std::nullopt;
    }
    // Without a name, each member of a cluster uses its own.
    if (member_names().size() > 1 || ask_plugin("cluster_name") != erlang::binary(name)) {
        change("rabbit_nodes", "set_cluster_name", {erlang::binary(name)});
    }
    const auto in_configuration = configured("cluster_name");
    return in_configuration != name ? in_configuration : std::nullopt;
}

std::string SuccessorNode::restored_backup() {
    const auto answer = ask_plugin("restored_backup");
    const auto* id = answer.element(1)->as<erlang::Binary>();
    return id != nullptr ? id->bytes : "";
}

void SuccessorNode::supersede(const std::set<std::string>& identities) {
    erlang::List ids;
    for (const auto& identity : identities) {
        ids.elements.push_back(erlang::binary(identity));
    }
    granted(ask_plugin("supersede", {{"identities", ids}}));
}

void SuccessorNode::succeed_timeline(const std::string& timeline) {
    const auto review = ask_plugin("review_succession", {{"timeline", erlang::binary(timeline)}},
                                   succession_timeout);
    if (is_refused_as(review, "not_found")) {
        return;  // none of its backups is where this node's retention applies
    }
    const auto token = json_of_term(granted(review)).at("token").get<std::string>();
    granted(ask_plugin("confirm_succession",
                       {{"token", erlang::binary(token)}, {"user", erlang::binary(recovery_actor)}},
                       succession_timeout));
}

void SuccessorNode::acknowledge_timelines() {
    granted(ask_plugin("acknowledge_timelines", {{"user", erlang::binary(recovery_actor)}},
                       succession_timeout));
}

}  // namespace hot_backup
