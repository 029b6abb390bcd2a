// The first page: whether the data is protected, what was lost recently, and all backups.

// Finding deleted queues reads backups, so it is repeated only this often, in milliseconds.
var deleted_interval = 30000;

function open_list() {
    open_page('list', {
        opened_at: Date.now(), metric: 'messages', setup_edits: 0, draw: draw_list,
        listings: {
            backups: Object.assign(make_listing('backups', '/backups', 'instant', 20), {has_times: true}),
            copies: listing_of_copies(),
            deleted: Object.assign(make_listing('deleted', '/deleted-queues', undefined, 4), {query: {emptied: true}})
        }
    }, load_list);
}

function load_list(view) {
    var version = need_jobs(view);
    need(view, 'protection', '/protection', version);
    need_listing(view, 'backups', version);
    load_timeline(view, version);
    need(view, 'settings', '/settings', view.round);
    if (pages_of(view.backups).total_count > 0) {
        need_listing(view, 'deleted', Math.floor((view.round_at - view.opened_at) / deleted_interval));
    }
    load_copies(view);
}

// An earlier verdict must not stay on the page of a broker that has stopped responding.
function current_protection(view) {
    var part = view.parts.protection;
    return part.waiting && Date.now() - part.asked_at > 30000 ?
        failure(0, {reason: 'the broker has not responded for 30 seconds'}) : view.protection;
}

function verdict_title(protection) {
    var titles = protection.standby ?
        {protected: 'Ready to take over', warning: 'Standby needs attention', unprotected: 'Not ready to take over'} :
        {protected: 'Protected', warning: 'Needs attention', unprotected: 'Not protected'};
    return titles[protection.verdict];
}

// By the code of a problem: an action, a page, or the setting to change ('' for the whole form). The first
// one that applies is offered. A problem that only a shell can fix has just its hint.
var fixes = [
    {codes: /^copy_/, hint: /--new-repository/, action: 'replace_destination', text: 'Initialize the destination'},
    {codes: /^(never_copied|backup_overdue|(retention|notify)_failing|copy_(overdue|too_old|unchecked|incomplete|failing))$/, action: 'run_now', text: 'Run schedule now'},
    {codes: /^(messages_omitted|uncounted_queues)$/, setting: 'transient_messages', text: 'Include transient messages', if_off: true},
    {codes: /^(no_backup$|backup_|messages_omitted$|uncounted_queues$)/, action: 'create', text: 'Back up now'},
    {codes: /^(not_verified|verify_failing)$/, action: 'verify', text: 'Verify now'},
    {codes: /^(no_drill|drill_failed)$/, action: 'drill', text: 'Run a restore drill'},
    {codes: /^(no_schedule|schedule_rare)$/, setting: 'schedule', text: 'Set a schedule', replaces_hint: true},
    {codes: /^(no_retention|short_history)$/, setting: 'retention.keep_within', text: 'Set retention', replaces_hint: true},
    {codes: /^(no_copy|only_local_backup|copy_is_repository|copy_on_same_disk)$/, setting: 'copy_to', text: 'Set a destination', replaces_hint: true},
    {codes: /^needs_all_nodes$/, setting: 'schedule.allow_missing', text: 'Open settings'},
    {codes: /^space_low$/, setting: 'retention.keep_within', text: 'Change retention'},
    {codes: /^undo_log_/, setting: 'undo_log.max_spool', text: 'Open settings'},
    {codes: /^message_log_/, setting: 'message_log.max_spool', text: 'Open settings'},
    {codes: /^key_not_kept$/, link: '#/hot-backup/recovery', text: 'Show what to keep', replaces_hint: true},
    {codes: /^non_durable_messages$/, link: '#/queues', text: 'Show the queues'},
    {codes: /^member_/, link: '#/', text: 'Show the nodes'},
    {codes: /^(settings_|repository_problem$)/, setting: '', text: 'Open settings'}
];

function is_of_other_members(view, problem) {
    return view.status.ok && Boolean(problem.nodes) && !problem.nodes.includes(view.status.body.node);
}

function current_setting(view, name) {
    var setting = view.settings.ok && setting_of(view.settings.body.settings, name);
    return setting_text(setting ? setting.value : null);
}

function is_applicable(view, fix, problem) {
    if (fix.hint) return fix.hint.test(problem.hint);
    if (fix.if_off) return current_setting(view, fix.setting) !== 'true';
    // A verification reads only this node's repository.
    if (fix.action === 'verify' && is_of_other_members(view, problem)) return false;
    return !['verify', 'drill'].includes(fix.action) || Boolean(view.protection.body.last_backup);
}

function fix_of(view, problem) {
    return fixes.find(function(fix) { return fix.codes.test(problem.code) && is_applicable(view, fix, problem); });
}

function fix_link(fix) {
    return fix.link || '#/hot-backup/settings' + (fix.setting && '/' + fix.setting);
}

// A hint is omitted where it only names the command for what the button does.
function hint_of(view, problem) {
    var fix = fix_of(view, problem);
    if (!fix) return problem.hint;
    return fix.replaces_hint || /^(no_backup|no_drill|not_verified|never_copied)$/.test(problem.code) ? '' : problem.hint;
}

// Without those that have a notice with buttons, or the setup form, below the verdict.
function listed_problems(view) {
    return view.protection.body.problems.filter(function(problem) {
        if (is_unconfigured(view) && codes_solved_by_setup.includes(problem.code)) return false;
        return !view.status.ok || is_of_other_members(view, problem) ||
            !/^(identity_changed|timeline_changed|standby_stopped)$/.test(problem.code);
    });
}

// Without a last backup, drill or copy: "none" only if the node could look.
function absent_text(view, kind) {
    if (!view.protection.ok || kind === 'copy' && view.status.ok && view.status.body.copied_by) return '-';
    var is_unreadable = kind === 'copy' ?
        has_problem(view, 'copy_unchecked') || has_problem(view, 'copy_failing') :
        Boolean(repository_error(view.status));
    return is_unreadable ? 'unknown' : 'none';
}

function next_run_text(view, kind) {
    var schedule = view.status.body.schedule;
    var next = schedule['next_' + kind];
    if (!next) return schedule.suspended ? 'Suspended until the standby is promoted' : 'Not scheduled';
    return 'Next: ' + fmt_run(next);
}

function repository_text(status) {
    var space = status.repository;
    var left = status.backups_left;
    return [
        is_number(space.free_bytes) && fmt_size(space.free_bytes) + ' of ' + fmt_size(space.total_bytes) + ' free' +
            (!is_number(left) ? '' : ', enough for ' +
                (left > 1000 ? 'over 1,000 more backups' : fmt_plural(left, 'more backup', 'more backups'))) + '.',
        typeof space.encrypted === 'boolean' && 'The repository is ' + (space.encrypted ? '' : 'not ') + 'encrypted.'
    ].filter(Boolean).join(' ');
}
