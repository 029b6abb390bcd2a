#include "sidecar/storage/azure/connection_string.hpp"

#include "sidecar/base/text.hpp"

#include <algorithm>
#include <map>

namespace hot_backup {

std::optional<ConnectionString> parse_connection_string(std::string_view text) {
    std::map<std::string, std::string> fields{{"defaultendpointsprotocol", "https"},
                                              {"endpointsuffix", "core.windows.net"}};
    while (!text.empty()) {
        const auto end = std::min(text.find(';'), text.size());
        const std::string_view field = trimmed(text.substr(0, end), " \t\r\n");
        text.remove_prefix(std::min(end + 1, text.size()));
        if (field.empty()) {
            continue;
        }
        const auto equals = field.find('=');
        if (equals == field.npos) {
            return std::nullopt;
        }
        fields[to_ascii_lower(field.substr(0, equals))] = field.substr(equals + 1);
    }
    ConnectionString parsed{fields["accountname"], fields["blobendpoint"], fields["accountkey"],
                            fields["sharedaccesssignature"]};
    if (parsed.endpoint.empty()) {
        if (parsed.account.empty()) {
            return std::nullopt;
        }
        parsed.endpoint = fields["defaultendpointsprotocol"] + "://" + parsed.account + ".blob." +
                          fields["endpointsuffix"];
    }
    return parsed;
}

std::optional<std::string> parse_sas(std::string_view text) {
    if (const auto mark = text.find('?'); mark != text.npos) {
        text.remove_prefix(mark + 1);
    }
    const bool fits_url = std::ranges::all_of(text, [](char letter) {
        return letter > ' ' && letter < '\x7f' && letter != '#' && letter != '?';
    });
    if (!fits_url || (!text.starts_with("sig=") && !text.contains("&sig="))) {
        return std::nullopt;
    }
    std::string query;
    for (const char letter : text) {
        // Some tools print the base64 of the signature as it is. A server reads its + as a blank.
        query += letter == '+' ? std::string("%2B") : std::string(1, letter);
    }
    return query;
}

}  // namespace hot_backup
