// The settings form. It validates values and previews scheduled runs while the user types.
//
// Only changed fields are sent, because other users may be changing settings too. The form is
// refreshed from the broker periodically, except for fields that the user has edited.

// The texts of the edited fields, by name. They survive a visit to another page.
var unsaved_settings = {};

// Opens the settings page. `focus` names the setting to focus.
function open_settings(focus) {
    open_page('settings', {focus: focus, checks: 0, prune_edits: 0, draw: redraw_settings}, load_settings);
}

function load_settings(view) {
    need_status(view);
    need(view, 'current', '/settings', view.round);
    // A failed refresh must not remove the form with its unsaved changes.
    if (view.current.ok || !view.settings || !view.settings.ok) view.settings = view.current;
}

function redraw_settings(view) {
    redraw_page(view);
    if (!view.settings.ok) return;
    fill_settings(view.settings);
    if (!view.has_restored_edits) restore_unsaved_settings(view);
    focus_setting(view.focus);
    view.focus = undefined;
}

function focus_setting(name) {
    var field = setting_fields().find(function(one) { return one.name === name; });
    if (!field) return;
    field.focus({preventScroll: true});
    field.scrollIntoView({block: 'center'});
}

function setting_of(settings, name) {
    return settings.filter(function(setting) { return setting.name === name; })[0];
}

function setting_text(value) {
    return value === null || value === undefined ? '' : String(value);
}

// Formats the configured value, which applies unless the form overrides it.
function configured_text(setting) {
    var units = {keep_last: 'backups', keep_minutely: 'minutes', keep_hourly: 'hours',
                 keep_daily: 'days', keep_weekly: 'weeks', keep_monthly: 'months', keep_yearly: 'years'};
    var unit = units[setting.name.replace(/^.*retention\./, '')];
    return (setting_text(setting.default) || 'none') + (unit && setting.default ? ' ' + unit : '');
}

// The explicitly configured settings that this page cannot change.
function settings_of_files(settings) {
    return settings.filter(function(setting) {
        return !setting.settable && setting.source !== 'default' && !/^notify\./.test(setting.name);
    });
}

function setting_fields() {
    return Array.from(document.querySelectorAll('#hb-settings [name]'));
}

function is_touched(field) {
    return field.hb_shown !== undefined && field.value !== field.hb_shown;
}

function fill_settings(answer) {
    setting_fields().forEach(function(field) {
        var setting = setting_of(answer.body.settings, field.name);
        if (is_touched(field)) return;
        field.value = setting_text(setting.value);
        field.hb_shown = field.value;
    });
}

function restore_unsaved_settings(view) {
    view.has_restored_edits = true;
    var fields = setting_fields().filter(function(one) { return one.name in unsaved_settings; });
    fields.forEach(function(field) { field.value = unsaved_settings[field.name]; });
    if (!fields.some(is_touched)) return;
    view.notice = 'You have unsaved changes.';
    check_settings(view);
}

// The value to send. Null means "as configured", so turning a setting off needs "none" or 0.
function wanted_value(setting, text) {
    if (text === setting_text(setting.default)) return null;
    if (text !== '') return text;
    if (/schedule$|^copy_to$|^accepted_warnings$|keep_tag$|^message_log\.queues$|^undo_log\.(exclude|max_spool)$/.test(setting.name)) return 'none';
    return /(^|\.)retention\./.test(setting.name) ? 0 : null;
}

function changed_settings() {
    var changed = {};
    setting_fields().filter(is_touched).forEach(function(field) {
        var setting = setting_of(page.settings.body.settings, field.name);
        changed[field.name] = wanted_value(setting, field.value.trim());
    });
    return changed;
}

// With `test`, the broker also writes to a changed repository or destination. Resolves to undefined
// if the form has changed meanwhile.
function check_settings(view, test) {
    var changed = changed_settings();
    var number = ++view.checks;
    return request('POST', '/settings/check' + (test ? '?test=true' : ''), changed).then(function(answer) {
        if (!is_shown(view) || view.checks !== number) return undefined;
        view.checked = Object.keys(changed).length > 0 && answer.ok ? answer.body : undefined;
        update_page(view);
        return answer;
    });
}

function put_settings(view, changed, notice) {
    return send('PUT', '/settings', changed).then(function(answer) {
        view.notice = answer.ok ? notice : undefined;
        if (!answer.ok) return;
        view.checks++;
        view.checked = undefined;
        view.settings = answer;
        view.warnings = answer.body.warnings;
        unsaved_settings = {};
        forget(view, 'current');
        setting_fields().forEach(function(field) { field.hb_shown = field.value; });
    });
}

// What a tested change of the retention would delete. Empty if nothing.
function deletions_text(checked) {
    return (checked.deletions || []).map(function(place) {
        if (place.backups === null) {
            return place.location + ' cannot be read now. When it is back, retention will delete ' +
                'an unknown number of backups there.\n\n';
        }
        return 'Retention will delete ' + fmt_plural(place.backups, 'backup', 'backups') + ' in ' +
            place.location + '.\n\n';
    }).join('');
}

function save_settings(view) {
    var changed = changed_settings();
    view.notice = 'No changes to save.';
    if (Object.keys(changed).length === 0) return undefined;
    clearTimeout(view.typing);
    view.notice = 'Testing the settings. If the storage does not respond, this takes a minute...';
    update_page(view);
    return check_settings(view, true).then(function(answer) {
        view.notice = 'Nothing was saved.';
        if (!answer) return undefined;
        if (!answer.ok) return show_error(answer.error);
        if (answer.body.problems.length > 0) return focus_setting(answer.body.problems[0].name);
        var deletions = deletions_text(answer.body);
        if (deletions && !confirm(deletions + 'Save these settings?')) return undefined;
        return put_settings(view, changed, 'Settings saved.' +
                            ((answer.body.tested || []).length > 0 ? ' The storage passed the write test.' : ''));
    });
}

// Features that are on as long as one of their settings has a value.
var features = {
    'scheduled backups': /^schedule$/, 'scheduled restore drills': /^drill\.schedule$/,
    'retention': /^retention\.(?!keep_tag)/, 'off-site copies': /^copy_to$/,
    'the message log': /^message_log\.queues$/, 'off-site retention': /^copy_to\.retention\.(?!keep_tag)/
};

function is_on(value) {
    return ['', '0', 'none'].indexOf(setting_text(value)) === -1;
}

// Names each value that a reset changes, and the features that it turns off.
function reset_question(settings) {
    var changes = settings.filter(is_overridden).map(function(setting) {
        return setting.name + ': ' + (setting_text(setting.value) || 'none') + ' \u2192 ' +
            (setting_text(setting.default) || 'none');
    });
    var turned_off = Object.keys(features).filter(function(feature) {
        var own = settings.filter(function(setting) { return features[feature].test(setting.name); });
        return own.some(function(setting) { return is_on(setting.value); }) &&
            !own.some(function(setting) { return is_on(setting.default); });
    });
    return 'Reset these settings to the config file values on all nodes?\n\n' +
        (turned_off.length > 0 ? 'This turns off: ' + turned_off.join(', ') + '.\n\n' : '') +
        changes.join('\n');
}

function is_overridden(setting) {
    return setting.source === 'parameter';
}

function reset_settings() {
    var changed = {};
    var settings = page.settings.body.settings;
    settings.filter(is_overridden).forEach(function(setting) {
        changed[setting.name] = null;
    });
    var view = page;
    return send('POST', '/settings/check?test=true', changed).then(function(answer) {
        if (!answer.ok) return undefined;
        if (!confirm(deletions_text(answer.body) + reset_question(settings))) return undefined;
        return put_settings(view, changed, 'Settings reset to the config file values.');
    });
}

// The validation error of a field's edited or saved value, if any.
function problem_of(view, name) {
    var source = view.checked || view.settings.body;
    return source.problems.filter(function(problem) { return problem.name === name; })[0];
}

// Formats a problem for display beside its field, without the setting's name.
function problem_text(problem) {
    var name = problem.name || '';
    var reason = problem.reason;
    if (reason.indexOf(name + ': ') === 0) return sentence(reason.slice(name.length + 2));
    if (reason.indexOf(name + ' must ') === 0) return 'The value' + sentence(reason.slice(name.length));
    return sentence(reason);
}

function next_runs_of(view, name) {
    return (view.checked || view.settings.body).next_runs_local[name] || [];
}

// Spells out the edited or saved duration, so that a mistyped unit shows.
function period_text(view, setting) {
    var period = view.checked ? (view.checked.periods || {})[setting.name] : setting.period;
    if (!period || problem_of(view, setting.name)) return '';
    if (setting.name === 'max_pause') return setting.name in changed_settings() ? 'At most ' + period + '.' : '';
    return 'Keeps all ' + (/^copy_to/.test(setting.name) ? 'copies' : /^message_log/.test(setting.name) ?
        'logged messages' : 'backups') + ' from the last ' + period + '.';
}

// Suggestions for the time zone field. The broker decides which names are valid.
function zone_names() {
    var known = Intl.supportedValuesOf ? Intl.supportedValuesOf('timeZone') : [];
    return unique(['local', 'UTC'].concat(known));
}

function listen_to_settings() {
    $(document).on('input', '#hb-settings [name]', function() {
        unsaved_settings[this.name] = this.value;
        if (!is_touched(this)) delete unsaved_settings[this.name];
        page.notice = undefined;
        page.checks++;
        after_typing(page, check_settings);
    });
}
