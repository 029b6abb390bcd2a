// The message filter of the page that browses a queue, and of a replay.

// The filled-in fields, as the API takes them. A text area has one value on each line.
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
