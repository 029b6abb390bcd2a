// Replay from the message log, in the section on a queue's page. A replay is a restore whose
// selection has times instead of a backup, so it shares the dry run and the job of restoring.js.

function is_replay(selection) {
    return Boolean(selection && (selection.since || selection.as_of));
}

function is_quorum_queue(history) {
    var newest = backups_with_queue(history).pop();
    return Boolean(newest) && newest.type === 'quorum';
}

// The times of the form, as the API takes them; undefined after a complaint.
function read_replay_times() {
    var keys = $('#hb-replay [value=instant]').prop('checked') ? ['as_of'] : ['since', 'until'];
    var times = {};
    var valid = keys.every(function(key) {
        var field = document.getElementById('hb-replay-' + key);
        // A half-filled field has no value either, and must not mean "now".
        if (key === 'until' && field.value === '' && !field.validity.badInput) return true;
        times[key] = new Date(field.value).toJSON();
        return times[key] !== null;
    });
    if (valid) return times;
    show_error({message: 'a time is missing or incomplete', hint: 'Enter a date and a time.'});
    return undefined;
}

function plan_replay(section) {
    var times = read_replay_times();
    if (!times) return undefined;
    var selection = Object.assign({queues: [queue_argument(section.vhost, section.queue)]}, times, read_filter());
    var target = document.getElementById('hb-replay-as').value;
    if (target !== '') selection.as = target;
    return plan_selection(section, selection);
}

// Made from the request, which "Replay now" repeats.
function replay_text(selection) {
    var filters = filter_criteria(selection).concat('regex', 'ignore_case', 'match_by').filter(function(key) {
        return key in selection;
    }).map(function(key) {
        return (key === 'grep' ? 'contains' : fmt_label(key)) + ': ' + fmt_value(selection[key]);
    });
    return (selection.as_of ? 'Restores the messages that were in the queue at ' + fmt_time(selection.as_of) :
        'Replays the messages that were waiting at ' + fmt_time(selection.since) + ' or arrived until ' +
            (selection.until ? fmt_time(selection.until) : 'the start of the replay')) +
        (filters.length > 0 ? ' (' + filters.join('; ') + ').' : '.');
}

function listen_to_replay() {
    $(document).on('input', '#hb-replay input, #hb-replay textarea', function() {
        if (this.name === 'hb-replay-mode') $('#hb-replay').attr('data-mode', this.value);
        page.edited = true;
        forget_plan(page);
        refresh();
    });
}
