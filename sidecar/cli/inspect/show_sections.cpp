#include "sidecar/cli/inspect/show_sections.hpp"

#include "sidecar/cli/inspect/message_log_output.hpp"
#include "sidecar/cli/output/annotations_output.hpp"
#include "sidecar/cli/output/coverage_output.hpp"
#include "sidecar/cli/output/verdict_output.hpp"
#include "sidecar/diagnostics/backup_description.hpp"
#include "sidecar/repository/format/summary_fields.hpp"
#include "sidecar/repository/lineage/absent_parts.hpp"
#include "sidecar/repository/maintenance/manual_backup.hpp"

namespace hot_backup {
namespace {

void show_annotations(const Annotations& annotations, Output& output) {
    if (!annotations.tags.empty()) {
        output.line("tags        " + printable(joined(annotations.tags, ", ")));
    }
    if (const auto& protection = annotations.protection) {
        output.line("protected   " +
                    (protection->when ? "since " + to_text(*protection->when)
                                      : "yes; the details cannot be read") +
                    (protection->reason.empty() ? "" : ": " + printable(protection->reason)));
    }
    if (!annotations.verified && !annotations.booted) {
        output.line("verified    never");
    }
    if (annotations.verified) {
        output.line("verified    " + describe_check(*annotations.verified, CheckKind::verified));
    }
    if (annotations.booted) {
        output.line("verified    " + describe_check(*annotations.booted, CheckKind::booted));
    }
}

}  // namespace

void show_creation(const BackupSummary& summary, std::uint64_t new_bytes,
                   const std::optional<std::string>& erlang_version, Output& output) {
    output.line("time        " + to_text(summary.instant));
    output.line("created     " + to_text(summary.started) + " to " + to_text(summary.finished) +
                ", by version " + printable(summary.program));
    output.line("versions    RabbitMQ " + printable(summary.rabbitmq_version) +
                (erlang_version ? ", Erlang " + printable(*erlang_version) : "") + ", plugin " +
                printable(summary.plugin_version));
    output.line("size        " + format_bytes(summary.bytes) + " in " +
                std::to_string(summary.files) + " files; " +
                describe_stored(summary.bytes, summary.stored_bytes, new_bytes));
}

void show_condition(const Repository& repository, const std::string& id,
                    const BackupSummary& summary, OrderedJson& json, Output& output) {
    const auto annotations = read_annotations(repository, id);
    auto origin = read_origin(repository, id);
    origin.absent_parts = AbsentPartFinder(repository).find(origin);
    if (!origin.identity.empty()) {
        output.line("identity    " + printable(origin.identity));
        output.line("timeline    " + printable(origin.timeline));
    }
    const auto condition = BackupJudge::for_display(repository)
                               .with_missing_packs(repository, id)
                               .judge(origin, annotations);
    output.line("verdict     " + printable(describe_verdict({origin, condition})));
    if (repository.master_keys()) {
        output.line("encrypted   " + std::string(encryption_name));
    }
    if (const auto until = kept_until(summary); until > now()) {
        output.line("kept        until " + to_text(*until) + ", because it was created manually");
    }
    show_annotations(annotations, output);
    show_coverage(summary.coverage, output);
    show_slice(summary.message_log, output);
    add_identity(json, {.id = origin.identity});
    add_verdict(json, condition);
    add_absent_parts(json, origin.absent_parts);
    add_annotations(json, annotations);
    add_coverage(json, summary.coverage);
    add_slice_summary(json, summary.message_log);
    json["encrypted"] = repository.master_keys() != nullptr;
}

void show_vhosts(const std::vector<StoredVhost>& vhosts, const std::vector<StrayBinding>& strays,
                 const ShowArguments& arguments, OrderedJson& json, Output& output) {
    print_stray_bindings(strays, stray_label, output);
    const bool with_queues = !std::ranges::contains(arguments.without, "queues");
    with_queues ? print_vhosts(vhosts, arguments.all, output) : print_vhost_totals(vhosts, output);
    if (output.json()) {
        json["vhosts"] = to_json(vhosts, with_queues ? QueueList::with : QueueList::without);
        json["left_out"] = to_json(strays);
    }
}

}  // namespace hot_backup
