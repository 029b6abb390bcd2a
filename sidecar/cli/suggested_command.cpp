#include "sidecar/cli/suggested_command.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/broker/choose_repository.hpp"
#include "sidecar/broker/node_inquiry.hpp"
#include "sidecar/cli/given_keys.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"

namespace hot_backup {
namespace {

// False if the node is on another machine, or does not answer.
bool is_known_to_back_up_elsewhere(const std::string& node, const std::string& location) try {
    const auto access = local_node_access({}, node);
    if (!access) {
        return false;
    }
    NodeInquiry inquiry(*access);
    return !backs_up_into(inquiry, location);
} catch (const Error&) {
    throw_if_interrupted();
    return false;
}

}  // namespace

std::string into_options(const std::string& node) {
    return " --into " + shell_word(node) +
           (node.find('.', node.find('@')) != std::string::npos ? " --longnames" : "");
}

std::string other_node_options(const std::string& node) {
    return node == default_node() ? "" : into_options(node);
}

std::string repository_options(const RepositoryArguments& repository) {
    std::string command;
    const auto add = [&](const char* option, const std::string& value) {
        if (!value.empty()) {
            command += std::string(" ") + option + ' ' + shell_word(value);
        }
    };
    const auto& file = repository.recovery_file;
    if (repository.given) {
        add("--repository", file.empty() ? repository.path : file);
    }
    for (const auto& other : repository.with) {
        add("--with", other);
    }
    add("--key-file", repository.keys.key_file == file ? "" : repository.keys.key_file);
    add("--password-file", repository.keys.password_file);
    // One from the environment is not shown: it may contain the password.
    if (repository.keys.password_command != environment_value(password_command_variable)) {
        add("--password-command", repository.keys.password_command);
    }
    return command;
}

std::string recover_command_line(const RepositoryArguments& repository, const std::string& node) {
    auto others = repository;
    others.given = false;
    const auto& file = repository.recovery_file;
    const auto into = other_node_options(node);
    return "rabbitmq-hot-backup recover " + shell_word(file.empty() ? repository.path : file) +
           repository_options(others) +
           (into.empty() ? "" : " --node" + into.substr(std::string_view(" --into").size()));
}

std::string undo_queue_argument(const QueueName& queue) {
    const auto name = queue_argument(queue);
    return (name.starts_with('-') ? "--queue=" : "") + shell_word(name);
}

std::string undo_command_line(const QueueName& queue, const std::string& node,
                              const RepositoryArguments& repository, const std::string& source) {
    const auto command = "rabbitmq-hot-backup undo " + undo_queue_argument(queue) +
                         other_node_options(node) + repository_options(repository);
    if (!source.empty()) {
        return command + " --source " + shell_word(source);
    }
    const bool is_copy = repository.given && is_known_to_back_up_elsewhere(node, repository.path);
    return command + (is_copy ? " --no-backup" : "");
}

}  // namespace hot_backup
