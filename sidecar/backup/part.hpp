// Part: this node's share of a cluster backup, coordinated with the other nodes through the plugin.
// docs/internals/protocol.md, "Backups of a cluster".
//
// The plugin decides when all nodes are paused and whether their pauses overlapped. The
// coordinator's program writes the cluster manifest and the others copy it; until then no part is a
// backup.
#pragma once

#include "sidecar/backup/image.hpp"
#include "sidecar/backup/metadata_parcel.hpp"
#include "sidecar/broker/broker.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/repository/format/cluster_manifest.hpp"
#include "sidecar/repository/write/backup_writer.hpp"

#include <string>

namespace hot_backup {

class Part {
public:
    Part(Broker& broker, PartOrder order, std::uint64_t job)
        : broker_(broker), order_(std::move(order)), job_(job) {}

    const PartOrder& order() const noexcept { return order_; }

    // Whether all nodes are as far. Waits for two seconds at the most.
    Readiness ready(const Remainder& left);

    // Of the part that has the metadata: collects its snapshot for the others.
    void collect_metadata(std::string_view bytes) { parcel_.append(bytes); }
    // Sends that snapshot, or waits for it and stores a copy. A part without the copy is valid.
    void share_metadata(BackupWriter& writer, const Summary& summary,
                        std::vector<std::string>& warnings);

    // Tells that the part is durable, waits until every other one is, and puts the manifest of the
    // cluster backup beside it. Error: the cluster backup failed, and the part is withdrawn; but
    // where the plugin is lost nobody here knows, and it stays in doubt.
    // `warnings` are for whoever has asked for the cluster backup. Returns its summary.
    ClusterSummary conclude(const Repository& repository, const Lock& lock, BackupWriter& writer,
                            const Summary& summary, const std::vector<std::string>& warnings);

private:
    void send_metadata();
    bool receive_metadata(BackupWriter& writer);
    // Says that the part is durable; the plugin's answer, once all are.
    erlang::Map tell_prepared(const Repository& repository, const BackupWriter& writer,
                              const Summary& summary, std::vector<std::string> warnings);
    // The coordinator's: once the manifest of the whole is visible, all parts are a backup.
    ClusterSummary publish(const Repository& repository, const Lock& lock, BackupWriter& writer,
                           const MapFields& parts);
    void tell_published(const std::string& text);

    Broker& broker_;
    PartOrder order_;
    std::uint64_t job_;
    MetadataParcel parcel_;
};

}  // namespace hot_backup
