// The restore page: selects queues and options, and starts with a dry run.

// Opens the page, with `vhost` and `queue` preselected if given. A queue's dry run starts at once.
function open_restore(id, vhost, queue) {
    open_restore_page({
        id: id, vhost: vhost, queue: queue, which: vhost !== undefined && queue === undefined ? 'vhost' : 'chosen',
        chosen: queue === undefined ? [] : [{vhost: vhost, name: queue}]
    });
    if (queue !== undefined && user_administrator) plan_restore(page);
}

// The source is a backup in the repository or, with `copy`, its off-site copy.
function open_restore_page(view) {
    view.source = view.copy ? path_of_copy(view.id) : path_of(view.id);
    view.listings = {queues: make_listing('queues', view.source + '/queues', 'messages', 10)};
    open_page('restore', view, load_restore);
}

function load_restore(view) {
    need_status(view);
    if (view.queue !== undefined) return;
    need(view, 'backup', view.source);
    need_listing(view, 'queues');
}

// The index of the queue in `chosen`, or -1.
function find_chosen(chosen, queue) {
    return chosen.findIndex(function(one) {
        return one.vhost === queue.vhost && one.name === queue.name;
    });
}

// Updates the selection after a queue's checkbox has changed.
function choose(view, box) {
    var names = box.getAttribute('data-choose').split('/').map(decodeURIComponent);
    var queue = {vhost: names[0], name: names[1]};
    var place = find_chosen(view.chosen, queue);
    if (box.checked && place < 0) view.chosen.push(queue);
    if (!box.checked && place >= 0) view.chosen.splice(place, 1);
}

function choose_listed(view, checked) {
    document.querySelectorAll('#main [data-choose]').forEach(function(box) {
        box.checked = checked;
        choose(view, box);
    });
}

function choose_none(view) {
    choose_listed(view, false);
    view.chosen = [];
    forget_plan(view);
}

// The selected virtual host. A <select> holds indexes, because names may contain any character.
function chosen_vhost(view) {
    var field = document.getElementById('hb-vhost');
    return field.tagName === 'SELECT' ? view.backup.body.vhosts[field.value].name :
        field.value;
}

// Selects only this queue: see sidecar/transfer/source/queue_argument.hpp.
function queue_argument(vhost, name) {
    return vhost + ((vhost + name).indexOf('/', 1) < 0 ? '/' : '[/]') + name;
}

// The selected queues in the API's format; undefined after showing a validation error.
function chosen_queues(view) {
    if (view.which === 'all') return {all: true};
    if (view.which === 'vhost') {
        var vhost = chosen_vhost(view);
        var pattern = document.getElementById('hb-pattern').value;
        return pattern === '' ? {vhosts: [vhost]} :
            {queues: [vhost + '[/]' + pattern]};
    }
    if (view.chosen.length === 0) {
        show_error({message: 'no queues selected',
                    hint: 'Select the queues to restore, or a whole virtual host.'});
        return undefined;
    }
    return {queues: view.chosen.map(function(queue) { return queue_argument(queue.vhost, queue.name); })};
}

// The form's values in the API's format; undefined after showing a validation error.
function read_selection(view) {
    var selection = chosen_queues(view);
    if (!selection) return undefined;
    var name = document.getElementById('hb-as').value;
    if (name !== '') selection.as = name;
    var vhost = document.getElementById('hb-to-vhost').value;
    if (vhost !== '') selection.to_vhost = vhost;
    if (document.getElementById('hb-definitions-only').checked) selection.definitions_only = true;
    if (document.getElementById('hb-minority').checked) selection.allow_minority = true;
    var rate = document.getElementById('hb-rate').value.trim();
    // The broker parses the size. The default unit of this field is MiB.
    if (rate !== '') selection.rate_limit = isNaN(rate) ? rate : rate + 'MiB';
    return selection;
}

function plan_restore(view, options) {
    var selection = read_selection(view);
    return selection && plan_steps(view, [restore_step(view.source, selection)], options);
}

function listen_to_restore() {
    function changed() {
        if (page.which === 'chosen' && page.chosen.length === 0) forget_plan(page);
        plan_again(page, plan_restore);
        update_page(page);
    }
    $(document).on('input', '#hb-restore-options input, #main .hb-choice input, #main .hb-choice select', function() {
        // Naming a virtual host selects it.
        if (this.id === 'hb-vhost' || this.id === 'hb-pattern') $('[name=hb-which][value=vhost]').prop('checked', true);
        page.which = $('[name=hb-which]:checked').val() || page.which;
        $('#hb-restore-form').attr('data-which', page.which);
        changed();
    });
    $(document).on('change', '#main [data-choose], #main [data-choose-all]', function() {
        if (this.hasAttribute('data-choose')) {
            choose(page, this);
        } else {
            choose_listed(page, this.checked);
        }
        changed();
    });
}
