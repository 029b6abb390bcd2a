// Secrets: the one rule that says which values are secret, and their masking in URIs and JSON.
// docs/reference/production.md, "Secrets".
//
// A value is secret because of its name, or because it is the password in a URI. The rule prefers
// masking a harmless value to showing a secret.
#pragma once

#include "sidecar/base/json.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// `name` is that of a setting, an environment variable, a JSON field or a query parameter.
bool is_secret_name(std::string_view name);

// Whether an environment variable or an Erlang flag holds the Erlang cookie, storage credentials or
// the repository's password. These give access to more than the broker.
bool is_access_secret(std::string_view name);

// A part of a text, by its offsets.
struct TextSpan {
    std::size_t begin = 0;
    std::size_t end = 0;
};

// The passwords and secret query parameters of the URIs in a text.
std::vector<TextSpan> secrets_in_uris(std::string_view text);

// The spans may overlap, and be in any order.
std::string mask_spans(std::string_view text, std::vector<TextSpan> spans, std::string_view mask);

// Replaces the secrets in a definition, at any depth, with "***".
Json mask_secrets(const Json& value);
// The same, but a secret that differs from the one in `before` becomes "***(changed)".
Json mask_secrets(const Json& value, const Json& before);

}  // namespace hot_backup
