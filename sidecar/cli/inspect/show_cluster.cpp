#include "sidecar/cli/inspect/show_cluster.hpp"

#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/inspect/show_list.hpp"
#include "sidecar/cli/inspect/show_sections.hpp"
#include "sidecar/cli/output/absent_files.hpp"
#include "sidecar/cli/output/cluster_output.hpp"
#include "sidecar/cli/output/cluster_parts_output.hpp"
#include "sidecar/cli/output/summary_output.hpp"
#include "sidecar/repository/maintenance/backup_set.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

void print_summary(const std::string& id, const ClusterManifest& manifest, Output& output) {
    const auto& summary = manifest.summary;
    output.line("backup      " + id + " (cluster of " + std::to_string(manifest.parts.size()) +
                ")");
    output.line("cluster     " + printable(summary.cluster) + ", backed up through " +
                printable(summary.coordinator));
    show_creation(summary, summary.new_bytes, {}, output);
    output.line("pause       " + describe_stop(manifest));
    output.line("metadata    " + printable(summary.metadata.store) + " of " +
                printable(summary.metadata_node) + ": " + describe_counts(summary.counts));
}

void print_missing(const ClusterManifest& manifest, Output& output) {
    for (const auto& missing : manifest.missing) {
        output.line("missing     " + printable(missing.node) +
                    (missing.since ? ", down since " + to_text(*missing.since) : ", down"));
    }
    for (const auto& queue : manifest.affected) {
        output.line("  " + pad(queue.effect, 10) + printable(queue.name) + "  in " +
                    printable(queue.vhost) + ": " + printable(queue.type) + ", " +
                    std::to_string(queue.present) + " of " +
                    plural(queue.members.size(), "member", "members") + " in the backup");
    }
}

// Nothing when no part in the repositories has the metadata.
std::optional<std::vector<StoredVhost>> read_queues(const std::vector<Repository>& repositories,
                                                    const std::string& id,
                                                    const std::vector<PlacedPart>& parts,
                                                    const ShowArguments& arguments,
                                                    Output& output) {
    const bool has_them = std::any_of(parts.begin(), parts.end(), [](const PlacedPart& placed) {
        return placed.part.metadata && placed.state == PartState::here;
    });
    if (!has_them && !find_metadata_part(repository_with_part(repositories, id, {}), id)) {
        return std::nullopt;
    }
    return read_vhosts(repositories, id, arguments.view, &output);
}

std::vector<NamedFile> absent_files_of_parts(const std::vector<PlacedPart>& parts, Output& output) {
    std::vector<NamedFile> absent;
    for (const auto& placed : parts) {
        if (placed.state == PartState::here) {
            try {
                add_new(absent_files(*placed.repository, placed.part.backup), absent);
            } catch (const Error& error) {
                if (error.code() != ErrorCode::damaged) {
                    throw;
                }
                output.warning(printable("the part of " + placed.part.node +
                                         " cannot be read: " + error.what()));
            }
        }
    }
    return absent;
}

}  // namespace

void show_cluster(const std::vector<Repository>& repositories, const std::string& cluster_id,
                  const ShowArguments& arguments, Output& output) {
    if (!arguments.list.empty()) {
        show_list(repositories, cluster_id, arguments, output);
        return;
    }
    const Repository& repository = repositories.front();
    const auto manifest = repository.read_cluster(cluster_id);
    const std::vector<Repository> at_hand{repository};
    const auto parts = place_parts(at_hand, cluster_id, manifest);
    print_summary(cluster_id, manifest, output);
    auto json = to_json(cluster_id, manifest);
    add_states(json, parts);
    show_condition(repository, cluster_id, manifest.summary, json, output);
    output.line("parts");
    print_parts(parts, output);
    print_missing(manifest, output);
    const auto reachable = place_parts(repositories, cluster_id, manifest);
    const auto absent = absent_files_of_parts(reachable, output);
    print_absent_files(absent, output);
    json["absent_files"] = to_json(absent);
    json["affected_queues"] = OrderedJson::array();
    for (const auto& queue : manifest.affected) {
        json["affected_queues"].push_back(to_json(queue));
    }
    if (const auto vhosts = read_queues(repositories, cluster_id, reachable, arguments, output)) {
        const auto& holder = repository_with_part(repositories, cluster_id, {});
        show_vhosts(*vhosts, read_stray_bindings(holder, choose_part(holder, cluster_id, {})),
                    arguments, json, output);
    } else {
        output.line("queues      in the repository of " +
                    printable(manifest.summary.metadata_node));
    }
    output.summary(std::move(json));
}

}  // namespace hot_backup
