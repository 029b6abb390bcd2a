#include "sidecar/rabbitmq/salvage/quorum_names.hpp"

#include "sidecar/rabbitmq/queue/ra_terms.hpp"

#include <cctype>

namespace hot_backup {
namespace {

constexpr std::string_view default_vhost_prefix = "%2F_";

// A UID is this prefix and twelve random characters.
std::string uid_prefix_of(const QueueName& queue) {
    std::string prefix;
    for (const char c : ra_server_name_of(queue)) {
        const auto byte = static_cast<unsigned char>(c);
        if (prefix.size() < 6 &&
            ((byte < 0x80 && std::isalnum(byte) != 0) || c == '_' || c == '-' || c == '=')) {
            prefix += static_cast<char>(std::toupper(byte));
        }
    }
    return prefix;
}

std::optional<QueueName> name_in_saved_state(const RaRemains& remains, const RaSnapshot& saved) {
    const auto bytes = remains.read_state(saved);
    std::optional<QueueName> name;
    ra_decodes([&] {
        const auto resource = erlang::TermView::of_message(bytes)[1][2];
        name = {std::string(resource[1].binary()), std::string(resource[3].binary())};
    });
    return name;
}

}  // namespace

std::string ra_server_name_of(const QueueName& queue) {
    return (queue.vhost == "/" ? std::string(default_vhost_prefix) : queue.vhost + '_') +
           queue.name;
}

void find_quorum_queue_name(const RaRemains& remains, const RaServerRemains& server,
                            const std::set<QueueName>& candidates, FoundQueue& queue) {
    if (server.saved_state) {
        if (const auto name = name_in_saved_state(remains, *server.saved_state)) {
            queue.name = *name;
            return;
        }
    }
    std::vector<QueueName> matches;
    std::ranges::copy_if(candidates, std::back_inserter(matches), [&](const QueueName& name) {
        if (!server.name.empty()) {
            return ra_server_name_of(name) == server.name;
        }
        const auto prefix = uid_prefix_of(name);
        return server.uid.starts_with(prefix) && server.uid.size() == prefix.size() + 12;
    });
    const auto separator = server.name.find('_');
    if (matches.size() == 1) {
        queue.name = matches.front();
    } else if (server.config.queue && ra_server_name_of(*server.config.queue) == server.name) {
        queue.name = *server.config.queue;
    } else if (server.name.starts_with(default_vhost_prefix)) {
        queue.name = {"/", server.name.substr(default_vhost_prefix.size())};
    } else if (separator != std::string::npos && separator > 0) {
        queue.name = {server.name.substr(0, separator), server.name.substr(separator + 1)};
        queue.name_is_derived = server.name.rfind('_') != separator;
    } else {
        queue.name = {"/", server.uid};
        queue.name_is_derived = true;
    }
}

}  // namespace hot_backup
