// Relay protocol: what a reader and the repository server on another node exchange. The plugin only
// forwards it. docs/internals/protocol.md, "Reading another node's repository".
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/storage/file_system.hpp"

namespace hot_backup {

// The most file content in one reply. Cluster traffic never waits behind more than this.
inline constexpr std::size_t relay_block_size = std::size_t{256} << 10;

struct RelayReply {
    Json fields = Json::object();
    std::string bytes = {};
};

std::string encode_relay_reply(const RelayReply& reply);
std::string encode_relay_error(const Error& error);
// Throws the error that the reply contains, with the name of `node`.
RelayReply decode_relay_reply(std::string_view encoded, const std::string& node);

Json encode_file_status(const FileStatus& status);
FileStatus decode_file_status(const Json& fields);
// Encodes the identity as a string, because not every JSON library preserves 64-bit integers.
std::string encode_file_identity(const FileIdentity& identity);

}  // namespace hot_backup
