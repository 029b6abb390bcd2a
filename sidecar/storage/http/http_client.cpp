#include "sidecar/storage/http/http_client.hpp"

#include "sidecar/base/crypto.hpp"
#include "sidecar/base/system_ca_file.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <utility>  // which Asio 1.74 forgets

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl.hpp>
#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>
#include <boost/beast/ssl.hpp>

#include <fcntl.h>
#include <sys/socket.h>
#include <algorithm>
#include <array>
#include <limits>
#include <optional>

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = boost::beast::http;
using boost::system::error_code;

namespace hot_backup {
namespace {

// How often a waiting call checks for cancellation.
constexpr std::chrono::milliseconds breath{200};
constexpr std::chrono::milliseconds longest_connect{10'000};
// Bytes per write or read. Without reserved buffer space, Beast reads 512 bytes at a time.
constexpr std::size_t piece = 256 << 10;
// The size limit for responses not read into the caller's buffer: listings and errors.
constexpr std::size_t most_text = 64 << 20;

// Adds the directories in SSL_CERT_DIR, whose files OpenSSL looks up by hash. Whether it names any.
bool trust_certificate_directories(asio::ssl::context& context) {
    const auto directories = program_store_config().value("SSL_CERT_DIR");
    error_code error;
    if (directories) {
        context.add_verify_path(*directories, error);
    }
    return directories && !error;
}

void trust_certificates(asio::ssl::context& context, const HttpOptions& options) {
    const bool has_directories = options.ca_file.empty() && trust_certificate_directories(context);
    const auto named =
        options.ca_file.empty() ? program_store_config().value("SSL_CERT_FILE") : options.ca_file;
    const auto file = named ? named : system_ca_file();
    if (!file && !has_directories) {
        throw HttpFailure(
            "no trusted CA certificates were found on this system", false,
            std::string("Install the package ca-certificates, or specify a CA file with ") +
                options.ca_variable + '.');
    }
    error_code error;
    if (file) {
        context.load_verify_file(*file, error);
    }
    if (error) {
        throw HttpFailure(
            "cannot read certificates from " + *file, false,
            "The file must contain certificates in PEM format, saved as ASCII or UTF-8.");
    }
}

}  // namespace

struct TlsContext {
    explicit TlsContext(const HttpOptions& options) : context(asio::ssl::context::tls_client) {
        trust_certificates(context, options);
        context.set_verify_mode(asio::ssl::verify_peer);
        SSL_CTX_set_min_proto_version(context.native_handle(), TLS1_2_VERSION);
    }

    asio::ssl::context context;
};

// A connection to a server, perhaps by a proxy. Beast's time-outs act on asynchronous calls only,
// so each is started and run to its end.
class HttpConnection {
public:
    HttpConnection(const HttpOptions& options, const HttpUrl& server,
                   const std::optional<HttpUrl>& proxy, TlsContext* tls)
        : options_(options), server_(server), proxy_(proxy) {
        resolve_and_connect(proxy ? *proxy : server);
        buffer_.reserve(piece);
        if (tls != nullptr) {
            if (proxy) {
                open_tunnel();
            }
            secure(*tls);
        }
    }

    bool leads_to(const HttpUrl& server, const std::optional<HttpUrl>& proxy) const {
        const auto origin = [](const std::optional<HttpUrl>& url) {
            return url ? url->origin() : std::string();
        };
        return server.origin() == server_.origin() && origin(proxy) == origin(proxy_);
    }

    // Whether the server has not closed it meanwhile. It has nothing to say now, but good-bye.
    bool is_open() {
        char byte = 0;
        return ::recv(socket().native_handle(), &byte, 1, MSG_PEEK | MSG_DONTWAIT) < 0 &&
               (errno == EAGAIN || errno == EWOULDBLOCK);
    }

    // Whether it can be used again is in `stays_open`.
    HttpAnswer exchange(const HttpRequest& request, bool& stays_open) {
        return tls_stream_ ? exchange_on(*tls_stream_, request, stays_open)
                           : exchange_on(*stream_, request, stays_open);
    }

private:
    using Message = http::request<http::span_body<const char>>;
    using AnswerParser = http::response_parser<http::buffer_body>;

    beast::tcp_stream& tcp() {
        return tls_stream_ ? beast::get_lowest_layer(*tls_stream_) : *stream_;
    }
    asio::ip::tcp::socket& socket() { return tcp().socket(); }

    template <class Start>
    error_code run(Start&& start) {
        return run_at_most(options_.silence, std::forward<Start>(start));
    }

    // Runs one asynchronous operation to its end.
    template <class Start>
    error_code run_at_most(std::chrono::milliseconds limit, Start&& start) {
        std::optional<error_code> result;
        tcp().expires_after(limit);
        start([&result](const error_code& error, auto&&...) { result = error; });
        try {
            while (!result) {
                io_.restart();
                if (io_.run_one_for(breath) == 0 && options_.while_waiting) {
                    options_.while_waiting();
                }
            }
        } catch (...) {
            // The operation refers to what is here: it has to end first.
            tcp().close();
            while (!result) {
                io_.restart();
                io_.run_one();
            }
            throw;
        }
        return *result;
    }

    [[noreturn]] void fail(const std::string& what, const error_code& error) {
        const bool is_cut = error == http::error::end_of_stream ||
                            error == http::error::partial_message || error == asio::error::eof ||
                            error == asio::ssl::error::stream_truncated;
        const std::string reason = error == beast::error::timeout
                                       ? "timed out waiting for a response"
                                   : is_cut ? "the connection was closed unexpectedly"
                                            : error.message();
        // Who answers with something else than HTTP will do so again.
        const error_code http_error = http::error::end_of_stream;
        throw HttpFailure(what + ": " + reason,
                          is_cut || error.category() != http_error.category());
    }

    void resolve_and_connect(const HttpUrl& next) {
        error_code error;
        // It cannot be interrupted; resolv.conf limits its time.
        const auto found =
            asio::ip::tcp::resolver(io_).resolve(next.host, std::to_string(next.port), error);
        if (error) {
            throw HttpFailure("cannot resolve " + next.host + ": " + error.message(),
                              error != asio::error::host_not_found, "Check the endpoint.");
        }
        // Each address has a time of its own: a host may have one that leads nowhere from here.
        for (const auto& entry : found) {
            stream_.emplace(io_);
            error = run_at_most(std::min(options_.silence, longest_connect), [&](auto done) {
                stream_->async_connect(entry.endpoint(), std::move(done));
            });
            if (!error) {
                break;
            }
        }
        if (error) {
            fail("cannot connect to " + next.origin(), error);
        }
        // Programs that are started meanwhile have nothing to do with it.
        ::fcntl(stream_->socket().native_handle(), F_SETFD, FD_CLOEXEC);
        stream_->socket().set_option(asio::ip::tcp::no_delay(true), error);
    }

    void open_tunnel() {
        http::request<http::empty_body> message(http::verb::connect, tunnel_end(), 11);
        message.set(http::field::host, tunnel_end());
        add_proxy_user(message);
        error_code error =
            run([&](auto done) { http::async_write(*stream_, message, std::move(done)); });
        http::response_parser<http::empty_body> parser;
        parser.skip(true);
        if (!error) {
            error = run([&](auto done) {
                http::async_read_header(*stream_, buffer_, parser, std::move(done));
            });
        }
        if (error) {
            fail("cannot reach " + server_.origin() + " through the proxy " + proxy_->origin(),
                 error);
        }
        const unsigned status = parser.get().result_int();
        if (status / 100 != 2) {
            throw HttpFailure("the proxy " + proxy_->origin() + " refused to connect to " +
                                  server_.origin() + " (" + std::to_string(status) + ")",
                              status >= 500, "List hosts that need no proxy in NO_PROXY.");
        }
    }

    // A tunnel's end has its port always.
    std::string tunnel_end() const {
        const std::string authority = server_.authority();
        return server_.port == 443 ? authority + ":443" : authority;
    }

    template <class Body>
    void add_proxy_user(http::request<Body>& message) const {
        if (!proxy_->user_info.empty()) {
            message.set(http::field::proxy_authorization, "Basic " + to_base64(proxy_->user_info));
        }
    }

    void secure(TlsContext& tls) {
        tls_stream_.emplace(std::move(*stream_), tls.context);
        stream_.reset();
        SSL* handle = tls_stream_->native_handle();
        error_code error;
        asio::ip::make_address(server_.host, error);
        const bool is_name = static_cast<bool>(error);
        const char* host = server_.host.c_str();
        // The macro for the first call has a cast of C.
        const bool is_ready =
            is_name ? SSL_ctrl(handle, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name,
                               const_cast<char*>(host)) == 1 &&
                          SSL_set1_host(handle, host) == 1
                    : X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(handle), host) == 1;
        if (!is_ready) {
            throw HttpFailure("OpenSSL rejected the host name " + server_.host, false);
        }
        error = run([&](auto done) {
            tls_stream_->async_handshake(asio::ssl::stream_base::client, std::move(done));
        });
        if (!error) {
            return;
        }
        if (const long verdict = SSL_get_verify_result(handle); verdict != X509_V_OK) {
            throw HttpFailure(
                "the certificate of " + server_.origin() +
                    " is not trusted: " + X509_verify_cert_error_string(verdict),
                false,
                "Set " + std::string(options_.ca_variable) +
                    " to a file with the certificate of its CA. With `setup`, use --ca-file.");
        }
        if (error.category() == asio::error::get_ssl_category()) {
            const int reason = ERR_GET_REASON(static_cast<unsigned long>(error.value()));
            throw HttpFailure(
                "TLS handshake with " + server_.origin() + " failed: " + error.message(),
                reason != SSL_R_WRONG_VERSION_NUMBER,
                "Check whether the endpoint should begin with https or http.");
        }
        fail("cannot connect to " + server_.origin(), error);
    }

    Message message_of(const HttpRequest& request) const {
        // A proxy is told the whole address, unless there is a tunnel.
        const bool is_by_proxy = proxy_ && !tls_stream_;
        Message message(http::string_to_verb(request.method),
                        (is_by_proxy ? server_.origin() : "") + request.url.target, 11);
        message.set(http::field::host, server_.authority());
        message.set(http::field::user_agent, "rabbitmq-hot-backup");
        for (const auto& [name, value] : request.headers) {
            message.set(name, value);
        }
        if (is_by_proxy) {
            add_proxy_user(message);
        }
        message.body() = {request.body.data(), request.body.size()};
        if (!request.body.empty() || request.method == "PUT" || request.method == "POST") {
            message.content_length(request.body.size());
        }
        return message;
    }

    template <class Stream>
    HttpAnswer exchange_on(Stream& stream, const HttpRequest& request, bool& stays_open) {
        const Message message = message_of(request);
        http::request_serializer<http::span_body<const char>> serializer(message);
        serializer.limit(piece);
        error_code send_error;
        while (!serializer.is_done() && !send_error) {
            send_error = run(
                [&](auto done) { http::async_write_some(stream, serializer, std::move(done)); });
        }
        AnswerParser parser;
        // To Beast 1.74 no limit is less than any length of a chunk.
        parser.body_limit(std::numeric_limits<std::uint64_t>::max());
        parser.skip(request.method == "HEAD");
        // Who refuses a request may say so and close before all of it was sent.
        const error_code error = run(
            [&](auto done) { http::async_read_header(stream, buffer_, parser, std::move(done)); });
        if (error) {
            fail(server_.origin(), send_error ? send_error : error);
        }
        HttpAnswer answer = head_of(parser);
        read_body(stream, parser, request, answer);
        stays_open = !send_error && parser.get().keep_alive();
        return answer;
    }

    static HttpAnswer head_of(const AnswerParser& parser) {
        HttpAnswer answer;
        answer.status = parser.get().result_int();
        for (const auto& field : parser.get()) {
            std::string name(field.name_string());
            std::transform(name.begin(), name.end(), name.begin(), [](char letter) {
                return 'A' <= letter && letter <= 'Z' ? static_cast<char>(letter + 32) : letter;
            });
            answer.headers[name] = std::string(field.value());
        }
        return answer;
    }

    template <class Stream>
    void read_body(Stream& stream, AnswerParser& parser, const HttpRequest& request,
                   HttpAnswer& answer) {
        const auto length = parser.content_length();
        const bool is_into = !request.into.empty() && answer.status / 100 == 2 && length &&
                             *length <= request.into.size();
        std::size_t& received = answer.received;
        while (!parser.is_done()) {
            if (!is_into) {
                if (received >= most_text) {
                    throw Error(ErrorCode::failed,
                                server_.origin() + " sent more data than was requested");
                }
                answer.body.resize(received + piece);
            }
            const std::size_t room = is_into ? request.into.size() - received : piece;
            auto& body = parser.get().body();
            body.data = (is_into ? request.into.data() : answer.body.data()) + received;
            body.size = room;
            body.more = true;
            const error_code error = run([&](auto done) {
                http::async_read_some(stream, buffer_, parser, std::move(done));
            });
            received += room - body.size;
            if (error && error != http::error::need_buffer) {
                fail(server_.origin(), error);
            }
        }
        answer.body.resize(is_into ? 0 : received);
    }

    const HttpOptions& options_;
    const HttpUrl server_;
    const std::optional<HttpUrl> proxy_;
    asio::io_context io_{1};
    beast::flat_buffer buffer_;
    // One of them: the second takes the first one over.
    std::optional<beast::tcp_stream> stream_;
    std::optional<beast::ssl_stream<beast::tcp_stream>> tls_stream_;
};

std::string HttpAnswer::header(const std::string& name) const {
    const auto found = headers.find(name);
    return found == headers.end() ? "" : found->second;
}

HttpClient::HttpClient(HttpOptions options) : options_(std::move(options)) {}

HttpClient::~HttpClient() = default;

TlsContext& HttpClient::tls() {
    const std::lock_guard lock(mutex_);
    if (!tls_) {
        start_openssl();
        tls_ = std::make_unique<TlsContext>(options_);
    }
    return *tls_;
}

std::unique_ptr<HttpConnection> HttpClient::connection_to(const HttpRequest& request) {
    const auto proxy = request.is_direct ? std::nullopt : proxy_for(request.url);
    {
        const std::lock_guard lock(mutex_);
        std::erase_if(idle_, [](const auto& one) { return !one->is_open(); });
        const auto found = std::find_if(idle_.begin(), idle_.end(), [&](const auto& one) {
            return one->leads_to(request.url, proxy);
        });
        if (found != idle_.end()) {
            auto connection = std::move(*found);
            idle_.erase(found);
            return connection;
        }
    }
    return std::make_unique<HttpConnection>(options_, request.url, proxy,
                                            request.url.tls ? &tls() : nullptr);
}

HttpAnswer HttpClient::exchange(const HttpRequest& request) {
    auto connection = connection_to(request);
    bool stays_open = false;
    HttpAnswer answer = connection->exchange(request, stays_open);
    if (stays_open) {
        const std::lock_guard lock(mutex_);
        idle_.push_back(std::move(connection));
    }
    return answer;
}

}  // namespace hot_backup
