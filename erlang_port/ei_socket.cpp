#include "erlang_port/ei_socket.hpp"

#include <poll.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>

namespace erlang {
namespace {

HandshakeSocket& handshake_socket(void* context) {
    return *static_cast<HandshakeSocket*>(context);
}

int descriptor(void* context) {
    return handshake_socket(context).fd;
}

int wait_for(void* context, short events, unsigned timeout) {
    pollfd polled{descriptor(context), events, 0};
    const int milliseconds =
        timeout == EI_SCLBK_INF_TMO ? -1 : static_cast<int>(std::min<unsigned>(timeout, INT_MAX));
    const int count = ::poll(&polled, 1, milliseconds);
    return count > 0 ? 0 : count == 0 ? ETIMEDOUT : errno;
}

int told(ssize_t result, ssize_t* length) {
    if (result < 0) {
        return errno;
    }
    *length = result;
    return 0;
}

int take(void** context, void* setup) {
    *context = setup;
    return 0;
}

int is_connected(void*, void*, int, unsigned) {
    return 0;
}

int prepare_write(void* context, unsigned timeout) {
    auto& socket = handshake_socket(context);
    socket.answered_challenge = !socket.first_bytes.empty();
    return wait_for(context, POLLOUT, timeout);
}

int write_pieces(void* context, const void* pieces, int count, ssize_t* length, unsigned timeout) {
    const int error = prepare_write(context, timeout);
    return error != 0
               ? error
               : told(::writev(descriptor(context), static_cast<const iovec*>(pieces), count),
                      length);
}

int write_bytes(void* context, const char* bytes, ssize_t* length, unsigned timeout) {
    const int error = prepare_write(context, timeout);
    const auto size = static_cast<std::size_t>(*length);
    return error != 0 ? error : told(::write(descriptor(context), bytes, size), length);
}

int read_bytes(void* context, char* bytes, ssize_t* length, unsigned timeout) {
    if (const int error = wait_for(context, POLLIN, timeout); error != 0) {
        return error;
    }
    const auto count = ::read(descriptor(context), bytes, static_cast<std::size_t>(*length));
    if (count > 0) {
        auto& first = handshake_socket(context).first_bytes;
        first.append(bytes, std::min(static_cast<std::size_t>(count), 2 - first.size()));
    }
    return told(count, length);
}

int header_size(void* context, int* size) {
    *size = handshake_socket(context).in_tls ? 4 : 2;
    return 0;
}

int nothing_left(void*) {
    return 0;
}

int tell_descriptor(void* context, int* fd) {
    *fd = descriptor(context);
    return 0;
}

}  // namespace

ei_socket_callbacks& connected_socket() noexcept {
    static ei_socket_callbacks callbacks = [] {
        ei_socket_callbacks all{};
        all.flags = EI_SCLBK_FLG_FULL_IMPL;
        all.socket = take;
        all.close = nothing_left;
        all.connect = is_connected;
        all.writev = write_pieces;
        all.write = write_bytes;
        all.read = read_bytes;
        all.handshake_packet_header_size = header_size;
        all.connect_handshake_complete = nothing_left;
        all.get_fd = tell_descriptor;
        return all;
    }();
    return callbacks;
}

}  // namespace erlang
