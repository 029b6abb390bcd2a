// The section Backups on RabbitMQ's own page of a queue, and the deleted queues of the list.
//
// The section is a page as those of pages.js, but it lives inside one of the management UI, whose
// refresh replaces only what is marked `updatable`. It asks for the queue's history when it is
// opened and when the user acts, never by a timer.

function is_queue_section(some_page) {
    return some_page !== undefined && some_page.template === 'hot-backup-queue_section';
}

// After the management UI has drawn a whole page.
function add_queue_section() {
    var names = /^#\/queues\/([^/]+)\/([^/]+)$/.exec(location.hash);
    if (!names || current_template !== 'queue' || !user_administrator ||
        document.getElementById('hb-queue')) return;
    if (!is_queue_section(page) || !is_shown(page)) {
        page = {template: 'hot-backup-queue_section', hash: location.hash,
                vhost: decodeURIComponent(names[1]), queue: decodeURIComponent(names[2]),
                load: load_queue_section, redraw: redraw_queue_section, opened: {},
                leaving: new AbortController()};
    }
    var section = $(templates.queue_section(queue_section_view(page)).trim());
    section.find('.hb-part').each(function() { this.hb_markup = this.innerHTML; });
    var last = $('#main input[name=mode]').filter('[value=delete], [value=purge]').last()
        .closest('.section, .section-hidden');
    if (last.length > 0) {
        last.after(section);
    } else {
        $('#main').append(section);
    }
    setup_visibility();
    section.children('h2').each(function() { track_section(this); });
}

function load_history(section) {
    section.history = section.history || request(
        'GET', '/history?vhost=' + encodeURIComponent(section.vhost) + '&queue=' +
        encodeURIComponent(section.queue), undefined, section.leaving.signal);
    return section.history.then(function(answer) {
        section.answer = answer;
    });
}

// A job that has ended is not asked for again; it has changed the queue's depth.
function load_restore_job(section) {
    var known = section.job_answer;
    if (!section.job || known && known.ok && known.body.id === section.job && is_over(known.body)) {
        return Promise.resolve();
    }
    return request('GET', '/jobs/' + section.job).then(function(answer) {
        section.job_answer = answer;
        if (answer.ok && is_over(answer.body)) section.history = undefined;
    });
}

function load_queue_section(section) {
    // The management UI reloads the whole page after 200 refreshes without interaction.
    if (section.choice || section.edited || section.plan || section.job) update_counter = 0;
    return load_restore_job(section).then(function() {
        return section.opened.history && load_history(section);
    }).then(function() {
        return queue_section_view(section);
    });
}

function queue_section_view(section) {
    var answer = section.answer;
    var job = section.job ? section.job_answer : undefined;
    return {answer: answer, chosen: answer && answer.ok ? chosen_backup(section) : undefined,
            plan: section.plan, selection: section.selection,
            // Its total is from the statistics, and may contradict the queue's exact count.
            source: Object.assign({}, section.source, {messages: undefined}),
            duplicates: section.duplicates, evict: section.evict, job: job,
            busy: job !== undefined && job.ok && !is_over(job.body)};
}

function redraw_queue_section(section) {
    var scratch = document.createElement('template');
    scratch.innerHTML = templates.queue_section(section.view);
    var after = scratch.content.querySelectorAll('.hb-part');
    document.querySelectorAll('#hb-queue .hb-part').forEach(function(part, index) {
        if (!part.querySelector('input:focus, select:focus')) replace_markup(part, after[index]);
    });
}

function backups_with_queue(history) {
    return history.depths.filter(function(depth) { return depth.present; });
}

function depth_in(history, backup) {
    return history.depths.find(function(depth) { return depth.backup === backup; });
}

// The history's falls, and one between the newest backup and now, by the rule of
// sidecar/contents/queue_history.hpp. That one has no `after`.
function falls_of(history) {
    var newest = history.depths[history.depths.length - 1];
    if (!newest || !newest.messages || !is_number(history.present_messages)) return history.falls;
    var lost = newest.messages - history.present_messages;
    var highest = largest(history.depths.map(function(depth) { return depth.messages; }));
    if (lost * 2 < newest.messages || lost < 10 && lost * 10 < highest) return history.falls;
    var intact = backups_with_queue(history).filter(function(depth) { return !depth.damaged; }).pop();
    return history.falls.concat({kind: 'fell', before: newest.backup,
                                 restore_from: (intact && intact.messages ? intact : newest).backup});
}

// The latest fall that has something to restore.
function latest_fall(history) {
    return falls_of(history).filter(function(fall) {
        return depth_in(history, fall.restore_from).messages !== 0;
    }).pop();
}

// The user's choice; else the last backup before the latest fall; else the newest.
function chosen_backup(section) {
    var history = section.answer.body;
    if (depth_in(history, section.choice)) return section.choice;
    var fall = latest_fall(history);
    var newest = backups_with_queue(history).pop();
    return fall ? fall.restore_from : newest && newest.backup;
}

function choose_backup(section, backup) {
    section.choice = backup;
    section.job = undefined;
    forget_plan(section);
}

// Unless the user has chosen, backups that were made since the section was opened count, too.
function plan_queue(section) {
    if (!section.choice) section.history = undefined;
    return load_history(section).then(function() {
        section.id = section.answer.ok && chosen_backup(section);
        return section.id && plan_selection(section, {queues: [queue_argument(section.vhost, section.queue)]});
    });
}

function depth_text(depth) {
    if (!depth.present) return 'deleted';
    return (is_number(depth.messages) ?
        fmt_estimate(depth.estimated, fmt_plural(depth.messages, 'message', 'messages')) :
        'not counted') + (depth.damaged ? ' (corrupt)' : '');
}

function fall_text(history, fall) {
    var before = depth_in(history, fall.before);
    var after = depth_in(history, fall.after) ||
        {present: true, messages: history.present_messages};
    return (after.present ? 'Dropped from ' + depth_text(before) + ' to ' + fmt_count(after.messages) :
        'Deleted with ' + depth_text(before)) +
        (fall.after ? ' between ' + fmt_time(before.instant) + ' and ' + fmt_time(after.instant) :
            ' since the last backup') + '.';
}

// ---------------------------------------------------------------------------------------------

var depth_chart = {width: 600, height: 150, left: 55, right: 590, top: 14, bottom: 128, columns: 120};

// The top of the scale: an even number with one significant digit, or 1.2 or 1.6 times a power of ten.
function scale_top(highest) {
    var unit = Math.pow(10, Math.max(0, Math.floor(Math.log10(Math.max(1, highest))) - 1));
    return unit * [2, 4, 6, 8, 10, 12, 16, 20, 30, 40, 60, 80, 100].find(function(factor) {
        return unit * factor >= highest;
    });
}

// A column for each backup, and one for now. Of many backups, a column shows the deepest of several.
function depth_chart_of(history, chosen) {
    var size = depth_chart;
    var fallen = new Set(falls_of(history).map(function(fall) { return fall.after; }));
    var span = Math.ceil(history.depths.length / size.columns);
    var groups = [];
    for (var first = 0; first < history.depths.length; first += span) {
        groups.push(history.depths.slice(first, first + span));
    }
    if (is_number(history.present_messages)) {
        groups.push([{present: true, messages: history.present_messages}]);
    }
    var shown = groups.map(function(group) {
        return group.reduce(function(best, depth) {
            return best.backup !== chosen && depth.present &&
                (depth.backup === chosen || depth.messages >= (best.messages || 0)) ? depth : best;
        });
    });
    var top = scale_top(largest(shown.map(function(depth) { return depth.messages; })));
    var step = (size.right - size.left) / shown.length;
    var width = Math.min(28, step * 0.8);
    return {
        size: size, top: top, since: history.depths[0].instant,
        until: shown[shown.length - 1].instant,
        columns: shown.map(function(depth, index) {
            var height = depth.present ?
                Math.max(2, (depth.messages || 0) / top * (size.bottom - size.top)) : 0;
            return {backup: depth.present ? depth.backup : undefined,
                    title: (depth.backup ? fmt_time(depth.instant) : 'Now') + ': ' + depth_text(depth),
                    kind: !depth.backup ? 'now' : depth.backup === chosen ? 'chosen' : 'backup',
                    fell: groups[index].some(function(one) { return fallen.has(one.backup); }),
                    left: size.left + index * step, step: step,
                    x: size.left + (index + 0.5) * step, width: width, height: height};
        })
    };
}

// ---------------------------------------------------------------------------------------------

function listen_to_queue_page() {
    new MutationObserver(function(changes) {
        if (changes.some(function(change) { return change.target.id === 'main'; })) {
            add_queue_section();
        }
    }).observe(document.body, {childList: true, subtree: true});
    window.addEventListener('hashchange', function() {
        if (!is_queue_section(page) || is_shown(page)) return;
        page.leaving.abort();
        page = undefined;
    });
    // A purge, for one. The management UI has done it when this event has been handled.
    document.addEventListener('submit', function() {
        if (!is_queue_section(page)) return;
        page.history = undefined;
        setTimeout(refresh, 0);
    }, true);
    $(document).on('change', '#hb-backup', function() {
        choose_backup(page, this.value);
        refresh();
    });
}
