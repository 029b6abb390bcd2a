#include "sidecar/rabbitmq/salvage/khepri_rebuild.hpp"

#include "sidecar/rabbitmq/queue/ra_terms.hpp"
#include "sidecar/rabbitmq/salvage/ra_segments.hpp"

namespace hot_backup {

bool is_khepri_server(const RaRemains& remains, const RaServerRemains& server) {
    if (server.config.is_intact || server.name == khepri_server) {
        return server.name == khepri_server;
    }
    const auto names_khepri = [](std::string_view bytes) { return bytes.contains("khepri"); };
    return server.name != "rabbit_stream_coordinator" &&
           ((server.saved_state && names_khepri(remains.read_state(*server.saved_state))) ||
            std::ranges::any_of(server.entries.all(), [&](const RaEntry& entry) {
                return names_khepri(remains.read(entry));
            }));
}

std::optional<std::uint64_t> rebuild_khepri(RepairedDirectory& data, const RaRemains& remains,
                                            const RaServerRemains& server) {
    const auto& snapshot = server.snapshot;
    const auto first = snapshot ? snapshot->index + 1 : 1;
    bool has_metadata = snapshot.has_value();
    // The entry that raised the machine version may be lost, and version 0 ignores these commands.
    bool needs_version_1 = false;
    server.for_each_entry(first, [&](const RaEntry& entry) {
        const auto bytes = remains.read(entry);
        ra_decodes([&] {
            const auto term = erlang::TermView::of_message(bytes);
            has_metadata = has_metadata || term.is_record("$usr");
            needs_version_1 = needs_version_1 || term[2].is_record("dedup") ||
                              term[2].is_record("unregister_projections");
        });
    });
    if (!has_metadata) {
        return std::nullopt;
    }
    const auto kept =
        snapshot ? snapshot->file.path.substr(0, snapshot->file.path.rfind('/') + 1) : "";
    for (const auto& file : data.list(server.directory)) {
        if (!snapshot || !file.path.starts_with(kept)) {
            data.remove(file.path);
        }
    }
    const auto config = server.directory + "/config";
    data.replace(config, {server.config.is_intact
                              ? FilePiece(FileRange{config, 0, data.original().find(config)->size})
                              : FilePiece(khepri_config(server.uid, remains.node))});
    RaLogWriter log(data, server.directory, snapshot ? first : 0, server.current_term());
    auto expected = first;
    server.for_each_entry(first, [&](const RaEntry& entry) {
        if (entry.index != expected && needs_version_1) {
            log.append(ra_noop(0, 1));
            needs_version_1 = false;
        }
        expected = entry.index + 1;
        log.append({}, remains.range_of(entry));
    });
    return log.finish();
}

}  // namespace hot_backup
