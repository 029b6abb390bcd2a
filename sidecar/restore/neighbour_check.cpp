#include "sidecar/restore/neighbour_check.hpp"

#include "sidecar/base/file_text.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/cookie_candidates.hpp"
#include "sidecar/rabbitmq/khepri_members.hpp"
#include "sidecar/repository/backup_log.hpp"
#include "sidecar/repository/file_reader.hpp"

#include <algorithm>
#include <fstream>
#include <iterator>
#include <set>

namespace hot_backup {
namespace {

using Names = std::set<std::string>;

constexpr std::string_view cluster_file = "cluster_nodes.config";
constexpr std::string_view restored_event = "restored";

void add(Names& names, const std::vector<std::string>& more) {
    names.insert(more.begin(), more.end());
}

void add_members(Names& names, const ClusterManifest& manifest) {
    for (const auto& part : manifest.parts) {
        names.insert(part.node);
    }
    for (const auto& missing : manifest.missing) {
        names.insert(missing.node);
    }
}

// Adds the cluster members that the node itself had recorded in the backed-up files.
void add_from_backup(Names& names, const Repository& repository, const std::string& backup) {
    const auto list = "data/" + std::string(cluster_file);
    const auto khepri = "data/" + std::string(khepri_directory) + "/";
    auto manifest = repository.read_manifest(backup);
    names.insert(manifest.summary().node);
    while (const auto entry = manifest.next_file()) {
        if (entry->path == list) {
            FileReader content(repository, *entry, backup);
            std::string text;
            while (const auto piece = content.next()) {
                text += *piece;
            }
            add(names, nodes_in(text));
        } else if (entry->path.starts_with(khepri)) {
            FileReader content(repository, *entry, backup);
            KhepriMemberScanner members;
            while (const auto piece = content.next()) {
                members.scan(*piece);
            }
            names.insert(members.nodes().begin(), members.nodes().end());
        }
    }
}

// The same in the data directory that the restore replaces, as far as it can be read.
void add_from_directory(Names& names, const Path& directory) {
    add(names, nodes_in(text_of_file(directory / cluster_file)));

    std::error_code error;
    std::string buffer(1 << 16, '\0');
    for (std::filesystem::recursive_directory_iterator entry(directory / khepri_directory, error),
         end;
         !error && entry != end; entry.increment(error)) {
        if (std::error_code ignored; !entry->is_regular_file(ignored)) {
            continue;
        }
        std::ifstream file(entry->path(), std::ios::binary);
        KhepriMemberScanner members;
        while (file.read(buffer.data(), std::ssize(buffer)).gcount() > 0) {
            members.scan({buffer.data(), static_cast<std::size_t>(file.gcount())});
        }
        names.insert(members.nodes().begin(), members.nodes().end());
    }
}

// Adds the members of the newest cluster backup that lists the node.
void add_from_later_backups(Names& names, const Repository& repository, const std::string& node) {
    const auto clusters = repository.clusters();
    for (auto id = clusters.rbegin(); id != clusters.rend(); ++id) {
        Names members;
        try {
            add_members(members, repository.read_cluster(*id));
        } catch (const Error&) {
            continue;  // another backup says as much
        }
        if (members.contains(node)) {
            names.merge(members);
            return;
        }
    }
}

Names other_nodes(const Repository& repository, const std::string& cluster_backup,
                  const std::vector<NodeToRestore>& nodes, std::string& unread) {
    Names names;
    if (!cluster_backup.empty()) {
        add_members(names, repository.read_cluster(cluster_backup));
    }
    for (const auto& node : nodes) {
        try {
            if (!node.backup.empty()) {
                add_from_backup(names, repository, node.backup);
            }
        } catch (const Error& error) {
            unread = error.what();
        }
        add_from_directory(names, node.target);
        add_from_later_backups(names, repository, node.node);
    }
    for (const auto& node : nodes) {
        names.erase(node.node);
    }
    return names;
}

constexpr std::string_view after_restored_node = " to ";

void add_logged_restores(NeighbourQuestion& question, const Repository& repository) {
    for (const auto& event : read_later_log(repository, question.cluster_backup)) {
        if (event.event != restored_event) {
            continue;
        }
        const auto node = event.text.substr(0, event.text.find(after_restored_node));
        question.logged_restores[node] = event.when;
        if (std::ranges::contains(question.restored, node)) {
            question.restored_before = event.when;
        }
    }
}

}  // namespace

NeighbourCheck check_neighbours(const Repository& repository, const std::string& cluster_backup,
                                const std::vector<NodeToRestore>& nodes,
                                const NodeCredentials& credentials, const NeighbourRules& rules) {
    std::string unread;
    const auto others = other_nodes(repository, cluster_backup, nodes, unread);
    if (others.empty()) {
        return {{}, {}, unread};
    }
    NeighbourQuestion question;
    for (const auto& node : nodes) {
        question.restored.push_back(node.node);
    }
    question.cluster_backup = cluster_backup;
    if (!cluster_backup.empty()) {
        add_logged_restores(question, repository);
    }
    question.lookup = host_lookup();
    question.interrupt = throw_if_interrupted;
    std::vector<std::string> cookies;
    try {
        question.tls = tls_options(credentials);
        cookies = cookie_candidates(credentials.cookie_file);
        question.cookie = cookies.front();
    } catch (const Error& error) {
        if (credentials.cookie_file || credentials.tls_file) {
            throw;
        }
        question.no_cookie = error.what();
    }
    auto neighbours = ask_neighbours({others.begin(), others.end()}, question);
    const auto unanswered = std::ranges::find_if(neighbours, [](const Neighbour& neighbour) {
        return neighbour.state == Neighbour::State::unknown && neighbour.is_running;
    });
    if (cookies.size() > 1 && unanswered != neighbours.end()) {
        question.cookie = node_access(credentials, unanswered->node).cookie;
        neighbours = ask_neighbours({others.begin(), others.end()}, question);
    }
    auto blocking = blocking_neighbours(neighbours, rules);
    return {std::move(neighbours), std::move(blocking), unread};
}

LogEvent restore_event(const std::string& node, const std::string& target) {
    return {now(), std::string(restored_event), node + std::string(after_restored_node) + target};
}

}  // namespace hot_backup
