// The page Undo: lists the recent purges and deletions, or plans and runs the undo of one. An undo is
// a restore, so it shares the dry run and the job of plan.js.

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

function open_undo(text) {
    open_page('undo', {subject: read_undo_subject(text), events: pending}, need_status);
    if (!user_administrator) return;
    if (page.subject) {
        plan_undo(page);
    } else {
        list_events(page, {no_backup: true});
    }
}

function list_events(view, body) {
    var asked = view.events = Object.assign({}, pending);
    update_page(view);
    return request('POST', '/undo/plan', body, view.leaving.signal).then(function(answer) {
        if (view.events === asked) view.events = answer;
        update_page(view);
    });
}

function event_subject(event) {
    var subject = {vhost: event.vhost, event: event.event};
    if (event.object !== 'vhost') subject[event.object] = event.name;
    return subject;
}

function plan_undo(view) {
    var selection = Object.assign({}, view.subject);
    var name = $('#hb-undo-as').val();
    if (name) selection.as = name;
    return plan_steps(view, [{path: '/undo', selection: selection, is_undo: true}]);
}

function event_time_text(event) {
    return event.recorded ? 'at ' + fmt_time(event.to) : 'between ' + fmt_time(event.from) + ' and ' + fmt_time(event.to);
}

function event_text(event) {
    return 'the ' + event.kind + (event.kind === 'drop' ? ' in ' : ' of ') +
        thing_text(event.object, event.name || event.vhost, event.vhost) + ' ' + event_time_text(event);
}

function listen_to_undo() {
    $(document).on('input', '#hb-undo-as', function() {
        forget_plan(page);
        update_page(page);
    });
}
