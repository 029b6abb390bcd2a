#include "sidecar/cli/setup/setup_report.hpp"

namespace hot_backup {
namespace {

std::string encryption_note(const SetupPlan& plan) {
    const std::string subject =
        plan.value("copy_to").empty() ? "Backups" : "Copies and local backups";
    if (plan.local.is_encrypted) {
        return subject + " are encrypted.";
    }
    return subject +
           " are NOT encrypted: whoever can read the storage can read the messages. "
           "To encrypt them, every node needs a key (--key-file FILE).";
}

std::vector<std::string> setup_notes(const SetupPlan& plan, const NodeDataSize& data) {
    const auto has = [&](const char* name) {
        return plan.changes.contains(name) || plan.kept.contains(name);
    };
    std::vector<std::string> notes{describe_disk_use(plan, data), plan.undo_note};
    if (auto copies = describe_monthly_copies(plan); !copies.empty()) {
        notes.insert(notes.begin() + 1, std::move(copies));
    }
    if (auto excess = describe_unthinned_backups(plan); !excess.empty()) {
        notes.push_back(std::move(excess));
    }
    if (!has("retention.keep_within")) {
        notes.emplace_back(
            "The existing retention may delete the backup that an undo needs. To keep it, run "
            "`rabbitmqctl set_hot_backup retention.keep_within 1d`.");
    }
    if (has("message_log.queues")) {
        notes.emplace_back(
            "The message log adds the size of every logged message; twice that for a quorum "
            "queue.");
    } else if (!plan.is_before_3_13) {
        notes.emplace_back(
            "Backups do not keep a message that arrives and is consumed between two of them. The "
            "message log (--message-log PATTERN) keeps those too.");
    }
    if (plan.is_before_3_13) {
        notes.emplace_back(
            "Transient messages cannot be backed up before RabbitMQ 3.13. Publish them as "
            "persistent.");
    } else if (!has("transient_messages")) {
        notes.emplace_back(
            "Transient messages are not backed up unless you include them (--transient).");
    }
    for (const auto& location : plan.abandoned) {
        notes.push_back("Any backups in " + printable(location) +
                        " stay as they are, and retention no longer deletes them.");
    }
    notes.push_back(encryption_note(plan));
    return notes;
}

void print_stored_settings(const SetupPlan& plan, Output& output) {
    for (const auto& name : plan.local.changed) {
        const auto value = plan.wanted.values.find(name);
        if (plan.wanted.removed.contains(name)) {
            output.line("unset " + printable(name));
        } else if (value != plan.wanted.values.end()) {
            output.line("store " + name + " = " + printable(value->second));
        } else {
            output.line("store " + printable(name));
        }
    }
}

}  // namespace

OrderedJson report_setup_plan(const SetupPlan& plan, const NodeDataSize& data, Output& output) {
    for (const auto& [label, values] :
         {std::pair{"keep  ", &plan.kept}, {"set   ", &plan.changes}}) {
        for (const auto& [name, value] : *values) {
            output.line(label + name + " = " + printable(value));
        }
    }
    print_stored_settings(plan, output);
    const auto notes = setup_notes(plan, data);
    for (const auto& note : notes) {
        output.paragraph(note);
    }
    auto effects = OrderedJson::array();
    for (const auto& effect : plan.effects) {
        output.paragraph(
            printable("In " + effect.location + " of " + effect.node) + ", retention deletes " +
            plural(effect.removed.size(), "existing backup", "existing backups") + " now, and " +
            std::to_string(effect.kept) + " more when they expire, unless they are protected.");
        for (const auto& id : effect.removed) {
            output.line("  " + printable(id));
        }
        effects.push_back({{"node", effect.node},
                           {"location", effect.location},
                           {"removed", effect.removed},
                           {"kept", effect.kept}});
    }
    return {{"set", plan.changes},          {"kept", plan.kept},
            {"stored", plan.local.changed}, {"encrypted", plan.local.is_encrypted},
            {"data_bytes", data.total},     {"notes", notes},
            {"retention", effects}};
}

OrderedJson recovery_json(const RecoveryInstructions& recovery) {
    auto keep = OrderedJson::array();
    for (const auto& [what, file] : recovery.keep) {
        keep.push_back({{"what", what}, {"file", file}});
    }
    return {{"keep", keep},
            {"command", recovery.command},
            {"replaces_earlier", recovery.replaces_earlier}};
}

void print_recovery_instructions(const RecoveryInstructions& recovery, Output& output) {
    output.line("");
    output.paragraph(
        "A broker that loses its data loses these settings. `setup --print-config` prints them for "
        "rabbitmq.conf.");
    if (recovery.replaces_earlier) {
        output.paragraph(
            "What you kept for a recovery is outdated. Replace it with the following.");
    }
    output.line("Keep these away from this machine:");
    for (const auto& [what, file] : recovery.keep) {
        output.line(printable("  " + what + (file.empty() ? "" : ": " + file)));
    }
    output.paragraph(
        "Also keep this command. On a new machine, start RabbitMQ with this plugin, and run it as "
        "root in the directory of the files that you kept:");
    output.line("  " + printable(recovery.command));
}

}  // namespace hot_backup
