#include "sidecar/broker/tls_settings.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/system_ca_file.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/erlang_expression.hpp"

#include <algorithm>
#include <charconv>

namespace hot_backup {
namespace {

[[noreturn]] void reject_tls_options(const std::string& cause) {
    throw Error(ErrorCode::failed, cause,
                "Correct the options. If they need Erlang to evaluate them, write a file with "
                "plain values in the format of -ssl_dist_optfile, and pass it with --tls FILE.");
}

// The options of the client, or of one entry of certs_keys. No error quotes a value, which may be
// a password or a key.
class TlsOptionList {
public:
    TlsOptionList(const ErlangExpression& expression, const std::string& name) {
        auto found = expression.options();
        if (!found) {
            reject_tls_options(name + " is not a list of options");
        }
        options_ = std::move(*found);
    }

    bool has(const std::string& key) const { return options_.contains(key); }
    const ErlangExpression& at(const std::string& key) const { return options_.at(key); }

    // Empty if the option is absent.
    std::string text(const std::string& key) const {
        return has(key) ? required(at(key).text(), key, "a string") : "";
    }

    // The same for an atom.
    std::string choice(const std::string& key, const std::vector<std::string>& choices) const {
        const auto word = has(key) ? at(key).word().value_or("") : "";
        if (has(key) && !std::ranges::contains(choices, word)) {
            reject_tls_options(key + " is not one of " + joined(choices, ", "));
        }
        return word;
    }

    std::vector<ErlangExpression> list(const std::string& key) const {
        return required(at(key).list(), key, "a list");
    }

private:
    template <class Value>
    static Value required(std::optional<Value> value, const std::string& key, const char* kind) {
        if (!value) {
            reject_tls_options(key + " is not " + kind);
        }
        return std::move(*value);
    }

    ErlangExpression::Options options_;
};

void add_tls_identity(const TlsOptionList& options, std::vector<erlang::TlsIdentity>& identities) {
    if (options.has("cert") || options.has("key")) {
        reject_tls_options("cert and key are not supported, only certfile and keyfile");
    }
    if (const auto certificate = options.text("certfile"); !certificate.empty()) {
        identities.push_back({certificate, options.text("keyfile"), options.text("password")});
    }
}

std::vector<erlang::TlsIdentity> tls_identities(const TlsOptionList& client) {
    std::vector<erlang::TlsIdentity> identities;
    if (!client.has("certs_keys")) {
        add_tls_identity(client, identities);
        return identities;
    }
    for (const auto& entry : client.list("certs_keys")) {
        add_tls_identity({entry, "an entry of certs_keys"}, identities);
    }
    return identities;
}

std::string tls_authorities(const TlsOptionList& client) {
    if (!client.has("cacerts")) {
        return client.text("cacertfile");
    }
    if (client.at("cacerts").source() != "public_key:cacerts_get()") {
        reject_tls_options("cacerts is supported only as public_key:cacerts_get()");
    }
    return system_ca_file().value_or("");
}

std::optional<std::string> tls_server_name(const TlsOptionList& client) {
    const std::string key = "server_name_indication";
    if (!client.has(key)) {
        return std::nullopt;
    }
    if (client.at(key).word() == "disable") {
        return "";
    }
    auto name = client.text(key);
    if (name.empty()) {
        reject_tls_options(key + " is empty");
    }
    return name;
}

void read_tls_versions(const TlsOptionList& client, erlang::TlsOptions& options) {
    if (!client.has("versions")) {
        return;
    }
    const auto versions = client.list("versions");
    const auto allows = [&](const char* version) {
        return std::ranges::any_of(versions, [&](auto listed) { return listed.word() == version; });
    };
    options.allows_tls_1_2 = allows("tlsv1.2");
    options.allows_tls_1_3 = allows("tlsv1.3");
    if (!options.allows_tls_1_2 && !options.allows_tls_1_3) {
        reject_tls_options("versions has neither tlsv1.2 nor tlsv1.3");
    }
}

void read_tls_depth(const TlsOptionList& client, erlang::TlsOptions& options) {
    if (!client.has("depth")) {
        return;
    }
    const auto digits = client.at("depth").word().value_or("");
    const char* const end = digits.data() + digits.size();
    const auto [rest, error] = std::from_chars(digits.data(), end, options.depth);
    if (error != std::errc() || rest != end) {
        reject_tls_options("depth is not a number");
    }
}

// From {ssl_crl_hash_dir, {internal, [{dir, Directory}]}}. Empty for any other cache.
std::string revocation_directory(const ErlangExpression& cache) {
    const auto outer = cache.tuple();
    if (!outer || outer->size() != 2 || outer->front().word() != "ssl_crl_hash_dir") {
        return "";
    }
    const auto inner = outer->back().tuple();
    const auto& arguments = inner && !inner->empty() ? inner->back() : outer->back();
    return TlsOptionList(arguments, "the argument of ssl_crl_hash_dir").text("dir");
}

// Lists that Erlang downloads, or that a module of the user's provides, are not available here.
void read_tls_revocation(const TlsOptionList& client, erlang::TlsOptions& options) {
    using erlang::RevocationCheck;
    const auto check = client.choice("crl_check", {"false", "true", "peer", "best_effort"});
    if (check.empty() || check == "false" || !client.has("crl_cache")) {
        return;
    }
    options.revocation_directory = revocation_directory(client.at("crl_cache"));
    if (!options.revocation_directory.empty()) {
        options.revocation = check == "true"   ? RevocationCheck::chain
                             : check == "peer" ? RevocationCheck::peer
                                               : RevocationCheck::best_effort;
    }
}

erlang::TlsOptions interpret_tls_options(const TlsOptionList& client) {
    erlang::TlsOptions options{.identities = tls_identities(client),
                               .authorities = tls_authorities(client),
                               .server_name = tls_server_name(client)};
    const auto verify = client.choice("verify", {"verify_peer", "verify_none"});
    if (verify == "verify_peer" && options.authorities.empty()) {
        reject_tls_options("verify_peer needs a cacertfile");
    }
    // The default is verify_peer from Erlang 26 on, where it needs CAs. So options with neither are
    // those of an earlier release, whose default is verify_none.
    options.verifies = verify != "verify_none" && !options.authorities.empty();
    // These are funs. They get the meaning for which Erlang's and RabbitMQ's guides use them.
    options.allows_wildcards = client.has("customize_hostname_check");
    options.trusts_intermediates = client.has("partial_chain");
    read_tls_versions(client, options);
    read_tls_depth(client, options);
    read_tls_revocation(client, options);
    return options;
}

// The client's flags as the list that a file would have.
std::string tls_flags_as_list(const std::map<std::string, std::string>& flags) {
    constexpr std::string_view prefix = "client_";
    std::vector<std::string> options;
    for (const auto& [flag, value] : flags) {
        if (!flag.starts_with(prefix)) {
            continue;
        }
        const auto key = flag.substr(prefix.size());
        const bool is_string = key.ends_with("file") || key == "password" || key == "ciphers";
        std::string quoted = "\"";
        for (const char byte : value) {
            quoted.append(byte == '"' || byte == '\\' ? "\\" : "").push_back(byte);
        }
        options.push_back('{' + key + ',' + (is_string ? quoted + '"' : value) + '}');
    }
    return '[' + joined(options, ",") + ']';
}

}  // namespace

erlang::TlsOptions client_tls_options(std::string_view file_text,
                                      const std::map<std::string, std::string>& flags) {
    if (!file_text.empty()) {
        auto parts = parts_of_erlang_text(file_text);
        if (!parts.empty() && parts.back().text == ".") {
            parts.pop_back();
        }
        const TlsOptionList sides(ErlangExpression(parts), "it");
        if (sides.has("client")) {
            return interpret_tls_options({sides.at("client"), "client"});
        }
    }
    const auto list = tls_flags_as_list(flags);
    const auto parts = parts_of_erlang_text(list);
    return interpret_tls_options({ErlangExpression(parts), "it"});
}

}  // namespace hot_backup
