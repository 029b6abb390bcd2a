// Replay from the message log, in the section on a queue's page. A replay is a restore whose
// selection has times instead of a backup, so it shares the dry run and the job of plan.js.

// An undo, which has a `vhost`, may have a time too.
function is_replay(selection) {
    return Boolean(selection && selection.vhost === undefined && (selection.since || selection.as_of));
}

function is_quorum_queue(history) {
    var newest = backups_with_queue(history).pop();
    return Boolean(newest) && newest.type === 'quorum';
}

// The times of the form, as the API takes them; undefined if one is missing.
function read_replay_times() {
    var times = $('#hb-replay [value=instant]').prop('checked') ? {as_of: read_time('hb-replay-as_of')} :
        {since: read_time('hb-replay-since'), until: read_time('hb-replay-until')};
    return is_replay(times) && times.until !== null ? times : undefined;
}

function plan_replay(section, options) {
    var times = read_replay_times();
    if (!times) return show_error(incomplete_time);
    var selection = Object.assign({queues: [queue_argument(section.vhost, section.queue)]}, times, read_filter());
    $('#hb-replay [data-replay]:checked').each(function() {
        if (times.since) selection[this.getAttribute('data-replay')] = this.getAttribute('data-value') !== 'false';
    });
    var target = document.getElementById('hb-replay-as').value;
    if (target !== '') selection.as = target;
    return plan_steps(section, [restore_step(path_of('latest'), selection)], options);
}

function shows_replay(section) {
    return Boolean(section.restore) && is_replay(section.restore.steps[0].selection);
}

// Describes a replay from its request, which "Replay now" repeats.
function replay_text(selection) {
    var filters = filter_criteria(selection).concat('regex', 'ignore_case', 'match_by', 'entered_only', 'skip_retries').filter(function(key) {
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
        if (!shows_replay(page) || !read_replay_times()) forget_plan(page);
        plan_again(page, plan_replay);
        update_page(page);
    });
}
