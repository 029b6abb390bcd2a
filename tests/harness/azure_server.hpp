// A real server of Azure's blob protocol for tests: Microsoft's Azurite, on the loopback interface,
// with its telemetry off. The library is test_azure_server.
//
// It has one account and one container, and keeps its data in memory. Make the object on the main
// thread (tests/harness/process.hpp). It takes some seconds to start, so the test cases of a suite
// should share one.
#pragma once

#include "sidecar/storage/azure/azure_store.hpp"
#include "tests/harness/port.hpp"
#include "tests/harness/process.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"

#include <filesystem>
#include <optional>
#include <string>

namespace harness {

class AzureServer {
public:
    static bool is_installed();
    static void skip_unless_installed() {
        if (!is_installed()) {
            skip("Azurite is not installed: `sh tests/packages.sh azurite` needs npm for it");
        }
    }

    // With https it has a self-signed certificate, and also takes bearer tokens.
    enum class Protocol { http, https };

    // Ready when the constructor returns. Throws Error when it does not become so.
    explicit AzureServer(Protocol protocol = Protocol::http);

    std::uint16_t port() const { return port_.number(); }
    std::string endpoint() const { return endpoint_at(port()); }
    // Empty without https.
    const std::filesystem::path& ca_file() const noexcept { return ca_file_; }
    static constexpr const char* account = "testaccount";
    static constexpr const char* container = "backups";
    static constexpr const char* key = "a2V5IG9mIHRoZSB0ZXN0IGFjY291bnQ=";

    void make_container(const std::string& name) const;

    // All that a program needs to find the server as azure://backups, with the shared key.
    Environment environment() const;
    // The same for this process.
    void select() const;

    // For open_azure_store(), of an address such as azure://backups/PREFIX, whatever the
    // environment says. `relay`: a port on 127.0.0.1 that takes the server's place.
    hot_backup::AzurePlace place(const std::string& address,
                                 std::optional<std::uint16_t> relay = {}) const;

    // To the server, such as SIGSTOP.
    void signal(int number) { process_->signal(number); }

private:
    std::string endpoint_at(std::uint16_t number) const;

    TempDir files_;
    std::filesystem::path ca_file_;
    Port port_;
    std::optional<Process> process_;
};

}  // namespace harness
