// The first page: whether the data is protected, what was lost recently, and all backups.

// Finding deleted queues reads backups, so it is repeated only this often, in milliseconds.
var deleted_interval = 30000;

function open_list() {
    open_page('list', {
        opened_at: Date.now(), metric: 'messages', setup_edits: 0, draw: draw_list,
        listings: {
            backups: Object.assign(make_listing('backups', '/backups', 'instant', 20), {has_times: true}),
            copies: Object.assign(make_listing('copies', '/copies', 'instant', 10), {has_times: true}),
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

// By the code of a problem: an action, or the setting to change ('' for the whole form).
var fixes = [
    {codes: /^(never_copied|backup_overdue|copy_(overdue|too_old|unchecked|incomplete|failing))$/, action: 'run_now', text: 'Run now'},
    {codes: /^(no_backup$|backup_)/, action: 'create', text: 'Back up now'},
    {codes: /^(not_verified|verify_failing)$/, action: 'verify', text: 'Verify now'},
    {codes: /^(no_drill|drill_failed)$/, action: 'drill', text: 'Run a restore drill'},
    {codes: /^(no_schedule|schedule_rare)$/, setting: 'schedule', text: 'Set a schedule', replaces_hint: true},
    {codes: /^(no_retention|short_history)$/, setting: 'retention.keep_within', text: 'Set retention', replaces_hint: true},
    {codes: /^(no_copy|copy_is_repository|copy_on_same_disk)$/, setting: 'copy_to', text: 'Set a destination', replaces_hint: true},
    {codes: /^needs_all_nodes$/, setting: 'schedule.allow_missing', text: 'Open settings'},
    {codes: /^space_low$/, setting: 'retention.keep_within', text: 'Change retention'},
    {codes: /^(settings_|only_local_backup$|repository_problem$)/, setting: '', text: 'Open settings'}
];

function is_of_other_members(view, problem) {
    return view.status.ok && Boolean(problem.nodes) && !problem.nodes.includes(view.status.body.node);
}

// A verification reads only this node's repository.
function fix_of(view, problem) {
    var found = fixes.find(function(fix) { return fix.codes.test(problem.code); });
    return found && found.action === 'verify' && is_of_other_members(view, problem) ? undefined : found;
}

// A hint is omitted where it only names the command for what the button does.
function hint_of(view, problem) {
    var fix = fix_of(view, problem);
    if (!fix) return problem.hint;
    return fix.replaces_hint || /^(no_backup|no_drill|not_verified|never_copied)$/.test(problem.code) ? '' : problem.hint;
}

// Without those that have a notice with buttons below the verdict.
function listed_problems(view) {
    return view.protection.body.problems.filter(function(problem) {
        return !view.status.ok || is_of_other_members(view, problem) ||
            !/^(identity_changed|timeline_changed|standby_stopped)$/.test(problem.code);
    });
}

// In the schedule's time zone, whose offset comes with the settings.
function next_run_text(view, kind) {
    var schedule = view.status.body.schedule;
    var next = schedule['next_' + kind];
    if (!next) return schedule.suspended ? 'Suspended until the standby is promoted' : 'Not scheduled';
    var runs = view.settings.ok ? view.settings.body.next_runs_local[kind === 'drill' ? 'drill.schedule' : 'schedule'] : [];
    return 'Next: ' + fmt_run_at(next, runs.length > 0 ? written_offset(runs[0]) : browser_offset(next));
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
