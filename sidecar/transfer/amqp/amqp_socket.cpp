#include "sidecar/transfer/amqp/amqp_socket.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/system_ca_file.hpp"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <new>

namespace hot_backup {
namespace {

// Keeps the reason of a failure, which librabbitmq does not tell.
int verify_certificate(X509_STORE_CTX* store, void* verdict) {
    const int verified = X509_verify_cert(store);
    *static_cast<int*>(verdict) = X509_STORE_CTX_get_error(store);
    return verified == 1 ? 1 : 0;
}

void load_tls_files(amqp_socket_t* socket, const AmqpTlsFiles& files) {
    const auto authorities = files.ca_file.empty() ? system_ca_file() : files.ca_file;
    if (!authorities) {
        throw Error(ErrorCode::usage, "this system has no trusted CA certificates",
                    "Install the package ca-certificates, or name a file with --amqp-ca-file.");
    }
    if (amqp_ssl_socket_set_cacert(socket, authorities->c_str()) != AMQP_STATUS_OK) {
        throw Error(ErrorCode::usage, "cannot read CA certificates from " + *authorities,
                    "Name a readable PEM file with --amqp-ca-file.");
    }
    const auto& key = files.key_file.empty() ? files.cert_file : files.key_file;
    if (!files.cert_file.empty() &&
        amqp_ssl_socket_set_key(socket, files.cert_file.c_str(), key.c_str()) != AMQP_STATUS_OK) {
        throw Error(
            ErrorCode::usage,
            "cannot read the client certificate " + files.cert_file + " with its key in " + key,
            "Pass a matching pair of readable PEM files with --amqp-cert-file and "
            "--amqp-key-file.");
    }
}

// OpenSSL checks the name, because librabbitmq does not know IP addresses in certificates.
void require_certificate_of(const std::string& host, amqp_socket_t* socket, SSL_CTX* context) {
    amqp_ssl_socket_set_verify_peer(socket, 1);
    amqp_ssl_socket_set_verify_hostname(socket, 0);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
    SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
    auto* expected = SSL_CTX_get0_param(context);
    if (X509_VERIFY_PARAM_set1_ip_asc(expected, host.c_str()) != 1 &&
        X509_VERIFY_PARAM_set1_host(expected, host.data(), host.size()) != 1) {
        throw Error(ErrorCode::usage, "no certificate can be verified for the host " + host,
                    "Check the URL.");
    }
}

}  // namespace

void open_amqp_socket(amqp_connection_state_t state, const AmqpEndpoint& endpoint,
                      const timeval& timeout) {
    auto* socket = endpoint.tls ? amqp_ssl_socket_new(state) : amqp_tcp_socket_new(state);
    if (socket == nullptr) {
        throw std::bad_alloc();
    }
    int verdict = X509_V_OK;
    auto* context =
        endpoint.tls ? static_cast<SSL_CTX*>(amqp_ssl_socket_get_context(socket)) : nullptr;
    if (context != nullptr) {
        load_tls_files(socket, endpoint.files);
        require_certificate_of(endpoint.host, socket, context);
        SSL_CTX_set_cert_verify_callback(context, verify_certificate, &verdict);
    }
    const int status =
        amqp_socket_open_noblock(socket, endpoint.host.c_str(), endpoint.port, &timeout);
    if (context != nullptr) {
        SSL_CTX_set_cert_verify_callback(context, nullptr, nullptr);
    }
    if (verdict != X509_V_OK) {
        throw Error(ErrorCode::unreachable,
                    "the certificate of " + endpoint.name() +
                        " is not trusted: " + X509_verify_cert_error_string(verdict),
                    "Use a host name from the certificate, and name a private CA with "
                    "--amqp-ca-file.");
    }
    if (status != AMQP_STATUS_OK) {
        const Error error(
            ErrorCode::unreachable,
            "cannot connect to " + endpoint.name() + ": " + amqp_error_string2(status),
            endpoint.tls ? "Check the host, that the port serves TLS, and whether the "
                           "broker requires a client certificate (--amqp-cert-file)."
                         : "Check the host and the port, and that the broker is running.");
        if (status == AMQP_STATUS_TIMEOUT) {
            throw AmqpUnanswered(error);
        }
        throw Error(error);
    }
}

}  // namespace hot_backup
