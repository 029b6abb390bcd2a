// Whether the backup of "Back up first" holds what is about to be purged or deleted.

// Resolves to {notices, is_absent}: what the backup lacks of the target, and whether that is all of
// it. Rejects if that cannot be determined. The target is {kind, vhost, name}.
function find_omissions(target, job) {
    if (target.kind === 'exchange') return exchange_omissions(target);
    if (target.kind === 'vhost') return vhost_omissions(target.name, job);
    return stored_queues(job.backup, target.vhost, target.name).then(function(stored) {
        return {notices: queue_omissions([target.name], stored, job), is_absent: !stored.has(target.name)};
    });
}

function exchange_omissions(target) {
    var path = '/exchanges/' + encodeURIComponent(target.vhost) + '/' + encodeURIComponent(target.name);
    return management_request('GET', path).then(required_body).then(function(exchange) {
        if (exchange.durable) return {notices: [], is_absent: false};
        return {notices: [omission_notice('backups do not hold non-durable exchanges')], is_absent: true};
    });
}

// RabbitMQ's message counts lag by seconds, so they cannot prove that an omitted queue is empty.
function vhost_omissions(vhost, job) {
    var path = '/queues/' + encodeURIComponent(vhost) + '?columns=name&disable_stats=true';
    return management_request('GET', path).then(required_body).then(function(live) {
        var names = live.map(function(queue) { return queue.name; });
        return stored_queues(job.backup, vhost).then(function(stored) {
            return {notices: queue_omissions(names, stored, job), is_absent: false};
        });
    });
}

// Resolves to a Map by name. `text`, if given, narrows the request to names that contain it.
function stored_queues(backup, vhost, text) {
    var stored = new Map();
    function read_from(number) {
        var query = query_of({name: text, page: number, page_size: 500});
        return request('GET', path_of(backup, '/queues?' + query)).then(required_body).then(function(list) {
            list.items.forEach(function(queue) {
                if (queue.vhost === vhost) stored.set(queue.name, queue);
            });
            return number < list.page_count ? read_from(number + 1) : stored;
        });
    }
    return read_from(1);
}

function queue_omissions(names, stored, job) {
    var most_named = 5;
    var texts = names.map(function(name) { return omission_text(name, stored.get(name)); }).filter(Boolean);
    var notices = texts.slice(0, most_named).map(omission_notice);
    if (texts.length > most_named) {
        notices.push(omission_notice(fmt_plural(texts.length - most_named, 'more queue is', 'more queues are') + ' affected'));
    }
    if (notices.length > 0) return notices;
    // If a queue's files were not read, any omission of the backup may concern it.
    var is_uncounted = names.some(function(name) { return stored.get(name).estimated; });
    if (!is_uncounted) return [];
    return (job.notices || []).filter(function(notice) { return /transient|unflushed/.test(notice.kind); });
}

// Empty if the backup has all messages of the queue.
function omission_text(name, queue) {
    if (!queue) return 'queue ' + name + ' is not in the backup. Backups do not hold non-durable or exclusive queues';
    if (queue.unflushed) return 'queue ' + name + ' did not respond, so the backup may lack its newest messages';
    var missing = (queue.transient_omitted || 0) + (queue.shortfall || 0);
    return missing > 0 ? 'the backup lacks ' + fmt_plural(missing, 'message', 'messages') + ' of queue ' + name : '';
}

function omission_notice(message) {
    return {kind: 'omitted', level: 'warning', message: message};
}

function required_body(answer) {
    if (!answer.ok) throw new Error(answer.error.message);
    return answer.body;
}
