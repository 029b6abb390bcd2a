// Live routes: asks the target which queues messages would reach, without publishing them.
#pragma once

#include "sidecar/broker/broker.hpp"
#include "sidecar/rabbitmq/queue_type.hpp"

#include <map>

namespace hot_backup {

struct MessageAddress {
    std::string exchange = {};
    std::string routing_key = {};
    std::string properties = {};
};

struct LiveRoutes {
    std::vector<std::vector<std::string>> queues;  // for each address
    std::map<std::string, AnyQueueType> types;
};

// The addresses must fit into one request. Error failed: an exchange on the way keeps state.
LiveRoutes find_routes(Broker& target, const std::string& vhost,
                       const std::vector<MessageAddress>& addresses);

}  // namespace hot_backup
