// Backend: the server of object storage that HOT_BACKUP_TEST_STORE names, shared by all cases:
// seaweedfs (the default), minio or azurite.
#pragma once

#include "sidecar/storage/http/http_client.hpp"
#include "sidecar/storage/object_store.hpp"
#include "tests/harness/azure_server.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/s3/stand_in.hpp"

namespace conformance {

class Backend {
public:
    // Skips the case if the server is not installed.
    static Backend& under_test();

    // One that has no objects yet.
    std::string new_prefix() { return "case-" + std::to_string(++prefixes_); }
    std::unique_ptr<hot_backup::ObjectStore> open(const std::string& prefix) const;
    // With a relay in the server's place. Requests are retried for `patience`.
    std::unique_ptr<hot_backup::ObjectStore> open_through(const StandIn& relay,
                                                          const std::string& prefix,
                                                          std::chrono::seconds patience) const;
    // The address of a repository, and what a program needs to reach it through the relay.
    std::string address(const std::string& prefix) const;
    harness::Environment environment_through(const StandIn& relay) const;
    // The server's answer to a request that a relay has received.
    StandInAnswer forward(const StandInRequest& request);

private:
    Backend();

    std::optional<harness::S3Server> s3_;
    std::optional<harness::AzureServer> azure_;
    std::optional<hot_backup::HttpClient> http_;
    unsigned prefixes_ = 0;
};

}  // namespace conformance
