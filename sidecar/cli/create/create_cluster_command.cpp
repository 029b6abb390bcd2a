#include "sidecar/cli/create/create_cluster_command.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/audit_actor.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/cli/create/await_copies.hpp"
#include "sidecar/cli/create/create_command.hpp"
#include "sidecar/cli/output/absent_files.hpp"
#include "sidecar/cli/output/cluster_output.hpp"
#include "sidecar/cli/output/coverage_output.hpp"
#include "sidecar/cli/output/summary_output.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/open.hpp"

#include <algorithm>
#include <functional>
#include <optional>

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

constexpr auto quick = 15s;
// The coordinator asks every member whether it runs, and one may not answer.
constexpr auto beginning = 180s;
constexpr auto look_again = 300ms;

erlang::Map job_map(std::uint64_t job) {
    return make_map({{"job", erlang::integer(job)}});
}

void show_progress(const MapFields& status, Output& output) {
    std::uint64_t done = 0;
    std::uint64_t total = 0;
    bool all_known = true;
    for (const auto& node : status.maps("nodes")) {
        done += node.count("done");
        total += node.count("total");
        all_known = all_known && node.count("total") > 0;
    }
    output.progress(status.text("phase"), done, all_known ? total : 0);
}

struct Finished {
    std::string backup;
    std::string manifest;
    std::vector<std::string> warnings;
};

Finished await(Broker& broker, std::uint64_t job, Output& output) {
    for (;;) {
        const auto answer = broker.call("cluster_status", job_map(job), quick);
        const MapFields status("answer to cluster_status", answer);
        const auto state = status.atom("state");
        if (state == "done") {
            return {status.text("backup"), status.text("manifest"), status.texts("warnings")};
        }
        if (state != "running") {
            throw error_of(answer, "error");
        }
        show_progress(status, output);
        broker.wait(look_again);
    }
}

// What is interrupted before its job is known could not be cancelled, and would go on: the answer
// is waited for, for a while.
std::function<void()> patient_interrupt() {
    return [interrupted = std::optional<erlang::Clock::time_point>()]() mutable {
        try {
            throw_if_interrupted();
        } catch (const Error&) {
            const auto now = erlang::Clock::now();
            interrupted = interrupted.value_or(now);
            if (now > *interrupted + beginning) {
                throw;
            }
        }
    };
}

// What the operator has interrupted goes on in no node.
void cancel(Broker& broker, std::uint64_t job) noexcept {
    broker.on_interrupt({});
    try {
        broker.call("cluster_cancel", job_map(job), quick);
    } catch (const std::exception&) {
        // The nodes are on their own, and end by themselves what nobody coordinates.
    }
}

// Of the parts that can be read from here.
std::vector<NamedFile> absent_files_of(const ClusterManifest& manifest) {
    std::vector<NamedFile> files;
    for (const auto& part : manifest.parts) {
        try {
            const auto repository = open_repository(part.path);
            if (repository.has_part(part)) {
                add_new(absent_files(repository, part.backup), files);
            }
        } catch (const Error&) {
            // Another machine's: `show` says it there.
        }
    }
    return files;
}

void describe(const std::string& id, const ClusterManifest& manifest,
              std::vector<std::string> warnings, Output& output) {
    const auto& summary = manifest.summary;
    const std::chrono::duration<double> seconds = summary.finished - summary.started;
    output.line("backup " + id + " of cluster " + printable(summary.cluster) + ", " +
                plural(manifest.parts.size(), "node", "nodes"));
    output.line("  " + describe_counts(summary.counts));
    output.line("  " + format_bytes(summary.bytes) + " in " +
                plural(summary.files, "file", "files") + ", " + format_duration(seconds.count()));
    output.line("  " + describe_stored(summary.bytes, summary.stored_bytes, summary.new_bytes));
    output.line("  pause " + describe_stop(manifest));
    for (const auto& part : manifest.parts) {
        output.line("  " + printable(part.node) + ": " + format_bytes(part.bytes) + ", pause " +
                    format_pause(part.cut.pause_us) + ", in " + printable(part.path) + " on " +
                    printable(part.host));
    }
    for (const auto& missing : manifest.missing) {
        const auto queues = std::ranges::count_if(manifest.affected, [&](const auto& queue) {
            return std::ranges::contains(queue.members, missing.node);
        });
        warnings.push_back(printable(missing.node) +
                           " could not take part and is not in the backup: data that only it holds "
                           "is not backed up; " +
                           plural(static_cast<std::uint64_t>(queues), "queue", "queues") +
                           " had a member there: see `show`");
    }
    auto json = to_json(id, manifest);
    report_creation(warnings, summary.coverage, json, output);
    const auto absent = absent_files_of(manifest);
    print_absent_files(absent, output);
    const auto own = std::ranges::find(manifest.parts, summary.coordinator, &ClusterPart::node);
    if (own != manifest.parts.end()) {
        json["repository"] = own->path;
    }
    json["absent_files"] = to_json(absent);
    output.summary(std::move(json));
}

}  // namespace

ExitCode create_cluster_command(const erlang::NodeOptions& node, Broker& broker,
                                const BackupRequest& request, const AllowedMissing& allowed,
                                Output& output) {
    broker.on_interrupt(patient_interrupt());
    auto options = backup_job_options(
        request, {"allow_missing", allowed ? binaries(*allowed) : erlang::atom("any")});
    options.pairs.emplace_back(erlang::atom("actor"), audit_actor());
    const auto answer = broker.call("cluster_begin", options, beginning);
    const auto job = MapFields("answer to cluster_begin", answer).count("job");
    broker.on_interrupt(throw_if_interrupted);
    Finished finished;
    try {
        finished = await(broker, job, output);
    } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted) {
            cancel(broker, job);
        }
        throw;
    }
    postpone_interrupts();  // the backup exists, and status 130 would deny that
    const auto manifest = parse_cluster_manifest(finished.manifest, finished.backup,
                                                 "the manifest of " + broker.identity().node);
    const bool is_copied = await_copies(node, finished.backup, finished.warnings);
    describe(finished.backup, manifest, std::move(finished.warnings), output);
    const bool is_complete = allowed || manifest.missing.empty();
    return is_complete && is_copied ? exit_done : exit_failed;
}

}  // namespace hot_backup
