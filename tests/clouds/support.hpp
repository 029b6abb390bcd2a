// Helpers for tests in which stand-ins play token services.
#pragma once

#include "sidecar/storage/http/http_url.hpp"
#include "tests/s3/scripted_store.hpp"

#include <sstream>

namespace clouds_test {

using scripted_store::error_of;
using scripted_store::in_turn;

inline StandInAnswer issued(const std::string& token, const std::string& seconds = "3599") {
    return {.body = R"({"token_type": "Bearer", "access_token": ")" + token +
                    R"(", "expires_in": )" + seconds + '}'};
}

// While it exists, metadata services are enabled, and every one of them is the stand-in.
struct MetadataAt {
    explicit MetadataAt(const StandIn& service) {
        const Variables set{{"AZURE_POD_IDENTITY_AUTHORITY_HOST", service.url()},
                            {"GCE_METADATA_HOST", "127.0.0.1:" + std::to_string(service.port())},
                            {"AWS_EC2_METADATA_SERVICE_ENDPOINT", service.url()},
                            {"AWS_ENDPOINT_URL_STS", service.url()},
                            {"AWS_EC2_METADATA_DISABLED", "false"},
                            {"HOT_BACKUP_NO_METADATA_SERVICE", "false"}};
    }
    ~MetadataAt() { const Variables disabled_again; }
};

// Of a form, or of the query in a target.
inline std::map<std::string, std::string> fields_of(const std::string& text) {
    std::map<std::string, std::string> fields;
    std::istringstream pairs(text.substr(text.find('?') + 1));
    for (std::string pair; std::getline(pairs, pair, '&');) {
        const auto equals = pair.find('=');
        fields[pair.substr(0, equals)] = hot_backup::percent_decode(pair.substr(equals + 1));
    }
    return fields;
}

}  // namespace clouds_test
