// "Back up first" on RabbitMQ's own forms that purge or delete a queue, an exchange or a virtual host.
//
// A form is only delayed, and then submitted unchanged. If this code throws, it is submitted at once.

// Retention keeps a backup with this tag for a day: sidecar/repository/tags.hpp.
var undo_tag = 'auto:undo';

// Called after the management UI has drawn a page, so that its confirmation comes before our handler.
function add_backup_first() {
    if (!user_administrator) return;
    $('#main form[method=delete]').filter('[action="#/queues"], [action="#/exchanges"], [action="#/vhosts"]')
        .not(':has(.hb-backup-first)')
        .append('<label class="hb-backup-first"><input type="checkbox" checked/> Back up first</label>' +
                '<div class="hb-backup-status" role="status"></div>')
        .on('submit', function(event) {
            if (event.isDefaultPrevented()) return undefined;
            try {
                end_backup_first(this);
                if (!this.querySelector('.hb-backup-first input').checked) return undefined;
                back_up_first(this);
                return false;
            } catch (error) {
                this.hb_attempt = undefined;
                return undefined;
            }
        })
        .on('click', '[data-decision]', function(event) {
            end_backup_first(event.delegateTarget);
            if (this.getAttribute('data-decision') === 'continue') submit_delayed(event.delegateTarget);
            // The UI closes its confirmation on any click that reaches the document.
            return false;
        });
}

// A backup that has started runs to its end.
function end_backup_first(form) {
    form.hb_attempt = undefined;
    $(form).find('.hb-backup-status').empty();
}

function back_up_first(form) {
    var attempt = form.hb_attempt = {};
    function show(view) {
        $(form).find('.hb-backup-status').html(templates.backup_first(view));
    }
    function is_wanted() {
        return form.hb_attempt === attempt && form.isConnected;
    }
    function start() {
        request('POST', '/backups', {transient: true, tags: [undo_tag]}).then(function(answer) {
            if (answer.status !== 409) return follow(answer);
            // Another backup is running. It may have begun too early, and omit transient messages.
            return setTimeout(function() { if (is_wanted()) start(); }, 1000);
        });
    }
    function follow(answer) {
        if (!is_wanted()) return;
        update_counter = 0;
        var job = answer.body;
        if (!answer.ok) {
            show({error: answer.error});
        } else if (!is_over(job)) {
            setTimeout(function() { request('GET', '/jobs/' + job.id).then(follow); }, 150);
        } else if (job.state !== 'done') {
            show({error: job.error || {message: 'it was cancelled'}});
        } else {
            find_omissions(target_of_form(form), job).catch(function(error) {
                return {notices: [omission_notice('its contents could not be checked: ' + error.message)]};
            }).then(function(omissions) { decide(job, omissions); });
        }
    }
    function decide(job, omissions) {
        if (!is_wanted()) return;
        form.hb_backup = omissions.is_absent ? undefined : job;
        if (omissions.notices.length > 0) {
            show({notices: omissions.notices});
        } else {
            end_backup_first(form);
            submit_delayed(form);
        }
    }
    form.hb_backup = undefined;
    show({});
    start();
}

function target_of_form(form) {
    function field(name) {
        return $(form).find('[name=' + name + ']').val();
    }
    return {kind: form.getAttribute('action').slice(2, -1), vhost: field('vhost'), name: field('name'),
            is_purge: field('mode') === 'purge'};
}

// The event starts above the form, so that the user does not confirm twice. The UI's request is synchronous.
function submit_delayed(form) {
    var hash = location.hash;
    $('.form-popup-info').remove();
    $(form.parentNode).trigger($.Event('submit', {target: form}));
    note_queue_change();
    if (form.hb_backup && (location.hash !== hash || $('.form-popup-info').length > 0)) offer_undo(form, form.hb_backup);
}

// The offer is outside the page, because a deletion opens another one.
function offer_undo(form, job) {
    var target = target_of_form(form);
    var subject = {vhost: target.vhost, since: job.finished};
    subject[target.kind] = target.name;
    $('#hb-undo-offer').remove();
    $(templates.undo_offer({text: (target.is_purge ? 'Purged ' : 'Deleted ') + thing_text(target.kind, target.name, target.vhost),
                            link: undo_link(subject)}).trim())
        .on('click', 'a, button', function() { setTimeout(function() { $('#hb-undo-offer').remove(); }, 0); })
        .appendTo(document.body);
}
