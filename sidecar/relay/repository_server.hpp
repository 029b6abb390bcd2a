// Repository server: answers the requests of readers on other nodes from this node's repository.
//
// It serves stored bytes, so it needs no key. It changes nothing but pins. Each request stands
// alone, so the server may be restarted between any two. Not thread-safe.
#pragma once

#include "sidecar/base/rate_limiter.hpp"
#include "sidecar/relay/relay_protocol.hpp"
#include "sidecar/repository/repository.hpp"

#include <list>

namespace hot_backup {

class RepositoryServer {
public:
    // `rate_limit`: bytes per second; 0 is unlimited.
    RepositoryServer(FileSystem& storage, const Path& directory, std::uint64_t rate_limit);

    // Returns the encoded reply, even if the request is invalid or fails.
    std::string answer(std::string_view request);

private:
    RelayReply execute(const Json& request);
    Path resolve(const std::string& relative) const;
    OpenFile& open(const Path& path, const std::string& identity);
    RelayReply read(const Path& path, const Json& request);

    FileSystem& storage_;
    const Repository stored_;  // without decryption
    RateLimiter limiter_;
    // The most recently used first. An open file keeps its read-ahead.
    std::list<std::pair<Path, std::unique_ptr<OpenFile>>> files_;
};

}  // namespace hot_backup
