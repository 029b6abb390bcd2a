// The setup form of a broker without a schedule, and the acceptance of warnings.

function needs_setup(view) {
    return view.protection.ok && view.protection.body.problems.some(function(problem) {
        return problem.code === 'no_schedule';
    });
}

// Consent covers only a retention that the preview has shown.
function request_setup(view, dry_run) {
    var edits = view.setup_edits;
    return send('POST', '/setup', {
        copy_to: $('#hb-setup-copy').val().trim(), message_log: $('#hb-setup-log').val().trim(),
        transient: $('#hb-setup-transient').prop('checked'),
        undo_log: $('#hb-setup-undo').prop('checked'), dry_run: dry_run,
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
}

function listen_to_setup() {
    $(document).on('input', '#hb-setup input', function() {
        page.setup_edits++;
        page.setup = undefined;
        update_page(page);
    });
}

function can_accept(problem) {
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
