#include "sidecar/broker/choose_repository.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/configured_repository.hpp"
#include "sidecar/broker/node_inquiry.hpp"
#include "sidecar/broker/setting_table.hpp"
#include "sidecar/broker/store_environment.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/storage/store_address.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr const char* how_to_name = "specify it with --repository DIR";

// Nothing if the node or its plugin does not run, or this user may not talk to it.
std::optional<NodeInquiry> local_plugin(const NodeCredentials& credentials,
                                        const std::string& node) try {
    const auto access = local_node_access(credentials, node);
    if (!access) {
        return std::nullopt;
    }
    NodeInquiry inquiry(*access);
    inquiry.require_plugin();
    return inquiry;
} catch (const Error&) {
    throw_if_interrupted();
    return std::nullopt;
}

// A replacement may lack its required settings. The user then brings their own.
void adopt_unless_incomplete(const StoreVariables& variables) {
    const auto is_missing_settings = [](const auto& variable) {
        return variable.first.ends_with("_MISSING_SETTINGS");
    };
    adopt_copy_key(variables);
    if (std::ranges::none_of(variables, is_missing_settings)) {
        adopt_store_variables(variables, program_store_config());
    }
}

}  // namespace

ChosenRepository ask_for_repository(NodeInquiry& inquiry) {
    const auto locations = inquiry.locations();
    const auto& path = locations.repository;
    const auto variables = inquiry.store_variables();
    if (has_scheme(path) || variables.contains(copy_destination_variable)) {
        adopt_store_variables(variables, program_store_config());
    }
    adopt_copy_key(variables);
    ChosenRepository chosen{path, "configured on node " + inquiry.name(),
                            "The node " + inquiry.name() +
                                " is configured to use this repository. Initialize it with "
                                "`rabbitmq-hot-backup create`. To use another one, " +
                                how_to_name + "."};
    chosen.key_file = locations.key_file;
    chosen.may_be_unencrypted = variables.contains(unencrypted_variable);
    return chosen;
}

void adopt_settings_for_copies(NodeInquiry& node, const std::string& location) {
    if (is_same_location(node.locations().copy_to, location)) {
        adopt_unless_incomplete(node.store_variables());
    }
}

void adopt_settings_of_node(const NodeCredentials& credentials, const std::string& node,
                            const std::string& location) {
    auto inquiry = local_plugin(credentials, node);
    if (!inquiry) {
        return;
    }
    if (backs_up_into(*inquiry, location)) {
        adopt_unless_incomplete(inquiry->store_variables());
    }
    adopt_settings_for_copies(*inquiry, location);
}

ChosenRepository choose_configured_repository() {
    const auto configured = configured_repository();
    adopt_store_variables(configured.store, program_store_config());
    adopt_copy_key(configured.store);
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

bool backs_up_into(NodeInquiry& node, const std::string& location) {
    const auto configured = node.locations().repository;
    std::error_code error;
    return is_same_location(configured, location) ||
           std::filesystem::equivalent(configured, location, error);
}

void use_key_of(const ChosenRepository& chosen) {
    if (!keys_at_hand().is_given()) {
        keys_at_hand().key_file = chosen.key_file;
    }
    if (chosen.may_be_unencrypted) {
        keys_at_hand().may_create_unencrypted = true;
    }
}

ChosenRepository choose_repository(const NodeCredentials& credentials, const std::string& node) {
    auto inquiry = local_plugin(credentials, node);
    return inquiry ? ask_for_repository(*inquiry) : choose_configured_repository();
}

}  // namespace hot_backup
