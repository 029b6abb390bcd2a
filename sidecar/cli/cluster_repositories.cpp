#include "sidecar/cli/cluster_repositories.hpp"

#include "erlang_port/node_channel.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/relay/cluster_view.hpp"
#include "sidecar/relay/relay_session.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/maintenance/cluster_parts.hpp"
#include "sidecar/repository/open.hpp"

#include <algorithm>
#include <set>

namespace hot_backup {
namespace {

struct LocalShortage {
    bool exists = false;
    std::set<std::string> owners = {};  // the nodes that write to the first repository
};

// The oldest and the newest cluster backup stand for all of them.
LocalShortage find_local_shortage(const std::vector<Repository>& local, const ReadScope& scope) {
    const Repository& own = local.front();
    LocalShortage shortage;
    const auto examine = [&](const std::string& id, bool needs_all) {
        for (const auto& placed : place_parts(local, id, own.read_cluster(id))) {
            shortage.exists |=
                placed.state == PartState::elsewhere && (needs_all || scope.needs(placed.part));
            if (placed.part.repository == own.id()) {
                shortage.owners.insert(placed.part.node);
            }
        }
    };
    const auto examine_all = [&] {
        const auto ids = own.clusters();
        if (ids.empty()) {
            shortage.exists |= own.list_manifests().empty();
            return;
        }
        examine(ids.back(), true);
        if (!shortage.exists && ids.size() > 1) {
            examine(ids.front(), true);
        }
    };
    try {
        for (const auto& text : scope.backups) {
            if (own.has_cluster(text)) {
                examine(text, false);
            } else if (!own.has_manifest(text)) {
                examine_all();
                if (!shortage.exists && text != "latest") {
                    own.resolve(text);
                }
            }
        }
    } catch (const Error&) {
        throw_if_interrupted();
        shortage.exists = true;  // the command reports the error if the other nodes do not help
    }
    return shortage;
}

bool is_repository_of(const MemberLocation& node, const Path& path) {
    std::error_code error;
    return !node.error && (absolute_directory(node.location) == absolute_directory(path) ||
                           std::filesystem::equivalent(node.location, path, error));
}

// A session with the node on this machine whose repository is `path`. Null if there is none.
std::unique_ptr<RelaySession> connect_to_owner(const Path& path, const NodeArguments& named,
                                               const std::set<std::string>& owners,
                                               Output& output) {
    for (const auto& node : owners.empty() ? std::set{named.name, default_node()} : owners) {
        bool owner_runs = false;
        try {
            auto access = local_node_access(named.credentials, node);
            owner_runs = access && !owners.empty();
            if (owner_runs) {
                access->timeout = erlang::NodeOptions().timeout;  // worth waiting for
            }
            if (!access && (node == default_node() || (node == named.name && !owners.empty()))) {
                access = node_access(named.credentials, node);  // its host name is an alias
            }
            if (!access) {
                continue;
            }
            auto session =
                std::make_unique<RelaySession>(std::make_unique<erlang::NodeChannel>(*access));
            if (is_repository_of(session->gateway(), path)) {
                return session;
            }
            output.detail("the other nodes are not read: " + node + " uses another repository");
        } catch (const Error& error) {
            throw_if_interrupted();
            const auto text =
                printable("cannot read the other nodes through " + node + ": " + error.what());
            owner_runs ? output.warning(text) : output.detail(text);
        }
    }
    return nullptr;
}

// Owns what the repositories of the other nodes refer to.
struct ReachedCluster {
    std::unique_ptr<RelaySession> session;
    std::vector<std::unique_ptr<MemberFileSystem>> file_systems;
    std::vector<Repository> members;
    std::optional<ClusterView> view;

    void open_member(const MemberLocation& member, const std::vector<Repository>& local) {
        if (member.error) {
            throw Error(*member.error);
        }
        auto& file_system = *file_systems.emplace_back(session->file_system_of(member));
        auto repository = Repository::open(file_system, file_system.root());
        const auto is_same = [&](const Repository& other) { return other.id() == repository.id(); };
        if (std::ranges::none_of(local, is_same) && std::ranges::none_of(members, is_same)) {
            members.push_back(std::move(repository));
        }
    }

    void open_members(const std::vector<Repository>& local, Output& output) {
        for (const auto& member : session->other_members()) {
            try {
                open_member(member, local);
                output.detail("reading the repository of " + member.node + " through the cluster");
            } catch (const Error& error) {
                throw_if_interrupted();
                output.warning(printable("continuing without the repository of " + member.node +
                                         ": " + error.what()));
            }
        }
    }
};

std::optional<ReachedCluster> reached_cluster;

}  // namespace

ClusterRepositoriesScope::~ClusterRepositoriesScope() {
    reached_cluster.reset();
}

std::vector<Repository> open_cluster_repositories(const RepositoryArguments& arguments,
                                                  const ReadScope& scope, Output& output) {
    std::optional<Repository> own;
    std::exception_ptr absence;
    std::vector<Repository> repositories;
    try {
        own = repositories.emplace_back(open_repository(arguments.path));
    } catch (const Error& error) {
        if (error.code() != ErrorCode::not_found ||
            storage_of(arguments.path).status(Path(arguments.path) / "repository.json")) {
            throw;
        }
        absence = std::current_exception();
    }
    for (const auto& path : arguments.with) {
        repositories.push_back(open_repository(path));
    }

    auto& cluster = reached_cluster ? *reached_cluster : reached_cluster.emplace();
    if (!cluster.session) {
        const auto shortage = own ? find_local_shortage(repositories, scope) : LocalShortage{true};
        if (shortage.exists) {
            cluster.session = connect_to_owner(arguments.path, scope.node, shortage.owners, output);
        }
        if (cluster.session) {
            cluster.open_members(repositories, output);
            cluster.view.emplace(arguments.path, own, cluster.members);
        }
    }
    const bool borrows = cluster.view && cluster.view->has_borrowed();
    if (borrows && own) {
        repositories.front() = cluster.view->repository();
    } else if (borrows) {
        output.note("there is no repository at " + printable(arguments.path) +
                    ": reading the backups of the other nodes");
        repositories.insert(repositories.begin(), cluster.view->repository());
    } else if (absence) {
        std::rethrow_exception(absence);
    }
    repositories.append_range(cluster.members);
    return repositories;
}

}  // namespace hot_backup
