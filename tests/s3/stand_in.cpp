#include "tests/s3/stand_in.hpp"

#include "sidecar/base/error.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>
#include <algorithm>
#include <array>

namespace {

sockaddr_in loopback(std::uint16_t port) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    return address;
}

// Up to where `is_whole` is content; false at the end of the connection.
template <class Condition>
bool read_until(int client, std::string& received, Condition is_whole) {
    std::array<char, 65536> piece{};
    while (!is_whole()) {
        const auto count = ::recv(client, piece.data(), piece.size(), 0);
        if (count <= 0) {
            return false;
        }
        received.append(piece.data(), static_cast<std::size_t>(count));
    }
    return true;
}

StandInRequest head_of(const std::string& head) {
    StandInRequest request;
    const auto line = head.find("\r\n");
    const auto blank = head.find(' ');
    request.method = head.substr(0, blank);
    request.target = head.substr(blank + 1, head.rfind(' ', line) - blank - 1);
    for (auto at = line + 2; at < head.size();) {
        const auto end = std::min(head.find("\r\n", at), head.size());
        const auto colon = head.find(": ", at);
        std::string name = head.substr(at, colon - at);
        std::transform(name.begin(), name.end(), name.begin(), ::tolower);
        request.headers[name] = head.substr(colon + 2, end - colon - 2);
        at = end + 2;
    }
    return request;
}

// Carries bytes both ways until one side has no more.
void join(int client, std::uint16_t port) {
    const int server = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const sockaddr_in address = loopback(port);
    if (::connect(server, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0) {
        std::array<pollfd, 2> ends{{{client, POLLIN, 0}, {server, POLLIN, 0}}};
        std::array<char, 65536> piece{};
        for (bool is_open = true; is_open && ::poll(ends.data(), ends.size(), -1) > 0;) {
            for (std::size_t n = 0; n < ends.size() && is_open; ++n) {
                if (ends[n].revents == 0) {
                    continue;
                }
                const auto count = ::recv(ends[n].fd, piece.data(), piece.size(), 0);
                is_open = count > 0 && ::send(ends[1 - n].fd, piece.data(),
                                              static_cast<std::size_t>(count), MSG_NOSIGNAL) > 0;
            }
        }
    }
    ::close(server);
}

}  // namespace

StandIn::StandIn(Handler handler)
    : handler_(std::move(handler)), listener_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    const int yes = 1;
    ::setsockopt(listener_, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    const sockaddr_in address = loopback(port_.number());
    if (::bind(listener_, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
        ::listen(listener_, 64) != 0) {
        throw hot_backup::Error(hot_backup::ErrorCode::failed, "the stand-in cannot listen");
    }
    acceptor_ = std::thread([this] {
        for (int client; (client = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC)) >= 0;) {
            ++connections_;
            const std::lock_guard lock(mutex_);
            clients_.push_back(client);
            threads_.emplace_back([this, client] {
                serve(client);
                ::shutdown(client, SHUT_RDWR);
            });
        }
    });
}

StandIn::~StandIn() {
    ::shutdown(listener_, SHUT_RDWR);
    acceptor_.join();
    ::close(listener_);
    for (const int client : clients_) {
        ::shutdown(client, SHUT_RDWR);
    }
    for (std::thread& thread : threads_) {
        thread.join();
    }
    for (const int client : clients_) {
        ::close(client);
    }
}

std::vector<StandInRequest> StandIn::requests() const {
    const std::lock_guard lock(mutex_);
    return requests_;
}

StandInAnswer StandIn::answer(const StandInRequest& request) {
    const std::lock_guard lock(mutex_);
    requests_.push_back(request);
    return handler_(request);
}

void StandIn::serve(int client) {
    static constexpr std::string_view end_of_head = "\r\n\r\n";
    std::string received;
    for (;;) {
        std::size_t end = 0;
        if (!read_until(client, received, [&] {
                end = received.find(end_of_head);
                return end != received.npos;
            })) {
            return;
        }
        StandInRequest request = head_of(received.substr(0, end));
        received.erase(0, end + end_of_head.size());
        const auto length = request.headers.find("content-length");
        const std::size_t size = length == request.headers.end() ? 0 : std::stoul(length->second);
        if (!read_until(client, received, [&] { return received.size() >= size; })) {
            return;
        }
        request.body = received.substr(0, size);
        received.erase(0, size);

        const StandInAnswer answer = this->answer(request);
        if (answer.is_silent) {
            read_until(client, received, [] { return false; });
            return;
        }
        std::string text = "HTTP/1.1 " + std::to_string(answer.status) + " -\r\n";
        if (!answer.headers.contains("Content-Length") && answer.status != 204) {
            text += "Content-Length: " + std::to_string(answer.body.size()) + "\r\n";
        }
        for (const auto& [name, value] : answer.headers) {
            text += name + ": " + value + "\r\n";
        }
        text += "\r\n" + answer.body;
        text.resize(std::min(answer.cut_after.value_or(text.size()), text.size()));
        if (::send(client, text.data(), text.size(), MSG_NOSIGNAL) < 0 || answer.cut_after) {
            return;
        }
        if (answer.tunnel_to != 0) {
            join(client, answer.tunnel_to);
            return;
        }
    }
}
