#include "sidecar/cli/setup/setup_report.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

struct SetupNote {
    std::string text;
    std::string brief;  // empty: the brief form omits the note
};

SetupNote essential_note(const std::string& text) {
    return {text, text};
}

// Whether the operator may not have seen this location, key and credentials before.
bool is_recovery_new(const SetupPlan& plan) {
    return plan.is_first_run || plan.changes.contains("copy_to") ||
           plan.changes.contains("repository") || !plan.local.changed.empty();
}

SetupNote encryption_note(const SetupPlan& plan) {
    const std::string subject =
        plan.value("copy_to").empty() ? "Backups" : "Copies and local backups";
    if (plan.is_encrypted()) {
        const auto text = plan.local.is_encrypted ? subject + " are encrypted."
                                                  : "Copies are encrypted. Local backups are not.";
        return {text, is_recovery_new(plan) ? text : ""};
    }
    return {subject +
                " are NOT encrypted: whoever can read the storage can read the messages. "
                "To encrypt them, give setup a key (--recovery-file FILE generates one).",
            subject + " are NOT encrypted (see --recovery-file)."};
}

SetupNote consumed_messages_note(const SetupPlan& plan) {
    return {
        "Backups do not keep a message that arrives and is consumed between two of them. The "
        "message log (--message-log PATTERN) keeps those too.",
        plan.is_first_run
            ? "Messages that come and go between two backups are not kept (see --message-log)."
            : ""};
}

std::vector<SetupNote> setup_notes(const SetupPlan& plan, const SetupWishes& wishes,
                                   const NodeDataSize& data) {
    const auto has = [&](const char* name) {
        return plan.changes.contains(name) || plan.kept.contains(name);
    };
    std::vector<SetupNote> notes{{describe_disk_use(plan, data), ""}};
    if (const auto copies = describe_monthly_copies(plan); !copies.empty()) {
        const bool is_chosen_now = wishes.continuous == true || plan.changes.contains("schedule") ||
                                   plan.changes.contains("copy_to");
        const auto brief =
            summarize_monthly_copies(plan) + " With --no-continuous, they are hourly.";
        notes.push_back({copies, is_chosen_now ? brief : ""});
    }
    const bool is_undo_log_off = plan.undo_spool_bytes == 0;
    notes.push_back({plan.undo_note, is_undo_log_off ? plan.undo_note : ""});
    if (const auto excess = describe_unthinned_backups(plan); !excess.empty()) {
        notes.push_back(essential_note(excess));
    }
    if (!has("retention.keep_within")) {
        notes.push_back(essential_note(
            "The existing retention may delete the backup that an undo needs. To keep it, run "
            "`rabbitmqctl set_hot_backup retention.keep_within 1d`."));
    }
    if (has("message_log.queues")) {
        const std::string cost =
            "The message log adds the size of every logged message; twice that for a quorum queue.";
        notes.push_back({cost, plan.changes.contains("message_log.queues") ? cost : ""});
    } else if (!plan.is_before_3_13) {
        notes.push_back(consumed_messages_note(plan));
    }
    if (plan.is_before_3_13) {
        notes.push_back(essential_note(
            "Transient messages cannot be backed up before RabbitMQ 3.13. Publish them as "
            "persistent."));
    } else if (plan.value("transient_messages") == "false") {
        notes.push_back(essential_note(
            "Transient messages are not backed up, because hot_backup.transient_messages is "
            "false (--transient --replace includes them)."));
    }
    for (const auto& location : plan.abandoned) {
        notes.push_back(essential_note("Any backups in " + printable(location) +
                                       " stay as they are, and retention no longer deletes them."));
    }
    notes.push_back(encryption_note(plan));
    return notes;
}

void print_settings(const char* label, const SettingValues& values, Output& output) {
    for (const auto& [name, value] : values) {
        output.line(pad(label, 6) + name + " = " + printable(value));
    }
}

// The first run sets a dozen defaults. Consent to retention needs its rules, so it gets them all.
void print_changes_briefly(const SetupPlan& plan, Output& output) {
    constexpr std::array<std::string_view, 4> main_settings{"repository", "copy_to", "schedule",
                                                            "message_log.queues"};
    auto shown = plan.changes;
    if (plan.is_first_run && plan.effects.empty()) {
        std::erase_if(shown, [&](const auto& setting) {
            return !std::ranges::contains(main_settings, setting.first);
        });
    }
    print_settings("set", shown, output);
    if (const auto others = plan.changes.size() - shown.size(); others > 0) {
        output.line("set   " + plural(others, "other setting", "other settings") +
                    " (see `setup --print-config`)");
    }
    if (plan.changes.empty() && plan.local.changed.empty()) {
        output.line("The settings are unchanged.");
    }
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

OrderedJson report_setup_plan(const SetupPlan& plan, const SetupWishes& wishes,
                              const NodeDataSize& data, SetupForm form, Output& output) {
    if (form == SetupForm::brief) {
        print_changes_briefly(plan, output);
    } else {
        print_settings("keep", plan.kept, output);
        print_settings("set", plan.changes, output);
    }
    print_stored_settings(plan, output);
    std::vector<std::string> notes;
    for (const auto& note : setup_notes(plan, wishes, data)) {
        notes.push_back(note.text);
        if (form == SetupForm::full) {
            output.paragraph(note.text);
        } else if (!note.brief.empty()) {
            output.paragraph(note.brief);
        }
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
    return {{"set", plan.changes},
            {"kept", plan.kept},
            {"stored", plan.local.changed},
            {"encrypted", plan.is_encrypted()},
            {"data_bytes", data.total},
            {"notes", notes},
            {"retention", effects},
            {"transient", !plan.is_before_3_13 && plan.value("transient_messages") != "false"}};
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

void print_recovery_instructions(const RecoveryInstructions& recovery, const SetupPlan& plan,
                                 SetupForm form, Output& output) {
    const bool is_new = is_recovery_new(plan) || recovery.replaces_earlier || recovery.is_new_file;
    if (form == SetupForm::brief && !is_new) {
        output.paragraph("What to keep for a recovery is unchanged (see `setup --dry-run`).");
        return;
    }
    output.line("");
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
