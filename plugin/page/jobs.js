// Jobs, in words.

var job_titles = {backup: 'Backup', verify: 'Verification', drill: 'Restore drill',
                  restore: 'Restore', copy: 'Copy', setup: 'Setup'};

function is_over(job) {
    return job.state !== 'running' && job.state !== 'requested';
}

// By the first word of a drill's phase.
var drill_steps = {restore: 'Restore the backup into a sandbox', boot: 'Boot RabbitMQ there',
                   compare: 'Compare it with the backup'};

// Counts from 1. It is 0 before the first step, and for other jobs.
function drill_step(job) {
    return job.kind === 'drill' ? Object.keys(drill_steps).indexOf((job.phase || '').split(' ')[0]) + 1 : 0;
}

function progress_text(job) {
    if (job.state === 'requested') return 'starting';
    var parts = [drill_step(job) > 0 ? 'step ' + drill_step(job) + ' of ' + Object.keys(drill_steps).length :
        (job.phase || 'running').replace(' ' + job.backup, '')];
    if (copied_text(job)) parts.push(copied_text(job));
    if (job.bytes_per_second > 0) parts.push(fmt_size(job.bytes_per_second) + '/s');
    if (is_number(job.seconds_remaining)) {
        parts.push(fmt_seconds(job.seconds_remaining) + ' left');
    }
    return parts.join(', ');
}

// Of a job, or of one node's part in it.
function copied_text(job) {
    if (job.bytes_total > 0) return fmt_size(job.bytes_done) + ' of ' + fmt_size(job.bytes_total);
    return job.bytes_done > 0 ? fmt_size(job.bytes_done) : '';
}

// Whether all of a backup is in this node's repository.
function is_here(backup) {
    return (backup.parts || []).every(function(part) { return part.state === 'here'; });
}

// What missing nodes mean for a queue: docs/internals/format.md, `affected`.
function effect_text(effect) {
    return {lost: 'lost: no member is in the backup',
            no_quorum: 'no quorum: messages may be missing, and the queue starts only after it is shrunk',
            degraded: 'complete, with fewer members'}[effect] || effect;
}

// The running jobs that a page shows. A frequent schedule nearly always has one, which is shown only if it lasts.
function followed_jobs(view) {
    var status = view.jobs && view.status.ok ? view.status.body : {running: []};
    return status.running.filter(function(job) {
        return job.user !== 'schedule' || view.beat_at - Date.parse(job.requested) > 3000;
    });
}

// For a cluster backup, the longest of a node.
function pause_of(backup) {
    return (backup.cut || backup.stop || {}).pause_us;
}

function duration_of(job) {
    return (new Date(job.finished) - new Date(job.started || job.requested)) / 1000;
}

// It has restored something, but cannot prove that this is all.
function is_inexact_undo(job) {
    return job.state === 'failed' && Boolean(job.result && job.result.event) && job.result.messages + job.result.declared > 0;
}

function status_colour(job) {
    var result = job.result || {};
    var is_doubtful = (result.warnings || []).length > 0 || result.complete === false || result.undo && result.undo.has_log;
    if (job.state === 'done' && is_doubtful || is_inexact_undo(job)) return 'yellow';
    return {done: 'green', failed: 'red', cancelled: 'grey'}[job.state] || 'yellow';
}

// The latest backup, and what was done last after it: a backup may be verified right away, and what
// it cost is to be seen nevertheless.
function last_job_and_backup(jobs) {
    return jobs.slice(0, 1).concat(jobs.filter(function(job) { return job.kind === 'backup'; }).slice(0, 1));
}

// The results to show. Those of users stay for a while, because a frequent schedule would replace them
// within seconds. The newest come first in `jobs`. What waits to be seen has its own place.
function latest_outcomes(jobs, unseen) {
    var reading_time = 10 * 60 * 1000;
    var failed = unseen && jobs.find(function(job) { return job.id === unseen.job; });
    // An earlier success of the same work no longer holds.
    function is_replaced_by_failure(job) {
        return Boolean(failed) && job.id <= failed.id && job.kind === failed.kind && job.backup === failed.backup;
    }
    var over = jobs.filter(function(job) { return is_over(job) && !is_replaced_by_failure(job); });
    var recent_of_users = over.filter(function(job) {
        return job.user !== 'schedule' && Date.parse(over[0].finished) - Date.parse(job.finished) < reading_time;
    });
    var shown = last_job_and_backup(over).concat(last_job_and_backup(recent_of_users));
    return over.filter(function(job) { return shown.indexOf(job) >= 0; });
}

// The rows of the history: {jobs}. What the schedule did again and again is one of them.
function rows_of_jobs(jobs) {
    var fewest = 5;
    var rows = [];
    jobs.forEach(function(job) {
        var routine = job.user === 'schedule' && job.state === 'done';
        var last = rows[rows.length - 1];
        if (routine && last && last.routine) {
            last.jobs.push(job);
        } else {
            rows.push({routine: routine, jobs: [job]});
        }
    });
    return rows.reduce(function(all, row) {
        return all.concat(row.jobs.length >= fewest ? row :
            row.jobs.map(function(job) { return {jobs: [job]}; }));
    }, []);
}

function routine_text(jobs) {
    return Object.keys(job_titles).map(function(kind) {
        var count = jobs.filter(function(job) { return job.kind === kind; }).length;
        return count > 0 ? fmt_count(count) + ' \u00d7 ' + job_titles[kind].toLowerCase() : '';
    }).filter(Boolean).join(', ');
}

// A restore without a backup of its own is an undo or a replay.
function job_title(job) {
    if (job.kind !== 'restore' || job.backup !== 'latest') return job_titles[job.kind] || job.kind;
    var is_undo = job.result && ('event' in job.result || 'events' in job.result);
    return is_undo ? 'Undo' : job.result ? 'Replay' : 'Restore';
}

// A cancelled job reports the interruption as an error, with a hint that is meant for a terminal.
function error_of(job) {
    return job.state === 'cancelled' ? undefined : job.error;
}

var cancelled_texts = {
    backup: 'The backup was cancelled.',
    verify: 'The verification was cancelled before it finished.',
    drill: 'The restore drill was cancelled before it finished. The backup is unchanged.',
    restore: 'The restore was cancelled. Messages that were already delivered remain in their ' +
        'queues. Start the same restore again to resume.',
    copy: 'The copy was cancelled. The next copy resumes it.',
    setup: 'The setup was cancelled. Settings that it has made remain, and jobs that it has started continue.'
};

// What came of one that is over, besides an error.
function outcome_text(job, backups) {
    if (job.state === 'cancelled') return cancelled_texts[job.kind] || '';
    var result = job.result || {};
    switch (job.kind) {
    case 'backup':
        var made = backups.filter(function(backup) { return backup.backup === job.backup; })[0];
        if (made && made.stop) {
            return fmt_plural(made.parts.length, 'node', 'nodes') + ' paused simultaneously, for at most ' +
                fmt_pause(made.stop.pause_us) + '.';
        }
        return made && made.cut ?
            'The node was paused for ' + fmt_pause(made.cut.pause_us) + '.' : '';
    case 'verify':
        if (result.whole && result.partial) {
            return 'Incremental: read ' + fmt_size(result.bytes) + ' and found no corruption. The rest was verified earlier.';
        }
        return result.whole ? 'Verified ' + fmt_plural(result.files, 'file', 'files') + ' (' +
            fmt_size(result.bytes) + '): no corruption found.' : '';
    case 'drill':
        return is_number(result.differences) ?
            'Booted RabbitMQ ' + text_or_dash(result.rabbitmq_version) + ' from the backup: ' +
            fmt_plural(result.differences, 'difference', 'differences') +
            (result.not_proven > 0 ? ', ' + fmt_count(result.not_proven) + ' not verified' : '') +
            '.' : '';
    case 'restore':
        if (result.result) return undo_sentences(result).join(' ');
        return is_number(result.messages) ?
            fmt_plural(result.messages, 'message', 'messages') + ' delivered' +
            (result.already_present > 0 ? ', ' + fmt_count(result.already_present) + ' already in the queue' : '') +
            (result.earlier > 0 ? ', ' + fmt_count(result.earlier) + ' from a previous run' : '') +
            (result.doubtful > 0 ? ', ' + fmt_count(result.doubtful) + ' possibly duplicated' : '') +
            '; ' + fmt_plural(result.declared, 'definition', 'definitions') + ' declared.' : '';
    case 'copy':
        return result.copied ? 'Copied ' + fmt_plural(result.copied.length, 'backup', 'backups') + ' (' +
            fmt_size(result.bytes) + ') to ' + result.to + '.' : '';
    }
    return '';
}

// As estimate_messages() in sidecar/repository/format/manifest.cpp.
function messages_of(backup) {
    if (backup.coverage && is_number(backup.coverage.included_messages)) return backup.coverage.included_messages;
    var messages = backup.messages;
    var omitted = backup.coverage ? backup.coverage.transient_omitted : 0;
    return messages ? Math.max(0, messages.ready + messages.unacknowledged - omitted) : undefined;
}

// Short labels for the list. The page of the backup has the details.
function omissions_of(backup) {
    var coverage = backup.coverage || {};
    return [
        coverage.transient_omitted && fmt_count(coverage.transient_omitted) + ' transient omitted',
        coverage.unflushed_queues && fmt_plural(coverage.unflushed_queues, 'queue', 'queues') + ' not flushed'
    ].filter(Boolean);
}

// The totals of a backup's virtual hosts; without them, the broker's statistics.
function messages_text(backup) {
    var vhosts = Array.isArray(backup.vhosts) ? backup.vhosts : [];
    function sum(key) {
        return vhosts.reduce(function(total, vhost) { return total + (vhost[key] || 0); }, 0);
    }
    if (sum('counted') === 0) return fmt_estimate(true, fmt_count(messages_of(backup)));
    return fmt_estimate(sum('estimated_queues') > 0, fmt_count(sum('messages'))) + ' (' +
        fmt_count(sum('unacknowledged')) + ' unacknowledged)' +
        (sum('sized') > 0 ? ', ' + fmt_estimate(true, fmt_size(sum('bytes'))) : '');
}

// How it was checked, and what came of it: [{text, colour, when}].
function checks_of(backup) {
    var checks = [];
    function add(check, good, text) {
        if (!check) return;
        checks.push({text: text, colour: check.outcome === good ? 'green' : 'red',
                     when: check.when});
    }
    var verified = backup.verified;
    var booted = backup.booted;
    add(verified, 'intact', verified && (verified.outcome === 'intact' ? 'checksums' : 'corrupt'));
    add(booted, 'same', booted && mark_text(booted));
    return checks;
}

// A drill that has met corruption records no bytes.
function has_not_booted(mark) {
    return mark.outcome === 'differs' && mark.bytes === 0;
}

// What a verification or a restore drill has come to.
function mark_text(mark) {
    if (has_not_booted(mark)) return 'drill failed: corrupt';
    return {same: 'booted', differs: 'booted with differences', damaged: 'corrupt'}[mark.outcome] || mark.outcome;
}

// Of a backup's log: docs/internals/format.md.
var event_titles = {
    begin: 'Started', wait: 'Waited', configuration: 'Configuration', count: 'Counted',
    metadata: 'Metadata', pass: 'Copied', checkpoint: 'Checkpoint', stop: 'Paused',
    warning: 'Warning', publish: 'Completed', verified: 'Verified', booted: 'Restore drill',
    protected: 'Marked as kept', unprotected: 'No longer kept', manual: 'Manual', note: 'Note'
};
