#include "sidecar/restore/node_directory.hpp"

#include "sidecar/broker/compatibility_check.hpp"
#include "sidecar/rabbitmq/feature_flags.hpp"
#include "sidecar/restore/running_node.hpp"
#include "sidecar/restore/target.hpp"
#include "sidecar/storage/noatime_read.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <system_error>

namespace hot_backup {
namespace {

namespace fs = std::filesystem;

constexpr const char* example =
    "Specify the node's data directory, such as /var/lib/rabbitmq/mnesia/rabbit@HOST.";

// Entries that RabbitMQ creates in a data directory. Even a damaged one has at least one of them.
constexpr std::array remains_of_a_node{"schema.DAT", "msg_stores", "quorum", "coordination",
                                       "cluster_nodes.config"};

// The usual locations of data directories in a volume, depending on its mount point.
constexpr std::array usual_places{"", "mnesia", "rabbitmq/mnesia", "lib/rabbitmq/mnesia",
                                  "var/lib/rabbitmq/mnesia"};

bool is_node_directory(const Path& path) {
    return std::ranges::any_of(remains_of_a_node,
                               [&](const char* name) { return is_there(path / name); });
}

std::vector<Path> node_directories_around(const Path& place) {
    std::vector<Path> found;
    for (const char* usual : usual_places) {
        const Path parent = *usual == '\0' ? place : place / usual;
        std::error_code error;
        if (!fs::is_directory(parent, error)) {
            continue;
        }
        for (const auto& name : list_noatime(parent)) {
            if (is_node_directory(parent / name)) {
                found.push_back(parent / name);
            }
        }
    }
    return found;
}

Path find_directory(const Path& place) {
    std::error_code error;
    const Path path = fs::canonical(place, error);
    if (error || !fs::is_directory(path, error)) {
        throw Error(ErrorCode::usage, "directory " + place.string() + " does not exist", example);
    }
    if (is_node_directory(path)) {
        return path;
    }
    const auto found = node_directories_around(path);
    if (found.empty()) {
        throw Error(ErrorCode::usage, place.string() + " is not the data directory of a node",
                    example);
    }
    if (found.size() > 1) {
        std::string list;
        for (const auto& directory : found) {
            list += (list.empty() ? "" : ", ") + directory.string();
        }
        throw Error(ErrorCode::usage,
                    "there are " + std::to_string(found.size()) + " nodes in " + place.string(),
                    "Specify one of them: " + list + ".");
    }
    return fs::canonical(found.front());
}

bool is_node_name(std::string_view text) {
    const auto at = text.find('@');
    return at != std::string_view::npos && at > 0 && at + 1 < text.size();
}

// Ra keeps the files of each node in a directory with its name, and RabbitMQ begins both systems at
// each start. A node that was renamed has several.
std::set<std::string> named_by_raft(const Path& directory) {
    std::set<std::string> names;
    for (const char* system : {"coordination", "quorum"}) {
        std::error_code error;
        if (fs::is_directory(directory / system, error)) {
            for (const auto& name : list_noatime(directory / system)) {
                if (is_node_name(name)) {
                    names.insert(name);
                }
            }
        }
    }
    return names;
}

std::string name_of_node(const Path& directory, const std::optional<std::string>& given) {
    const auto names = named_by_raft(directory);
    const std::string own = directory.filename();
    if (given) {
        if (!is_node_name(*given)) {
            throw Error(ErrorCode::usage, "invalid node name \"" + *given + "\"",
                        "Expected NAME@HOST, such as rabbit@broker-1.");
        }
        if (!names.empty() && !names.contains(*given)) {
            throw Error(ErrorCode::usage,
                        "the files in " + directory.string() + " belong to " + *names.begin() +
                            ", not to " + *given,
                        "Omit --node-name. To change the node name, restore the backup into "
                        "another node (--into).");
        }
        return *given;
    }
    if (names.size() == 1) {
        return *names.begin();
    }
    if (is_node_name(own) && (names.empty() || names.contains(own))) {
        return own;
    }
    throw Error(
        ErrorCode::usage, "cannot determine the node name from the files in " + directory.string(),
        "Specify the node's original name with --node-name, such as --node-name rabbit@HOST.");
}

// A damaged file counts as lost.
void read_feature_flags(NodeDirectory& directory) {
    constexpr std::uintmax_t largest_file = 1U << 20U;
    for (const Path& path : {Path(directory.path.string() + std::string(feature_flags_suffix)),
                             directory.path / "feature_flags"}) {
        std::error_code error;
        if (!fs::is_regular_file(path, error) || fs::file_size(path, error) > largest_file) {
            continue;
        }
        if (const auto flags = parse_feature_flags(read_noatime(path))) {
            directory.feature_flags = path;
            directory.khepri = flags->khepri;
            directory.series = flags->series;
            return;
        }
    }
}

void measure(NodeDirectory& found) {
    walk_noatime(found.path, [&](const std::string&, const struct stat& status) {
        if (S_ISREG(status.st_mode)) {
            found.bytes += static_cast<std::uint64_t>(status.st_size);
            const Timestamp written{std::chrono::seconds(status.st_mtim.tv_sec) +
                                    std::chrono::microseconds(status.st_mtim.tv_nsec / 1000)};
            found.last_write = std::max(found.last_write, written);
        }
    });
}

}  // namespace

bool NodeDirectory::is_newer_than_supported() const {
    return series > newest_supported_series();
}

NodeDirectory find_node_directory(const Path& place, const std::optional<std::string>& node) {
    NodeDirectory found;
    found.path = find_directory(place);
    throw_if_in_use(found);
    found.node = name_of_node(found.path, node);
    found.khepri = !is_there(found.path / "schema.DAT") && !is_there(found.path / "LATEST.LOG");
    read_feature_flags(found);
    measure(found);
    return found;
}

void throw_if_in_use(const NodeDirectory& directory) {
    if (const auto evidence = node_that_uses(directory.path)) {
        throw Error(
            ErrorCode::failed, "a running node uses " + directory.path.string() + ": " + *evidence,
            "Back it up online: run `rabbitmq-hot-backup create` without --from-directory.");
    }
}

void throw_if_changed(const NodeDirectory& directory) {
    throw_if_in_use(directory);
    NodeDirectory now;
    now.path = directory.path;
    measure(now);
    if (now.bytes != directory.bytes || now.last_write != directory.last_write) {
        throw Error(ErrorCode::failed, directory.path.string() + " changed while it was read",
                    "A node on another host may be using this directory. Stop it, then try again.");
    }
}

std::optional<Path> configuration_of(const NodeDirectory& directory) {
    constexpr std::string_view base = "/var/lib/rabbitmq/mnesia";
    std::vector<Path> candidates{directory.path.string() + std::string(configuration_suffix)};
    const std::string parent = directory.path.parent_path();
    if (parent.ends_with(base)) {
        candidates.emplace_back(parent.substr(0, parent.size() - base.size()) + "/etc/rabbitmq");
    }
    const auto found = std::ranges::find_if(candidates, [](const Path& path) {
        std::error_code error;
        return fs::is_directory(path, error);
    });
    return found == candidates.end() ? std::nullopt : std::optional(*found);
}

}  // namespace hot_backup
