// Shared form helpers: time fields, the message filter, and input debouncing.

// In milliseconds.
var typing_pause = 300;

var incomplete_time = {message: 'a time is missing or incomplete', hint: 'Enter a date and a time.'};

// Calls `then` and redraws once the user pauses. A later call replaces an earlier one.
function after_typing(view, then) {
    clearTimeout(view.typing);
    view.typing = setTimeout(function() {
        view.typing = undefined;
        if (is_shown(view)) then(view);
        update_page(view);
    }, typing_pause);
}

// Reads a time field as RFC 3339. Undefined if it is empty, and null if it is incomplete.
function read_time(id) {
    var field = document.getElementById(id);
    return field.value === '' && !field.validity.badInput ? undefined : new Date(field.value).toJSON();
}

function write_time(id, time) {
    document.getElementById(id).value = time ? clock_time(time, browser_offset(time)).replace(' ', 'T') : '';
}

// The message filter, as the API takes it. A text area has one value on each line.
function read_filter() {
    var filter = {};
    document.querySelectorAll('#main [data-filter]').forEach(function(field) {
        var value = field.type === 'checkbox' ? field.checked :
            field.type === 'textarea' ? field.value.split('\n').filter(Boolean) : field.value;
        if (value === true || value.length > 0) filter[field.getAttribute('data-filter')] = value;
    });
    return filter;
}

// The keys of a filter or of a restore that restrict its messages.
function filter_criteria(filter) {
    return ['grep', 'header', 'property', 'routing_key', 'only_ids', 'skip_ids'].filter(function(key) {
        return key in filter;
    });
}
