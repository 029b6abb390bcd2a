// The setup form of a broker without a schedule, and the acceptance of warnings.

// The terminal has the same list, in sidecar/cli/maintenance/verdict_text.cpp.
var codes_solved_by_setup = ['no_backup', 'no_schedule', 'no_copy', 'never_copied', 'only_local_backup', 'needs_all_nodes'];

// On a broker that already has backups, setup also fixes these.
var codes_solved_with_backups = ['no_retention', 'no_drill', 'not_verified', 'messages_omitted'];

// The schedules that setup chooses: sidecar/setup/setup_settings.cpp.
var schedule_words = {'@every 10s': 'every 10 seconds', '@every 5min': 'every 5 minutes', '@hourly': 'every hour',
                      '30 3 * * sun': 'once a week'};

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

// From the first review on, so that the form does not move with each edit.
function is_left_to_setup(view, problem) {
    return Boolean(view.setup_reviewed) && needs_setup(view) &&
        codes_solved_by_setup.concat(codes_solved_with_backups).includes(problem.code);
}

function schedule_text(schedule) {
    return schedule_words[schedule] || 'on the schedule "' + schedule + '"';
}

// "all backups for 15 minutes, one a minute for 120 minutes, 25 hourly backups and 7 daily backups".
function retention_text(settings, prefix) {
    var period = settings[prefix + 'keep_within'];
    var rules = period ? ['all backups for ' + ({'15min': '15 minutes', '1d': 'a day'}[period] || period)] : [];
    ['last', 'minutely', 'hourly', 'daily', 'weekly', 'monthly', 'yearly'].forEach(function(rule) {
        var count = Number(settings[prefix + 'keep_' + rule]);
        var kind = rule === 'last' ? 'latest' : rule;
        if (!(count > 0)) return;
        rules.push(rule === 'minutely' ? 'one a minute for ' + fmt_plural(count, 'minute', 'minutes') :
                   fmt_plural(count, kind + ' backup', kind + ' backups'));
    });
    return rules.join(', ').replace(/, (?=[^,]*$)/, ' and ') || 'every backup';
}

// The notes that only explain. Any other may be a cost or a limit to know before the setup.
function is_setup_detail(note) {
    return /^(Disk use|The undo log makes|The message log adds|Backups do not keep)/.test(note);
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

// The page does not use this key directly. The user selects the saved file, so a failed download cannot take effect.
function download_new_key() {
    return send('POST', '/setup/key').then(function(answer) {
        if (answer.ok) save(URL.createObjectURL(new Blob([answer.body.key], {type: 'application/octet-stream'})), 'hot-backup.key');
    });
}

// No answer has a key, so the page adds the one that the user has selected.
function download_recovery_file(view) {
    var end_of_key = '-----END key-----';
    var text = view.setup.recovery.file.replace(end_of_key, function() { return view.setup_key.trim() + '\n' + end_of_key; });
    save(URL.createObjectURL(new Blob([text], {type: 'application/octet-stream'})), 'broker.recovery');
}

// The prechecked box is no choice under object lock, until the user has read what it costs there.
function continuous_choice(view) {
    if (!$('#hb-setup-continuous').prop('checked')) return false;
    return view.setup_knows_lock ? true : undefined;
}

// Consent covers only a retention and a replacement that the preview has shown.
function request_setup(view, dry_run) {
    var edits = view.setup_edits;
    var replaces = replaced_value(view, 'copy_to') || replaced_value(view, 'message_log.queues');
    if (dry_run) view.setup_replaces = replaces ? true : undefined;
    var fields = {
        copy_to: $('#hb-setup-copy').val().trim(), message_log: $('#hb-setup-log').val().trim(),
        transient: $('#hb-setup-transient').prop('checked'), continuous: continuous_choice(view),
        unencrypted: $('#hb-setup-unencrypted').prop('checked'),
        undo_log: $('#hb-setup-undo').prop('checked'), dry_run: dry_run, replace: view.setup_replaces,
        yes: !dry_run && view.setup.retention.length > 0
    };
    var key_file = $('#hb-setup-key').prop('files')[0];
    return Promise.resolve(key_file && key_file.text()).then(function(key) {
        view.setup_key = key;
        return send('POST', '/setup', Object.assign(fields, {key: key}));
    }, function() {
        var error = {message: 'cannot read the key file ' + key_file.name, hint: 'Select it again.'};
        show_error(error);
        return {ok: false, error: error};
    }).then(function(answer) {
        if (!answer.ok && / has an object lock /.test(answer.error.message)) view.setup_knows_lock = true;
        view.setup = answer.ok && view.setup_edits === edits ? answer.body : undefined;
        if (view.setup) view.setup_reviewed = true;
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

function set_acceptance(code, is_accepted) {
    return send('GET', '/settings').then(function(answer) {
        if (!answer.ok) return undefined;
        var setting = setting_of(answer.body.settings, 'accepted_warnings') || {};
        var codes = setting_text(setting.value).split(',').filter(function(one) { return is_on(one) && one !== code; });
        return send('PUT', '/settings', {accepted_warnings: wanted_value(setting, codes.concat(is_accepted ? code : []).join(','))});
    });
}
