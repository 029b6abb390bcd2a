// Formats the findings of checks, dry runs and restores as sentences.

// Names a broker object: "queue orders in virtual host shop".
function thing_text(kind, name, vhost) {
    var words = kind === 'vhost' ? 'virtual host' : fmt_label(kind);
    return words + (name ? ' ' + name : '') +
        (vhost && kind !== 'vhost' ? ' in virtual host ' + vhost : '');
}

function queue_text(finding) {
    return finding.exchange ? thing_text('exchange', finding.exchange, finding.vhost) :
        thing_text('queue', finding.queue, finding.vhost);
}

// The findings of the last check of one kind. `check` is the name of its status field.
function findings_of(answer, check) {
    if (!answer || !answer.ok) return [];
    return answer.body.filter(function(one) {
        return one.check === check;
    }).map(function(one) {
        return one.finding;
    });
}

// Formats a finding as one line. An unknown type falls back to its human-readable text.
function finding_text(finding) {
    switch (finding.message_type) {
    case 'damage':
        return finding.what + ' ' + finding.name + ': ' + finding.reason;
    case 'difference':
    case 'note':
        return difference_text(finding);
    case 'not_compared':
        return 'the contents of ' + queue_text(finding) + ' were not compared: ' + finding.reason;
    case 'left_out':
        return queue_text(finding) + ' is skipped: ' + finding.reason;
    case 'changed':
    case 'eviction':
    case 'short_lived':
        return queue_text(finding) + ': ' + finding.reason;
    case 'definition':
        return thing_text(finding.kind, finding.name, finding.vhost) +
            (finding.state === 'refused' ? ' was rejected' : '') +
            (finding.detail ? ': ' + finding.detail : '');
    case 'queue':
    case 'exchange':
        return delivery_text(finding);
    case 'delayed':
        return delayed_text(finding);
    case 'occupied':
        return queue_text(finding) + ' already had ' +
            fmt_plural(finding.messages, 'message', 'messages') +
            ': the restored messages were appended';
    case 'other_identity':
        return 'this node also has backups with a different data identity; the newest is ' + origin_text(finding);
    case 'other_timeline':
        return 'this data also has backups on another timeline; the newest is ' + origin_text(finding);
    case 'candidate':
        return 'possible match: ' + origin_text(finding);
    case 'event':
    case 'discard':
    case 'definition_event':
        return 'undoes ' + event_text(finding);
    case 'addition':
    case 'advice':
    case 'not_undone':
        return with_browser_times(finding.line);
    case 'queue_result':
        return result_text(finding);
    case 'log_backup':
        return 'backup ' + finding.backup + ' was created to include the newest messages';
    case 'period':
        return finding.since === finding.until ? 'as it was at ' + fmt_time(finding.since) :
            'period from ' + fmt_time(finding.since) + ' to ' +
                (finding.until ? fmt_time(finding.until) : 'the last backup');
    case 'blocked':
        return 'the broker temporarily blocked publishing because of an alarm: ' +
            fmt_value(finding.alarms);
    }
    return page_text(finding.message || finding.reason || finding.text || 'unknown finding');
}

// The closing line of a queue: its source, its period, and what is not proven.
function result_text(result) {
    function period(one) {
        return one.from === one.to ? 'at ' + fmt_time(one.to) : fmt_time(one.from) + ' to ' + fmt_time(one.to);
    }
    var sources = {backup: 'a backup', backups: 'the backups', message_log: 'the message log', raft_log: 'its Raft log',
        undo_log: 'the undo log'};
    var missing = result.gaps.slice(0, 3).map(period).concat(result.gaps.length > 3 ? 'more' : [], result.not_covered);
    return queue_text(result) + ', from ' + sources[result.source] + ', ' + period(result) + ': ' +
        (result.complete ? 'complete' : 'not complete. Not covered: ' + page_text(missing.join('; ')));
}

function origin_text(origin) {
    return 'backup ' + origin.backup + ' of ' + (origin.node || 'cluster ' + origin.cluster) + ': ' +
        fmt_plural(origin.queues, 'queue', 'queues') +
        (is_number(origin.messages) ? ', ' + fmt_plural(origin.messages, 'message', 'messages') : '');
}

// Describes a difference between the backup and the broker that a drill booted from it.
function difference_text(finding) {
    return thing_text(finding.kind, finding.name, finding.vhost) +
        (finding.node ? ' on ' + finding.node : '') + ' ' + how_it_differs(finding) +
        (finding.reason ? ' (' + finding.reason + ')' : '');
}

function how_it_differs(finding) {
    var expected = finding.expected;
    var found = finding.found;
    switch (finding.aspect) {
    case 'definition':
        if (!found) return 'is in the backup, but not in the booted broker';
        if (!expected) return 'is in the booted broker, but not in the backup';
        return 'has ' + fmt_value(found) + ' in the booted broker, and ' + fmt_value(expected) +
            ' in the backup';
    case 'state':
        return 'is not running in the booted broker: its state is ' + fmt_value(found);
    case 'messages':
        return 'has ' + fmt_plural(found, 'message', 'messages') + ' in the booted broker; ' +
            fmt_count(expected) + ' expected';
    case 'contents':
        if (!found) return 'is missing message ' + fmt_count(expected.number) + ' in the booted broker';
        return 'has a different message ' + fmt_count(found.number) +
            ' in the booted broker than in the backup';
    case 'directory':
        return 'has no files in the backup';
    case 'first_offset':
        return 'starts at ' + offset_text(found) + ', not at ' + offset_text(expected);
    case 'last_offset':
        return 'ends at ' + offset_text(found) + ', not at ' + offset_text(expected);
    }
    return 'has ' + fmt_label(finding.aspect) + ' ' + fmt_value(found) + ' instead of ' +
        fmt_value(expected);
}

function offset_text(offset) {
    return is_number(offset) ? 'offset ' + fmt_count(offset) : 'none';
}

// Describes the result of restoring one queue.
function delivery_text(queue) {
    return fmt_plural(queue.messages, 'message', 'messages') + ' delivered to ' +
        queue_text(queue) +
        (queue.earlier > 0 ? ', ' + fmt_count(queue.earlier) + ' of them by a previous run' : '') +
        (queue.doubtful_end > queue.doubtful_begin ?
            '; ' + fmt_count(queue.doubtful_end - queue.doubtful_begin) +
            ' of them may be duplicates' : '');
}

// Describes the delayed messages in an exchange of the backup.
function delayed_text(delayed) {
    return (is_number(delayed.expected_messages) ?
        fmt_plural(delayed.expected_messages, 'delayed message', 'delayed messages') :
        'delayed messages') + ' in ' + queue_text(delayed) +
        (!delayed.wanted ? ', not restored: select the whole virtual host to include them' :
            delayed.obstacle ? ', cannot be restored: ' + delayed.obstacle : '');
}

// Describes the current messages and consumers of a dry run's target queue.
function presence_text(queue) {
    if (!is_number(queue.present_messages)) return '';
    return ', which currently has ' + fmt_plural(queue.present_messages, 'message', 'messages') + ' and ' +
        fmt_plural(queue.present_consumers, 'consumer', 'consumers');
}

// The warnings of a dry run or a job, without those that repeat a listed finding.
function other_warnings(report) {
    var plan = plan_of(report.findings || []);
    var listed = plan.left_out.concat(plan.changed, plan.short_lived);
    return ((report.result || {}).warnings || []).filter(function(warning) {
        return !listed.some(function(finding) { return warning.endsWith(': ' + finding.reason); }) &&
            !plan.not_undone.some(function(finding) { return warning === finding.line; }) &&
            !plan.not_restored.some(function(finding) { return warning === finding.reason; });
    });
}

// Groups the output of a dry run by category.
function plan_of(lines) {
    function of_state(state) {
        return lines.filter(function(line) {
            return line.message_type === 'definition' && line.state === state;
        });
    }
    function of_type(type) {
        return lines.filter(function(line) { return line.message_type === type; });
    }
    return {queues: of_type('queue'), left_out: of_type('left_out'), changed: of_type('changed'),
            short_lived: of_type('short_lived'), delayed: of_type('delayed'),
            missing: of_state('missing'), differing: of_state('differs'),
            withheld: of_state('withheld'), not_restored: of_type('not_restored'),
            events: ['event', 'discard', 'definition_event'].flatMap(of_type),
            additions: of_type('addition'), not_undone: of_type('not_undone'), advice: of_type('advice'),
            results: of_type('queue_result'), backup_needed: of_type('log_backup_needed')[0]};
}

function is_kept_as_manual(backup) {
    return Date.parse(backup.kept_until) > Date.now();
}

// The reasons for which retention keeps a backup.
var keep_reasons = {
    within: 'within the retention period',
    last: 'among the last backups', minutely: 'one a minute', hourly: 'hourly', daily: 'daily',
    weekly: 'weekly', monthly: 'monthly', yearly: 'yearly', protected: 'marked as kept',
    other_node: 'belongs to another node', other_identity: 'different data identity',
    other_timeline: 'on another timeline', tag: 'tagged', undo: 'kept for a day for an undo',
    manual: 'created manually within the last week',
    departed_node: 'last backup of a node that has left',
    after_departure: 'first backup after a node left',
    message_log: 'part of the message log', message_log_start: 'a replay starts from it',
    last_complete: 'newer backups may lack messages',
    awaits_parts: 'other nodes have yet to copy their parts',
    locked: 'under object lock',
    pinned: 'pinned by a restore, copy or other reader',
    newest_intact: 'newest verified backup',
    newest_readable: 'newest backup not known to be corrupt',
    no_intact_is_kept: 'corrupt, but no newer intact backup is kept',
    unreadable: 'unreadable, so no rule can be applied'
};

function keep_text(reasons) {
    return reasons.map(function(reason) {
        return keep_reasons[reason] || fmt_label(reason);
    }).join(', ');
}

// "degraded: missing nodes"; empty for a good backup.
function verdict_text(backup) {
    var problems = (backup.problems || []).map(function(problem) {
        return problem === 'absent_parts' ?
            'lacks the part of ' + backup.absent_parts.join(', ') + ' here' : problem.replace(/_/g, ' ');
    }).join(', ');
    var missing = missing_nodes_text(backup);
    return problems && backup.verdict + ': ' + problems + (missing && ' (without ' + missing + ')');
}

function missing_nodes_text(backup) {
    return (backup.missing || []).map(function(one) { return one.node; }).join(', ');
}
