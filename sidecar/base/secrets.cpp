#include "sidecar/base/secrets.hpp"

#include "sidecar/base/pattern.hpp"

#include <algorithm>
#include <cctype>

namespace hot_backup {
namespace {

constexpr std::string_view secret_mask = "***";
constexpr std::string_view changed_secret_mask = "***(changed)";

// "clientSecret", "client-secret" and "CLIENT.SECRET" all become "client_secret".
std::string in_snake_case(std::string_view name) {
    std::string words;
    bool follows_lower_case = false;
    for (const char letter : name) {
        const auto character = static_cast<unsigned char>(letter);
        if (follows_lower_case && std::isupper(character) != 0) {
            words += '_';
        }
        words += std::isalnum(character) != 0 ? static_cast<char>(std::tolower(character)) : '_';
        follows_lower_case = std::islower(character) != 0;
    }
    return words;
}

// `uri` has a scheme. A password may contain unescaped delimiters, so it extends to the last `@`.
std::vector<TextSpan> secrets_in_uri(std::string_view uri) {
    std::vector<TextSpan> spans;
    const auto user = uri.find("://") + 3;
    if (const auto at = uri.rfind('@'); at != std::string_view::npos && at > user) {
        const auto colon = uri.find(':', user);
        const bool may_be_token = uri.starts_with("http") && at < uri.find('/', user);
        if (colon < at) {
            spans.push_back({colon + 1, at});
        } else if (may_be_token) {
            spans.push_back({user, at});
        }
    }
    for (auto separator = uri.find('?'); separator < uri.size();) {
        const auto end = std::min(uri.find('&', separator + 1), uri.size());
        const auto equals = uri.find('=', separator);
        if (equals < end && is_secret_name(uri.substr(separator + 1, equals - separator - 1))) {
            spans.push_back({equals + 1, end});
        }
        separator = end;
    }
    return spans;
}

std::size_t start_of_scheme(std::string_view text, std::size_t colon) {
    while (colon > 0 && std::isalnum(static_cast<unsigned char>(text[colon - 1])) != 0) {
        --colon;
    }
    return colon;
}

std::vector<TextSpan> secrets_in_string(std::string_view text) {
    const auto colon = text.find("://");
    const bool is_one_uri = colon != std::string_view::npos && start_of_scheme(text, colon) == 0;
    return is_one_uri ? secrets_in_uri(text) : secrets_in_uris(text);
}

std::vector<std::string_view> texts_of_spans(std::string_view text) {
    std::vector<std::string_view> texts;
    for (const auto& span : secrets_in_string(text)) {
        texts.push_back(text.substr(span.begin, span.end - span.begin));
    }
    return texts;
}

// In this and the next function, `before` is null if there is nothing to compare with.
std::string mask_string(const std::string& text, const Json* before) {
    const bool has_changed =
        before != nullptr && before->is_string() &&
        texts_of_spans(before->get_ref<const std::string&>()) != texts_of_spans(text);
    return mask_spans(text, secrets_in_string(text),
                      has_changed ? changed_secret_mask : secret_mask);
}

Json mask_value(const Json& value, const Json* before) {
    if (value.is_string()) {
        return mask_string(value.get_ref<const std::string&>(), before);
    }
    const bool is_comparable = before != nullptr && before->type() == value.type();
    if (value.is_array()) {
        auto masked = Json::array();
        for (std::size_t index = 0; index < value.size(); ++index) {
            const bool existed = is_comparable && index < before->size();
            masked.push_back(mask_value(value[index], existed ? &before->at(index) : nullptr));
        }
        return masked;
    }
    if (!value.is_object()) {
        return value;
    }
    auto masked = Json::object();
    for (const auto& [name, field] : value.items()) {
        const auto* old = is_comparable && before->contains(name) ? &before->at(name) : nullptr;
        if (is_secret_name(name)) {
            masked[name] = old != nullptr && *old != field ? changed_secret_mask : secret_mask;
        } else {
            masked[name] = mask_value(field, old);
        }
    }
    return masked;
}

}  // namespace

bool is_secret_name(std::string_view name) {
    thread_local const Pattern secret(
        "passw(or)?d|passphrase|secret|cookie|"
        "(^|_)(pass|pwd|token|(api)?keys?|credentials?|sig|signature|authorization)$|"
        "(access_key_id|connection_string|identity_header|notify_url|(other|lookup)_bind)$",
        {});
    // These name the place or the kind of a secret, or another kind of key.
    thread_local const Pattern harmless(
        "(file|_path|_dir|_module|_length|_name|_omitted_from_backup|^hot_backup_secrets)$|"
        "(routing|exchange|binding|scopes|default|kms|public)_keys?$",
        {});
    const auto words = in_snake_case(name);
    return secret.matches(words) && !harmless.matches(words);
}

bool is_access_secret(std::string_view name) {
    thread_local const Pattern access(
        "^-setcookie$|(?i:cookie)$|(^|_)(AWS|AZURE|GOOGLE|MSI|IDENTITY|HOT_BACKUP)_", {});
    return is_secret_name(name) && access.matches(name);
}

std::vector<TextSpan> secrets_in_uris(std::string_view text) {
    std::vector<TextSpan> spans;
    for (auto colon = text.find("://"); colon < text.size();) {
        const auto begin = start_of_scheme(text, colon);
        const auto end = std::min(text.find_first_of(" \t\r\n\"", colon), text.size());
        for (const auto& span : secrets_in_uri(text.substr(begin, end - begin))) {
            spans.push_back({begin + span.begin, begin + span.end});
        }
        colon = text.find("://", end);
    }
    return spans;
}

std::string mask_spans(std::string_view text, std::vector<TextSpan> spans, std::string_view mask) {
    std::erase_if(spans, [](const TextSpan& span) { return span.begin >= span.end; });
    std::ranges::sort(spans, {}, &TextSpan::begin);
    std::string masked;
    std::size_t done = 0;
    for (const auto& span : spans) {
        if (span.begin >= done) {
            masked.append(text.substr(done, span.begin - done)).append(mask);
        }
        done = std::max(done, span.end);
    }
    return masked.append(text.substr(done));
}

Json mask_secrets(const Json& value) {
    return mask_value(value, nullptr);
}

Json mask_secrets(const Json& value, const Json& before) {
    return mask_value(value, &before);
}

}  // namespace hot_backup
