#include "sidecar/broker/choose_repository.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/broker/configured_repository.hpp"
#include "sidecar/broker/setting_table.hpp"
#include "sidecar/broker/store_environment.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/storage/store_address.hpp"
#include "sidecar/storage/store_settings.hpp"

namespace hot_backup {
namespace {

constexpr const char* how_to_name = "specify it with --repository DIR";

// Of a list of names and values.
StoreVariables store_variables(const erlang::Term& answer) {
    StoreVariables variables;
    const auto* pairs = answer.as<erlang::List>();
    for (const auto& pair : pairs != nullptr ? pairs->elements : std::vector<erlang::Term>()) {
        const auto* tuple = pair.as<erlang::Tuple>();
        const bool is_pair = tuple != nullptr && tuple->elements.size() == 2;
        const auto* name = is_pair ? tuple->elements[0].as<erlang::Binary>() : nullptr;
        const auto* value = is_pair ? tuple->elements[1].as<erlang::Binary>() : nullptr;
        if (name != nullptr && value != nullptr) {
            variables[name->bytes] = value->bytes;
        }
    }
    return variables;
}

std::optional<ChosenRepository> ask_node_here(const NodeCredentials& credentials,
                                              const std::string& node) {
    try {
        const auto access = local_node_access(credentials, node);
        return access ? ask_for_repository(*access) : std::nullopt;
    } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted) {
            throw;
        }
        return std::nullopt;  // it does not run, or this user may not talk to it
    }
}

}  // namespace

std::optional<ChosenRepository> ask_for_repository(const erlang::NodeOptions& node) {
    erlang::NodeConnection connection(node);
    const auto answer =
        connection.rpc("rabbit_hot_backup_settings", "repository", {}, node.timeout);
    const auto* path = answer.as<erlang::Binary>();
    if (path == nullptr || !(has_scheme(path->bytes) || path->bytes.starts_with('/'))) {
        return std::nullopt;  // the plugin is not enabled
    }
    const auto variables =
        store_variables(connection.rpc("rabbit_hot_backup_store", "told", {}, node.timeout));
    if (has_scheme(path->bytes) || variables.contains(copy_destination_variable)) {
        adopt_store_variables(variables, program_store_config());
    }
    ChosenRepository chosen{path->bytes, "configured on node " + connection.node(),
                            "The node " + connection.node() +
                                " is configured to use this repository. Initialize it with "
                                "`rabbitmq-hot-backup create`. To use another one, " +
                                how_to_name + "."};
    // A plugin that knows no keys answers with an error.
    const auto key = connection.rpc("rabbit_hot_backup_settings", "key_file", {}, node.timeout);
    if (const auto* key_file = key.as<erlang::Binary>()) {
        chosen.key_file = key_file->bytes;
    }
    return chosen;
}

ChosenRepository choose_configured_repository() {
    const auto configured = configured_repository();
    adopt_store_variables(configured.store, program_store_config());
    std::string unread;
    for (const auto& file : configured.unread) {
        unread += (unread.empty() ? "" : ", ") + file.string();
    }
    auto hint =
        unread.empty()
            ? std::string("Initialize it with `rabbitmq-hot-backup create`. To use another one, ") +
                  how_to_name + "."
            : "Another repository may be configured in " + unread +
                  ", which this user cannot read: run this with sudo, or " + how_to_name + ".";
    if (!configured.unresolved.empty()) {
        hint = "Cannot resolve hot_backup.repository = " + configured.unresolved +
               ". It must be an absolute path or a URL: set the variables that it uses, or " +
               how_to_name + ".";
    }
    if (configured.path.empty()) {
        return {setting_table::default_repository, "the default", hint, unread.empty(),
                configured.key_file};
    }
    return {configured.path, "configured in " + configured.file.string(), hint, unread.empty(),
            configured.key_file};
}

void use_key_of(const ChosenRepository& chosen) {
    if (!keys_at_hand().is_given()) {
        keys_at_hand().key_file = chosen.key_file;
    }
}

ChosenRepository choose_repository(const NodeCredentials& credentials, const std::string& node) {
    auto answer = ask_node_here(credentials, node);
    return answer ? std::move(*answer) : choose_configured_repository();
}

}  // namespace hot_backup
