#include "sidecar/cli/output/summary_output.hpp"

#include "sidecar/cli/output/cluster_output.hpp"
#include "sidecar/cli/output/coverage_output.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/format/summary_fields.hpp"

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

void warn_of_synthesized_metadata(const std::string& backup_id, const Summary& summary,
                                  Output& output) {
    if (summary.not_bootable) {
        output.warning("backup " + backup_id +
                       " is not bootable, and has only the names, types and priorities of queues: "
                       "no other queue arguments, users, policies, custom exchanges or bindings");
    }
}

OrderedJson to_json(const std::string& backup_id, const Summary& summary) {
    OrderedJson json{
        {"backup", backup_id},
        {"kind", summary.kind},
        {"node", summary.node},
        {"cluster", summary.cluster},
        {"started", to_text(summary.started)},
        {"finished", to_text(summary.finished)},
        {"instant", to_text(summary.instant)},
        {"seconds", std::chrono::duration<double>(summary.finished - summary.started).count()},
        {"rabbitmq_version", summary.rabbitmq_version},
        {"erlang_version", summary.erlang_version},
        {"plugin_version", summary.plugin_version},
        {"files", summary.files},
        {"bytes", summary.bytes},
        {"stored_bytes", summary.stored_bytes},
        {"new_bytes", new_bytes(summary)},
        {"compression_ratio", compression_ratio(summary.bytes, summary.stored_bytes)},
        {"counts",
         {{"vhosts", summary.counts.vhosts},
          {"users", summary.counts.users},
          {"queues", summary.counts.queues},
          {"exchanges", summary.counts.exchanges},
          {"bindings", summary.counts.bindings},
          {"policies", summary.counts.policies}}}};
    add_identity(json, summary.identity);
    if (summary.not_bootable) {
        json["bootable"] = false;
        json["not_bootable_reason"] = *summary.not_bootable;
    }
    if (const auto& messages = summary.messages) {
        json["messages"] = {{"queues", messages->queues},
                            {"ready", messages->ready},
                            {"unacknowledged", messages->unacknowledged},
                            {"bytes", messages->bytes}};
    }
    add_coverage_totals(json, summary.coverage);
    if (const auto& cut = summary.cut) {
        json["cut"] = {{"acquisition_us", cut->acquisition_us},
                       {"hold_us", cut->hold_us},
                       {"pause_us", cut->pause_us},
                       {"attempts", cut->attempts},
                       {"passes", cut->passes},
                       {"files", cut->files},
                       {"memory_bytes", cut->memory_bytes},
                       {"tail_bytes", cut->tail_bytes}};
    }
    return json;
}

}  // namespace hot_backup
