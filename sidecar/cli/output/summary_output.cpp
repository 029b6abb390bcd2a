#include "sidecar/cli/output/summary_output.hpp"

#include "sidecar/cli/output/cluster_output.hpp"
#include "sidecar/cli/output/coverage_output.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/format/summary_fields.hpp"
#include "sidecar/repository/maintenance/manual_backup.hpp"

namespace hot_backup {

std::string describe_counts(const Counts& counts) {
    return plural(counts.vhosts, "vhost", "vhosts") + ", " + plural(counts.users, "user", "users") +
           ", " + plural(counts.queues, "queue", "queues") + ", " +
           plural(counts.exchanges, "exchange", "exchanges") + ", " +
           plural(counts.bindings, "binding", "bindings") + ", " +
           plural(counts.policies, "policy", "policies");
}

std::string describe_cut(const CutSummary& cut) {
    return format_pause(cut.pause_us) + " (" + format_pause(cut.acquisition_us) + " to suspend, " +
           format_pause(cut.hold_us) + " held), " + plural(cut.attempts, "attempt", "attempts") +
           ", " + plural(cut.passes, "pass", "passes");
}

void warn_of_synthesized_metadata(const std::string& backup_id, const BackupSummary& summary,
                                  Output& output) {
    if (summary.not_bootable) {
        output.warning("backup " + backup_id +
                       " is not bootable, and has only the names, types and priorities of queues: "
                       "no other queue arguments, users, policies, custom exchanges or bindings");
    }
}

void add_summary(OrderedJson& json, const BackupSummary& summary, std::uint64_t new_bytes,
                 const std::optional<std::string>& erlang_version) {
    json["started"] = to_text(summary.started);
    json["finished"] = to_text(summary.finished);
    json["instant"] = to_text(summary.instant);
    json["seconds"] = std::chrono::duration<double>(summary.finished - summary.started).count();
    json["rabbitmq_version"] = summary.rabbitmq_version;
    if (erlang_version) {
        json["erlang_version"] = *erlang_version;
    }
    json["plugin_version"] = summary.plugin_version;
    json["files"] = summary.files;
    json["bytes"] = summary.bytes;
    json["stored_bytes"] = summary.stored_bytes;
    json["new_bytes"] = new_bytes;
    json["compression_ratio"] = compression_ratio(summary.bytes, summary.stored_bytes);
    json["counts"] = to_json(summary.counts);
    add_identity(json, summary.identity);
    if (const auto until = kept_until(summary)) {
        json["kept_until"] = to_text(*until);
    }
    if (summary.not_bootable) {
        json["bootable"] = false;
        json["not_bootable_reason"] = *summary.not_bootable;
    }
    if (summary.messages) {
        json["messages"] = to_json(*summary.messages);
        json["messages"].erase("counted");
    }
    add_coverage_totals(json, summary.coverage);
}

OrderedJson to_json(const std::string& backup_id, const Summary& summary) {
    OrderedJson json{{"backup", backup_id},
                     {"kind", summary.kind},
                     {"node", summary.node},
                     {"cluster", summary.cluster}};
    add_summary(json, summary, new_bytes(summary), summary.erlang_version);
    if (summary.cut) {
        json["cut"] = to_json(*summary.cut);
    }
    return json;
}

}  // namespace hot_backup
