// The setup form of a broker without a schedule, and the acceptance of warnings.

// The terminal has the same list, in sidecar/cli/maintenance/verdict_text.cpp.
var codes_solved_by_setup = ['no_backup', 'no_schedule', 'no_copy', 'never_copied', 'only_local_backup', 'needs_all_nodes'];

function has_problem(view, code) {
    return view.protection.ok && view.protection.body.problems.some(function(problem) {
        return problem.code === code;
    });
}

function needs_setup(view) {
    return has_problem(view, 'no_schedule');
}

function is_unconfigured(view) {
    return needs_setup(view) && has_problem(view, 'no_backup') && !view.protection.body.last_backup;
}

// The value that the form would replace, or ''.
function replaced_value(view, name) {
    var value = current_setting(view, name);
    return ['copy_to', 'message_log.queues'].includes(name) && is_on(value) ? value : '';
}

// Markup for a note or warning of the plan, without the options of the command line.
function setup_text(text) {
    return with_code(sentence(text.replace(/ \(--.*?\)/g, '')));
}

// Consent covers only a retention and a replacement that the preview has shown.
function request_setup(view, dry_run) {
    var edits = view.setup_edits;
    var replaces = replaced_value(view, 'copy_to') || replaced_value(view, 'message_log.queues');
    if (dry_run) view.setup_replaces = replaces ? true : undefined;
    return send('POST', '/setup', {
        copy_to: $('#hb-setup-copy').val().trim(), message_log: $('#hb-setup-log').val().trim(),
        transient: $('#hb-setup-transient').prop('checked'),
        continuous: $('#hb-setup-continuous').prop('checked'),
        undo_log: $('#hb-setup-undo').prop('checked'), dry_run: dry_run, replace: view.setup_replaces,
        yes: !dry_run && view.setup.retention.length > 0
    }).then(function(answer) {
        view.setup = answer.ok && view.setup_edits === edits ? answer.body : undefined;
        update_page(view);
    });
}

// The form is always part of the page, so that redrawing never discards its input.
function draw_list(view) {
    redraw_page(view);
    $('#hb-setup').prop('hidden', !needs_setup(view));
    $('.hb-create').toggleClass('hb-secondary', is_unconfigured(view));
}

function listen_to_setup() {
    $(document).on('input', '#hb-setup input', function() {
        page.setup_edits++;
        page.setup = undefined;
        update_page(page);
    });
}

// A node with version 1.2.0 answers without `acceptance`.
function can_accept(problem) {
    if (problem.acceptance) return problem.acceptance !== 'never';
    return problem.severity === 'warning' && !/^(no_backup|standby_waiting)$/.test(problem.code);
}

function set_acceptance(code, is_accepted) {
    return send('GET', '/settings').then(function(answer) {
        if (!answer.ok) return undefined;
        var setting = setting_of(answer.body.settings, 'accepted_warnings') || {};
        var codes = setting_text(setting.value).split(',').filter(function(one) { return is_on(one) && one !== code; });
        return send('PUT', '/settings', {accepted_warnings: wanted_value(setting, codes.concat(is_accepted ? code : []).join(','))});
    });
}
