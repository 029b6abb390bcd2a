#include "sidecar/undo/plan/definition_commands.hpp"

#include "sidecar/base/shell_word.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// rabbitmqctl would take a name that begins with a dash for an option.
std::string rabbitmqctl_line(const std::string& command, const std::string& vhost,
                             const std::vector<std::string>& names) {
    const auto has_dash = [](const std::string& name) { return name.starts_with('-'); };
    auto line = "rabbitmqctl " + command;
    if (!vhost.empty()) {
        line += (has_dash(vhost) ? " --vhost=" : " -p ") + shell_word(vhost);
    }
    if (std::ranges::any_of(names, has_dash)) {
        line += " --";
    }
    for (const auto& name : names) {
        line += ' ' + shell_word(name);
    }
    return line;
}

std::string erlang_literal(const erlang::Term& term) {
    return erlang::to_string(term, std::string().max_size());
}

std::string resource_literal(const DefinitionKey& key) {
    return erlang_literal(
        erlang::tuple({erlang::atom("resource"), erlang::binary(key.vhost),
                       erlang::atom(singular_of(key.category)), erlang::binary(key.name)}));
}

// rabbitmqctl has no commands for exchanges and bindings, and rabbitmqadmin may not be installed.
std::string rabbitmqctl_eval(const std::string& function, const std::string& arguments) {
    return rabbitmqctl_line("eval", "", {function + '(' + arguments + R"(,<<"rmq-cli">>).)"});
}

// Takes `{binding, VHost, Source, Kind, Destination, Key, Arguments}`.
std::string binding_literal(const erlang::Term& binding) {
    return "{binding," + resource_literal(binding_source(binding)) + ',' +
           erlang_literal(*binding.element(5)) + ',' +
           resource_literal(binding_destination(binding)) + ',' +
           erlang_literal(*binding.element(6)) + '}';
}

// The name in a parameter's key begins with its component.
std::string name_in_component(const DefinitionKey& parameter) {
    return parameter.name.substr(parameter.qualifier.size() + 1);
}

}  // namespace

std::string policy_removal_command(const DefinitionKey& policy) {
    if (policy.category == Category::policies) {
        return rabbitmqctl_line("clear_policy", policy.vhost, {policy.name});
    }
    return rabbitmqctl_line("clear_operator_policy", policy.vhost, {name_in_component(policy)});
}

// Only classic queues accept --if-empty.
bool removal_deletes_messages(const DefinitionEvent& addition) {
    if (addition.key.category == Category::queues) {
        return queue_type_of(addition.new_value.value()) != QueueType::classic;
    }
    return addition.key.category == Category::vhosts;
}

std::string removal_command(const DefinitionEvent& addition) {
    const auto& key = addition.key;
    const auto& added = addition.new_value.value();
    if (key.is_policy()) {
        return policy_removal_command(key);
    }
    if (key.is_user_limits()) {
        return rabbitmqctl_line("clear_user_limits", "", {key.name, "all"});
    }
    if (key.is_parameter("vhost-limits")) {
        return rabbitmqctl_line("clear_vhost_limits", key.vhost, {});
    }
    switch (key.category) {
        case Category::users:
            return rabbitmqctl_line("delete_user", "", {key.name});
        case Category::vhosts:
            return rabbitmqctl_line("delete_vhost", "", {key.name});
        case Category::permissions:
            return rabbitmqctl_line("clear_permissions", key.vhost, {addition.user()});
        case Category::topic_permissions:
            return rabbitmqctl_line("clear_topic_permissions", key.vhost,
                                    {addition.user(), text_of(added.text, "exchange")});
        case Category::parameters:
            return rabbitmqctl_line("clear_parameter", key.vhost,
                                    {key.qualifier, name_in_component(key)});
        case Category::global_parameters:
            return rabbitmqctl_line("clear_global_parameter", "", {key.name});
        case Category::queues:
            return rabbitmqctl_line(
                removal_deletes_messages(addition) ? "delete_queue" : "delete_queue --if-empty",
                key.vhost, {key.name});
        case Category::exchanges:
            return rabbitmqctl_eval("rabbit_exchange:delete", resource_literal(key) + ",false");
        default:
            return rabbitmqctl_eval("rabbit_binding:remove", binding_literal(added.declaration));
    }
}

}  // namespace hot_backup
