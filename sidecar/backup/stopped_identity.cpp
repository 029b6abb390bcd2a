#include "sidecar/backup/stopped_identity.hpp"

#include "sidecar/rabbitmq/data_files.hpp"
#include "sidecar/rabbitmq/erlang_text.hpp"
#include "sidecar/repository/lineage/backup_origin.hpp"
#include "sidecar/restore/restore.hpp"
#include "sidecar/storage/noatime_read.hpp"

#include <algorithm>
#include <charconv>
#include <map>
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
    for (const auto& path : data_file_paths(restored_identity_file)) {
        if (const auto file = data.find(path)) {
            return std::string(data.read(*file, 0, longest_identity + 1));
        }
    }
    return {};
}

// The plugin's file has `#{id => <<"...">>, ...}.` Returns the first string or number after each
// key, at any depth. Empty if the file is missing or corrupt.
std::map<std::string, std::string> read_identity_file(const std::string& data_directory) {
    std::map<std::string, std::string> values;
    try {
        const auto text = read_noatime(data_directory + std::string(identity_suffix));
        std::string_view previous;
        std::string key;
        for (const ErlangPart& part : parts_of_erlang_text(text)) {
            if (part.text == "=>") {
                key = previous;
            } else if (part.string || (part.text.front() >= '0' && part.text.front() <= '9')) {
                values.try_emplace(key, part.string.value_or(std::string(part.text)));
            }
            previous = part.text;
        }
    } catch (const Error&) {
        return {};
    }
    return values;
}

// 0 if it is invalid.
std::uint64_t parse_sequence(std::string_view text) {
    std::int64_t number = 0;
    std::from_chars(text.data(), text.data() + text.size(), number);
    return static_cast<std::uint64_t>(std::max<std::int64_t>(number, 0));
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
        identity = read_identity_file(directory.path)["id"];
    }
    if (!is_identity(identity)) {
        identity = cluster_id_in_metadata(data);
    }
    return is_identity(identity) ? identity : std::string();
}

void add_stopped_timeline(Summary& summary) {
    DataIdentity& data = summary.identity;
    data = {data.id, data.supersedes};
    auto values = read_identity_file(summary.data_dir);
    const auto exists = [&](const std::string& path) {
        std::error_code error;
        return std::filesystem::exists(Path(summary.data_dir) / path, error);
    };
    if (std::ranges::any_of(data_file_paths(restored_identity_file), exists)) {
        data.timeline = "restored";  // the plugin has not started since, so it has not named one
    } else if (values["id"] == data.id && is_identity(values["name"]) &&
               is_identity(values["instance"])) {
        data.timeline = values["name"];
        data.since = parse_sequence(values["first"]);
        summary.stamp = {values["instance"], parse_sequence(values["issued"]), true};
    }
    if (data.timeline != initial_timeline && data.since == 0) {
        data.since = sequence_at(summary.instant);
    }
}

}  // namespace hot_backup
