// The page that restores queues: which of them, how, first as a dry run.

// `vhost` and `queue` where the user has come from one.
function open_restore(id, vhost, queue) {
    open_restore_page({
        id: id, vhost: vhost, which: vhost !== undefined && queue === undefined ? 'vhost' : 'chosen',
        chosen: queue === undefined ? [] : [{vhost: vhost, name: queue}]
    });
}

// `plan` and `job` appear as the user proceeds: first the dry run, then the restore.
function open_restore_page(restore) {
    var queues = make_listing('queues', source_path(restore, '/queues'), 'messages');
    open_page('restore', Object.assign(restore, {
        listings: {queues: Object.assign(queues, {page_size: 10})}, plan: undefined, job: undefined
    }), load_restore).then(function() {
        plan_if_chosen(page);
    });
}

// The source is a backup in the repository or, with `copy`, its off-site copy.
function source_path(restore, rest) {
    return (restore.copy ? path_of_copy(restore.id) : path_of(restore.id)) + rest;
}

function restore_path(restore, selection) {
    return is_replay(selection) ? path_of('latest', '/restore') : source_path(restore, '/restore');
}

function load_restore(restore) {
    var paths = {status: '/status'};
    if (restore.job) paths.job = '/jobs/' + restore.job;
    return Promise.all([
        get_all(paths), load_once(restore, 'description', source_path(restore, '')),
        load_part(restore.listings.queues)
    ]).then(function(answers) {
        return with_status(answers[0].status, {
            id: restore.id, copy: restore.copy,
            vhost: restore.vhost, which: restore.which, chosen: restore.chosen,
            backup: answers[1], queues: answers[2], listings: restore.listings,
            plan: restore.plan, selection: restore.selection, target: restore.target,
            source: restore.source, duplicates: restore.duplicates, evict: restore.evict,
            job: answers[0].job
        });
    });
}

// Where in the list, or -1.
function find_chosen(chosen, queue) {
    return chosen.findIndex(function(one) {
        return one.vhost === queue.vhost && one.name === queue.name;
    });
}

// A queue's box has been ticked, or not any more.
function choose(restore, box) {
    var names = box.getAttribute('data-choose').split('/').map(decodeURIComponent);
    var queue = {vhost: names[0], name: names[1]};
    var place = find_chosen(restore.chosen, queue);
    if (box.checked && place < 0) restore.chosen.push(queue);
    if (!box.checked && place >= 0) restore.chosen.splice(place, 1);
}

function choose_listed(restore, checked) {
    document.querySelectorAll('#main [data-choose]').forEach(function(box) {
        box.checked = checked;
        choose(restore, box);
    });
}

function choose_none(restore) {
    choose_listed(restore, false);
    restore.chosen = [];
    forget_plan(restore);
}

// What was planned for something else does not stand beside it.
function forget_plan(restore) {
    restore.plan = undefined;
}

// A select holds the numbers of virtual hosts, whose names may be anything.
function chosen_vhost(restore) {
    var field = document.getElementById('hb-vhost');
    return field.tagName === 'SELECT' ? restore.view.backup.body.vhosts[field.value].name :
        field.value;
}

// Selects only this queue: see sidecar/transfer/source/queue_argument.hpp.
function queue_argument(vhost, name) {
    return vhost + ((vhost + name).indexOf('/', 1) < 0 ? '/' : '[/]') + name;
}

// As the API takes it; undefined after a complaint.
function chosen_queues(restore) {
    if (restore.which === 'all') return {all: true};
    if (restore.which === 'vhost') {
        var vhost = chosen_vhost(restore);
        var pattern = document.getElementById('hb-pattern').value;
        return pattern === '' ? {vhosts: [vhost]} :
            {queues: [vhost + '[/]' + pattern]};
    }
    if (restore.chosen.length === 0) {
        show_error({message: 'no queues selected',
                    hint: 'Select the queues to restore, or a whole virtual host.'});
        return undefined;
    }
    return {queues: restore.chosen.map(function(queue) { return queue_argument(queue.vhost, queue.name); })};
}

// What is filled in, as the API takes it; undefined after a complaint.
function read_selection(restore) {
    var selection = chosen_queues(restore);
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

function plan_restore(restore) {
    var selection = read_selection(restore);
    return selection && plan_selection(restore, selection);
}

function plan_selection(restore, selection) {
    restore.plan = undefined;
    restore.job = undefined;
    restore.duplicates = false;
    restore.evict = false;
    return dry_run(restore, selection).then(function(all) {
        if (!all) return undefined;
        // The missing messages alone may fit into a queue that all of them would overflow.
        var compare = (all.evicts || is_replay(selection)) && present_messages(all.queues, selection) > 0;
        return Promise.resolve(compare && dry_run(restore, selection, {missing: true})).then(function(missing) {
            restore.plan = {all: all, missing: missing || all};
            restore.selection = selection;
            restore.source = all.source;
        });
    });
}

// Undefined after a complaint. A dry run that refuses an eviction is repeated, to get its plan.
function dry_run(restore, selection, options) {
    var body = Object.assign({}, selection, options);
    return request('POST', restore_path(restore, selection) + '/plan', body).then(function(answer) {
        if (!answer.ok && !body.allow_eviction && /--allow-eviction/.test(answer.error.message)) {
            return dry_run(restore, body, {allow_eviction: true});
        }
        if (!answer.ok) {
            show_error(answer.error);
            return undefined;
        }
        hide_popup_warn();
        return Object.assign(plan_of(answer.body.findings),
                             {source: answer.body.result.source, warnings: other_warnings(answer.body)});
    });
}

function shown_plan(restore) {
    return restore.duplicates ? restore.plan.all : restore.plan.missing;
}

// Which messages a queue of the plan is to get.
function planned_text(queue, selection) {
    if (selection.messages) {
        return fmt_plural(selection.messages.split(',').length, 'message', 'messages');
    }
    if (filter_criteria(selection).length > 0 && !is_replay(selection)) return 'all matching messages';
    return is_number(queue.expected_messages) ?
        (queue.estimated ? 'about ' : '') + fmt_plural(queue.expected_messages, 'message', 'messages') :
        'an unknown number of messages';
}

// How many messages the restored ones would meet in the queues of a plan.
function present_messages(queues, selection) {
    return selection.definitions_only ? 0 : queues.reduce(function(sum, queue) {
        return sum + (queue.present_messages || 0);
    }, 0);
}

// Exactly what was planned, whatever is in the form by now.
function start_restore(restore) {
    var selection = Object.assign({}, restore.selection);
    if (restore.evict) selection.allow_eviction = true;
    var present = present_messages(shown_plan(restore).queues, selection);
    if (present > 0 && !restore.duplicates) {
        selection.missing = true;
    } else if (present > 0 && !confirm(fmt_plural(present, 'message is', 'messages are') +
                                       ' already queued. Restored messages are appended, which ' +
                                       'can create duplicates. Restore anyway?')) {
        return undefined;
    }
    return send('POST', restore_path(restore, selection), selection).then(function(answer) {
        if (!answer.ok) return;
        restore.job = answer.body.id;
        restore.target = only_target(restore);
        restore.plan = undefined;
    });
}

// The queue that all goes into, where it is one.
function only_target(restore) {
    var queues = shown_plan(restore).queues;
    return queues.length === 1 ? queues[0] : undefined;
}

function listen_to_restore() {
    function changed() {
        if (!page.plan) return;
        forget_plan(page);
        refresh();
    }
    $(document).on('input', '#hb-restore-form > table input, #hb-restore-form .hb-choice input, ' +
                   '#hb-restore-form .hb-choice select', function() {
        if (this.name === 'hb-which') {
            page.which = this.value;
            document.getElementById('hb-restore-form').setAttribute('data-which', page.which);
        }
        changed();
    });
    $(document).on('change', '#hb-missing', function() {
        page.duplicates = !this.checked;
        page.evict = false;
        this.blur();
        refresh();
    });
    $(document).on('change', '#hb-evict', function() {
        page.evict = this.checked;
    });
    // Who names a virtual host wants that one.
    $(document).on('input', '#hb-vhost, #hb-pattern', function() {
        $('#hb-restore-form [name=hb-which][value=vhost]').prop('checked', true).trigger('input');
    });
    $(document).on('change', '#main [data-choose], #main [data-choose-all]', function() {
        if (this.hasAttribute('data-choose')) {
            choose(page, this);
        } else {
            choose_listed(page, this.checked);
        }
        forget_plan(page);
        refresh();
    });
}
