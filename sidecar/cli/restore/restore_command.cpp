#include "sidecar/cli/restore/restore_command.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/configured_repository.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/output/absent_files.hpp"
#include "sidecar/cli/output/annotations_output.hpp"
#include "sidecar/cli/output/origin_output.hpp"
#include "sidecar/cli/reader_pins.hpp"
#include "sidecar/cli/restore/dry_run.hpp"
#include "sidecar/cli/restore/first_start.hpp"
#include "sidecar/cli/restore/neighbour_output.hpp"
#include "sidecar/cli/restore/proven_renaming.hpp"
#include "sidecar/cli/restore/remaining_steps.hpp"
#include "sidecar/cli/restore/restored_node.hpp"
#include "sidecar/cli/restore/returning_settings.hpp"
#include "sidecar/cli/suggested_command.hpp"
#include "sidecar/diagnostics/check_settings.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/lineage/absent_parts.hpp"
#include "sidecar/repository/maintenance/bootable.hpp"
#include "sidecar/repository/maintenance/complete_backup.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/repository/repository.hpp"
#include "sidecar/restore/lost_node.hpp"
#include "sidecar/restore/ownership.hpp"
#include "sidecar/restore/start_steps.hpp"
#include "sidecar/restore/startup_check.hpp"

#include <algorithm>
#include <chrono>

namespace hot_backup {
namespace {

void create_missing_parent(const Repository& repository, const Path& target,
                           const RestoreArguments& arguments) {
    const auto path = missing_parent(target);
    if (!path) {
        return;
    }
    const Target parent(*path, repository.directory());
    const Ownership ownership(arguments.owner ? arguments.owner : service_owner(*path), parent);
    make_directory(parent.data_directory());
    ownership.give(parent.data_directory());
    sync_target(parent.parent());
}

// `cluster`: the backup that it is a part of, or empty.
Restored restore(const Repository& repository, const std::string& id, const std::string& cluster,
                 const Path& target, const RestoreArguments& arguments, ReaderPins& pins,
                 Output& output) {
    create_missing_parent(repository, target, arguments);
    RestoreOptions options;
    options.target = target;
    options.force = arguments.force;
    options.salvage = arguments.salvage;
    options.single_directory = arguments.single_directory;
    options.crash_recovery = arguments.crash_recovery;
    options.owner = arguments.owner ? arguments.owner : service_owner(target);
    if (!arguments.as_node.empty() && arguments.as_node != repository.node_of(id)) {
        options.renaming = proven_renaming(repository, id, arguments, output);
    }
    const auto summary = repository.read_manifest(id).summary();
    PreparedStart first_start;
    options.add_files = [&](const Path& directory, const RestoreOptions::Created& created) {
        first_start =
            prepare_or_warn(repository, summary,
                            {cluster.empty() ? id : cluster, summary.node,
                             links_to_hold(summary, target, arguments), directory, created});
    };
    RestoreCallbacks callbacks;
    callbacks.interrupt = throw_if_interrupted;
    const auto task = id + ' ' + this_process().host + ' ' + absolute_directory(target).string();
    callbacks.progress = [&](std::uint64_t done, std::uint64_t total) {
        pins.persist(task);  // not earlier: a rejected restore leaves no pin
        output.progress("restore " + id, done, total);
    };
    const auto start = std::chrono::steady_clock::now();
    auto node = restore_node(repository, id, options, callbacks);
    postpone_interrupts();  // the node is in place: the user needs its warnings and start steps
    const std::chrono::duration<double> time = std::chrono::steady_clock::now() - start;
    if (!cluster.empty()) {
        log_or_warn(repository, cluster,
                    restore_event(node.node, printable(node.data_directory.string())), output);
    }
    node.warnings.append_range(storage_warnings(node, machine_storage()));
    node.warnings.append_range(missing_key_warnings(node));
    node.warnings.append_range(first_start.problems);
    auto start_here = start_steps(node);
    const auto recovery = forecast_recovery(repository, id, cluster, node.clean_start.messages,
                                            !options.crash_recovery);
    return {std::move(node),
            id,
            time.count(),
            std::move(start_here),
            absent_files(repository, id),
            recovery,
            options.renaming.has_value(),
            summary.coverage,
            std::move(first_start),
            omitted_secrets(repository, id)};
}

std::vector<Neighbour> checked_neighbours(const Repository& repository, const std::string& cluster,
                                          const std::vector<NodeToRestore>& nodes,
                                          const RestoreArguments& arguments, Output& output) {
    const auto check = check_neighbours(
        repository, cluster, nodes, arguments.target.credentials,
        {arguments.beside_cluster, arguments.require_down, arguments.assumed_down});
    report_neighbours(check, nodes, output);
    return check.neighbours;
}

void throw_if_lost(std::size_t files) {
    if (files > 0) {
        throw Error(ErrorCode::damaged,
                    "the backup is corrupt: " + plural(files, "file is", "files are") +
                        " missing or truncated in the restored node",
                    "They are listed as LOST. Another backup may have intact copies.");
    }
}

// The warnings have named the queues.
void throw_if_omitted(const Repository& repository, const std::string& id, bool has_omitted) {
    if (has_omitted) {
        throw Error(ErrorCode::failed,
                    "the node was restored, but backup " + id +
                        " lacks transient messages that it could not include",
                    omitted_messages_hint(repository, id));
    }
}

bool omits_requested(const Restored& restored) {
    return restored.coverage && restored.coverage->omits_requested();
}

void add_others(const Repository& repository, const std::string& cluster, const Restored& first,
                const std::vector<Neighbour>& neighbours, OrderedJson& json, Output& output) {
    json["other_nodes"] = to_json(neighbours);
    if (neighbours.empty()) {
        return;
    }
    print_peer_steps(neighbours, json, output);
    OtherNodes others;
    for (const auto& neighbour : neighbours) {
        if (neighbour.state != Neighbour::State::restored &&
            neighbour.state != Neighbour::State::member) {
            others.names.push_back(neighbour.node);
        }
    }
    others.khepri =
        repository.read_summary(cluster.empty() ? first.backup : cluster).metadata.store ==
        "khepri";
    print_start_alone(first, others, output);
    json["start_alone"] = start_alone_json(first, others);
}

void suggest_succession(const Repository& repository, const std::string& node,
                        const RestoreArguments& arguments, OrderedJson& summary, Output& output) {
    if (arguments.if_lost) {
        return;
    }
    auto location = arguments.repository;
    location.path = repository.directory();
    const auto command = recover_command_line(location, node);
    summary["recover"] = command;
    output.line("");
    output.paragraph(
        "If the original is gone for good, make this broker its successor once all nodes run:");
    output.command(command);
}

ExitCode finish_dry_run(OrderedJson json, const std::vector<Neighbour>& neighbours,
                        Output& output) {
    json["dry_run"] = true;
    json["other_nodes"] = to_json(neighbours);
    output.line("Dry run: nothing was changed.");
    output.summary(std::move(json));
    return exit_done;
}

// A node's backup, or its part of a cluster's.
ExitCode restore_one(const Repository& repository, const std::string& id,
                     const BackupOrigin& origin, const RestoreArguments& arguments,
                     ReaderPins& pins, Output& output) {
    const std::string cluster = origin.of_cluster ? origin.id : std::string();
    const auto summary = repository.read_manifest(id).summary();
    require_bootable(repository, id, summary);
    const auto neighbours = checked_neighbours(
        repository, cluster, {{summary.node, id, arguments.target_dir}}, arguments, output);
    if (!arguments.as_node.empty() && !neighbours.empty()) {
        throw no_renaming_in_cluster();
    }
    OrderedJson choice{{"source", to_json(origin)}};
    if (arguments.if_lost) {
        choice["outcome"] = "restored";
    }
    if (arguments.dry_run) {
        auto json = dry_run_restore(repository, id, arguments.target_dir, arguments, output);
        json.update(choice);
        return finish_dry_run(std::move(json), neighbours, output);
    }
    const auto restored =
        restore(repository, id, cluster, arguments.target_dir, arguments, pins, output);
    pins.complete();
    print(restored, output);
    auto json = to_json(restored);
    json.update(choice);
    add_others(repository, cluster, restored, neighbours, json, output);
    const auto& links = restored.first_start.links;
    print_held_links(links,
                     start_links_command(repository, origin.id, restored.node.node, arguments),
                     json, output);
    suggest_succession(repository, restored.node.node, arguments, json, output);
    output.summary(std::move(json));
    throw_if_lost(restored.node.lost.size());
    throw_if_omitted(repository, origin.id, omits_requested(restored));
    throw_if_held_unasked(links, arguments);
    return exit_done;
}

// Where a part is that is not in this repository.
std::string place_of(const ClusterPart& part) {
    return printable(part.node) + " in " + printable(part.path) + " on " + printable(part.host);
}

struct Parts {
    std::vector<ClusterPart> here;
    std::vector<ClusterPart> elsewhere;
};

Parts find_parts(const Repository& repository, const std::string& cluster,
                 const ClusterManifest& manifest, Output& output) {
    Parts parts;
    std::string elsewhere;
    for (const auto& part : manifest.parts) {
        if (repository.has_part(part)) {
            parts.here.push_back(part);
        } else if (part.repository == repository.id()) {
            throw Error(ErrorCode::damaged,
                        "the part of " + printable(part.node) + " in cluster backup " + cluster +
                            " is no longer in this repository",
                        "Restore another backup, or a single node with --part NODE.");
        } else {
            parts.elsewhere.push_back(part);
            elsewhere += (elsewhere.empty() ? "" : "; ") + place_of(part);
        }
    }
    if (parts.here.empty()) {
        throw Error(ErrorCode::not_found,
                    "no part of cluster backup " + cluster + " is in this repository",
                    "Restore each part from its own repository: " + elsewhere + ".");
    }
    if (!elsewhere.empty()) {
        output.line("Not in this repository; restore these parts from their own: " + elsewhere +
                    ".");
    }
    return parts;
}

// A manifest that somebody else has written must not lead out of the target.
Path target_of(const Path& base, const std::string& node) {
    if (node.empty() || node == "." || node == ".." || node.contains('/')) {
        throw Error(ErrorCode::damaged, "invalid node name \"" + printable(node) + "\"",
                    "Restore another backup, or a single node with --part NODE.");
    }
    return base / node;
}

// Each part becomes TARGET/NODE.
ExitCode restore_cluster(const Repository& repository, const BackupOrigin& origin,
                         const RestoreArguments& arguments, ReaderPins& pins, Output& output) {
    const std::string& cluster = origin.id;
    const auto manifest = repository.read_cluster(cluster);
    const auto parts = find_parts(repository, cluster, manifest, output);
    const Path base = arguments.target_dir;
    std::error_code error;
    if (!arguments.dry_run) {
        std::filesystem::create_directory(base, error);
    }
    if (error) {
        throw Error(ErrorCode::failed,
                    "cannot create directory " + printable(base.string()) + ": " + error.message(),
                    "Its parent directory must exist and be writable.");
    }
    std::vector<NodeToRestore> nodes;
    for (const auto& part : parts.here) {
        nodes.push_back({part.node, part.backup, target_of(base, part.node)});
    }
    const auto neighbours = checked_neighbours(repository, cluster, nodes, arguments, output);
    OrderedJson json{{"backup", cluster}, {"kind", "cluster"}, {"source", to_json(origin)}};
    json["parts"] = OrderedJson::array();
    json["elsewhere"] = OrderedJson::array();
    for (const auto& part : parts.elsewhere) {
        json["elsewhere"].push_back(
            {{"node", part.node}, {"path", part.path}, {"host", part.host}});
    }
    if (arguments.dry_run) {
        for (const auto& node : nodes) {
            json["parts"].push_back(
                dry_run_restore(repository, node.backup, node.target, arguments, output));
        }
        return finish_dry_run(std::move(json), neighbours, output);
    }
    std::size_t lost = 0;
    bool has_omitted = false;
    std::optional<Restored> first;
    std::vector<DefinitionKey> links;
    for (const auto& node : nodes) {
        auto restored =
            restore(repository, node.backup, cluster, node.target, arguments, pins, output);
        print(restored, output);
        output.line("");
        json["parts"].push_back(to_json(restored));
        lost += restored.node.lost.size();
        has_omitted |= omits_requested(restored);
        if (links.empty()) {
            links = restored.first_start.links;
        }
        if (!first) {
            first = std::move(restored);
        }
    }
    pins.complete();
    output.line("Start all nodes of the cluster at the same time: each waits for the others.");
    add_others(repository, cluster, *first, neighbours, json, output);
    print_held_links(links, start_links_command(repository, cluster, first->node.node, arguments),
                     json, output);
    suggest_succession(repository, first->node.node, arguments, json, output);
    output.summary(std::move(json));
    throw_if_lost(lost);
    throw_if_omitted(repository, cluster, has_omitted);
    throw_if_held_unasked(links, arguments);
    return exit_done;
}

std::string part_of(const Repository& repository, const std::string& cluster,
                    const std::string& node) {
    const auto manifest = repository.read_cluster(cluster);
    const auto part = std::ranges::find(manifest.parts, node, &ClusterPart::node);
    if (part == manifest.parts.end()) {
        std::string nodes;
        for (const auto& known : manifest.parts) {
            nodes += (nodes.empty() ? "" : ", ") + printable(known.node);
        }
        throw Error(ErrorCode::usage,
                    "cluster backup " + cluster + " has no part of " + printable(node),
                    "It has parts of " + nodes + ".");
    }
    if (!repository.has_part(*part)) {
        throw Error(ErrorCode::not_found,
                    "the part of " + printable(node) + " is not in this repository",
                    "Restore it from its own repository: " + place_of(*part) + ".");
    }
    return part->backup;
}

// A data directory is named after its node. A node that gets a new name has no backups of its own.
RestoreDestination destination_of(const RestoreArguments& arguments) {
    if (!arguments.part.empty()) {
        return {.node = arguments.part};
    }
    if (!arguments.as_node.empty()) {
        return {};
    }
    return {.node = absolute_directory(arguments.target_dir).filename().string()};
}

// The repository may have been changed at run time, which the configuration files do not show.
void warn_of_other_repository(const RestoreArguments& arguments, Output& output) {
    const auto& path = arguments.repository.path;
    const auto last =
        arguments.repository.given ? std::string() : last_repository(arguments.target_dir);
    if (!last.empty() && last != path) {
        output.warning("the node's last backup is not in " + path + " but in " + last +
                       ": to use it, add --repository " + last);
    }
}

ExitCode restore_selected_backup(const RestoreArguments& arguments, Output& output) {
    warn_of_other_repository(arguments, output);
    const auto repository = open_repository(arguments.repository.path);
    // With --part, skipping would give the nodes of one cluster different backups.
    const auto needed =
        arguments.part.empty() ? NeededParts{{repository}, has_all_parts} : NeededParts();
    const auto origin = choose_backup_to_restore(
        repository, arguments.backup, [&] { return destination_of(arguments); }, output, needed);
    const std::string& id = origin.id;
    ReaderPins pins(restore_pin_command, output);
    if (!arguments.dry_run) {
        pins.add_one({repository}, id);
    }
    output.line(printable(describe_restored(origin)));
    warn_of_missing_nodes(origin, output);
    if (const auto absent = AbsentPartFinder(repository).find(origin); !absent.empty()) {
        output.warning("backup " + id + ' ' + printable(describe_absent_parts(absent)) +
                       ". Restore all nodes from the same backup: `list` shows the complete ones");
    }
    report_returning_settings(repository, origin, output);
    if (!origin.of_cluster) {
        // One command for the nodes of any cluster, also for one that has a single node.
        const auto& part = arguments.part;
        if (const auto node = repository.read_manifest(id).summary().node;
            !part.empty() && part != node) {
            throw Error(ErrorCode::usage,
                        "backup " + id + " is of " + printable(node) +
                            " only, and has no part of " + printable(part),
                        "Omit --part.");
        }
        return restore_one(repository, id, origin, arguments, pins, output);
    }
    if (!arguments.as_node.empty()) {
        throw no_renaming_in_cluster();
    }
    if (!arguments.part.empty()) {
        return restore_one(repository, part_of(repository, id, arguments.part), origin, arguments,
                           pins, output);
    }
    return restore_cluster(repository, origin, arguments, pins, output);
}

LostNodeRequest lost_node_request(const RestoreArguments& arguments, Output& output) {
    const auto select = [&](const Repository& repository, const std::string& node) {
        const auto& wanted = arguments.backup;
        const auto destination = [&] { return RestoreDestination{.node = node}; };
        return find_backup(repository,
                           {wanted.id(), wanted.moment, wanted.source, wanted.tags, destination},
                           BackupPurpose::restore, output);
    };
    const auto locate_copy = [&]() -> std::string {
        auto copy_to = read_settings(find_settings_files(nullptr)).value("copy_to");
        if (copy_to.empty() || copy_to == "none") {
            return {};
        }
        configure_object_storage(arguments.repository, copy_to);
        return copy_to;
    };
    return {.repository = arguments.repository.path,
            .directory = arguments.target_dir,
            .node = arguments.part,
            .credentials = arguments.target.credentials,
            .repository_options = repository_options(arguments.repository),
            .select_backup = select,
            .locate_copy = locate_copy};
}

}  // namespace

ExitCode restore_command(const RestoreArguments& arguments, Output& output) {
    if (!arguments.if_lost) {
        return restore_selected_backup(arguments, output);
    }
    const auto decision = decide_on_lost_node(lost_node_request(arguments, output));
    if (const auto* start = std::get_if<StartWithoutRestore>(&decision)) {
        output.line("Nothing was restored: " + printable(start->reason) + ".");
        if (start->outcome == "join_cluster") {
            output.warning(
                "if it replaces a member, that member's classic queues are now empty. Restore each "
                "with the command that `rabbitmq-hot-backup history --queue QUEUE` prints, and "
                "check the replicas: see docs/restore-node.md, \"Restore automatically\"");
        }
        output.summary({{"outcome", start->outcome}, {"reason", start->reason}});
        return exit_done;
    }
    const auto& lost = std::get<RestoreLostNode>(decision);
    auto decided = arguments;
    decided.backup = {.ids = {lost.backup}};
    decided.part = lost.node;
    return restore_selected_backup(decided, output);
}

}  // namespace hot_backup
