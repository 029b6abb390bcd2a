#include "sidecar/cli/output/annotations_output.hpp"

#include "sidecar/diagnostics/backup_description.hpp"
#include "sidecar/repository/backup_log.hpp"
#include "sidecar/repository/format/names.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

const char* outcome_of(const Check& check, CheckKind kind) {
    if (kind == CheckKind::verified) {
        return check.findings == 0 ? "intact" : "damaged";
    }
    return check.findings == 0 ? "same" : "differs";
}

double seconds_of(const Check& check) {
    return static_cast<double>(check.duration_us) / 1e6;
}

OrderedJson to_json(const std::optional<Check>& check, CheckKind kind) {
    if (!check) {
        return nullptr;
    }
    OrderedJson json{{"when", to_text(check->when)}, {"outcome", outcome_of(*check, kind)},
                     {"findings", check->findings},  {"seconds", seconds_of(*check)},
                     {"bytes", check->bytes},        {"program", check->program}};
    if (check->partial) {
        json["partial"] = true;
    }
    if (kind == CheckKind::booted) {
        json["rabbitmq_version"] = check->rabbitmq_version;
    }
    return json;
}

std::string age_of(const Check& check, Timestamp now) {
    return ' ' + format_age(std::chrono::duration_cast<std::chrono::seconds>(now - check.when));
}

}  // namespace

void add_annotations(OrderedJson& json, const Annotations& annotations) {
    json["tags"] = annotations.tags;
    json["protected"] = annotations.protection.has_value();
    json["protection"] = nullptr;
    if (const auto& protection = annotations.protection) {
        json["protection"] = {{"when", nullptr}, {"reason", protection->reason}};
        if (protection->when) {
            json["protection"]["when"] = to_text(*protection->when);
        }
    }
    json["verified"] = to_json(annotations.verified, CheckKind::verified);
    json["booted"] = to_json(annotations.booted, CheckKind::booted);
}

std::string describe_checks(const Annotations& annotations, Timestamp now) {
    std::string text;
    if (const auto& check = annotations.verified) {
        text += (check->findings == 0 ? "intact" : "CORRUPT") + age_of(*check, now);
    }
    if (const auto& check = annotations.booted) {
        text += text.empty() ? "" : ", ";
        text += (check->findings == 0 ? "booted" : "DIFFERS") + age_of(*check, now);
    }
    return text.empty() ? "never" : text;
}

std::string describe_check(const Check& check, CheckKind kind) {
    return (kind == CheckKind::booted ? "by booting " : "by checksums ") + to_text(check.when) +
           ": " + describe_outcome(check, kind);
}

std::string describe_outcome(const Check& check, CheckKind kind) {
    const bool booted = kind == CheckKind::booted;
    std::string text = !booted && check.findings > 0 ? "corrupt" : outcome_of(check, kind);
    if (check.findings > 0) {
        text += booted ? ", " + plural(check.findings, "difference", "differences")
                       : ", " + plural(check.findings, "finding", "findings");
    }
    text += "; " + format_bytes(check.bytes) + " in " + format_duration(seconds_of(check)) +
            ", version " + printable(check.program);
    return booted ? text + ", RabbitMQ " + printable(check.rabbitmq_version) : text;
}

bool report_recording(const Repository& repository, std::string_view backup_id, CheckKind kind,
                      const Check& check, const std::optional<Error>& not_recorded,
                      Output& output) {
    if (not_recorded) {
        output.warning("cannot record the result of the verification: " +
                       std::string(not_recorded->what()));
        return false;
    }
    // The schedule's routine check has its annotation. A line in the log would cost five requests.
    if (check.partial && check.findings == 0 && is_in_store(repository.directory())) {
        return true;
    }
    log_or_warn(repository, backup_id,
                {check.when, kind == CheckKind::booted ? "booted" : "verified",
                 describe_outcome(check, kind)},
                output);
    return true;
}

void log_or_warn(const Repository& repository, std::string_view backup_id, LogEvent event,
                 Output& output) {
    try {
        append_to_log(repository, backup_id, std::move(event));
    } catch (const Error& error) {
        output.warning("cannot write to the backup's log: " + std::string(error.what()));
    }
}

}  // namespace hot_backup
