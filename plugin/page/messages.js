// The page that looks into a queue of a backup, and restores some of its messages.

function open_messages(id, vhost, queue) {
    open_page('messages', {id: id, vhost: vhost, queue: queue, filter: {}, ticked: []}, load_messages);
    if (user_administrator) ask_for_messages(page, question_from(page, 1));
}

function question_from(look, from) {
    return Object.assign({queue: queue_argument(look.vhost, look.queue), from: from}, look.filter);
}

function load_messages(look) {
    var paths = {status: '/status'};
    if (look.job) paths.job = '/jobs/' + look.job;
    return get_all(paths).then(function(answers) {
        return with_status(answers.status, {
            id: look.id, vhost: look.vhost, queue: look.queue, question: look.question,
            answer: look.answer, ticked: look.ticked,
            plan: look.plan, selection: look.selection, target: look.target, job: answers.job,
            source: look.source, duplicates: look.duplicates, evict: look.evict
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
        show_error({message: 'invalid message number "' + first + '"', hint: 'Messages are numbered from 1.'});
        return;
    }
    if (!from) look.filter = read_filter();
    ask_for_messages(look, question_from(look, Number(first)));
}

function plan_ticked(look) {
    if (look.ticked.length > 0) return plan_messages(look, {messages: look.ticked.join(',')});
    show_error({message: 'no messages selected', hint: 'Select the messages to restore.'});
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

// The type of a value that JSON lacks, such as {"$int64": 7}: docs/messages.md.
function amqp_type(value) {
    var keys = Object.keys(value);
    return keys.length === 1 && keys[0].charAt(0) === '$' ? keys[0].slice(1) : undefined;
}

// A line for each [name, value] of an AMQP table.
function table_lines(table) {
    var entries = amqp_type(table) === 'table' ? table.$table :
        Object.keys(table).map(function(name) { return [name, table[name]]; });
    return entries.map(function(entry) { return bytes_text(entry[0]) + ': ' + field_text(entry[1]); });
}

// A value beyond the range of dates is shown as a number.
function timestamp_text(seconds) {
    return seconds >= 0 && seconds < 1e11 ? seconds + ' (' + fmt_time(new Date(seconds * 1000)) + ')' :
        seconds + ' (timestamp)';
}

// "text", 7, 7 (int64). Strings keep their quotes, so that none is mistaken for another type.
function field_text(value) {
    if (value === null || typeof value !== 'object') return JSON.stringify(value);
    if (Array.isArray(value)) return '[' + value.map(field_text).join(', ') + ']';
    var type = amqp_type(value);
    if (type === undefined || type === 'table') return '{' + table_lines(value).join(', ') + '}';
    if (type === 'timestamp') return timestamp_text(value.$timestamp);
    return value['$' + type] + ' (' + (type === 'binary' ? 'binary, base64' : type) + ')';
}

// A line for each property and each header.
function properties_text(properties) {
    return Object.keys(properties).map(function(name) {
        var value = properties[name];
        if (name === 'headers') return ['headers:'].concat(table_lines(value)).join('\n  ');
        return name + ': ' + (name === 'timestamp' ? timestamp_text(value) : field_text(value));
    }).join('\n');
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
    $(document).on('keydown', 'input[data-filter], #hb-from', function(event) {
        if (event.key === 'Enter') $('#hb-look, [data-action=plan_replay]')[0].click();
    });
}
