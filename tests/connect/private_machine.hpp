// A machine of the test's own: while it lives, the test and what it starts have their own host
// name, mounts and network. Needs root.
#pragma once

#include "tests/harness/network.hpp"
#include "tests/harness/temp_dir.hpp"

namespace connect_tests {

class PrivateMachine {
public:
    static constexpr const char* name = "broker7";
    // On its loopback interface, where nothing listens unless the test does.
    static constexpr const char* name_server = "127.0.0.67";

    PrivateMachine();
    ~PrivateMachine();

    const harness::NetworkHost& host() const { return network_.host(0); }
    // Holds the hosts, nsswitch.conf and resolv.conf that are seen in /etc. A test may rewrite
    // them.
    const std::filesystem::path& etc() const { return etc_.path(); }

private:
    harness::TempDir etc_;
    harness::Network network_{1};
    harness::Visit visit_{&network_.host(0)};
};

// Use it only while a PrivateMachine lives.
void bind_mount(const std::filesystem::path& source, const std::filesystem::path& target);

// The directory that modules.sh prints. It may download, so call it before a PrivateMachine exists.
std::filesystem::path modules_directory(const std::string& kind);

}  // namespace connect_tests
