#include "sidecar/repository/format/summary_fields.hpp"

namespace hot_backup {
namespace {

std::vector<std::string> read_texts(const Fields& fields, const char* key,
                                    const std::string& what) {
    std::vector<std::string> texts;
    for (const JsonValue& value : fields.array(key)) {
        const auto text = value.text();
        if (!text) {
            throw BadField(what + " is not a string");
        }
        texts.emplace_back(*text);
    }
    return texts;
}

}  // namespace

OrderedJson to_json(const MetadataSummary& metadata) {
    OrderedJson skipped = OrderedJson::array();
    for (const SkippedTable& table : metadata.skipped) {
        skipped.push_back({{"table", table.table}, {"reason", table.reason}});
    }
    return {{"store", metadata.store},       {"activation_us", metadata.activation_us},
            {"messages", metadata.messages}, {"items", metadata.items},
            {"tables", metadata.tables},     {"skipped", skipped}};
}

OrderedJson to_json(const Counts& counts) {
    return {{"vhosts", counts.vhosts},     {"users", counts.users},
            {"queues", counts.queues},     {"exchanges", counts.exchanges},
            {"bindings", counts.bindings}, {"policies", counts.policies}};
}

OrderedJson to_json(const MessageTotals& messages) {
    return {{"queues", messages.queues},
            {"ready", messages.ready},
            {"unacknowledged", messages.unacknowledged},
            {"bytes", messages.bytes},
            {"counted", to_text(messages.counted)}};
}

OrderedJson to_json(const Coverage& coverage) {
    OrderedJson largest = OrderedJson::array();
    for (const auto& [vhost, name, messages] : coverage.largest_omitted) {
        largest.push_back({{"vhost", vhost}, {"name", name}, {"messages", messages}});
    }
    OrderedJson json{{"transient_requested", coverage.transient_requested},
                     {"transient_included", coverage.transient_included},
                     {"transient_omitted", coverage.transient_omitted},
                     {"transient_omitted_queues", coverage.transient_omitted_queues},
                     {"largest_omitted", largest},
                     {"unflushed_queues", coverage.unflushed_queues},
                     {"uncounted_queues", coverage.uncounted_queues},
                     {"dead_letters_at_risk", coverage.dead_letters_at_risk},
                     {"dead_letters_validated", coverage.dead_letters_validated}};
    if (coverage.non_durable > 0) {
        json["non_durable_messages"] = coverage.non_durable;
    }
    if (coverage.in_transit > 0) {
        json["non_durable_in_transit"] = coverage.in_transit;
    }
    if (coverage.included) {
        json["included_messages"] = *coverage.included;
    }
    if (coverage.transient_read) {
        json["transient_read"] = to_text(*coverage.transient_read);
    }
    return json;
}

OrderedJson to_json(const LogGap& gap) {
    return {{"node", gap.node},
            {"vhost", gap.vhost},
            {"queue", gap.queue},
            {"from", to_text(gap.from)},
            {"to", to_text(gap.to)},
            {"cause", gap.cause},
            {"other_members", gap.other_members}};
}

OrderedJson to_json(const SliceSummary& slice) {
    auto gaps = OrderedJson::array();
    for (const auto& gap : slice.gaps) {
        gaps.push_back(to_json(gap));
    }
    return {{"pattern", slice.pattern},    {"keep_seconds", slice.keep.count()},
            {"from", to_text(slice.from)}, {"queues", slice.queues},
            {"bytes", slice.bytes},        {"has_restores", slice.has_restores},
            {"gaps", std::move(gaps)},     {"unlisted_gaps", slice.unlisted_gaps}};
}

OrderedJson to_json(const CutSummary& cut) {
    return {{"acquisition_us", cut.acquisition_us},
            {"hold_us", cut.hold_us},
            {"pause_us", cut.pause_us},
            {"attempts", cut.attempts},
            {"passes", cut.passes},
            {"files", cut.files},
            {"memory_bytes", cut.memory_bytes},
            {"tail_bytes", cut.tail_bytes}};
}

void add_identity(OrderedJson& summary, const DataIdentity& identity) {
    if (!identity.id.empty()) {
        summary["identity"] = identity.id;
    }
    if (!identity.supersedes.empty()) {
        summary["supersedes"] = identity.supersedes;
    }
    if (identity.timeline != initial_timeline) {
        summary["timeline"] = identity.timeline;
        summary["timeline_since"] = identity.since;
    }
    for (const auto& [timeline, through, node] : identity.succeeds) {
        summary["succeeds"].push_back(
            {{"timeline", timeline}, {"through", through}, {"node", node}});
    }
    for (const auto& [sequence, lost] : identity.recoveries) {
        summary["recoveries"].push_back({{"sequence", sequence}, {"lost", lost}});
    }
}

void add_message_fields(OrderedJson& json, const BackupSummary& summary) {
    if (summary.messages) {
        json["messages"] = to_json(*summary.messages);
    }
    if (summary.message_log) {
        json["message_log"] = to_json(*summary.message_log);
    }
    if (summary.coverage) {
        json["coverage"] = to_json(*summary.coverage);
    }
}

void add_stamp(OrderedJson& summary, const BackupStamp& stamp) {
    if (!stamp.instance.empty()) {
        summary["stamp"] = {
            {"instance", stamp.instance}, {"sequence", stamp.sequence}, {"offline", stamp.offline}};
    }
}

MetadataSummary read_metadata(const Fields& fields) {
    MetadataSummary metadata;
    metadata.store = fields.text("store");
    metadata.activation_us = fields.number("activation_us");
    metadata.messages = fields.number("messages");
    metadata.items = fields.number("items");
    metadata.tables = read_texts(fields, "tables", "the name of a table");
    for (const JsonValue& table : fields.array("skipped")) {
        const Fields skipped(table);
        metadata.skipped.push_back({skipped.text("table"), skipped.text("reason")});
    }
    return metadata;
}

Counts read_counts(const Fields& fields) {
    Counts counts;
    counts.vhosts = fields.number("vhosts");
    counts.users = fields.number("users");
    counts.queues = fields.number("queues");
    counts.exchanges = fields.number("exchanges");
    counts.bindings = fields.number("bindings");
    counts.policies = fields.number("policies");
    return counts;
}

MessageTotals read_messages(const Fields& fields) {
    return {fields.number("queues"), fields.number("ready"), fields.number("unacknowledged"),
            fields.number("bytes"), fields.time("counted")};
}

Coverage read_coverage(const Fields& fields) {
    Coverage coverage;
    coverage.transient_requested = fields.boolean("transient_requested");
    coverage.transient_included = fields.number("transient_included");
    coverage.transient_omitted = fields.number("transient_omitted");
    coverage.transient_omitted_queues = fields.number("transient_omitted_queues");
    for (const JsonValue& value : fields.array("largest_omitted")) {
        const Fields queue(value);
        coverage.largest_omitted.push_back(
            {queue.text("vhost"), queue.text("name"), queue.number("messages")});
    }
    coverage.unflushed_queues = fields.number("unflushed_queues");
    coverage.uncounted_queues = fields.number("uncounted_queues");
    coverage.dead_letters_at_risk = fields.number("dead_letters_at_risk");
    coverage.dead_letters_validated =
        fields.has("dead_letters_validated") && fields.boolean("dead_letters_validated");
    coverage.non_durable =
        fields.has("non_durable_messages") ? fields.number("non_durable_messages") : 0;
    if (fields.has("non_durable_in_transit")) {
        coverage.in_transit = fields.number("non_durable_in_transit");
    }
    if (fields.has("included_messages")) {
        coverage.included = fields.number("included_messages");
    }
    if (fields.has("transient_read")) {
        coverage.transient_read = fields.time("transient_read");
    }
    return coverage;
}

SliceSummary read_slice_summary(const Fields& fields) {
    SliceSummary slice{.pattern = fields.text("pattern"),
                       .keep = std::chrono::seconds(fields.number("keep_seconds", UINT32_MAX)),
                       .from = fields.time("from"),
                       .queues = fields.number("queues"),
                       .bytes = fields.number("bytes"),
                       .has_restores = fields.boolean("has_restores"),
                       .unlisted_gaps = fields.number("unlisted_gaps")};
    for (const JsonValue& value : fields.array("gaps")) {
        const Fields gap(value);
        slice.gaps.push_back({gap.text("node"), gap.text("vhost"), gap.text("queue"),
                              gap.time("from"), gap.time("to"), gap.text("cause"),
                              read_texts(gap, "other_members", "a member")});
    }
    return slice;
}

CutSummary read_cut(const Fields& fields) {
    CutSummary cut;
    cut.acquisition_us = fields.number("acquisition_us");
    cut.hold_us = fields.number("hold_us");
    cut.pause_us = fields.number("pause_us");
    cut.attempts = fields.number("attempts");
    cut.passes = fields.number("passes");
    cut.files = fields.number("files");
    cut.memory_bytes = fields.number("memory_bytes");
    cut.tail_bytes = fields.number("tail_bytes");
    return cut;
}

DataIdentity read_identity(const Fields& summary) {
    DataIdentity identity;
    if (summary.has("identity")) {
        identity.id = summary.text("identity");
    }
    if (summary.has("supersedes")) {
        identity.supersedes = read_texts(summary, "supersedes", "an identity");
    }
    if (summary.has("timeline")) {
        identity.timeline = summary.text("timeline");
        identity.since = summary.number("timeline_since");
    }
    if (summary.has("succeeds")) {
        for (const JsonValue& json : summary.array("succeeds")) {
            const Fields succession(json);
            identity.succeeds.push_back({succession.text("timeline"), succession.number("through"),
                                         succession.text("node")});
        }
    }
    if (summary.has("recoveries")) {
        for (const JsonValue& json : summary.array("recoveries")) {
            const Fields recovery(json);
            identity.recoveries.push_back(
                {recovery.number("sequence"), read_texts(recovery, "lost", "a node")});
        }
    }
    return identity;
}

BackupStamp read_stamp(const Fields& summary) {
    if (!summary.has("stamp")) {
        return {};
    }
    const Fields stamp = summary.object("stamp");
    return {stamp.text("instance"), stamp.number("sequence"), stamp.boolean("offline")};
}

void read_common_fields(const Fields& fields, BackupSummary& summary) {
    summary.program = fields.text("program");
    summary.started = fields.time("started");
    summary.finished = fields.time("finished");
    summary.instant = fields.time("instant");
    summary.cluster = fields.text("cluster");
    summary.identity = read_identity(fields);
    summary.rabbitmq_version = fields.text("rabbitmq_version");
    summary.plugin_version = fields.text("plugin_version");
    if (fields.has("messages")) {
        summary.messages = read_messages(fields.object("messages"));
    }
    if (fields.has("message_log")) {
        summary.message_log = read_slice_summary(fields.object("message_log"));
    }
    if (fields.has("coverage")) {
        summary.coverage = read_coverage(fields.object("coverage"));
    }
    summary.files = fields.number("files");
    summary.bytes = fields.number("bytes");
    summary.stored_bytes = fields.number("stored_bytes");
    if (fields.has("log")) {
        for (const JsonValue& event : fields.array("log")) {
            summary.log.push_back(read_log_event(Fields(event)));
        }
    }
}

}  // namespace hot_backup
