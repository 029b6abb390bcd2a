// AMQP target: a broker that is reached as any client reaches it, without the plugin.
#pragma once

#include "sidecar/transfer/amqp/amqp_endpoint.hpp"
#include "sidecar/transfer/target/transfer_target.hpp"

#include <functional>
#include <memory>

namespace hot_backup {

// The target connects to each vhost on first use; its identity has a version only once connected.
// `interrupt` is called often during every wait, and throws to end it.
std::unique_ptr<TransferTarget> make_amqp_target(AmqpEndpoint endpoint,
                                                 std::function<void()> interrupt);

// The queue that `name` means, as NAME or VHOST/NAME; `vhost` is that of the URL or of --vhost.
// Error usage: they contradict each other, or there is no such queue.
QueueName find_amqp_queue(TransferTarget& target, const std::string& name,
                          const std::optional<std::string>& vhost);

}  // namespace hot_backup
