#include "sidecar/broker/node_status.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/broker/term_json.hpp"

namespace hot_backup {
namespace {

constexpr std::string_view document_name = "status document";

MapFields fields_in_document(const erlang::Term& term) {
    if (const auto* map = term.as<erlang::Map>()) {
        return {document_name, *map};
    }
    MapFields::throw_unexpected(document_name, "map");
}

const erlang::Term& term_in_document(const MapFields& fields, std::string_view key) {
    if (const auto* term = fields.find(key)) {
        return *term;
    }
    MapFields::throw_unexpected(document_name, key);
}

Timestamp time_of_event(const MapFields& event) {
    return Timestamp(std::chrono::milliseconds(event.integer("time")));
}

JobFailure job_failure_of(const MapFields& failure) {
    const auto error = failure.object("error");
    const auto cause = error.find("cause") != nullptr ? error.text("cause") : "";
    const bool had_obstacle = cause == "not_started" || cause == "no_space";
    const bool was_refused = failure.find("id") == nullptr;  // so it never became a job
    return {time_of_event(failure), error.text("message"), error.text("hint"),
            !had_obstacle && !was_refused};
}

void add_job_facts(const MapFields& metrics, NodeEvidence& facts) {
    const auto unresolved = metrics.object("unresolved");
    for (const char* kind : {"backup", "verify", "drill", "prune", "copy"}) {
        if (unresolved.find(kind) != nullptr) {
            facts.failures[kind] = job_failure_of(unresolved.object(kind));
        }
    }
    const auto done = metrics.object("done");
    facts.has_backed_up = done.find("backup") != nullptr && done.count("backup") > 1;
    if (metrics.find("last_drill") != nullptr) {
        const auto drill = metrics.object("last_drill");
        facts.drill = {drill.text("backup"), time_of_event(drill), drill.atom("state") == "done"};
    }
}

// Nothing if the log is off.
std::optional<SpoolStatus> spool_status_of(const erlang::Term& answer, const char* pattern_key) {
    if (answer.is_atom("off")) {
        return std::nullopt;
    }
    const auto fields = fields_in_document(answer);
    const auto* problem = fields.find("problem");
    return SpoolStatus{fields.text(pattern_key),
                       fields.count("spool_bytes"),
                       fields.count("max_spool"),
                       fields.atom("dropping") == "true",
                       problem != nullptr && problem->is_atom("none") ? "" : fields.text("problem"),
                       fields.atom("gap") != "none",
                       fields.count("dropped")};
}

std::optional<Error> program_error_of(const erlang::Term& program) {
    const auto fields = fields_in_document(program);
    if (fields.atom("state") != "waiting" || fields.find("error") == nullptr) {
        return std::nullopt;
    }
    return error_of(*program.as<erlang::Map>(), "error");
}

ListedRepository listed_repository_of(const MapFields& document) {
    const auto summary = json_of_term(term_in_document(document, "summary"));
    const auto error = json_of_term(term_in_document(document.object("summary"), "error"));
    const auto& space = summary.at("repository");
    ListedRepository listed{document.text("repository"),
                            std::nullopt,
                            error,
                            {.available = space.value("free_bytes", std::uint64_t{0}),
                             .total = space.value("total_bytes", std::uint64_t{0})}};
    if (const auto& assessment = summary.at("assessment"); assessment.contains("facts")) {
        listed.facts = assessment.at("facts").get<std::string>();
    }
    return listed;
}

// Bytes, or {percent, Percent}.
MinFreeSpace min_free_space_of(const erlang::Term& setting) {
    if (const auto* percent = setting.element(1)) {
        return {.percent = percent->as_unsigned().value_or(0)};
    }
    return {.bytes = setting.as_unsigned().value_or(0)};
}

// Those with a number.
std::map<std::string, std::int64_t> retention_rules_of(const MapFields& document) {
    std::map<std::string, std::int64_t> rules;
    for (const auto& rule : document.list("retention")) {
        if (const auto* value = rule.element(1);
            value != nullptr && value->as<std::int64_t>() != nullptr) {
            rules[erlang::to_string(*rule.element(0))] = *value->as<std::int64_t>();
        }
    }
    return rules;
}

void add_failures(const MapFields& document, NodeEvidence& evidence) {
    // {ok, Metrics}, or `none` while the plugin starts.
    if (const auto* metrics = term_in_document(document, "jobs").element(1)) {
        add_job_facts(fields_in_document(*metrics), evidence);
    }
    if (const auto& failure = term_in_document(document, "restore_failure");
        !failure.is_atom("none")) {
        evidence.failures["node_restore"] = job_failure_of(fields_in_document(failure));
    }
    // {ok, Failure | none}, or {error, Error} if the controller has not answered.
    const auto& notification = term_in_document(document, "notification_failure");
    const auto* value = notification.element(1);
    if (value == nullptr || value->is_atom("none")) {
        return;
    }
    if (notification.element(0)->is_atom("error")) {
        evidence.controller_error = error_of(make_map({{"error", *value}}), "error");
    } else {
        evidence.failures["notify"] = job_failure_of(fields_in_document(*value));
    }
}

}  // namespace

std::string EffectiveSettings::value(const std::string& name) const {
    const auto found = values.find(name);
    return found == values.end() || found->second == "none" ? "" : found->second;
}

EffectiveSettings read_configuration(const erlang::Term& configuration) {
    const auto fields = fields_in_document(configuration);
    EffectiveSettings settings;
    for (const auto& setting : fields.maps("settings")) {
        const auto* value = setting.find("value");
        if (value != nullptr && value->as<erlang::Binary>() != nullptr) {
            settings.values[setting.text("name")] = setting.text("value");
        }
    }
    for (const auto& problem : fields.maps("problems")) {
        settings.problems.emplace_back(trimmed(problem.text("reason"), "."));
    }
    for (const auto& text : fields.object("next_runs").texts("schedule")) {
        if (const auto time = parse_timestamp(text)) {
            settings.next_backups.push_back(*time);
        }
    }
    return settings;
}

NodeStatus read_status(const erlang::Term& document) {
    const auto fields = fields_in_document(document);
    const auto part = [&](const char* key) -> const erlang::Term& {
        return term_in_document(fields, key);
    };
    NodeStatus status{.settings = read_configuration(part("configuration")),
                      .running_jobs = {},
                      .program_error = program_error_of(part("program")),
                      .repository = listed_repository_of(fields),
                      .spool = spool_status_of(part("message_log"), "pattern"),
                      .undo_spool = spool_status_of(part("undo_log"), "exclude")};
    for (const auto& job : fields.maps("running")) {
        status.running_jobs.push_back(job.atom("kind"));
    }
    return status;
}

NodeEvidence read_evidence(const erlang::Term& document, const std::string& node) {
    const auto fields = fields_in_document(document);
    NodeEvidence evidence;
    static_cast<NodeStatus&>(evidence) = read_status(document);
    evidence.copy = json_of_term(term_in_document(fields, "copy"));
    if (!term_in_document(fields, "member").is_atom("none")) {
        const auto member = fields.object("member");
        evidence.member = {.node = node,
                           .has_classic_queues = member.atom("has_classic_queues") == "true",
                           .schedule_needs_all_nodes = member.atom("needs_all_nodes") == "true"};
        evidence.facts_of_peers = member.texts("facts_of_peers");
    }
    evidence.min_free_space = min_free_space_of(term_in_document(fields, "min_free_space"));
    evidence.limits = parse_node_limits(fields.text("limits"));
    evidence.features_off = fields.texts("features_off");
    evidence.retention = retention_rules_of(fields);
    evidence.recovery_warning = fields.text("recovery_warning");
    evidence.has_new_key = fields.atom("has_new_key") == "true";
    evidence.verifies = fields.atom("verifies") == "true";
    evidence.includes_transient = fields.atom("includes_transient") == "true";
    evidence.clock_steps = json_of_term(term_in_document(fields, "clock_steps"));
    add_failures(fields, evidence);
    return evidence;
}

}  // namespace hot_backup
