// The form of settings. It says while one types when something will be due, and what makes no sense.
//
// Only what the user has changed is sent: others may change settings, too. What the form shows comes
// from the broker again and again; a field that was touched is left alone.

// For how long one pauses when a word is written, in milliseconds.
var typing_pause = 300;

function setting_of(settings, name) {
    return settings.filter(function(setting) { return setting.name === name; })[0];
}

function setting_text(value) {
    return value === null || value === undefined ? '' : String(value);
}

// What holds without the form.
function configured_text(setting) {
    var units = {keep_last: 'backups', keep_hourly: 'hours', keep_daily: 'days',
                 keep_weekly: 'weeks', keep_monthly: 'months', keep_yearly: 'years'};
    var unit = units[setting.name.replace(/^.*retention\./, '')];
    return (setting_text(setting.default) || 'none') + (unit ? ' ' + unit : '');
}

// What this page may not change, where it is set.
function settings_of_files(settings) {
    return settings.filter(function(setting) {
        return !setting.settable && setting.source !== 'default';
    });
}

function setting_fields() {
    return Array.from(document.querySelectorAll('#hb-settings [name]'));
}

function is_touched(field) {
    return field.hb_shown !== undefined && field.value !== field.hb_shown;
}

function fill_settings(drawn) {
    var answer = drawn.view && drawn.view.settings;
    if (!answer || !answer.ok) return;
    setting_fields().forEach(function(field) {
        var setting = setting_of(answer.body.settings, field.name);
        if (is_touched(field)) return;
        field.value = setting_text(setting.value);
        field.hb_shown = field.value;
    });
}

// Null means "as configured". What is configured can only be undone by a word that says so.
function wanted_value(setting, text) {
    if (text === setting_text(setting.default)) return null;
    if (text !== '') return text;
    if (/schedule$|^copy_to$|keep_tag$|^message_log\.queues$/.test(setting.name)) return 'none';
    return /(^|\.)retention\./.test(setting.name) ? 0 : null;
}

function changed_settings() {
    var changed = {};
    setting_fields().filter(is_touched).forEach(function(field) {
        var setting = setting_of(page.view.settings.body.settings, field.name);
        changed[field.name] = wanted_value(setting, field.value.trim());
    });
    return changed;
}

// Answers that are overtaken by another question are dropped.
function check_settings() {
    var changed = changed_settings();
    var number = page.checks = (page.checks || 0) + 1;
    return request('POST', '/settings/check', changed).then(function(answer) {
        if (!is_shown(page) || page.checks !== number || !page.view) return;
        page.checked = Object.keys(changed).length > 0 && answer.ok ? answer.body : undefined;
        page.view.checked = page.checked;
        redraw_page(page);
    });
}

function put_settings(changed, notice) {
    page.settings_notice = undefined;
    return send('PUT', '/settings', changed).then(function(answer) {
        if (!answer.ok) return;
        forget_changes();
        page.settings_notice = notice;
    });
}

// What is shown next is what the broker has.
function forget_changes() {
    page.checks = (page.checks || 0) + 1;
    page.checked = undefined;
    setting_fields().forEach(function(field) {
        field.hb_shown = field.value;
    });
}

function save_settings() {
    var changed = changed_settings();
    if (Object.keys(changed).length > 0) return put_settings(changed, 'Settings saved.');
    page.settings_notice = 'No changes to save.';
    return undefined;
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
    var settings = page.view.settings.body.settings;
    settings.filter(is_overridden).forEach(function(setting) {
        changed[setting.name] = null;
    });
    return confirm(reset_question(settings)) ?
        put_settings(changed, 'Settings reset to the config file values.') : undefined;
}

// What is wrong with a field's value, as it is typed or as it is.
function problem_of(view, name) {
    var source = view.checked || view.settings.body;
    return source.problems.filter(function(problem) { return problem.name === name; })[0];
}

// Beside its field a setting needs no name.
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

// Suggestions for the time zone field. The broker decides which names are valid.
function zone_names() {
    var known = Intl.supportedValuesOf ? Intl.supportedValuesOf('timeZone') : [];
    return Array.from(new Set(['local', 'UTC'].concat(known)));
}

function listen_to_settings() {
    var timeout;
    $(document).on('input', '#hb-settings [name]', function() {
        page.settings_notice = undefined;
        if (page.view) page.view.settings_notice = undefined;
        clearTimeout(timeout);
        timeout = setTimeout(check_settings, typing_pause);
    });
}
