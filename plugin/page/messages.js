// The page that looks into a queue of a backup, and restores some of its messages.

function open_messages(id, vhost, queue) {
    open_page('messages', {id: id, vhost: vhost, queue: queue, ticked: []}, load_messages);
    if (user_administrator) ask_for_messages(page, {queue: vhost + '/' + queue, from: 1, grep: ''});
}

function load_messages(look) {
    var paths = {status: '/status'};
    if (look.job) paths.job = '/jobs/' + look.job;
    return get_all(paths).then(function(answers) {
        return with_status(answers.status, {
            id: look.id, vhost: look.vhost, queue: look.queue, question: look.question,
            answer: look.answer, ticked: look.ticked,
            plan: look.plan, selection: look.selection, target: look.target, job: answers.job,
            source: look.source
        });
    });
}

// The broker answers with 202, after some seconds each time, while it boots a sandbox for the queue.
function ask_for_messages(look, question) {
    look.question = question;
    look.answer = undefined;
    request('POST', path_of(look.id, '/messages'), question).then(function(answer) {
        if (!is_shown(look) || look.question !== question) return;
        if (answer.status === 202) {
            ask_for_messages(look, question);
        } else {
            look.answer = answer;
            refresh();
        }
    });
}

// `from`: where the same search goes on; null: as the form says.
function look_from(look, from) {
    var first = from || document.getElementById('hb-from').value.trim() || '1';
    if (!/^[1-9]\d{0,14}$/.test(first)) {
        show_error({message: 'messages have numbers from 1, not ' + first});
        return;
    }
    ask_for_messages(look, {
        queue: look.question.queue, from: Number(first),
        grep: from ? look.question.grep : document.getElementById('hb-grep').value
    });
}

function plan_ticked(look) {
    if (look.ticked.length > 0) return plan_messages(look, {messages: look.ticked.join(',')});
    show_error({message: 'no message is ticked', hint: 'Tick those that are to be restored.'});
    return undefined;
}

function plan_messages(look, selection) {
    selection.queues = [look.question.queue];
    var name = document.getElementById('hb-messages-as').value;
    if (name !== '') selection.as = name;
    return plan_selection(look, selection);
}

// Of a body, an exchange or a routing key, which need not be UTF-8.
function bytes_text(value) {
    return typeof value === 'string' ? value : 'base64: ' + value.$base64;
}

// A line for each property and each header.
function properties_text(properties) {
    function lines(object, indent) {
        return Object.keys(object).map(function(name) {
            return indent + name + ':' + (object === properties && name === 'headers' ?
                '\n' + lines(object.headers, '  ') : ' ' + JSON.stringify(object[name]));
        }).join('\n');
    }
    return lines(properties, '');
}

function listen_to_messages() {
    $(document).on('change', '#main [data-message]', function() {
        var number = Number(this.getAttribute('data-message'));
        page.ticked = page.ticked.filter(function(other) { return other !== number; });
        if (this.checked) page.ticked.push(number);
        page.ticked.sort(function(left, right) { return left - right; });
        forget_plan(page);
        refresh();
    });
    $(document).on('input', '#hb-messages-as', function() {
        if (!page.plan) return;
        forget_plan(page);
        refresh();
    });
    $(document).on('keydown', '#hb-grep, #hb-from', function(event) {
        if (event.key === 'Enter') document.getElementById('hb-look').click();
    });
}
