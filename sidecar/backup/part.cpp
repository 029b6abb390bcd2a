#include "sidecar/backup/part.hpp"

#include "sidecar/backup/affected_queues.hpp"
#include "sidecar/backup/cluster.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/repository/stored_snapshot.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

// More than the plugin takes to say no.
constexpr auto readiness = 15s;
// The slowest node may have much to store; the plugin gives up long before.
constexpr auto all_prepared = 24h;
constexpr auto publication = 60s;

std::string host_name() {
    std::array<char, 256> name{};
    return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "unknown";
}

bool is_named(const ClusterManifest& manifest, const BackupWriter& writer) {
    return std::ranges::any_of(manifest.parts, [&](const ClusterPart& part) {
        return part.backup == writer.id() && part.manifest_digest == writer.published().digest;
    });
}

// Of the part that has the metadata of all.
std::vector<AffectedQueue> find_affected(const Repository& repository, const std::string& backup,
                                         const std::vector<std::string>& missing) {
    StoredSnapshot stored(repository, backup);
    Snapshot snapshot(stored, SnapshotIndex::scan(stored));
    return affected_queues(snapshot, missing);
}

// Whether the manifest of the whole may be seen by others. A disk that does not say may have it.
bool is_visible(const Repository& repository, const std::string& cluster_backup,
                const BackupWriter& writer) {
    try {
        return repository.has_cluster(cluster_backup) &&
               is_named(repository.read_cluster(cluster_backup), writer);
    } catch (const Error&) {
        return true;
    }
}

}  // namespace

Readiness Part::ready(const Remainder& left) {
    const auto answer = broker_.call(
        "part_ready",
        make_map({{"job", erlang::integer(job_)},
                  {"dirty_files", erlang::integer(left.files)},
                  {"dirty_bytes", erlang::integer(left.memory_bytes + left.tail_bytes)}}),
        readiness);
    const MapFields fields("answer to part_ready", answer);
    return {fields.atom("go") == "true", fields.atom("lock") == "true"};
}

void Part::share_metadata(BackupWriter& writer, const Summary& summary,
                          std::vector<std::string>& warnings) {
    if (has_metadata(summary)) {
        send_metadata();
    } else if (!receive_metadata(writer)) {
        warnings.push_back(
            "this part has no copy of the definitions, so a restore also needs the part with the "
            "metadata: they exceed " +
            std::to_string(max_parcel_size >> 20) + " MiB compressed");
    }
}

void Part::send_metadata() {
    constexpr std::size_t piece_size = std::size_t{256} << 10;
    const auto send_piece = [&](std::string piece) {
        broker_.call(
            "part_share",
            make_map({{"job", erlang::integer(job_)}, {"bytes", erlang::binary(std::move(piece))}}),
            all_prepared);
    };
    const auto parcel = std::move(parcel_).seal();
    for (std::size_t offset = 0; offset < parcel.size(); offset += piece_size) {
        send_piece(parcel.substr(offset, piece_size));
    }
    send_piece({});
}

bool Part::receive_metadata(BackupWriter& writer) {
    const auto answer =
        broker_.call("part_shared", make_map({{"job", erlang::integer(job_)}}), all_prepared);
    const auto parcel = joined(MapFields("answer to part_shared", answer).texts("pieces"), "");
    if (!is_complete_parcel(parcel)) {
        return false;
    }
    auto snapshot = writer.add_file(std::string(snapshot_path), "metadata");
    unpack_parcel(parcel, [&](std::string_view bytes) {
        snapshot.append(bytes);
        broker_.poll();
    });
    snapshot.close();
    return true;
}

erlang::Map Part::tell_prepared(const Repository& repository, const BackupWriter& writer,
                                const Summary& summary, std::vector<std::string> warnings) {
    const auto& published = writer.published();
    std::vector<AffectedQueue> affected;
    if (has_metadata(summary) && !order_.missing.empty()) {
        try {
            affected = find_affected(repository, writer.id(), order_.missing);
        } catch (const Error& error) {
            // No reason to have no backup.
            warnings.push_back("cannot determine which queues the missing nodes affect: " +
                               std::string(error.what()));
        }
    }
    return broker_.call("part_prepared",
                        make_map({{"job", erlang::integer(job_)},
                                  {"node", erlang::binary(summary.part->node)},
                                  {"backup", erlang::binary(writer.id())},
                                  {"repository", erlang::binary(repository.id())},
                                  {"path", erlang::binary(repository.directory().string())},
                                  {"host", erlang::binary(host_name())},
                                  {"manifest_xxh3_128", erlang::binary(published.digest.hex())},
                                  {"manifest_bytes", erlang::integer(published.bytes)},
                                  {"summary", erlang::binary(summary_text(summary))},
                                  {"affected", to_term(affected)},
                                  {"warnings", binaries(warnings)}}),
                        all_prepared);
}

ClusterSummary Part::publish(const Repository& repository, const Lock& lock, BackupWriter& writer,
                             const MapFields& parts) {
    std::string text;
    ClusterManifest manifest;
    try {
        manifest = compose(parts, order_);
        text = to_text(manifest, order_.cluster_backup);
        repository.publish_cluster(lock, order_.cluster_backup, text);
    } catch (const Error&) {
        if (is_visible(repository, order_.cluster_backup, writer)) {
            // If not durable yet: the others must not take it for failed.
            tell_published(text);
        } else {
            writer.withdraw();
        }
        throw;
    }
    tell_published(text);
    return manifest.summary;
}

void Part::tell_published(const std::string& text) {
    try {
        broker_.call("cluster_published",
                     make_map({{"job", erlang::integer(job_)}, {"manifest", erlang::binary(text)}}),
                     publication);
    } catch (const Error&) {
        // The backup exists all the same. The parts of the others stay in doubt.
    }
}

ClusterSummary Part::conclude(const Repository& repository, const Lock& lock, BackupWriter& writer,
                              const Summary& summary, const std::vector<std::string>& warnings) {
    const auto answer = tell_prepared(repository, writer, summary, warnings);
    const MapFields fields("answer to part_prepared", answer);
    if (fields.find("abandoned")) {
        writer.withdraw();
        throw error_of(answer, "abandoned");
    }
    if (fields.find("in_doubt")) {
        throw Error(
            ErrorCode::failed,
            "lost the connection to " + order_.coordinator +
                ", which may have published cluster backup " + order_.cluster_backup,
            "If that node's repository lists the backup, copy clusters/" + order_.cluster_backup +
                ".cluster from there. Otherwise delete it here: rabbitmq-hot-backup delete " +
                order_.cluster_backup + ".");
    }
    if (fields.find("publish")) {
        return publish(repository, lock, writer, fields.object("publish"));
    }
    const auto text = fields.text("manifest");
    const auto manifest = parse_cluster_manifest(text, order_.cluster_backup,
                                                 "the manifest of " + order_.coordinator);
    if (!is_named(manifest, writer)) {
        throw Error(ErrorCode::failed,
                    "the manifest of cluster backup " + order_.cluster_backup +
                        " does not list part " + writer.id(),
                    "Please report this with the logs of all nodes.");
    }
    repository.publish_cluster(lock, order_.cluster_backup, text);
    return manifest.summary;
}

}  // namespace hot_backup
