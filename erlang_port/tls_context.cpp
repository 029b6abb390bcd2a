#include "erlang_port/tls_context.hpp"

#include "sidecar/base/crypto.hpp"
#include "sidecar/base/error.hpp"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <string_view>

namespace erlang {
namespace {

[[noreturn]] void fail_tls_file(const std::string& file, const std::string& cause) {
    throw hot_backup::Error(hot_backup::ErrorCode::failed,
                            "cannot use " + file + " for TLS: " + cause,
                            "Check the client's TLS options, and that this user can read the files "
                            "that they name. --tls FILE selects other options.");
}

void check_file(bool good, const std::string& file) {
    if (!good) {
        fail_tls_file(file, take_tls_error());
    }
}

struct KeyPassword {
    std::string_view text;
    bool was_needed = false;
};

int tell_password(char* buffer, int size, int, void* data) {
    auto& password = *static_cast<KeyPassword*>(data);
    password.was_needed = true;
    return static_cast<int>(password.text.copy(buffer, static_cast<std::size_t>(size)));
}

void load_identity(SSL_CTX* context, const TlsIdentity& identity) {
    check_file(::SSL_CTX_use_certificate_chain_file(context, identity.certificate.c_str()) == 1,
               identity.certificate);
    const auto& key = identity.key.empty() ? identity.certificate : identity.key;
    KeyPassword password{identity.password};
    ::SSL_CTX_set_default_passwd_cb(context, tell_password);
    ::SSL_CTX_set_default_passwd_cb_userdata(context, &password);
    const bool loaded = ::SSL_CTX_use_PrivateKey_file(context, key.c_str(), SSL_FILETYPE_PEM) == 1;
    ::SSL_CTX_set_default_passwd_cb(context, nullptr);
    ::SSL_CTX_set_default_passwd_cb_userdata(context, nullptr);
    const bool was_decrypted = ERR_GET_LIB(::ERR_peek_error()) == ERR_LIB_X509;  // and mismatches
    if (!loaded && password.was_needed && !was_decrypted) {
        ::ERR_clear_error();
        fail_tls_file(key, "the password is wrong or missing");
    }
    check_file(loaded && ::SSL_CTX_check_private_key(context) == 1, key);
}

// OpenSSL's own lookup in such a directory would also trust the certificates there.
void load_revocation_lists(SSL_CTX* context, const std::string& directory) {
    auto* lookup = ::X509_STORE_add_lookup(::SSL_CTX_get_cert_store(context), ::X509_LOOKUP_file());
    std::error_code error;
    for (const auto& entry : std::filesystem::directory_iterator(directory, error)) {
        if (entry.path().extension().string().starts_with(".r")) {
            check_file(::X509_load_crl_file(lookup, entry.path().c_str(), X509_FILETYPE_PEM) > 0,
                       entry.path());
        }
    }
    if (error) {
        fail_tls_file(directory, error.message());
    }
}

int excuse_missing_list(int verified, X509_STORE_CTX* chain) {
    const int error = ::X509_STORE_CTX_get_error(chain);
    if (error != X509_V_ERR_UNABLE_TO_GET_CRL && error != X509_V_ERR_CRL_HAS_EXPIRED) {
        return verified;
    }
    ::X509_STORE_CTX_set_error(chain, X509_V_OK);
    return 1;
}

void require_verification(SSL_CTX* context, const TlsOptions& options) {
    const bool is_best_effort = options.revocation == RevocationCheck::best_effort;
    ::SSL_CTX_set_verify(context, SSL_VERIFY_PEER, is_best_effort ? excuse_missing_list : nullptr);
    ::SSL_CTX_set_verify_depth(context, options.depth);
    auto* rules = ::SSL_CTX_get0_param(context);
    if (options.trusts_intermediates) {
        ::X509_VERIFY_PARAM_set_flags(rules, X509_V_FLAG_PARTIAL_CHAIN);
    }
    if (options.revocation != RevocationCheck::none) {
        load_revocation_lists(context, options.revocation_directory);
        ::X509_VERIFY_PARAM_set_flags(rules, X509_V_FLAG_CRL_CHECK);
    }
    if (is_best_effort || options.revocation == RevocationCheck::chain) {
        ::X509_VERIFY_PARAM_set_flags(rules, X509_V_FLAG_CRL_CHECK_ALL);
    }
}

}  // namespace

TlsContext make_tls_context(const TlsOptions& options) {
    hot_backup::start_openssl();
    ::ERR_clear_error();
    TlsContext context(::SSL_CTX_new(::TLS_client_method()), ::SSL_CTX_free);
    if (!context) {
        throw hot_backup::Error(hot_backup::ErrorCode::failed,
                                "cannot use TLS: " + take_tls_error());
    }
    ::SSL_CTX_set_mode(context.get(),
                       SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_CTX_set_min_proto_version(context.get(),
                                  options.allows_tls_1_2 ? TLS1_2_VERSION : TLS1_3_VERSION);
    SSL_CTX_set_max_proto_version(context.get(),
                                  options.allows_tls_1_3 ? TLS1_3_VERSION : TLS1_2_VERSION);
    if (!options.authorities.empty()) {
        check_file(::SSL_CTX_load_verify_file(context.get(), options.authorities.c_str()) == 1,
                   options.authorities);
    }
    if (options.verifies) {
        require_verification(context.get(), options);
    }
    // OpenSSL keeps one for each type of key, and prefers the last.
    std::for_each(options.identities.rbegin(), options.identities.rend(),
                  [&](const TlsIdentity& identity) { load_identity(context.get(), identity); });
    return context;
}

bool is_issued_for(const std::string& name, X509* certificate, const TlsOptions& options) {
    // Erlang reads the common name only if there is no other, and always allows a wildcard there.
    unsigned flags = 0;
    if (::X509_get_ext_by_NID(certificate, NID_subject_alt_name, -1) >= 0) {
        flags = X509_CHECK_FLAG_NEVER_CHECK_SUBJECT |
                (options.allows_wildcards ? 0U : X509_CHECK_FLAG_NO_WILDCARDS);
    }
    return ::X509_check_ip_asc(certificate, name.c_str(), 0) == 1 ||
           ::X509_check_host(certificate, name.data(), name.size(), flags, nullptr) == 1;
}

std::string tls_error_text(unsigned long code) {
    if (ERR_SYSTEM_ERROR(code)) {
        return std::strerror(ERR_GET_REASON(code));
    }
    const char* text = ::ERR_reason_error_string(code);
    return code != 0 && text != nullptr ? text : "the connection was closed";
}

std::string take_tls_error() {
    const auto first = ::ERR_peek_error();
    ::ERR_clear_error();
    return tls_error_text(first);
}

}  // namespace erlang
