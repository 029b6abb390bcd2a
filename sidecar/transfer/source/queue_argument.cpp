#include "sidecar/transfer/source/queue_argument.hpp"

#include <string_view>

namespace hot_backup {
namespace {

constexpr std::string_view marked_slash = "[/]";

}  // namespace

std::optional<QueueName> split_at_marked_slash(const std::string& argument) {
    const auto at = argument.find(marked_slash);
    if (at == std::string::npos) {
        return std::nullopt;
    }
    return QueueName{argument.substr(0, at), argument.substr(at + marked_slash.size())};
}

std::string queue_argument(const QueueName& queue) {
    const bool ambiguous = (queue.vhost + queue.name).find('/', 1) != std::string::npos;
    return queue.vhost + std::string(ambiguous ? marked_slash : "/") + queue.name;
}

std::vector<QueueName> possible_queue_names(const std::string& argument,
                                            const std::optional<std::string>& vhost) {
    if (vhost) {
        return {{*vhost, argument}};
    }
    std::vector<QueueName> names;
    if (const auto marked = split_at_marked_slash(argument)) {
        names.push_back(*marked);
    }
    for (std::size_t at = 1; at < argument.size(); ++at) {
        if (argument[at] == '/') {
            names.push_back({argument.substr(0, at), argument.substr(at + 1)});
        }
    }
    names.push_back({"/", argument});
    return names;
}

}  // namespace hot_backup
