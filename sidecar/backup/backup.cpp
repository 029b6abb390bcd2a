#include "sidecar/backup/backup.hpp"

#include "sidecar/backup/backup_lock.hpp"
#include "sidecar/backup/backup_stamp.hpp"
#include "sidecar/backup/configuration_files.hpp"
#include "sidecar/backup/coverage_notices.hpp"
#include "sidecar/backup/creation_log.hpp"
#include "sidecar/backup/flow_capture.hpp"
#include "sidecar/backup/image.hpp"
#include "sidecar/backup/log_slice.hpp"
#include "sidecar/backup/node_files.hpp"
#include "sidecar/backup/parent_backup.hpp"
#include "sidecar/backup/parent_repair.hpp"
#include "sidecar/backup/part.hpp"
#include "sidecar/backup/queue_capture.hpp"
#include "sidecar/backup/queue_statistics_file.hpp"
#include "sidecar/backup/replica_sharing.hpp"
#include "sidecar/backup/repository_pin.hpp"
#include "sidecar/backup/stopped_identity.hpp"
#include "sidecar/backup/undo_log_slice.hpp"
#include "sidecar/backup/wal_indexes.hpp"
#include "sidecar/base/rate_limiter.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/version.hpp"
#include "sidecar/broker/compatibility_check.hpp"
#include "sidecar/contents/foreign_storage.hpp"
#include "sidecar/definitions/definitions.hpp"
#include "sidecar/definitions/snapshot_reader.hpp"
#include "sidecar/definitions/stray_bindings.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/ring_rollback.hpp"
#include "sidecar/repository/tags.hpp"
#include "sidecar/repository/write/backup_writer.hpp"
#include "sidecar/storage/disk_guard.hpp"
#include "sidecar/storage/object/cache_control.hpp"

#include <chrono>
#include <future>
#include <memory>
#include <optional>

namespace hot_backup {
namespace {

using Clock = std::chrono::steady_clock;

// Passes progress on: all of it to whoever listens, and some five states a second to the plugin.
class ProgressMeter {
public:
    ProgressMeter(Broker& broker, std::uint64_t job, const ProgressListener& listener)
        : broker_(broker), job_(job), listener_(listener) {}

    void operator()(const std::string& phase, std::uint64_t done, std::uint64_t total = 0) {
        if (listener_) {
            listener_(phase, done, total);
        }
        const auto now = Clock::now();
        if (phase != phase_ || now - last_ >= std::chrono::milliseconds(200)) {
            phase_ = phase;
            last_ = now;
            broker_.report_progress(job_, phase, done, total);
        }
    }

private:
    Broker& broker_;
    std::uint64_t job_;
    const ProgressListener& listener_;
    std::string phase_;
    Clock::time_point last_;
};

// What is backed up of the node, and how.
struct Plan {
    NodeDescription node;
    std::vector<CaptureRoot> roots;
    std::chrono::milliseconds max_pause{};
    std::chrono::milliseconds busy_patience{};
    std::uint64_t rate_limit = 0;
    std::chrono::milliseconds pacing{};
    Compression compression = Compression::zstd;
    NamedFiles named_files = NamedFiles::definitions;
    bool transient = false;
    bool is_manual = false;
    PauseBudget* pause_budget = nullptr;
    BackupStamp stamp;
};

// The request's word counts, or else the node's.
Plan make_plan(Broker& broker, const BackupRequest& request, const Job& job) {
    Plan plan;
    plan.node = broker.describe(absolute_directory(request.repository).string());
    plan.roots = roots_of(plan.node, request.repository);
    plan.max_pause = request.max_pause.value_or(job.max_pause);
    plan.busy_patience = request.busy_patience;
    plan.rate_limit = request.rate_limit.value_or(job.rate_limit);
    plan.pause_budget = job.is_scheduled ? request.pause_budget : nullptr;
    plan.pacing = job.pacing;
    plan.compression = request.compression.value_or(job.compression);
    plan.transient = request.transient.value_or(job.transient);
    plan.is_manual = !request.job || job.is_manual;
    if (request.secrets || job.secrets) {
        plan.named_files = NamedFiles::all;
    }
    if (request.original) {
        // What they name is on the machine that the node ran on.
        plan.node.configuration = request.original->configuration;
        plan.named_files = NamedFiles::none;
        plan.transient = false;  // its boot has discarded them
    } else {
        disk_guard().protect(plan.node.limits);
    }
    return plan;
}

void stamp_backup(Broker& broker, const Repository& repository, const BackupWriter& writer,
                  Plan& plan) {
    auto& node = plan.node.identity;
    if (!node.state) {
        return;
    }
    const auto [sequence, foreign] = propose_stamp(repository, writer, *node.state);
    const auto state = broker.stamp(sequence, foreign.empty() ? "" : node.data.timeline);
    node.data = state.data;
    plan.stamp = {state.instance, sequence};
    if (!foreign.empty()) {
        plan.node.warnings.push_back(
            "backup " + foreign +
            " has this node's name and timeline, but this node did not make it: "
            "it was cloned, or its disk was reverted. It continues on timeline " +
            state.data.timeline + ". See `rabbitmqctl hot_backup_status`");
    }
}

Summary begin_summary(const NodeDescription& description) {
    const auto& identity = description.identity;
    Summary summary;
    summary.program = program_version;
    summary.node = identity.node;
    summary.cluster = identity.cluster;
    summary.identity = identity.data;
    summary.rabbitmq_version = identity.rabbitmq_version;
    summary.erlang_version = identity.erlang_version;
    summary.plugin_version = identity.plugin_version;
    summary.plugins = description.plugins;
    summary.data_dir = description.data_dir;
    summary.federation_name = description.federation_name;
    return summary;
}

// Takes note of a payload, and so makes sure that it is one. What is wrong here came from the
// plugin: nothing on a disk is damaged.
void index_payload(SnapshotIndex& index, std::string_view payload,
                   const std::function<void(const Item&)>& consume) {
    try {
        index.add(payload, consume);
    } catch (const Error& error) {
        throw Error(ErrorCode::failed,
                    std::string("the plugin sent unreadable metadata: ") + error.what(),
                    "No backup was created. Please report this and include the broker's log.");
    }
}

// What the writing of one backup needs.
struct Work {
    Broker& broker;
    const Plan& plan;
    BackupWriter& writer;
    const CompatibilityCheck& compatibility_check;
    ProgressMeter& progress;
    std::vector<std::string>& warnings;
    CreationLog& log;
    const ParentBackup& parent_backup;
    const std::vector<KnownBackup>& known;
    Part* part;  // null: it is no cluster's
    const std::optional<OriginalNode>& original;
    const Repository& repository;
    LogSlice* slice;           // null: the backup has none
    UndoLogSlice* undo_slice;  // likewise
    ReplicaSharing* sharing;   // likewise
};

// Streams the checkpoint into metadata/snapshot: docs/internals/format.md, "metadata/snapshot".
void write_metadata(const Work& work, const Checkpoint& checkpoint, Summary& summary) {
    summary.metadata.store = checkpoint.store;
    summary.metadata.activation_us = checkpoint.activation_us;
    summary.metadata.tables = checkpoint.tables;
    summary.metadata.skipped = checkpoint.skipped;
    auto snapshot = work.writer.add_file("metadata/snapshot", "metadata");
    SnapshotIndex index;
    StrayBindings strays;
    SkippedRecords uninterpretable;
    const DefinitionsHeader header{summary.rabbitmq_version};
    const bool find_strays = stops_at_stray_bindings(summary.rabbitmq_version);
    const auto inspect = [&](const Item& item) {
        find_uninterpretable(item, header, uninterpretable);
        if (find_strays) {
            strays.replay(item);
        }
    };
    const auto counts = work.broker.stream_checkpoint([&](std::string_view payload) {
        index_payload(index, payload, inspect);
        work.compatibility_check.check_records(payload);
        snapshot.append(chunk_header(payload));
        snapshot.append(payload);
        if (work.part) {
            work.part->collect_metadata(chunk_header(payload));
            work.part->collect_metadata(payload);
        }
        work.progress("metadata", snapshot.size());
    });
    if (counts.items != index.items()) {
        throw Error(ErrorCode::failed,
                    "the plugin sent " + std::to_string(index.items()) +
                        " metadata items but reported " + std::to_string(counts.items),
                    "No backup was created. Please report this and include the broker's log.");
    }
    const auto bytes = snapshot.size();
    snapshot.close();
    summary.metadata.messages = counts.messages;
    summary.metadata.items = counts.items;
    work.log.metadata(summary.metadata, bytes);
    for (auto& warning : warnings_of(strays.found(), summary.rabbitmq_version)) {
        work.warnings.push_back(std::move(warning));
    }
    for (auto& warning : warnings_of(uninterpretable,
                                     "The record is in the backup, and `restore --target-dir` "
                                     "restores it; `definitions` and `restore --into` skip it")) {
        work.warnings.push_back(std::move(warning));
    }
    const auto& standing = index.counts();
    summary.counts = {.vhosts = standing[Category::vhosts],
                      .users = standing[Category::users],
                      .queues = standing[Category::queues],
                      .exchanges = standing[Category::exchanges],
                      .bindings = standing[Category::bindings],
                      .policies = standing[Category::policies]};
}

std::unique_ptr<LiveCopy> begin_copy(const Work& work, Pacer& pacer) {
    CopyOptions options;
    options.rate_limit = work.plan.rate_limit;
    options.poll = [&] { work.broker.poll(); };
    if (work.sharing != nullptr) {
        options.replicas = work.sharing->replica_store(pacer);
    }
    options.earlier = work.parent_backup.files(work.known);
    return std::make_unique<LiveCopy>(
        work.plan.roots, single_files_of(work.plan.node),
        [&](std::string_view bytes) {
            pacer.wait(bytes.size());
            return work.writer.store(bytes);
        },
        options);
}

void write_slices(const Work& work, std::vector<FileEntry>& image, Summary& summary) {
    RateLimiter limiter(work.plan.rate_limit);
    std::uint64_t done = 0;
    const auto paced = [&](const char* phase) {
        return [&, phase](std::uint64_t bytes) {
            work.progress(phase, done += bytes);
            while (bytes > 0) {
                bytes -= limiter.take(bytes);
                work.broker.poll();
            }
        };
    };
    if (work.slice != nullptr) {
        work.slice->write(work.writer, work.sharing != nullptr ? work.sharing->extents() : nullptr,
                          image, summary, paced("message log"));
    }
    if (work.undo_slice != nullptr) {
        work.undo_slice->write(work.repository, work.writer, summary, paced("undo log"));
    }
}

// The part of a backup that is of one instant: the node's files, its metadata and its counts.
void write_instant(const Work& work, LiveCopy& copy, Pacer& pacer, Summary& summary) {
    auto& broker = work.broker;
    const auto started = Clock::now();
    const auto all = copy.remainder();
    disk_guard().require(
        work.repository.file_system(), work.repository.directory(),
        all.memory_bytes + all.tail_bytes - all.known_bytes,
        "for the backup in " + work.repository.directory().string(),
        "Delete backups that you no longer need, or choose a repository on another disk.");
    // Before the instant: what a queue counts that was not used for a while is then exact, whatever
    // begins right after it.
    QueueStatisticsFile counted;
    NodeFlow flow;
    ImageCalls calls;
    calls.listener = [&](const std::string& phase, std::uint64_t done, std::uint64_t total) {
        work.progress(phase, done, total);
    };
    calls.before_stop = [&] {
        counted = {};
        broker.stream_statistics([&](const QueueStatistics& queue) { counted.add(queue); });
        work.log.counted(counted.totals());
        flow = capture_flow(broker);
    };
    if (work.part) {
        calls.ready = [&](const Remainder& left) { return work.part->ready(left); };
    }
    QueueCapture queues(broker, work.writer, work.log, work.plan.transient,
                        work.parent_backup.files(work.known));
    calls.flush = [&] { queues.flush(); };
    calls.after_stop = [&] { queues.count_after_pause(); };
    const auto image =
        take_image(broker, copy, pacer, {work.plan.max_pause, work.plan.pause_budget},
                   work.plan.busy_patience, calls, work.log);
    auto entries = std::async([&copy] {
        auto files = copy.take_entries();
        auto warning = unknown_files_warning(files);
        return std::pair(std::move(files), std::move(warning));
    });
    work.warnings.append_range(image.warnings);
    summary.instant = image.instant;
    summary.cut = image.cut;
    if (summary.part) {
        summary.part->metadata = image.checkpoint.has_metadata;
    }
    if (has_metadata(summary)) {
        write_metadata(work, image.checkpoint, summary);
    }
    broker.end_checkpoint();
    summary.coverage = queues.conclude(image.dead_letters_at_risk, counted, work.warnings);
    flow.depths = queues.quorum_depths();
    counted.write(work.writer, summary);
    write_flow(work.writer, flow);

    auto [files, unknown_files] = entries.get();
    for (const auto& warning : {unknown_files, tiered_streams_warning(summary)}) {
        if (warning) {
            work.warnings.push_back(*warning);
        }
    }
    // Half of the time so far, and too little for the connection to time out.
    const auto allowed =
        std::min<Clock::duration>((Clock::now() - started) / 2, std::chrono::seconds(2));
    write_wal_indexes(work.writer, work.repository, work.parent_backup.backup().get(), files,
                      summary, Clock::now() + allowed);
    write_slices(work, files, summary);
    if (work.sharing != nullptr) {
        work.sharing->resolve(files);
    }
    for (auto& entry : files) {
        work.writer.add_entry(std::move(entry));
    }
    work.log.built(copy.unchanged_files(), work.parent_backup.backup() != nullptr);
    for (const auto& path : copy.changed_unseen()) {
        work.warnings.push_back(path +
                                " has changed since the previous backup, although its timestamps "
                                "have not. Its current content was backed up. Create a backup with "
                                "--full, and check the disk and the system clock");
    }
    if (copy.unwatched_directories() > 0) {
        work.warnings.push_back(std::to_string(copy.unwatched_directories()) +
                                " directories could not be watched, which made the pause longer: "
                                "raise fs.inotify.max_user_watches");
    }
}

Summary write_and_publish(const Work& work) {
    work.log.begun(work.plan.node.identity, work.plan.max_pause, work.plan.rate_limit);
    if (work.plan.is_manual) {
        work.log.manual();
    }
    Pacer pacer(Pacer::Clock::now() + work.plan.pacing);
    auto copy = begin_copy(work, pacer);
    work.writer.build_upon(work.parent_backup.backup());
    write_configuration(work.writer, work.plan.node.configuration, work.plan.named_files,
                        work.warnings, work.plan.node);
    work.log.configuration(work.plan.node.configuration.size());
    auto summary = begin_summary(work.plan.node);
    summary.stamp = work.plan.stamp;
    if (work.part) {
        summary.kind = part_kind;
        summary.part = {work.part->order().cluster_backup, summary.node, false};
    }
    write_instant(work, *copy, pacer, summary);
    // Giving up thousands of watches takes as long as publishing.
    const auto given_up = std::async([&copy] { copy.reset(); });
    if (work.part) {
        work.part->share_metadata(work.writer, summary, work.warnings);
    }
    if (work.original) {
        summary.data_dir = work.original->data_dir;
        summary.instant = work.original->instant;
        add_stopped_timeline(summary);
        write_stopped_slice(work.writer, summary, work.warnings);
    }
    if (auto warning = work.compatibility_check.warning(); !warning.empty()) {
        work.warnings.push_back(std::move(warning));
    }
    work.progress("publishing", 0);
    for (const auto& warning : work.warnings) {
        work.log.warning(warning);
    }
    work.log.publishing();
    summary.log = work.log.take();
    return work.writer.publish(std::move(summary), now(), [&] { work.broker.keep_alive(); });
}

Notice missing_nodes_notice(const std::vector<std::string>& nodes) {
    return {.kind = "missing_nodes",
            .message = "the backup is incomplete: " + joined(nodes, ", ") +
                       " could not take part, and data that no other node holds is not backed up",
            .hint = "Back up again when all nodes are running."};
}

// Without a job there is nothing to tell: it was refused, and was not the plugin's own order.
// Otherwise gives the checkpoint back and tells the plugin that the job failed, if it can still be
// told: it notices the end of the session in any case. But a port program's session goes on, and
// its checkpoint with it.
void report_failure(Broker& broker, std::optional<std::uint64_t> job, const Error& error) noexcept {
    if (!job) {
        return;
    }
    broker.on_interrupt({});
    try {
        broker.end_checkpoint();
    } catch (const std::exception&) {
        // Mnesia may be busy; the job has ended all the same.
    }
    try {
        JobOutcome outcome;
        outcome.error = &error;
        broker.end_job(*job, outcome);
    } catch (const std::exception&) {
        // The first error is the one to report.
    }
}

}  // namespace

BackupResult back_up(Broker& broker, FileSystem& file_system, const BackupRequest& request,
                     const ProgressListener& listener) {
    auto number = request.job;
    try {
        const auto job = broker.begin_job(request.repository, request.job);
        number = job.number;
        std::optional<Part> part;
        if (request.part) {
            part.emplace(broker, *request.part, job.number);
        }
        // What is wrong with the request is said before anything is made or waited for.
        auto plan = make_plan(broker, request, job);
        const CompatibilityCheck compatibility_check(plan.node);
        const auto repository = open_pinned_repository(file_system, request, plan.node);
        ProgressMeter progress(broker, job.number, listener);
        CreationLog log;
        std::optional<HeldListing> listing(std::in_place, file_system);
        const auto wait = [&](auto pause) {
            progress("waiting for the repository", 0);
            broker.wait(pause);
        };
        auto lock_request = request;
        lock_request.lock_patience = std::max(request.lock_patience, job.lock_patience);
        const auto lock = take_backup_lock(repository, lock_request, plan.is_manual, log, wait);
        if (log.has_waited()) {
            plan = make_plan(broker, request, job);
        }
        throw_if_ring_is_outdated(repository);
        BackupWriter::Options options;
        options.compression = plan.compression;
        if (request.part) {
            options.cluster_backup = request.part->cluster_backup;
            options.share = request.part->lock_share;
        }
        const auto started = now();
        BackupWriter writer(repository, *lock, started, options);
        const ParentBackup parent_backup(repository, writer.collected(), plan.node.identity.node,
                                         started, request.full);
        if (!request.original) {
            stamp_backup(broker, repository, writer, plan);
        }

        std::optional<ReplicaSharing> sharing;
        if (request.part && request.part->shares_replicas) {
            sharing.emplace(broker, *request.part, repository, *lock, writer, parent_backup,
                            request.full);
        }
        BackupResult result;
        result.id = writer.id();
        result.warnings = request.original ? request.original->warnings : plan.node.warnings;
        LogSlice slice(broker, result.warnings);
        UndoLogSlice undo_slice(broker, parent_backup, log, result.warnings);
        result.summary = write_and_publish(
            {broker, plan, writer, compatibility_check, progress, result.warnings, log,
             parent_backup, job.known, part ? &*part : nullptr, request.original, repository,
             job.has_message_log ? &slice : nullptr, job.has_undo_log ? &undo_slice : nullptr,
             sharing ? &*sharing : nullptr});
        listing.reset();
        if (const auto warning = writer.cleanup_warning()) {
            result.warnings.push_back(*warning);
        }
        auto coverage = result.summary.coverage;
        if (part) {
            progress("waiting for the other nodes", 0);
            // Whether it becomes a backup is no longer decided here.
            broker.on_interrupt({});
            coverage =
                part->conclude(repository, *lock, writer, result.summary, result.warnings).coverage;
        }

        // The backup exists from here on: a plugin that cannot be told any more does not undo it.
        broker.on_interrupt({});
        tag_new_backup(repository, part ? part->order().cluster_backup : result.id, request.tags,
                       result.warnings);
        slice.release();
        undo_slice.release();
        pin_repository(broker, repository, plan.node, result.warnings);
        repair_parents({repository, *lock, [&] { broker.keep_alive(); }, result.warnings},
                       parent_backup, writer);
        auto notices = creation_notices(result.warnings, coverage);
        if (plan.is_manual && part && !part->order().missing.empty()) {
            notices.push_back(missing_nodes_notice(part->order().missing));
        }
        try {
            broker.end_job(job.number, {result.id, writer.published().digest.hex(),
                                        result.summary.bytes, nullptr, std::move(notices)});
        } catch (const Error& error) {
            result.warnings.push_back(
                std::string("cannot notify the node that the backup finished: ") + error.what());
        }
        return result;
    } catch (const Error& error) {
        report_failure(broker, number, error);
        throw;
    } catch (const std::exception& exception) {
        const Error error(ErrorCode::failed, std::string("unexpected: ") + exception.what(),
                          "Please report this.");
        report_failure(broker, number, error);
        throw error;
    }
}

}  // namespace hot_backup
