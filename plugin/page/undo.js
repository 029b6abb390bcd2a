// The page Undo: lists the recent events, and plans and runs the undo of the checked ones, or of the
// one that the address names. An undo is a restore, so it shares the dry run and the job of plan.js.

// In milliseconds. The first is that of sidecar/undo/plan/accidents.hpp.
var longest_pause_in_accident = 60000;
var longest_offered_accident = 5 * 60000;

// `subject` has fields of POST /undo.
function undo_link(subject) {
    return '#/hot-backup/undo/' + encodeURIComponent(JSON.stringify(subject));
}

// Anybody can write an address, so it may only say what to undo.
function read_undo_subject(text) {
    var given = parse_json(text) || {};
    var subject = {};
    ['vhost', 'queue', 'exchange', 'event', 'since'].forEach(function(key) {
        if (typeof given[key] === 'string') subject[key] = given[key];
    });
    return subject.vhost === undefined ? undefined : subject;
}

// `checked` has the user's own choices, by event ID.
function open_undo(text) {
    // RabbitMQ's "Queue purged" stays until it is closed, and would cover the dry run.
    $('.form-popup-info').remove();
    open_page('undo', {subject: read_undo_subject(text), events: pending, checked: {}, changes: 0}, load_undo);
    if (page.subject) plan_undo(page);
}

// The list is read again after each undo, to mark its events.
function load_undo(view) {
    need_status(view);
    if (view.subject || view.listed_changes === view.changes) return;
    view.listed_changes = view.changes;
    list_events(view, {no_backup: true});
}

function list_events(view, body) {
    var asked = view.listing = request('POST', '/undo/plan', body, view.leaving.signal);
    return asked.then(function(answer) {
        if (view.listing !== asked) return;
        view.listing = undefined;
        view.events = answer;
        update_page(view);
    });
}

function back_up_and_list_events(view) {
    view.events = pending;
    forget_plan(view);
    update_page(view);
    return list_events(view, {});
}

// Why an event is undone only if the user checks that very event, if there is a reason.
function event_caution(event) {
    return ['access', 'guess', 'repair'].find(function(flag) { return event[flag]; });
}

function follows_group(event) {
    return !event_caution(event);
}

// The events by accident, newest first: [{id, events, checked, ordinary}]. A group's checkbox checks its
// `ordinary` events. Only the last accident starts out checked: earlier events may have been deliberate.
// Routine deletions belong to no accident.
function event_groups(view) {
    if (!view.events.ok) return [];
    var list = view.events.body;
    var listed = plan_of(list.findings.concat(list.result.other_events || [])).events;
    var events = listed.filter(function(event) { return !event.routine; }).sort(function(left, right) {
        return Date.parse(right.to) - Date.parse(left.to);
    });
    var last = events.find(function(event) { return !event.repair; });
    function is_checked(event) {
        var choice = view.checked[event.event];
        return choice === undefined ? follows_group(event) && event.group === last.group : choice;
    }
    return unique(events.map(function(event) { return event.group; })).map(function(id) {
        var members = events.filter(function(event) { return event.group === id; });
        var open = members.filter(function(event) { return !event.undone; });
        return {id: id, events: members, checked: open.filter(is_checked), ordinary: open.filter(follows_group)};
    });
}

function checked_ids(groups) {
    return groups.flatMap(function(group) { return group.checked; }).map(function(event) { return event.event; });
}

function check_group(view, id, is_checked) {
    var group = event_groups(view).find(function(one) { return one.id === id; });
    (is_checked ? group.ordinary : group.events).forEach(function(event) { view.checked[event.event] = is_checked; });
}

function plan_undo(view) {
    var subject = view.subject;
    var is_offer = subject && subject.queue !== undefined && subject.since !== undefined;
    if (is_offer) return plan_offered_undo(view);
    var planned = plan_undo_of(view, subject || {events: checked_ids(event_groups(view))});
    // The dry run is below the list, which may be long.
    if (!subject) $('#main .updatable').last()[0].scrollIntoView({block: 'nearest'});
    return planned;
}

function undo_step(selection) {
    var name = $('#hb-undo-as').val();
    return {path: '/undo', selection: Object.assign(name ? {as: name} : {}, selection), is_undo: true};
}

function plan_undo_of(view, selection) {
    return plan_steps(view, [undo_step(selection)]);
}

// The user may have purged twice, because RabbitMQ's page shows the old count for some seconds. So
// the offer after a purge or a deletion covers the queue's other events of that accident too.
function plan_offered_undo(view) {
    var subject = view.subject;
    var waiting = view.restore = {steps: [undo_step(subject)], options: {}};
    var since = new Date(Date.parse(subject.since) - longest_offered_accident);
    update_page(view);
    return request('POST', '/undo/plan', {since: since}, view.leaving.signal).then(function(answer) {
        if (view.restore !== waiting) return undefined;
        if (!answer.ok) return plan_undo_of(view, subject);
        var events = events_of_offer(subject, plan_of(answer.body.findings).events);
        var is_only_own = events.length <= 1 && events.every(function(event) {
            return Date.parse(event.to) >= Date.parse(subject.since);
        });
        var ids = events.map(function(event) { return event.event; });
        var selection = is_only_own ? subject : {vhost: subject.vhost, queue: subject.queue, events: ids};
        return plan_undo_of(view, Object.assign({no_backup: true}, selection));
    });
}

// `events` has the newest first.
function events_of_offer(subject, events) {
    var open = events.filter(function(event) {
        var is_of_queue = event.object === 'queue' && event.vhost === subject.vhost && event.name === subject.queue;
        return is_of_queue && ['purge', 'deletion'].includes(event.kind) && !event.undone;
    });
    var is_recent = open.length > 0 &&
        Date.parse(open[0].to) >= Date.parse(subject.since) - longest_pause_in_accident;
    return is_recent ? open.filter(function(event) { return event.group === open[0].group; }) : [];
}

// Whether the dry run has found nothing, or the undo has failed.
function has_undo_fallen_short(view) {
    var restore = view.restore || {};
    return Boolean(restore.error) || (restore.jobs || []).some(function(answer) {
        return answer.ok && answer.body.state === 'failed';
    });
}

// An undo keeps to the events that its dry run has shown. The dry run warns of a guess, unless it goes
// into another queue, so the user has then confirmed one.
function undo_body(run) {
    var body = Object.assign({}, run.body);
    var has_guess = plan_of(run.answer.body.findings).events.some(function(event) { return event.guess; });
    if (has_guess && !body.as) body.yes = true;
    if (body.events) return body;
    var result = run.answer.body.result;
    var is_several = (result.event_ids || []).length > 1;
    var events = is_several ? {events: result.event_ids, queue: undefined, exchange: undefined, vhost: undefined} : {event: result.event};
    return Object.assign(body, events, {no_backup: true});
}

function event_time_text(event) {
    return event.from === event.to ? 'at ' + fmt_time(event.to) : 'between ' + fmt_time(event.from) + ' and ' + fmt_time(event.to);
}

function event_object_text(event) {
    return thing_text(event.object, event.name || event.vhost, event.vhost);
}

function event_text(event) {
    var is_within = event.kind === 'drop' || event.kind === 'discard';
    return 'the ' + event.kind + (is_within ? ' in ' : ' of ') + event_object_text(event) + ' ' + event_time_text(event);
}

function event_kind_text(event) {
    var causes = {length: 'length limit', ttl: 'TTL'};
    if (event.kind === 'discard') return 'discard: ' + (causes[event.cause] || fmt_label(event.cause));
    if (event.cause === 'restart') return 'drop: transient messages at a restart';
    return event.kind === 'drop' ? 'drop: purged or consumed' : event.kind;
}

// "40 purges, 10 deletions, 1 removed definition".
function event_counts_text(events) {
    var nouns = {removal: 'removed definition', change: 'changed definition'};
    return unique(events.map(function(event) { return event.kind; })).map(function(kind) {
        var noun = nouns[kind] || kind;
        return fmt_plural(events.filter(function(event) { return event.kind === kind; }).length, noun, noun + 's');
    }).join(', ');
}

// The sentences of sidecar/cli/undo/undo_sentences.cpp, without their time: that is the node's, and names
// no zone. It is matched only at the end of a sentence, so that a queue keeps its name.
function undo_sentences(result) {
    var time = / (?:at|before|since) (?:\d{4}-\d\d-\d\d )?\d\d:\d\d:\d\d( removed(?:, except [\w, ]+)?| is already undone|\. This is not proven complete)\.$/;
    return (result.result || []).map(function(text) { return text.replace(time, '$1.'); });
}

function undo_plan_text(plan) {
    var events = plan.events;
    var selected = events.length === 1 ? event_text(events[0]) : event_counts_text(events) || 'nothing';
    return undo_sentences(plan.runs[0].answer.body.result).concat('Selected: ' + selected + '.').join('\n');
}

function listen_to_undo() {
    $(document).on('change', '#main .hb-events input', function() {
        if (this.hasAttribute('data-group')) {
            check_group(page, this.getAttribute('data-group'), this.checked);
        } else {
            page.checked[this.getAttribute('data-event')] = this.checked;
        }
        forget_plan(page);
        update_page(page);
    });
    $(document).on('input', '#hb-undo-as', function() {
        forget_plan(page);
        update_page(page);
    });
}
