#include "sidecar/definitions/link_hosts.hpp"

#include "sidecar/storage/http/http_url.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::vector<std::string> uris_of_link(const DefinitionKey& key, const Json& definition_text) {
    std::vector<std::string> uris;
    if (key.is_parameter("shovel") || key.is_parameter("federation-upstream")) {
        const auto link = part_of(definition_text, "value");
        for (const char* field : {"src-uri", "dest-uri", "uri"}) {
            // Each field is a string or a list, which nlohmann/json iterates alike.
            for (const auto& uri : link.value(field, Json())) {
                uris.push_back(uri.is_string() ? uri.get<std::string>() : "");
            }
        }
    }
    return uris;
}

// None: the URI names a host, or is malformed.
std::optional<std::string> local_vhost_of_uri(std::string_view uri) {
    const auto scheme_end = uri.find("://");
    if (scheme_end == std::string_view::npos) {
        return std::nullopt;
    }
    auto rest = uri.substr(scheme_end + 3);
    rest = rest.substr(0, rest.find('?'));
    const auto path = rest.find('/');
    const auto authority = rest.substr(0, path);
    if (!authority.empty() && !authority.ends_with('@')) {
        return std::nullopt;
    }
    return path == std::string_view::npos ? "/" : percent_decode(rest.substr(path + 1));
}

}  // namespace

bool names_host(const DefinitionKey& key, const Json& definition_text) {
    return !std::ranges::all_of(uris_of_link(key, definition_text), [](const std::string& uri) {
        return local_vhost_of_uri(uri).has_value();
    });
}

std::set<std::string> local_vhosts_of_link(const DefinitionKey& key, const Json& definition_text) {
    std::set<std::string> vhosts;
    for (const auto& uri : uris_of_link(key, definition_text)) {
        if (auto vhost = local_vhost_of_uri(uri)) {
            vhosts.insert(std::move(*vhost));
        }
    }
    return vhosts;
}

}  // namespace hot_backup
