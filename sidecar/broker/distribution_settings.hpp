// Distribution settings: the Erlang flags with which rabbitmqctl connects to nodes, from the
// environment and rabbitmq-env.conf. The server's flags fill in what those of rabbitmqctl lack.
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace hot_backup {

struct DistributionSettings {
    bool ipv6 = false;
    bool tls = false;
    std::string tls_file = {};                          // -ssl_dist_optfile
    std::map<std::string, std::string> tls_flags = {};  // -ssl_dist_opt, such as client_certfile
    std::string inetrc = {};
    std::string cookie = {};  // -setcookie
};

// `script` is the text of rabbitmq-env.conf.
DistributionSettings distribution_settings(std::string_view script);

}  // namespace hot_backup
