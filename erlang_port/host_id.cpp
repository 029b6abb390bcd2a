// Replaces gethostid(), which libei mixes into the challenge of its handshake. The C library's
// function resolves the machine's name, and the node gives up while that waits for a name server.
#include <random>

// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming): the linker's name
extern "C" long __wrap_gethostid() noexcept {
    return static_cast<long>(std::random_device{}());
}
