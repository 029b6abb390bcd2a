// Many backups: by days, in them by hours, in them each one, and the one that shows a moment.
//
// The broker says of all of them at once what a group and the chart need, and only when that has
// changed. The rows of an hour are asked for when it is open.

// With fewer there are rows and no groups, and a day with fewer has no hours.
var fewest_grouped = 60;
var fewest_in_hours = 12;
// Older ones are shown when somebody wants them.
var days_at_first = 31;
// A timeline of so many backups is loaded again only after so many milliseconds, or after a user
// has done something: a schedule may change it every few seconds.
var long_timeline = 2000;
var long_timeline_age = 60000;
// The broker's largest page.
var most_rows = 500;

function expire_timeline() {
    if (page && page.timeline) page.timeline.good_until = 0;
}

// Whether a job of a user has ended that the timeline may not show.
function is_news_to(timeline) {
    return function(job) {
        if (job.user === 'schedule' || !is_over(job) || job.id in timeline.seen) return false;
        timeline.seen[job.id] = true;
        return true;
    };
}

// Keeps it in `list.timeline`: {ok, error, backups}, the newest first.
function load_timeline(list) {
    var known = list.timeline || {stamp: '', backups: [], days: [], seen: {}};
    if (Date.now() < known.good_until) return Promise.resolve(known);
    return request('GET', '/timeline?unless=' + encodeURIComponent(known.stamp)).then(function(answer) {
        if (answer.ok && answer.body.changed) {
            known = {stamp: answer.body.stamp, backups: answer.body.backups,
                     days: days_of(answer.body.backups), seen: known.seen,
                     good_until: answer.body.backups.length < long_timeline ? 0 :
                         Date.now() + long_timeline_age};
            list.rows = {};
        }
        list.timeline = known;
        return known;
    });
}

// Sorted otherwise or filtered they are one list, in pages.
function is_grouped(list) {
    var listing = list.listings.backups;
    return list.timeline.backups.length >= fewest_grouped && listing.filter === '' &&
        listing.sort === 'instant' && listing.reverse;
}

// Groups that follow from the beginning of each backup's local time, in the order of the backups.
function groups_of(backups, length) {
    var groups = {};
    backups.forEach(function(backup) {
        var key = backup.local.slice(0, length);
        (groups[key] = groups[key] || []).push(backup);
    });
    return Object.keys(groups).map(function(key) {
        return make_group(key, groups[key]);
    });
}

function make_group(key, backups) {
    return {
        key: key, backups: backups,
        from: backups[backups.length - 1].backup, to: backups[0].backup,
        most_bytes: largest(backups.map(function(backup) { return backup.bytes; })),
        longest: largest(backups.map(pause_of)),
        damaged: backups.filter(function(backup) { return backup.verified === 'damaged'; }).length
    };
}

function days_of(backups) {
    backups.forEach(function(backup) { backup.local = fmt_time(backup.instant); });
    var days = groups_of(backups, '2026-12-18'.length).map(function(day) {
        day.hours = day.backups.length < fewest_in_hours ? [] :
            groups_of(day.backups, '2026-12-18 14'.length);
        return day;
    });
    // Newer ones that cannot be read have no instant: they stand on top.
    days.slice(0, 1).forEach(function(day) {
        [day].concat(day.hours.slice(0, 1)).forEach(function(group) { group.to = '9'; });
    });
    return days;
}

// The newest are open until somebody closes them.
function is_group_open(list, group, index) {
    var open = (list.open || {})[group.key];
    return open === undefined ? index === 0 : open;
}

// The groups as they are to be drawn: {days, more}, with the rows of those that are open.
function load_groups(list) {
    var days = list.timeline.days;
    var shown = list.all_days ? days : days.slice(0, days_at_first);
    return Promise.all(shown.map(function(day, index) {
        return load_group(list, day, is_group_open(list, day, index), index === 0);
    })).then(function(groups) {
        return {days: groups, more: days.length - shown.length};
    });
}

function load_group(list, group, open, newest) {
    var drawn = {group: group, open: open, hours: [], rows: []};
    if (!open) return Promise.resolve(drawn);
    if (!group.hours || group.hours.length === 0) {
        return load_rows(list, group).then(function(rows) {
            return Object.assign(drawn, {rows: rows});
        });
    }
    return Promise.all(group.hours.map(function(hour, index) {
        var state = (list.open || {})[hour.key];
        return load_group(list, hour, state === undefined ? newest && index === 0 : state, false);
    })).then(function(hours) {
        return Object.assign(drawn, {hours: hours});
    });
}

// What is learnt of a backup later changes the timeline, and so the rows are asked for again.
function load_rows(list, group) {
    if (list.rows[group.key]) return Promise.resolve(list.rows[group.key]);
    var rows = list.rows;
    var pages = Array.from({length: Math.ceil(group.backups.length / most_rows)}, function(_, index) {
        return request('GET', '/backups?page=' + (index + 1) + '&page_size=' + most_rows +
                              '&from=' + group.from + '&to=' + group.to);
    });
    return Promise.all(pages).then(function(answers) {
        var items = answers.flatMap(items_of).filter(function(backup) {
            return backup.unreadable || fmt_time(backup.instant).indexOf(group.key) === 0;
        });
        if (answers.every(function(answer) { return answer.ok; })) rows[group.key] = items;
        return items;
    });
}

function group_text(group) {
    return fmt_plural(group.backups.length, 'backup', 'backups') + ', up to ' +
        fmt_size(group.most_bytes) + (group.longest > 0 ? ', pause up to ' + fmt_pause(group.longest) : '') +
        (group.damaged > 0 ? ', ' + fmt_count(group.damaged) + ' corrupt' : '');
}

// "Fri 2026-12-18", "14:00 UTC+01:00".
function group_title(group) {
    return group.key.length === 10 ? fmt_day(group.key) :
        group.key.slice(11) + ':00 ' + fmt_offset(browser_offset(group.backups[0].instant));
}

// ---------------------------------------------------------------------------------------------

// The last one whose instant is not after the moment; undefined: there is none.
function backup_at(backups, moment) {
    return backups.reduce(function(found, backup) {
        var instant = new Date(backup.instant);
        return instant <= moment && (!found || instant > new Date(found.instant)) ? backup : found;
    }, undefined);
}

// Shows it with its queues, below the field.
function find_moment(list) {
    var text = document.getElementById('hb-moment').value;
    var moment = new Date(text);
    if (text === '' || isNaN(moment)) {
        show_error({message: 'no point in time given', hint: 'Enter a date and a time.'});
        return;
    }
    // Another node's backups count only where this one has none.
    var own = list.timeline.backups.filter(function(one) {
        return one.foreign !== 'node' && one.foreign !== 'concurrent_timeline';
    });
    var backup = backup_at(own.length > 0 ? own : list.timeline.backups, moment);
    if (!backup) {
        show_error({message: 'no backup was taken at or before ' + fmt_time(moment)});
        return;
    }
    hide_popup_warn();
    list.moment = {backup: backup, before: (moment - new Date(backup.instant)) / 1000};
    list.listings.then = Object.assign(
        make_listing('then', path_of(backup.backup, '/queues'), 'messages'), {page_size: 10});
}

// Who comes from there has chosen the moment and the queue: what would happen is asked for at once.
var plan_at_once = false;

function restore_then(button) {
    plan_at_once = true;
    location.hash = button.getAttribute('data-hash');
}

function plan_if_chosen(restore) {
    var wanted = plan_at_once;
    plan_at_once = false;
    if (wanted && is_shown(restore)) document.querySelector('#main [data-action=plan]').click();
}
