#include "erlang_port/tls_tunnel.hpp"

#include "erlang_port/tls_context.hpp"
#include "sidecar/base/error.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <string_view>
#include <thread>

namespace erlang {
namespace {

using hot_backup::Error;
using hot_backup::ErrorCode;

constexpr int last_words = 2000;  // milliseconds

}  // namespace

// One thread at a time uses the TLS session: the one that connects, then the relay's own.
class TlsTunnel::Relay {
public:
    Relay(const TlsOptions& options, const std::string& host, TcpSocket node,
          const Patience& patience)
        : host_(host),
          certificate_(options.identities.empty() ? "" : options.identities.front().certificate),
          context_(make_tls_context(options)),
          node_(std::move(node)),
          session_(::SSL_new(context_.get()), ::SSL_free) {
        ::SSL_set_fd(session_.get(), node_.fd());
        ::SSL_set_cert_cb(session_.get(), note_certificate_request, this);
        auto name = options.server_name.value_or(host);
        if (!name.empty()) {
            // What the macro SSL_set_tlsext_host_name() does. The name is copied.
            ::SSL_ctrl(session_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
                       name.data());
        }
        shake_hands(patience);
        const bool checks_name = options.verifies && !name.empty();
        if (checks_name &&
            !is_issued_for(name, ::SSL_get0_peer_certificate(session_.get()), options)) {
            fail_verification("it is not issued for " + name);
        }
        std::array<int, 2> ends{};
        if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) {
            fail(std::strerror(errno));
        }
        plain_end_ = ends[0];
        far_end_ = ends[1];
        thread_ = std::thread([this] { carry(); });
    }

    // Forwards pending outgoing data before it closes the connection.
    ~Relay() {
        ::close(plain_end_);
        ::shutdown(far_end_, SHUT_RDWR);
        thread_.join();
        ::close(far_end_);
    }
    Relay(const Relay&) = delete;
    Relay& operator=(const Relay&) = delete;

    int plain_end() const noexcept { return plain_end_; }

    void throw_if_rejected() const {
        const auto error = early_error_.load();
        if (error != no_early_error && was_asked_for_certificate_ && is_tls_1_3_) {
            fail_authentication(tls_error_text(error));
        }
    }

private:
    // The buffer for one direction.
    class Carried {
    public:
        bool empty() const noexcept { return begin_ == end_; }
        // Room to read into: only when it is empty.
        std::array<char, 64 * 1024>& buffer() noexcept { return buffer_; }
        void filled(std::size_t size) noexcept {
            begin_ = 0;
            end_ = size;
        }
        std::string_view rest() const noexcept { return {buffer_.data() + begin_, end_ - begin_}; }
        void taken(std::size_t size) noexcept { begin_ += size; }

    private:
        std::array<char, 64 * 1024> buffer_{};
        std::size_t begin_ = 0;
        std::size_t end_ = 0;
    };

    static int note_certificate_request(SSL*, void* relay) {
        static_cast<Relay*>(relay)->was_asked_for_certificate_ = true;
        return 1;
    }

    [[noreturn]] void fail(const std::string& cause,
                           const char* hint =
                               "Check that the node uses TLS (`-proto_dist inet_tls`). The "
                               "broker's log has its reason.") const {
        throw Error(ErrorCode::unreachable,
                    "TLS handshake with the node on " + host_ + " failed: " + cause, hint);
    }

    [[noreturn]] void fail_verification(const std::string& cause) const {
        fail("its certificate was rejected: " + cause,
             "Check cacertfile and server_name_indication in the client's TLS options. The "
             "certificate is verified unless they have verify_none, and a verify_fun is not run. "
             "--tls FILE selects other options.");
    }

    [[noreturn]] void fail_authentication(const std::string& cause) const {
        fail(certificate_.empty()
                 ? "it requires a client certificate, and the client's TLS options name none"
                 : "it rejected the client certificate " + certificate_ + ": " + cause,
             "The client's TLS options need the certfile and keyfile of a certificate that the "
             "node's cacertfile accepts for clients.");
    }

    [[noreturn]] void explain_failed_handshake() const {
        const auto cause = take_tls_error();
        const auto verdict = ::SSL_get_verify_result(session_.get());
        // OpenSSL has a verdict even if it is told to ignore it.
        if (::SSL_get_verify_mode(session_.get()) != SSL_VERIFY_NONE && verdict != X509_V_OK) {
            fail_verification(::X509_verify_cert_error_string(verdict));
        }
        if (was_asked_for_certificate_) {
            fail_authentication(cause);
        }
        fail(cause);
    }

    void shake_hands(const Patience& patience) {
        for (;;) {
            ::ERR_clear_error();
            const int result = ::SSL_connect(session_.get());
            if (result == 1) {
                is_tls_1_3_ = ::SSL_version(session_.get()) == TLS1_3_VERSION;
                return;
            }
            const int wanted = ::SSL_get_error(session_.get(), result);
            if (wanted != SSL_ERROR_WANT_READ && wanted != SSL_ERROR_WANT_WRITE) {
                explain_failed_handshake();
            }
            const int error =
                node_.wait(wanted == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT, patience);
            // After a reset, the node's alert may still be there to read.
            if (error != 0 && error != ECONNRESET && error != EPIPE) {
                fail(std::strerror(error));
            }
        }
    }

    void carry() noexcept {
        while (pass_on() && await()) {
        }
        ::SSL_shutdown(session_.get());
        ::shutdown(node_.fd(), SHUT_RDWR);
        ::shutdown(far_end_, SHUT_RDWR);
    }

    // Forwards as much as possible without blocking. False if either side has disconnected.
    bool pass_on() {
        to_node_waits_ = to_us_waits_ = 0;
        for (bool moved = true; moved;) {
            moved = false;
            if (to_node_.empty() && !receive_from_us(moved)) {
                return false;
            }
            if (!to_node_.empty() && !send_to_node(moved)) {
                return false;
            }
            if (to_us_.empty() && !receive_from_node(moved)) {
                return false;
            }
            if (!to_us_.empty() && !send_to_us(moved)) {
                return false;
            }
        }
        return true;
    }

    bool receive_from_us(bool& moved) {
        const auto size =
            ::recv(far_end_, to_node_.buffer().data(), to_node_.buffer().size(), MSG_DONTWAIT);
        return plain(size, moved, [&] { to_node_.filled(static_cast<std::size_t>(size)); });
    }

    bool send_to_us(bool& moved) {
        const auto rest = to_us_.rest();
        const auto size = ::send(far_end_, rest.data(), rest.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
        return plain(size, moved, [&] { to_us_.taken(static_cast<std::size_t>(size)); });
    }

    template <typename Done>
    static bool plain(ssize_t size, bool& moved, const Done& done) {
        if (size > 0) {
            done();
            moved = true;
        }
        return size > 0 || (size < 0 && (errno == EAGAIN || errno == EINTR));
    }

    bool send_to_node(bool& moved) {
        const auto rest = to_node_.rest();
        std::size_t size = 0;
        const int result = ::SSL_write_ex(session_.get(), rest.data(), rest.size(), &size);
        return secure(result, moved, to_node_waits_, [&] { to_node_.taken(size); });
    }

    bool receive_from_node(bool& moved) {
        std::size_t size = 0;
        const int result =
            ::SSL_read_ex(session_.get(), to_us_.buffer().data(), to_us_.buffer().size(), &size);
        has_received_ = has_received_ || result == 1;
        return secure(result, moved, to_us_waits_, [&] { to_us_.filled(size); });
    }

    // Handles the result of a TLS read or write. Sets `waits` to the poll() event needed to retry.
    template <typename Done>
    bool secure(int result, bool& moved, short& waits, const Done& done) {
        if (result == 1) {
            done();
            moved = true;
            return true;
        }
        const int wanted = ::SSL_get_error(session_.get(), result);
        waits = wanted == SSL_ERROR_WANT_READ    ? POLLIN
                : wanted == SSL_ERROR_WANT_WRITE ? POLLOUT
                                                 : 0;
        if (waits == 0 && !has_received_) {
            early_error_ = ::ERR_peek_error();
        }
        ::ERR_clear_error();
        return waits != 0;
    }

    bool await() {
        const int of_node = to_node_waits_ | to_us_waits_;
        const int of_us = (to_node_.empty() ? POLLIN : 0) | (to_us_.empty() ? 0 : POLLOUT);
        std::array<pollfd, 2> polled{{{node_.fd(), static_cast<short>(of_node), 0},
                                      {far_end_, static_cast<short>(of_us), 0}}};
        if (::poll(polled.data(), polled.size(), -1) < 0) {
            return errno == EINTR;
        }
        // What was said before our end was closed still goes, but not to a node that takes nothing.
        const bool closed = (polled[1].revents & POLLHUP) != 0;
        return !closed || to_node_.empty() || ::poll(polled.data(), 1, last_words) > 0;
    }

    static constexpr unsigned long no_early_error = ~0UL;

    std::string host_;
    std::string certificate_;
    std::atomic<bool> was_asked_for_certificate_ = false;
    bool is_tls_1_3_ = false;
    bool has_received_ = false;
    // OpenSSL's code, if the connection failed before the node had sent any data.
    std::atomic<unsigned long> early_error_ = no_early_error;
    TlsContext context_;
    TcpSocket node_;
    std::unique_ptr<SSL, decltype(&::SSL_free)> session_;
    int plain_end_ = -1;
    int far_end_ = -1;
    Carried to_node_;
    Carried to_us_;
    short to_node_waits_ = 0;
    short to_us_waits_ = 0;
    std::thread thread_;
};

TlsTunnel::TlsTunnel(const TlsOptions& options, const std::string& host, TcpSocket node,
                     const Patience& patience)
    : relay_(std::make_unique<Relay>(options, host, std::move(node), patience)) {}

TlsTunnel::~TlsTunnel() = default;

int TlsTunnel::plain_end() const noexcept {
    return relay_->plain_end();
}

void TlsTunnel::throw_if_rejected() const {
    relay_->throw_if_rejected();
}

}  // namespace erlang
