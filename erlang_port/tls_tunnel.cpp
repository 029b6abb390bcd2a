#include "erlang_port/tls_tunnel.hpp"

#include "sidecar/base/crypto.hpp"
#include "sidecar/base/error.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <string_view>
#include <thread>

namespace erlang {
namespace {

using hot_backup::Error;
using hot_backup::ErrorCode;

using Context = std::unique_ptr<SSL_CTX, decltype(&::SSL_CTX_free)>;

constexpr int last_words = 2000;  // milliseconds

constexpr const char* file_hint =
    "Pass the node's -ssl_dist_optfile with --tls, and check that this user can read the files "
    "that it refers to.";

// Why the last call of OpenSSL failed.
std::string reason() {
    const auto code = ::ERR_peek_last_error();
    const char* text = ::ERR_reason_error_string(code);
    const int number = errno;
    ::ERR_clear_error();
    return text != nullptr ? text
           : number != 0   ? std::strerror(number)
                           : "the connection was closed";
}

void check_file(bool good, const std::string& file) {
    if (!good) {
        throw Error(ErrorCode::failed, "cannot use " + file + " for TLS: " + reason(), file_hint);
    }
}

int tell_password(char* buffer, int size, int, void* password) {
    const std::string_view text(static_cast<const char*>(password));
    const auto length = std::min(text.size(), static_cast<std::size_t>(size));
    std::memcpy(buffer, text.data(), length);
    return static_cast<int>(length);
}

Context make_context(const TlsOptions& options) {
    hot_backup::start_openssl();
    Context context(::SSL_CTX_new(::TLS_client_method()), ::SSL_CTX_free);
    if (!context) {
        throw Error(ErrorCode::failed, "cannot use TLS: " + reason());
    }
    ::SSL_CTX_set_mode(context.get(),
                       SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    if (!options.authorities.empty()) {
        ::SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
        check_file(::SSL_CTX_load_verify_locations(context.get(), options.authorities.c_str(),
                                                   nullptr) == 1,
                   options.authorities);
    }
    if (!options.certificate.empty()) {
        std::string password = options.password;
        ::SSL_CTX_set_default_passwd_cb(context.get(), tell_password);
        ::SSL_CTX_set_default_passwd_cb_userdata(context.get(), password.data());
        check_file(
            ::SSL_CTX_use_certificate_chain_file(context.get(), options.certificate.c_str()) == 1,
            options.certificate);
        const auto& key = options.key.empty() ? options.certificate : options.key;
        check_file(::SSL_CTX_use_PrivateKey_file(context.get(), key.c_str(), SSL_FILETYPE_PEM) == 1,
                   key);
        ::SSL_CTX_set_default_passwd_cb_userdata(context.get(), nullptr);
    }
    return context;
}

}  // namespace

// One thread at a time uses the TLS session: the one that connects, then the relay's own.
class TlsTunnel::Relay {
public:
    Relay(const TlsOptions& options, const std::string& host, const Endpoint& endpoint,
          const Patience& patience)
        : context_(make_context(options)), session_(::SSL_new(context_.get()), ::SSL_free) {
        if (const int error = node_.connect(endpoint, patience); error != 0) {
            fail(host, std::strerror(error));
        }
        ::SSL_set_fd(session_.get(), node_.fd());
        // What the macro SSL_set_tlsext_host_name() does. The name is copied.
        ::SSL_ctrl(session_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
                   const_cast<char*>(host.c_str()));
        ::SSL_set1_host(session_.get(), host.c_str());
        shake_hands(host, patience);
        std::array<int, 2> ends{};
        if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) {
            fail(host, std::strerror(errno));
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

    [[noreturn]] static void fail(const std::string& host, const std::string& cause) {
        throw Error(ErrorCode::unreachable,
                    "TLS handshake with the node on " + host + " failed: " + cause,
                    "Check that the node uses TLS (`-proto_dist inet_tls`), and that the "
                    "certificates in its -ssl_dist_optfile or -ssl_dist_opt flags are also valid "
                    "for clients.");
    }

    void shake_hands(const std::string& host, const Patience& patience) {
        for (;;) {
            errno = 0;
            const int result = ::SSL_connect(session_.get());
            if (result == 1) {
                return;
            }
            const int wanted = ::SSL_get_error(session_.get(), result);
            if (wanted != SSL_ERROR_WANT_READ && wanted != SSL_ERROR_WANT_WRITE) {
                const auto verified = ::SSL_get_verify_result(session_.get());
                fail(host, verified == X509_V_OK ? reason()
                                                 : std::string("its certificate was rejected: ") +
                                                       ::X509_verify_cert_error_string(verified));
            }
            const int error =
                node_.wait(wanted == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT, patience);
            if (error != 0) {
                fail(host, std::strerror(error));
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
        ::ERR_clear_error();
        waits = wanted == SSL_ERROR_WANT_READ    ? POLLIN
                : wanted == SSL_ERROR_WANT_WRITE ? POLLOUT
                                                 : 0;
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

    Context context_;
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

TlsTunnel::TlsTunnel(const TlsOptions& options, const std::string& host, const Endpoint& endpoint,
                     const Patience& patience)
    : relay_(std::make_unique<Relay>(options, host, endpoint, patience)) {}

TlsTunnel::~TlsTunnel() = default;

int TlsTunnel::plain_end() const noexcept {
    return relay_->plain_end();
}

}  // namespace erlang
