#include "tests/conformance/backend.hpp"

#include "sidecar/storage/s3/s3_store.hpp"
#include "tests/s3/variables.hpp"

#include <stdexcept>

namespace conformance {

using namespace hot_backup;

Backend& Backend::under_test() {
    static Backend backend;
    return backend;
}

Backend::Backend() {
    const char* chosen = std::getenv("HOT_BACKUP_TEST_STORE");
    const std::string name = chosen != nullptr ? chosen : "seaweedfs";
    const Variables clean;
    HttpOptions options;
    if (name == "azurite") {
        harness::AzureServer::skip_unless_installed();
        azure_.emplace();
    } else if (name == "seaweedfs" || name == "minio") {
        const auto product =
            name == "minio" ? harness::S3Product::minio : harness::S3Product::seaweedfs;
        harness::S3Server::skip_unless_installed(product);
        s3_.emplace(product).select();
        options.ca_file = s3_->ca_file();
    } else {
        throw std::invalid_argument("HOT_BACKUP_TEST_STORE is " + name +
                                    ", not seaweedfs, minio or azurite");
    }
    http_.emplace(options);
}

std::string Backend::address(const std::string& prefix) const {
    return (azure_ ? "azure://backups/" : "s3://backups/") + prefix;
}

harness::Environment Backend::environment_through(const StandIn& relay) const {
    auto environment = azure_ ? azure_->environment() : s3_->environment();
    if (azure_) {
        environment["HOT_BACKUP_AZURE_ENDPOINT"] =
            relay.url() + '/' + harness::AzureServer::account;
    } else {
        environment["AWS_ENDPOINT_URL_S3"] = relay.url();
    }
    return environment;
}

std::unique_ptr<ObjectStore> Backend::open(const std::string& prefix) const {
    return azure_ ? open_azure_store(azure_->place(address(prefix)))
                  : open_s3_store(s3_place_from_environment(address(prefix)));
}

std::unique_ptr<ObjectStore> Backend::open_through(const StandIn& relay, const std::string& prefix,
                                                   std::chrono::seconds patience) const {
    if (azure_) {
        auto place = azure_->place(address(prefix), relay.port());
        place.patience = patience;
        return open_azure_store(place);
    }
    auto place = s3_place_from_environment(address(prefix));
    place.endpoint = relay.url();
    place.patience = patience;
    return open_s3_store(place);
}

// The header Host stays the relay's, since it is signed.
StandInAnswer Backend::forward(const StandInRequest& request) {
    HttpRequest relayed;
    relayed.method = request.method;
    relayed.url = parse_http_url(azure_ ? azure_->endpoint() : s3_->endpoint()).value();
    relayed.url.target = request.target;
    relayed.headers = request.headers;
    relayed.headers.erase("content-length");
    relayed.headers.erase("connection");
    relayed.body = request.body;
    auto answer = http_->exchange(relayed);

    const std::string length = answer.header("content-length");
    for (const char* name : {"content-length", "transfer-encoding", "connection"}) {
        answer.headers.erase(name);
    }
    if (request.method == "HEAD" && !length.empty()) {
        answer.headers["Content-Length"] = length;
    }
    return {.status = static_cast<int>(answer.status),
            .body = std::move(answer.body),
            .headers = std::move(answer.headers)};
}

}  // namespace conformance
