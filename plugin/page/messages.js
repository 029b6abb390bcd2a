// The page that browses a queue in a backup and restores selected messages.

// The first message is that with `number`, if one is given.
function open_messages(id, vhost, queue, number) {
    open_page('messages', {id: id, vhost: vhost, queue: queue, filter: {}, ticked: [], answer: pending}, need_status);
    if (user_administrator) ask_for_messages(page, question_from(page, Number(number) || 1));
}

function question_from(look, from) {
    return Object.assign({queue: queue_argument(look.vhost, look.queue), from: from}, look.filter);
}

// Requests messages. While the broker boots a sandbox, each poll returns 202 after a few seconds.
function ask_for_messages(look, question) {
    look.question = question;
    look.answer = pending;
    request('POST', path_of(look.id, '/messages'), question, look.leaving.signal).then(function(answer) {
        if (!is_shown(look) || look.question !== question) return;
        if (answer.status === 202) {
            ask_for_messages(look, question);
        } else {
            look.answer = answer;
            update_page(look);
        }
    });
}

// Continues the search at message number `from`, or starts a new one from the form if that is null.
function look_from(look, from) {
    var first = from || document.getElementById('hb-from').value.trim() || '1';
    if (!/^[1-9]\d{0,14}$/.test(first)) {
        show_error({message: 'invalid message number "' + first + '"', hint: 'Messages are numbered from 1.'});
        return;
    }
    if (!from) look.filter = read_filter();
    if (!from && look.planner === plan_found) forget_plan(look);
    ask_for_messages(look, question_from(look, Number(first)));
}

// `ticked` has message numbers here, and indexes of hits on the search page.
function plan_ticked(view, options) {
    if (view.ticked.length === 0) return show_error({message: 'no messages selected', hint: 'Select the messages to restore.'});
    view.planner = plan_ticked;
    return view.hits ? plan_hits(view, options) : plan_messages(view, {messages: view.ticked.join(',')}, options);
}

function plan_found(look, options) {
    look.planner = plan_found;
    return plan_messages(look, Object.assign({}, look.filter), options);
}

function plan_messages(look, selection, options) {
    selection.queues = [look.question.queue];
    var name = document.getElementById('hb-messages-as').value;
    if (name !== '') selection.as = name;
    return plan_steps(look, [restore_step(path_of(look.id), selection)], options);
}

// Formats a body, an exchange name or a routing key, which need not be UTF-8.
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
    $(document).on('change', '#main [data-message], #hb-tick-all', function() {
        var boxes = $('#main [data-message]');
        if (this.id === 'hb-tick-all') boxes.prop('checked', this.checked);
        var ticked = new Set(page.ticked);
        boxes.each(function() { ticked[this.checked ? 'add' : 'delete'](Number(this.getAttribute('data-message'))); });
        page.ticked = Array.from(ticked).sort(function(left, right) { return left - right; });
        forget_plan(page);
        update_page(page);
    });
    $(document).on('input', '#hb-messages-as', function() {
        plan_again(page, page.planner);
    });
}
