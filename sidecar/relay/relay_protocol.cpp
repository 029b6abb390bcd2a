#include "sidecar/relay/relay_protocol.hpp"

namespace hot_backup {

std::string encode_relay_reply(const RelayReply& reply) {
    return reply.fields.dump(-1, ' ', false, Json::error_handler_t::replace) + '\n' + reply.bytes;
}

std::string encode_relay_error(const Error& error) {
    Json fields{{"error", "failed"}, {"message", error.what()}, {"hint", error.hint()}};
    if (is_damage(error)) {
        fields["error"] = "damaged";
    } else if (error.code() == ErrorCode::not_found) {
        fields["error"] = "not_found";
    }
    return encode_relay_reply({fields});
}

RelayReply decode_relay_reply(std::string_view encoded, const std::string& node) {
    const auto end = encoded.find('\n');
    auto fields = Json::parse(encoded.substr(0, end), nullptr, false);
    if (end == std::string_view::npos || !fields.is_object()) {
        throw Error(ErrorCode::failed, node + " sent an invalid reply",
                    "Install the same version of the plugin on all nodes.");
    }
    if (!fields.contains("error")) {
        return {std::move(fields), std::string(encoded.substr(end + 1))};
    }
    const auto message = "on " + node + ": " + fields.value("message", "");
    const auto hint = fields.value("hint", "");
    if (fields["error"] == "not_found") {
        throw SystemError(ENOENT, Error(ErrorCode::not_found, message, hint));
    }
    throw Error(fields["error"] == "damaged" ? ErrorCode::damaged : ErrorCode::failed, message,
                hint);
}

Json encode_file_status(const FileStatus& status) {
    return {{"file", status.type == FileStatus::Type::file},
            {"directory", status.type == FileStatus::Type::directory},
            {"size", status.size},
            {"device", status.identity.device},
            {"inode", status.identity.inode},
            {"changed", status.changed.count()},
            {"archived", status.archived}};
}

FileStatus decode_file_status(const Json& fields) {
    FileStatus status;
    if (!fields.at("file").get<bool>()) {
        status.type = fields.at("directory").get<bool>() ? FileStatus::Type::directory
                                                         : FileStatus::Type::other;
    }
    fields.at("size").get_to(status.size);
    fields.at("device").get_to(status.identity.device);
    fields.at("inode").get_to(status.identity.inode);
    fields.at("archived").get_to(status.archived);
    status.changed = std::chrono::nanoseconds(fields.at("changed").get<std::int64_t>());
    return status;
}

std::string encode_file_identity(const FileIdentity& identity) {
    return std::to_string(identity.device) + ':' + std::to_string(identity.inode);
}

}  // namespace hot_backup
