// The section Backups on RabbitMQ's own page of a queue, and the notice of a standby there. Only
// the notice is for all users.
//
// The section is a page as those of pages.js, but it lives inside one of the management UI, whose
// refresh replaces only what is marked `updatable`. It asks for the queue's history when it is
// opened and when the user acts, never by a timer.

function is_queue_section(some_page) {
    return some_page !== undefined && some_page.template === 'queue_section';
}

// Adds the section to a queue's page. Called after the management UI has drawn a whole page.
function add_queue_section() {
    var names = /^#\/queues\/([^/]+)\/([^/]+)$/.exec(location.hash);
    if (!names || current_template !== 'queue' || document.getElementById('hb-queue')) return;
    if (!is_queue_section(page) || !is_shown(page)) {
        leave_page();
        page = make_page('queue_section', {vhost: decodeURIComponent(names[1]), queue: decodeURIComponent(names[2]),
                                           draw: redraw_queue_section, history: pending, changes: 0},
                         load_queue_section);
    }
    if (user_administrator) insert_queue_section();
    update_page(page);
}

function insert_queue_section() {
    var section = $(templates.queue_section(page).trim());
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

// `changes` counts the user's actions that may have changed the queue.
function load_queue_section(section) {
    // The management UI reloads the whole page after 200 refreshes without interaction.
    if (section.choice || section.edited || section.restore) update_counter = 0;
    if (section.status && standby_of(section.status)) section.is_standby = true;
    need(section, 'status', user_administrator ? '/status' : '/standby', section.is_standby && section.round);
    if (!section.opened.history) return;
    need(section, 'history', '/history?' + query_of({vhost: section.vhost, queue: section.queue, points: 200}),
         section.changes);
}

function redraw_queue_section(section) {
    if (user_administrator) redraw_regions(section, '.hb-part');
    var standby = standby_of(section.status);
    var notice = standby ? templates.standby_queue(standby) : '';
    var title = document.querySelector('#main h1');
    if (!title || (title.hb_notice || '') === notice) return;
    title.hb_notice = notice;
    $('#main .hb-standby').remove();
    $(title).after(notice);
    if (!standby || standby.state === 'stopped') return;
    $('#main form').filter('[action="#/queues/get"], [action="#/exchanges/publish"]')
        .before('<p class="hb-standby hb-alert hb-red">This broker is a standby. Submitting this form stops it.</p>');
}

// Undefined unless the broker is a standby that has not been promoted.
function standby_of(status) {
    var standby = status.ok && status.body.standby;
    return standby && standby.state !== 'promoted' ? standby : undefined;
}

function shell_word(text) {
    return /^[\w./-]+$/.test(text) ? text : '\'' + text.replace(/'/g, '\'\\\'\'') + '\'';
}

function backups_with_queue(history) {
    return history.depths.filter(function(depth) { return depth.present; });
}

function depth_in(history, backup) {
    return history.depths.find(function(depth) { return depth.backup === backup; });
}

// The queue's losses, including any between the newest backup and now, which has no `after`.
function falls_of(history) {
    if (!history.emptied) return history.falls;
    var newest = history.depths[history.depths.length - 1];
    var intact = backups_with_queue(history).filter(function(depth) { return !depth.damaged; }).pop();
    return history.falls.concat({kind: 'fell', before: newest.backup,
                                 restore_from: (intact && intact.messages ? intact : newest).backup});
}

// The latest drop in depth that has messages to restore.
function latest_fall(history) {
    return falls_of(history).filter(function(fall) {
        return depth_in(history, fall.restore_from).messages !== 0;
    }).pop();
}

// The user's choice; else the last backup before the latest drop; else the newest.
function chosen_backup(section) {
    var history = section.history.body;
    if (depth_in(history, section.choice)) return section.choice;
    var fall = latest_fall(history);
    var newest = backups_with_queue(history).pop();
    return fall ? fall.restore_from : newest && newest.backup;
}

function choose_backup(section, backup) {
    section.choice = backup;
    forget_plan(section);
}

function plan_queue(section) {
    var selection = {queues: [queue_argument(section.vhost, section.queue)]};
    var target = document.getElementById('hb-queue-as').value;
    if (target !== '') selection.as = target;
    return plan_steps(section, [restore_step(path_of(chosen_backup(section)), selection)]);
}

function depth_text(depth) {
    if (!depth.present) return depth.node_absent ? 'node absent' : 'deleted';
    return (is_number(depth.messages) ?
        fmt_estimate(depth.estimated, fmt_plural(depth.messages, 'message', 'messages')) :
        'not counted') + (depth.damaged ? ' (corrupt)' : '');
}

function fall_text(history, fall) {
    var before = depth_in(history, fall.before);
    var after = depth_in(history, fall.after) ||
        {present: true, messages: history.present_messages};
    var loss = after.messages >= before.messages ? 'Lost messages' :
        'Dropped from ' + depth_text(before) + ' to ' + fmt_count(after.messages);
    return (after.present ? loss : 'Deleted with ' + depth_text(before)) +
        (fall.after ? ' between ' + fmt_time(before.instant) + ' and ' + fmt_time(after.instant) :
            ' since the last backup') + '.';
}

// ---------------------------------------------------------------------------------------------

var depth_chart = {width: 600, height: 150, left: 55, right: 590, top: 14, bottom: 128, columns: 120};

// Charts one column per backup and one for now. With many backups, each shows a group's maximum.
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

// A form may change the queue, as a purge does. The UI has finished once its event is handled.
function note_queue_change() {
    if (!is_queue_section(page)) return;
    page.changes++;
    forget_plan(page);
    setTimeout(refresh, 0);
}

function listen_to_queue_page() {
    new MutationObserver(function(changes) {
        if (changes.some(function(change) { return change.target.id === 'main'; })) {
            add_backup_first();
            add_queue_section();
        }
    }).observe(document.body, {childList: true, subtree: true});
    document.addEventListener('submit', note_queue_change, true);
    $(document).on('input', '#hb-queue-as', function() {
        page.target = this.value;
        page.edited = true;
        forget_plan(page);
        update_page(page);
    });
    $(document).on('change', '#hb-backup', function() {
        choose_backup(page, this.value);
        refresh();
    });
}
