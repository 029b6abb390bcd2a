#include "sidecar/definitions/link_hosts.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

bool uri_names_host(const Json& uri) {
    const std::string text = uri.is_string() ? uri.get<std::string>() : "";
    const auto scheme_end = text.find("://");
    if (scheme_end == std::string::npos) {
        return true;
    }
    const auto rest = text.substr(scheme_end + 3);
    const auto authority = rest.substr(0, rest.find_first_of("/?"));
    return !authority.empty() && !authority.ends_with('@');
}

}  // namespace

bool names_host(const DefinitionKey& key, const Json& definition_text) {
    if (!key.is_parameter("shovel") && !key.is_parameter("federation-upstream")) {
        return false;
    }
    const auto link = part_of(definition_text, "value");
    // Each field is a string or a list, which nlohmann/json iterates alike.
    const auto has_host = [&](const char* field) {
        const auto uris = link.value(field, Json());
        return std::any_of(uris.begin(), uris.end(), uri_names_host);
    };
    return has_host("src-uri") || has_host("dest-uri") || has_host("uri");
}

}  // namespace hot_backup
