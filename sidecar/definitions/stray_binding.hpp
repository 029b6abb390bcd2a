// A durable binding whose exchange is gone: stray_bindings.hpp.
#pragma once

#include "erlang_port/term.hpp"

#include <string>

namespace hot_backup {

struct StrayBinding {
    std::string vhost;
    std::string exchange;          // the missing exchange
    std::string destination_kind;  // "queue" or "exchange"
    std::string destination;
    std::string routing_key;
    erlang::Term record;  // `{binding, ...}`, the key of its table

    // `binding of queue "orders" to exchange "fx" (routing key "") in virtual host "/"`
    std::string describe() const;
};

}  // namespace hot_backup
