#include "sidecar/backup/stopped_identity.hpp"

#include "sidecar/rabbitmq/erlang_text.hpp"
#include "sidecar/restore/restore.hpp"
#include "sidecar/storage/noatime_read.hpp"

#include <algorithm>
#include <set>

namespace hot_backup {
namespace {

constexpr std::size_t longest_identity = 200;

// As rabbit_hot_backup_identity:is_id/1.
bool is_identity(std::string_view text) {
    return !text.empty() && text.size() <= longest_identity &&
           std::ranges::all_of(text, [](char c) { return c >= '!' && c <= '~'; });
}

// Left by a restore, until the plugin starts.
std::string restored_identity(DataDirectory& data) {
    const auto file = data.find(restored_identity_file);
    return file ? std::string(data.read(*file, 0, longest_identity + 1)) : std::string();
}

// The plugin's file has `#{id => <<"...">>, ...}.`
std::string identity_beside(const NodeDirectory& directory) {
    try {
        const auto text = read_noatime(directory.path.string() + std::string(identity_suffix));
        const auto parts = parts_of_erlang_text(text);
        const auto value =
            std::find_if(std::ranges::find(parts, std::string_view("id"), &ErlangPart::text),
                         parts.end(), [](const auto& part) { return part.string.has_value(); });
        return value == parts.end() ? std::string() : *value->string;
    } catch (const Error&) {
        return {};  // missing or damaged
    }
}

// RabbitMQ's internal_cluster_id, if the bytes of the metadata have exactly one.
std::string cluster_id_in_metadata(DataDirectory& data) {
    constexpr std::string_view prefix = "rabbitmq-cluster-id-";
    constexpr std::size_t length = prefix.size() + 22;
    constexpr std::uint64_t step = std::uint64_t{1} << 20U;
    std::set<std::string> found;
    for (const auto& file : data.list("")) {
        if (!file.path.starts_with("coordination/") && !file.path.ends_with(".LOG") &&
            !file.path.starts_with("rabbit_runtime_parameters.")) {
            continue;
        }
        for (std::uint64_t offset = 0; offset < file.size && found.size() < 2; offset += step) {
            const auto bytes = data.read(file, offset, step + length);
            for (auto at = bytes.find(prefix); at != bytes.npos && at + length <= bytes.size();
                 at = bytes.find(prefix, at + 1)) {
                // The last byte of the binary's length precedes it.
                if (at > 0 && bytes[at - 1] == static_cast<char>(length)) {
                    found.emplace(bytes.substr(at, length));
                }
            }
        }
    }
    return found.size() == 1 ? *found.begin() : std::string();
}

}  // namespace

std::string find_identity(const NodeDirectory& directory, DataDirectory& data) {
    auto identity = restored_identity(data);
    if (!is_identity(identity)) {
        identity = identity_beside(directory);
    }
    if (!is_identity(identity)) {
        identity = cluster_id_in_metadata(data);
    }
    return is_identity(identity) ? identity : std::string();
}

}  // namespace hot_backup
