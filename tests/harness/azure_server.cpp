#include "tests/harness/azure_server.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/storage/azure/azure_client.hpp"
#include "sidecar/storage/store_address.hpp"
#include "tests/harness/cloud_variables.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/wait.hpp"

namespace harness {

using hot_backup::Error;
using hot_backup::ErrorCode;

bool AzureServer::is_installed() {
    return std::filesystem::exists(cached_path("azurite/.complete"));
}

AzureServer::AzureServer(Protocol protocol) {
    std::vector<std::string> arguments{
        cached_path("azurite/node_modules/azurite/dist/src/blob/main.js"),
        "--disableTelemetry",
        "--silent",
        "--inMemoryPersistence",
        "--blobHost=127.0.0.1",
        "--blobPort=" + std::to_string(port())};
    if (protocol == Protocol::https) {
        ca_file_ = files_ / "server.pem";
        const std::string private_key = files_ / "server.key";
        const Result made = run(
            "openssl", {"req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                        "-nodes", "-days", "2", "-subj", "/CN=Azurite", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-keyout", private_key, "-out", ca_file_});
        if (made.exit_code != 0) {
            throw Error(ErrorCode::failed, "openssl: " + made.error_output);
        }
        arguments.insert(arguments.end(),
                         {"--oauth=basic", "--cert=" + ca_file_.string(), "--key=" + private_key});
    }
    process_.emplace(
        "node", arguments,
        ProcessOptions{.environment = {{"AZURITE_ACCOUNTS", std::string(account) + ':' + key},
                                       {"HOME", files_.path()}},
                       .directory = files_.path()});
    wait_for("Azurite to begin", std::chrono::seconds(120), [this] {
        if (!process_->running()) {
            throw Error(ErrorCode::failed, "Azurite ended: " + process_->error_output());
        }
        return accepts_connections(port());
    });
    make_container(container);
}

std::string AzureServer::endpoint_at(std::uint16_t number) const {
    return (ca_file_.empty() ? "http" : "https") + ("://127.0.0.1:" + std::to_string(number)) +
           '/' + account;
}

void AzureServer::make_container(const std::string& name) const {
    hot_backup::AzureClient(place("azure://" + name))
        .call({.purpose = "make",
               .method = "PUT",
               .is_container = true,
               .query = {{"restype", "container"}},
               .expected = "ContainerAlreadyExists"});
}

Environment AzureServer::environment() const {
    return {{"AZURE_STORAGE_ACCOUNT", account},
            {"AZURE_STORAGE_KEY", key},
            {"HOT_BACKUP_AZURE_ENDPOINT", endpoint()},
            {"HOT_BACKUP_AZURE_CA_FILE", ca_file_},
            {"RABBITMQ_HOT_BACKUP_UNENCRYPTED", "true"}};
}

void AzureServer::select() const {
    forget_cloud_variables();
    for (const auto& [name, value] : environment()) {
        ::setenv(name.c_str(), value.value().c_str(), 1);
    }
}

hot_backup::AzurePlace AzureServer::place(const std::string& address,
                                          std::optional<std::uint16_t> relay) const {
    const auto parsed = hot_backup::parse_store_address(address, hot_backup::StoreKind::azure);
    hot_backup::AzurePlace there;
    there.account = account;
    there.container = parsed.bucket;
    there.prefix = parsed.prefix;
    there.endpoint = hot_backup::parse_http_url(endpoint_at(relay.value_or(port())) + '/').value();
    there.ca_file = ca_file_;
    there.credentials.shared_key = [] { return hot_backup::from_base64(key).value(); };
    return there;
}

}  // namespace harness
