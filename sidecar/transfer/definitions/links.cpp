#include "sidecar/transfer/definitions/links.hpp"

#include "sidecar/base/secrets.hpp"
#include "sidecar/base/text.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// The user information and the query may both contain passwords, perhaps with unescaped delimiters.
std::string link_address(const std::string& uri) {
    const auto scheme = uri.find("://");
    const auto query = std::min(uri.find('?'), uri.size());
    const auto at = uri.rfind('@');
    const auto host = at == std::string::npos ? scheme + 3 : at + 1;
    if (scheme == std::string::npos || host > query) {
        return "its configured address";
    }
    const auto address = uri.substr(host, query - host);
    return address.empty() || address.starts_with('/') ? "the target broker" : address;
}

// `uris` is a string or a list, which nlohmann/json iterates alike.
std::string link_addresses(const Json& uris) {
    std::vector<std::string> addresses;
    for (const auto& uri : uris) {
        addresses.push_back(link_address(uri.is_string() ? uri.get<std::string>() : ""));
    }
    return joined(addresses, " or ");
}

std::string shovel_source(const Json& shovel) {
    std::string source;
    for (const std::string kind : {"queue", "exchange", "address"}) {
        if (const auto name = text_of(shovel, ("src-" + kind).c_str()); !name.empty()) {
            source = kind + " " + name + " at ";
        }
    }
    return source + link_addresses(shovel.value("src-uri", Json()));
}

bool federates_existing_upstream(const MissingDefinition& policy, const DefinitionSet& target) {
    const auto settings = part_of(policy.text, "definition");
    return (settings.contains("federation-upstream") ||
            settings.contains("federation-upstream-set")) &&
           std::ranges::any_of(in_category(target, Category::parameters), [&](const auto& entry) {
               return entry.first.vhost == policy.key.vhost &&
                      entry.first.is_parameter("federation-upstream");
           });
}

}  // namespace

bool is_link(const DefinitionKey& key) {
    return key.category == Category::parameters &&
           (key.qualifier == "shovel" || key.qualifier.starts_with("federation-"));
}

std::string without_credentials(const DefinitionKey& key, const std::string& refusal) {
    const bool quotes_uri = is_link(key) && refusal.contains("://");
    return quotes_uri ? "RabbitMQ rejects its URI"
                      : mask_spans(refusal, secrets_in_uris(refusal), "***");
}

std::vector<StateNotice> find_starting_links(const DefinitionDifference& difference,
                                             const DefinitionSet& target) {
    std::vector<StateNotice> notices;
    for (const auto& missing : difference.missing) {
        const auto& key = missing.key;
        const auto add = [&](const std::string& text) {
            notices.push_back({"link", key.vhost, key.name, false, describe(key) + text});
        };
        if (key.is_parameter("shovel")) {
            add(" starts consuming from " + shovel_source(part_of(missing.text, "value")) +
                " once the messages are restored; --hold-links holds it back");
        } else if (key.is_parameter("federation-upstream")) {
            add(" lets federated queues and exchanges consume from " +
                link_addresses(part_of(missing.text, "value").value("uri", Json())) +
                " once the messages are restored; --hold-links holds it back");
        } else if (key.category == Category::policies &&
                   federates_existing_upstream(missing, target)) {
            add(" may start federation links to upstreams that the target already has");
        }
    }
    return notices;
}

}  // namespace hot_backup
