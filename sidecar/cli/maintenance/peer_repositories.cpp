#include "sidecar/cli/maintenance/peer_repositories.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/storage/object/cache_control.hpp"
#include "sidecar/storage/store_settings.hpp"

#include <algorithm>
#include <thread>

namespace hot_backup {
namespace {

std::string peer_names(const PeerParts& parts) {
    std::vector<std::string> names;
    for (const auto& part : parts) {
        names.push_back(part.node);
    }
    return joined(names, ", ");
}

}  // namespace

void prepare_as_peer(const Repository& repository, const PeerArguments& arguments,
                     const std::vector<std::string>& ids) {
    if (arguments.expected_repository.empty()) {
        return;
    }
    if (repository.id() != arguments.expected_repository) {
        throw Error(ErrorCode::not_found,
                    repository.directory().string() +
                        " is not the repository in which the part was created");
    }
    // The coordinator reports a backup before the other nodes have stored its manifest.
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(10);
    for (const auto& id : ids) {
        while (!repository.has_cluster(id) && !repository.parts_here(id).empty() &&
               std::chrono::steady_clock::now() < deadline) {
            throw_if_interrupted();
            std::this_thread::sleep_for(std::chrono::milliseconds(200));
            refresh_listing(repository.file_system(), repository.cluster_manifests());
        }
    }
}

std::vector<PeerParts> PeerRepositories::of(const std::string& id) {
    if (repository_.has_manifest(id)) {
        return {};
    }
    std::vector<PeerParts> peers;
    try {
        bool is_original = false;
        for (const auto& part : repository_.read_cluster(id).parts) {
            const auto peer = std::ranges::find(
                peers, part.repository, [](const PeerParts& one) { return one[0].repository; });
            if (part.repository == repository_.id()) {
                is_original = true;
                own_node_ = part.node;
            } else {
                (peer != peers.end() ? *peer : peers.emplace_back()).push_back(part);
            }
        }
        if (!is_original) {
            throw Error(ErrorCode::failed, repository_.directory().string() + " holds only a copy");
        }
    } catch (const Error& error) {
        throw_if_interrupted();
        failures_.emplace_back(
            error.code(), "cannot locate the other parts of " + id + ": " + error.what(),
            "Run the command on another node, or in each repository separately.");
        peers.clear();
    }
    return peers;
}

erlang::NodeOptions PeerRepositories::entry_node() const {
    const auto& node = arguments_.node;
    const bool use_own = !arguments_.node_given && local_node_access(node.credentials, own_node_);
    return node_access(node.credentials, use_own ? own_node_ : node.name);
}

PeerResult PeerRepositories::run(const PeerParts& parts, const PeerCommand& command,
                                 const std::string& phase) {
    auto next_progress = std::chrono::steady_clock::now();
    const auto while_waiting = [&] {
        throw_if_interrupted();
        // The plugin ends a job that stays silent.
        if (!phase.empty() && std::chrono::steady_clock::now() >= next_progress) {
            output_.progress(phase, 0, 0);
            next_progress += std::chrono::seconds(10);
        }
    };
    for (const auto& part : parts) {
        if (unreachable_.contains(part.node)) {
            continue;
        }
        try {
            auto entry = entry_node();
            entry.interrupt = while_waiting;
            return run_on_peer(entry, part, command);
        } catch (const Error& error) {
            throw_if_interrupted();
            unreachable_.emplace(part.node, error);
        }
    }
    return {.error = unreachable_.at(parts.front().node)};
}

void PeerRepositories::fail(const std::string& id, const PeerParts& parts, const Error& error) {
    const auto message = id + " on " + peer_names(parts) + ": " + error.what();
    const bool is_unreachable = error.code() == ErrorCode::unreachable;
    if (!is_unreachable && error.code() != ErrorCode::not_found) {
        failures_.emplace_back(error, message, error.hint());
        return;
    }
    std::string options;
    for (const auto& part : parts) {
        if (!std::ranges::contains(arguments_.allow_missing, part.node)) {
            options += " --allow-missing=" + shell_word(part.node);
        }
    }
    if (options.empty()) {
        output_.warning("skipped " + message);
        return;
    }
    // `not_found` would mean that the backup is not in this repository.
    failures_.emplace_back(is_unreachable ? ErrorCode::unreachable : ErrorCode::failed, message,
                           (is_unreachable && !error.hint().empty() ? error.hint() + ' ' : "") +
                               "Try again when that part is available. If it is lost, run "
                               "rabbitmq-hot-backup with" +
                               options + '.');
}

void report_peer(const PeerParts& parts, const PeerResult& result, OrderedJson& summary,
                 Output& output) {
    output.line((result.error ? "  NOT on " : "  also on ") + printable(peer_names(parts)));
    for (const auto& part : parts) {
        OrderedJson node{{"node", part.node}, {"done", !result.error}};
        if (result.error) {
            node["error"] = replace_invalid_utf8(result.error->what());
        }
        summary["other_nodes"].push_back(std::move(node));
    }
}

PeerResult PeerRepositories::apply(const std::string& id, const PeerParts& parts,
                                   const PeerCommand& command) {
    auto result = run(parts, command);
    if (result.error) {
        fail(id, parts, *result.error);
    }
    return result;
}

void PeerRepositories::annotate(const std::string& id, const PeerCommand& command,
                                OrderedJson& summary) {
    if (arguments_.this_node || !arguments_.expected_repository.empty() ||
        !repository_.has_cluster(id)) {
        return;
    }
    PeerParts parts;
    try {
        parts = repository_.read_cluster(id).parts;
    } catch (const Error& error) {
        throw_if_interrupted();
        output_.warning("only this repository was changed: " + std::string(error.what()));
        return;
    }
    const auto is_here = [&](const ClusterPart& part) {
        return part.repository == repository_.id() || repository_.has_part(part);
    };
    // A copy that was made with rsync has the UUID of its original.
    const auto was_created_here = [&](const ClusterPart& part) {
        return part.repository == repository_.id() &&
               (arguments_.is_node_repository ||
                is_same_location(part.path, repository_.directory().string()));
    };
    if (std::ranges::any_of(parts, was_created_here)) {
        for (const auto& peer : of(id)) {
            if (!std::ranges::all_of(peer, is_here)) {
                report_peer(peer, apply(id, peer, command), summary, output_);
            }
        }
    } else if (std::erase_if(parts, is_here); !parts.empty()) {
        output_.warning("only this copy of " + id + " was changed, not the parts of " +
                        peer_names(parts));
    }
}

std::optional<Error> PeerRepositories::failure(const std::string& what) const {
    if (failures_.empty()) {
        return std::nullopt;
    }
    constexpr std::size_t most_named = 10;
    std::vector<std::string> messages;
    for (std::size_t index = 0; index < std::min(failures_.size(), most_named); ++index) {
        messages.emplace_back(failures_[index].what());
    }
    if (failures_.size() > most_named) {
        messages.push_back("and " + std::to_string(failures_.size() - most_named) + " more");
    }
    return Error(failures_.front().code(), what + ": " + joined(messages, "; "),
                 failures_.front().hint());
}

void PeerRepositories::warn_if_failed(const std::string& what) const {
    if (const auto error = failure(what)) {
        output_.warning(printable(error->what()));
    }
}

void PeerRepositories::throw_if_failed(const std::string& what) const {
    if (const auto error = failure(what)) {
        throw Error(*error);
    }
}

}  // namespace hot_backup
