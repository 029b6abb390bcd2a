// Service accounts: exchanges a JSON Web Token, signed with the key in a service account's file,
// for a bearer token (RFC 7523).
#pragma once

#include "sidecar/storage/http/bearer_token.hpp"

#include <string>

namespace hot_backup {

// Rereads the file on each call. Throws like a TokenSource, or Error for an invalid account file.
IssuedToken service_account_token(const HttpOptions& options, const std::string& path);

}  // namespace hot_backup
