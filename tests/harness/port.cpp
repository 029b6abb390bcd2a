#include "tests/harness/port.hpp"

#include <netinet/in.h>
#include <sys/socket.h>

namespace harness {

bool accepts_connections(std::uint16_t port) {
    const hot_backup::Descriptor client(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    const auto* any = reinterpret_cast<const sockaddr*>(&address);
    return connect(client.number(), any, sizeof address) == 0;
}

}  // namespace harness
