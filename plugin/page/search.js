// The page that searches messages across queues and backups, and restores the selected hits.

// The last search, so that the user can open a hit and come back: {question, answer, fields}.
var last_search;

function open_search() {
    var last = last_search || {fields: []};
    var hits = last.answer ? last.answer.body.hits : [];
    open_page('search', {question: last.question, answer: last.answer, hits: hits, ticked: []}, need_status);
    search_fields().forEach(function(field, index) { Object.assign(field, last.fields[index]); });
    $('#hb-grep').trigger('focus');
}

function search_fields() {
    return Array.from(document.querySelectorAll('#hb-search input, #hb-search textarea, #hb-search select'));
}

// Whether the hit shows only a part of its body.
function is_excerpt_cut(hit) {
    return new TextEncoder().encode(hit.excerpt).length < hit.body_bytes;
}

function start_search(view) {
    var question = Object.assign(read_filter(), {since: read_time('hb-search-since'), until: read_time('hb-search-until')});
    var queue = document.getElementById('hb-search-queue').value;
    if (queue !== '') question.queues = [(question.vhost || '*') + '[/]' + queue];
    if (question.since === null || question.until === null) return show_error(incomplete_time);
    if (filter_criteria(question).length === 0) {
        return show_error({message: 'nothing to search for', hint: 'Enter a text, or set a filter under "More filters".'});
    }
    hide_popup_warn();
    return search(view, question);
}

// Continues where a limit ended the search. The hits are replaced: a message that is in the backups of
// both searches could otherwise be restored twice.
function search_older(view) {
    return search(view, Object.assign({}, view.question, {until: view.answer.body.searched_since}));
}

function search(view, question) {
    view.hits = [];
    view.ticked = [];
    forget_plan(view);
    view.question = question;
    view.answer = pending;
    last_search = undefined;
    var fields = search_fields().map(function(field) { return {value: field.value, checked: field.checked}; });
    update_page(view);
    return request('POST', '/search', question, view.leaving.signal).then(function(answer) {
        if (view.question !== question) return;
        view.answer = answer;
        if (!answer.ok) return;
        view.hits = answer.body.hits;
        last_search = {question: question, answer: answer, fields: fields};
    });
}

// Returns HTML with the ranges highlighted. They must be sorted, and count code points.
function highlighted(text, ranges) {
    var characters = Array.from(text);
    var done = 0;
    function until(end) {
        var piece = characters.slice(done, end).join('');
        done = Math.max(done, end);
        return escape_html(piece);
    }
    return ranges.map(function(range) {
        return until(range[0]) + '<mark>' + until(range[1]) + '</mark>';
    }).join('') + until(characters.length);
}

// One step for the hits of each queue and backup, the oldest first.
function plan_hits(view, options) {
    var target = document.getElementById('hb-messages-as').value;
    var steps = new Map();
    view.ticked.slice().reverse().forEach(function(index) {
        var selector = view.hits[index].selector;
        var body = selector.body;
        var shared = Object.assign({}, body, {messages: undefined, only_digests: undefined, as: target || undefined});
        var key = JSON.stringify([selector.backup, shared]);
        if (!steps.has(key)) steps.set(key, restore_step(path_of(selector.backup), shared));
        var selection = steps.get(key).selection;
        if (body.messages) selection.messages = (selection.messages ? selection.messages + ',' : '') + body.messages;
        if (body.only_digests) selection.only_digests = (selection.only_digests || []).concat(body.only_digests);
    });
    return plan_steps(view, Array.from(steps.values()), options);
}
