// Token services: asks an OAuth 2.0 endpoint for a bearer token, and reads the files that hold
// credentials.
//
// No message contains a token, or the secret that it was exchanged for.
#pragma once

#include "sidecar/storage/http/bearer_token.hpp"

#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

// Parses a token response (RFC 6749, section 5.1). Nothing unless the token is valid in a header.
std::optional<IssuedToken> parse_token_answer(std::string_view body);

// Posts a form, one of whose fields is `secret`.
IssuedToken exchange_for_token(const HttpOptions& options, const HttpUrl& service,
                               const std::map<std::string, std::string>& form,
                               const std::string& secret);

// The token in a response of `service`. Throws HttpFailure if the status is transient or `outage`
// says how long it may last, otherwise Error.
IssuedToken token_in(const HttpAnswer& answer, const std::string& service,
                     const std::string& secret, const std::string& hint,
                     std::optional<std::chrono::seconds> outage = {});

// Parses the URL of a server that receives tokens or credentials. Throws Error (usage), which names
// `setting`, unless it is https or on this machine.
HttpUrl confidential_url(const std::string& address, const std::string& setting);

// Returns the text without surrounding whitespace. Throws Error if it is unreadable or empty.
std::string read_credentials_file(const std::string& path);

}  // namespace hot_backup
