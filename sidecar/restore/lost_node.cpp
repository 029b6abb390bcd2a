#include "sidecar/restore/lost_node.hpp"

#include "sidecar/base/shell_word.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/configured_repository.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/lineage/timeline.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/restore/neighbour_check.hpp"
#include "sidecar/restore/restore.hpp"
#include "sidecar/restore/target.hpp"
#include "sidecar/storage/file_server.hpp"
#include "sidecar/storage/node_limits.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Without those that a file system or file server adds. Throws if they cannot be read.
std::vector<std::string> ordinary_names_in(const Path& directory) {
    if (!posix_file_system().status(directory)) {
        return {};
    }
    auto names = posix_file_system().list(directory);
    std::erase_if(names, is_file_server_entry);
    return names;
}

// Nothing if the location is absent or empty.
std::optional<Repository> open_if_initialized(const Path& location) {
    try {
        return open_repository(location);
    } catch (const Error& error) {
        if (error.cause() != ErrorCause::repository_absent &&
            error.cause() != ErrorCause::repository_empty) {
            throw;
        }
        return std::nullopt;
    }
}

bool has_ever_had_backups(const Repository& repository) {
    auto& files = repository.file_system();
    return !repository.list().empty() || files.status(repository.directory() / highest_id_file) ||
           !std::ranges::all_of(files.list(repository.packs()), is_file_server_entry);
}

// Whether an empty location is a mounted volume, or the only thing on one. The directory that an
// unmounted volume leaves behind is just as empty.
bool is_on_new_volume(const Path& location) {
    const Path path = std::filesystem::weakly_canonical(location);
    if (is_mount_point(path)) {
        return !is_ephemeral(path);
    }
    const Path volume = path.parent_path();
    auto others = ordinary_names_in(volume);
    std::erase(others, path.filename().string());
    return others.empty() && is_mount_point(volume) && !is_ephemeral(volume);
}

// Null if there is none in the history of the selected backup.
const BackupOrigin* newest_complete_backup(const std::vector<BackupOrigin>& origins,
                                           const BackupOrigin& selected) {
    const BackupOrigin* newest = nullptr;
    for (const auto* origin : history_up_to(origins, selected.id)) {
        if (origin->of_cluster && origin->bootable && origin->missing_nodes().empty() &&
            origin->absent_parts.empty()) {
            newest = origin;
        }
    }
    return newest;
}

std::string describe_peers(const std::vector<Neighbour>& peers) {
    std::vector<std::string> states;
    states.reserve(peers.size());
    for (const auto& peer : peers) {
        const auto reason = peer.reason.empty() ? "" : " (" + peer.reason + ")";
        states.push_back(peer.node + ": " + std::string(to_string(peer.state)) + reason);
    }
    return joined(states, "; ");
}

class EmptyNode {
public:
    explicit EmptyNode(const LostNodeRequest& request)
        : request_(request),
          location_(absolute_directory(request.repository)),
          directory_(absolute_directory(request.directory)),
          node_(request.node.empty() ? directory_.filename().string() : request.node) {}

    LostNodeDecision decide() const {
        if (!node_.contains('@')) {
            throw Error(ErrorCode::usage, directory_.string() + " is not named after a node",
                        "Specify the data directory itself, such as "
                        "/var/lib/rabbitmq/mnesia/rabbit@HOST, or add --part NODE.");
        }
        const auto repository = open_if_initialized(location_);
        if (repository && has_ever_had_backups(*repository)) {
            return decide_by_backups(*repository);
        }
        if (!repository && !is_in_store(location_) && !is_on_new_volume(location_)) {
            throw doubt(location_.string() + " is neither a repository nor a new, mounted volume",
                        "Mount the backup volume there.");
        }
        require_first_start();
        return StartWithoutRestore{"new_repository",
                                   location_.string() + " has never had a backup"};
    }

private:
    Error doubt(const std::string& reason, const std::string& advice) const {
        return {
            ErrorCode::failed, node_ + " has no data, and " + reason,
            advice + " If the node is meant to start empty, start it once without this command."};
    }

    void require_no_other_data() const {
        for (const auto& name : ordinary_names_in(directory_.parent_path())) {
            if (const Path other = directory_.parent_path() / name; has_marks_of_a_node(other)) {
                throw doubt(other.string() + " is a data directory",
                            "If the host name has changed, change it back. Otherwise restore "
                            "without --if-lost.");
            }
        }
    }

    void require_first_start() const {
        require_no_other_data();
        if (!last_repository(directory_).empty() ||
            is_there(directory_.string() + std::string(staging_suffix))) {
            throw doubt("its backups are no longer in " + location_.string(),
                        "Mount the backup volume there, or restore from a copy.");
        }
        const auto copy_to = request_.locate_copy();
        if (copy_to.empty()) {
            return;
        }
        if (const auto copy = open_if_initialized(copy_to); copy && has_ever_had_backups(*copy)) {
            throw doubt("only the off-site copy has backups",
                        "Run `rabbitmq-hot-backup restore latest --repository " +
                            shell_word(copy_to) + " --target-dir " + shell_word(directory_) + "`.");
        }
    }

    LostNodeDecision decide_by_backups(const Repository& repository) const {
        if (repository.list().empty()) {
            throw doubt("no backup is left in " + location_.string(), "Restore from a copy.");
        }
        const auto found = request_.select_backup(repository, node_);
        const auto origin = found.chosen ? *found.chosen : read_origin(repository, found.id);
        const NodeToRestore self{node_, origin.of_cluster ? "" : origin.id, directory_};
        const auto peers = check_neighbours(repository, origin.of_cluster ? origin.id : "", {self},
                                            request_.credentials, {});
        if (can_join(peers.neighbours, origin)) {
            return StartWithoutRestore{"join_cluster",
                                       node_ + " must join its running cluster as an empty node"};
        }
        if (!origin.is_of(node_)) {
            throw doubt("the backups are of " + source_name(origin) + " (" +
                            describe_peers(peers.neighbours) + ")",
                        "If the host name has changed, change it back. A new member needs a "
                        "running cluster and its cookie.");
        }
        if (!peers.neighbours.empty()) {
            const auto origins = found.chosen ? found.origins->readable : std::vector{origin};
            throw doubt("no majority of its cluster is known to be running with the data (" +
                            describe_peers(peers.neighbours) + ")",
                        "If other members still have their data, start them. " +
                            cluster_step(newest_complete_backup(origins, origin)));
        }
        if (!peers.unread.empty()) {
            throw doubt("the cluster members in its backup cannot be read: " + peers.unread,
                        "Run `rabbitmq-hot-backup verify --all`.");
        }
        if (!found.passed_over.empty()) {
            throw doubt("the newer backup " + found.passed_over.front().id + " cannot be read",
                        "To accept an older one, run " + restore_step(origin) + ".");
        }
        require_lost_volume(origin);
        return RestoreLostNode{node_, origin.id};
    }

    // `rabbitmqctl reset` also empties the directory, but leaves the files beside it.
    void require_lost_volume(const BackupOrigin& origin) const {
        require_no_other_data();
        const Path identity = directory_.string() + std::string(identity_suffix);
        if (is_there(identity)) {
            throw doubt("may have been reset on purpose: " + identity.string() + " still exists",
                        "To restore it, run " + restore_step(origin) + " with --force.");
        }
    }

    // Empty members must not be able to outvote those that have the data.
    bool can_join(const std::vector<Neighbour>& peers, const BackupOrigin& origin) const {
        const auto serves_data = [&](const Neighbour& peer) {
            const bool awaits_our_part =
                peer.state == Neighbour::State::restored && origin.nodes.contains(node_);
            return !origin.identity.empty() && peer.served_identity == origin.identity &&
                   !peer.members.empty() && !awaits_our_part;
        };
        const auto serving = std::ranges::count_if(peers, serves_data);
        return std::ranges::any_of(peers, [&](const Neighbour& peer) {
            const bool has_vote = std::ranges::contains(peer.members, node_);
            return serves_data(peer) && (!has_vote || 2 * serving > std::ssize(peer.members));
        });
    }

    std::string cluster_step(const BackupOrigin* complete) const {
        if (complete == nullptr || !complete->nodes.contains(node_)) {
            return "No backup of all members was found: see docs/restore.md.";
        }
        return "If all have lost it, stop them, and restore the complete backup " + complete->id +
               " on every member, here with " + restore_step(*complete) + ".";
    }

    std::string restore_step(const BackupOrigin& origin) const {
        return "`rabbitmq-hot-backup restore " + origin.id + " --part " + shell_word(node_) +
               " --target-dir " + shell_word(directory_) + request_.repository_options + "`";
    }

    const LostNodeRequest& request_;
    Path location_;
    Path directory_;
    std::string node_;
};

}  // namespace

bool has_node_data(const Path& directory) {
    const Path path = absolute_directory(directory);
    if (is_there(path) && !posix_file_system().status(path)) {
        throw Error(ErrorCode::failed, path.string() + " is a broken symbolic link",
                    "Mount the disk that it points to.");
    }
    return !ordinary_names_in(path).empty();
}

LostNodeDecision decide_on_lost_node(const LostNodeRequest& request) {
    if (has_node_data(request.directory)) {
        return StartWithoutRestore{"has_data", request.directory + " has data"};
    }
    return EmptyNode(request).decide();
}

}  // namespace hot_backup
