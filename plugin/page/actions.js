// What the buttons do. A button names its action and what it is about in its attributes:
//     <button class="hb-button" data-action="verify" data-id="...">
//
// An action gets its button and its page, and may return a promise. The button is disabled until that
// is resolved and the page is refreshed.

var actions = {
    create: function(button, view) {
        var field = document.getElementById('hb-tags');
        view.tags = field.value.split(',').map(function(tag) { return tag.trim(); }).filter(Boolean);
        return start_backup({}).then(function(answer) {
            if (answer.ok) field.value = '';
        });
    },
    create_repository: function() {
        return confirm('Initialize a new repository? It will not contain the previous backups.') ?
            start_backup({new_repository: true}) : undefined;
    },
    cancel: function(button) {
        var kind = job_titles[button.getAttribute('data-kind')].toLowerCase();
        return confirm('Cancel this ' + kind + '?') ?
            send('DELETE', '/jobs/' + encodeURIComponent(button.getAttribute('data-job'))) :
            undefined;
    },
    open: function(button) {
        location.hash = button.getAttribute('data-hash');
    },
    reload: function(button, view) {
        forget(view, button.getAttribute('data-part'));
    },
    more_deleted: function(button, view) {
        view.listings.deleted.page_size = 20;
        view.all_deleted = true;
    },
    verify: function(button) {
        return send('POST', path_of(id_of(button), '/verification' + scope_of(button)));
    },
    drill: function(button) {
        return send('POST', path_of(id_of(button), '/drill'));
    },
    download: function(button) {
        var path = path_of(id_of(button), '/download');
        return send('POST', path).then(function(answer) {
            if (answer.ok) save('api/hot-backup' + path + '?ticket=' +
                                encodeURIComponent(answer.body.ticket));
        });
    },
    definitions: function(button) {
        var id = id_of(button);
        return send('GET', path_of(id, '/definitions')).then(function(answer) {
            if (!answer.ok) return;
            var file = new Blob([answer.text], {type: 'application/json'});
            save(URL.createObjectURL(file), 'definitions-' + id + '.json');
        });
    },
    protect: function(button) {
        var reason = prompt('Keep this backup? It then cannot be deleted or pruned. Reason (optional):', '');
        return reason === null ? undefined :
            send('PUT', path_of(id_of(button), '/protection'), {reason: reason});
    },
    unprotect: function(button) {
        return confirm('Stop keeping backup ' + id_of(button) + '? Retention may then delete it.') ?
            send('DELETE', path_of(id_of(button), '/protection')) : undefined;
    },
    remove: function(button, view) {
        var id = id_of(button);
        var scope = scope_of(button);
        if (!confirm('Delete backup ' + id + (scope ? ' on all nodes' : '') +
                     '? This cannot be undone.')) return undefined;
        return send('DELETE', path_of(id, scope)).then(function(answer) {
            // A node that is lost for good must not make the backup impossible to delete.
            var here_only = scope && answer.status === 500 &&
                confirm(sentence(answer.error.message) + '\n\nDelete the part of this node only?');
            return here_only ? send('DELETE', path_of(id)) : answer;
        }).then(function(answer) {
            if (answer.ok && is_shown(view) && view.id === id) location.hash = '#/hot-backup';
        });
    },
    plan_prune: function(button, view) {
        return plan_prune(view);
    },
    prune: function(button, view) {
        return run_prune(view);
    },
    save_settings: function(button, view) {
        return save_settings(view);
    },
    plan_setup: function(button, view) {
        return request_setup(view, true);
    },

    download_key: function() {
        return download_new_key();
    },

    download_recovery_file: function(button, view) {
        download_recovery_file(view);
    },

    set_up: function(button, view) {
        return request_setup(view, false);
    },

    run_now: function() {
        return send('POST', '/run', {});
    },

    replace_destination: function() {
        var question = 'Initialize a new repository at the destination? First check that its ' +
            'disk is mounted. The earlier copies will not be in it.';
        return confirm(question) ? send('POST', '/run', {new_destination: true}) : undefined;
    },

    recovery_kept: function() {
        return send('POST', '/recovery/kept', {});
    },

    accept: function(button) {
        return set_acceptance(button.getAttribute('data-warning'), true);
    },

    revoke: function(button) {
        return set_acceptance(button.getAttribute('data-warning'), false);
    },

    reset_settings: function() {
        return reset_settings();
    },
    seen: function(button) {
        return send('POST', '/failure/seen', {when: button.getAttribute('data-when')});
    },
    acknowledge_identity: function() {
        return confirm('Was the data of this node replaced intentionally? No backup is deleted.') ?
            send('POST', '/identity/acknowledge', {}) : undefined;
    },
    acknowledge_timelines: function() {
        return confirm('Stop reporting these timelines? Their backups are kept.') ?
            send('POST', '/identity/acknowledge', {}) : undefined;
    },
    review_succession: function(button, view) {
        return send('POST', '/succession/review', {timeline: button.getAttribute('data-timeline')})
            .then(function(answer) {
                view.succession = answer.ok ? answer.body : undefined;
            });
    },
    confirm_succession: function(button, view) {
        if (!confirm('Apply retention to this timeline? Deleted backups cannot be recovered.')) return undefined;
        var token = view.succession.token;
        view.succession = undefined;
        return send('POST', '/succession/confirm', {token: token});
    },
    close_succession: function(button, view) {
        view.succession = undefined;
    },
    rehearse_promotion: function(button, view) {
        var as_is = button.hasAttribute('data-as-is');
        return send('POST', '/standby/promote', {dry_run: true, as_is: as_is}).then(function(answer) {
            view.promotion = answer.ok ? Object.assign(answer.body, {as_is: as_is}) : undefined;
        });
    },
    promote: function(button, view) {
        if (!confirm('Promote this standby? That cannot be undone. Make sure that the primary accepts ' +
                     'no more messages.')) return undefined;
        return send('POST', '/standby/promote', {as_is: view.promotion.as_is}).then(function(answer) {
            view.promotion = answer.ok ? answer.body : undefined;
        });
    },
    close_promotion: function(button, view) {
        view.promotion = undefined;
    },
    resume_standby: function() {
        return confirm('Resume following? Messages that clients have published to this standby are discarded.') ?
            send('POST', '/standby/resume', {}) : undefined;
    },
    range: function(button, view) {
        var hours = Number(button.getAttribute('data-hours'));
        set_range(view, hours > 0 ? Date.now() - hours * 3600000 : undefined, undefined);
    },
    zoom_in: function(button, view) {
        zoom_in(view);
    },
    select_moment: function(bar, view) {
        select_moment(view, bar.getAttribute('data-instant'));
    },
    find_moment: function(button, view) {
        find_moment(view);
    },
    forget_moment: function(button, view) {
        select_moment(view, undefined);
    },
    close_prune: function(button, view) {
        view.prune = undefined;
    },
    choose_none: function(button, view) {
        choose_none(view);
    },
    plan: function(button, view) {
        return plan_restore(view);
    },
    plan_queue: function(button, view) {
        return plan_queue(view);
    },
    plan_replay: function(button, view) {
        return plan_replay(view);
    },
    plan_undo: function(button, view) {
        return is_restoring(view) ? undefined : plan_undo(view);
    },
    list_events: function(button, view) {
        return back_up_and_list_events(view);
    },
    choose_backup: function(column, view) {
        choose_backup(view, column.getAttribute('data-backup'));
    },
    reload_history: function(button, view) {
        view.changes++;
    },
    restore: function(button, view) {
        start_restore(view);
    },
    search: function(button, view) {
        return start_search(view);
    },
    search_older: function(button, view) {
        return search_older(view);
    },
    look: function(button, view) {
        return look_from(view, button.getAttribute('data-from'));
    },
    plan_ticked: function(button, view) {
        return plan_ticked(view);
    },
    plan_found: function(button, view) {
        return plan_found(view);
    },
    sort: function(heading, view) {
        sort_listing(view.listings[heading.getAttribute('data-listing')],
                     heading.getAttribute('data-sort'));
    }
};

function id_of(button) {
    return button.getAttribute('data-id');
}

// The query for a backup that has parts in other repositories.
function scope_of(button) {
    return button.getAttribute('data-all-nodes') === 'true' ? '?all_nodes=true' : '';
}

// A retry after an error keeps the tags of the first attempt.
function start_backup(options) {
    var tags = page.tags || [];
    return send('POST', '/backups', Object.assign(tags.length > 0 ? {tags: tags} : {}, options));
}

// An error is shown; the answer says whether there was one.
function send(method, path, body) {
    return request(method, path, body).then(function(answer) {
        if (answer.ok) {
            hide_popup_warn();
        } else {
            show_error(answer.error);
        }
        return answer;
    });
}

// As if a link to it had been clicked: what the page waits for goes on.
function save(url, name) {
    var link = document.createElement('a');
    link.href = url;
    link.download = name || '';
    document.body.appendChild(link);
    link.click();
    link.remove();
}

// ---------------------------------------------------------------------------------------------

function act(button) {
    if (!is_shown(page)) return;
    page.acted_at = Date.now();
    var region = button.closest('.updatable, .hb-part') || button.parentNode;
    var promise = actions[button.getAttribute('data-action')](button, page);
    // A disabled button cannot keep the focus.
    if (document.activeElement === button) focus_region(region);
    button.disabled = true;
    Promise.resolve(promise).then(refresh).then(function() {
        button.disabled = false;
        if (document.activeElement === region) button.focus({preventScroll: true});
    });
}

// On the document, for the elements come and go.
function listen() {
    listen_to_sections();
    listen_to_timeline();
    listen_to_plan();
    listen_to_restore();
    listen_to_queue_page();
    listen_to_replay();
    listen_to_undo();
    listen_to_messages();
    listen_to_settings();
    listen_to_pruning();
    listen_to_setup();
    window.addEventListener('hashchange', function() {
        if (!is_shown(page)) leave_page();
    });
    // The pages have no <form>, because the management UI would route its submission.
    $(document).on('keydown', '#main [data-submit] input', function(event) {
        if (event.key !== 'Enter') return;
        var form = this.closest('[data-submit]');
        form.querySelector('[data-action=' + form.getAttribute('data-submit') + ']').click();
    });
    $(document).on('click', '#main [data-action], .form-popup-warn [data-action]', function(event) {
        event.preventDefault();
        act(this);
    });
    $(document).on('change', '#main [data-control]', function() {
        if (read_controls(page.listings[this.getAttribute('data-listing')], this)) {
            focus_region(this.closest('.updatable, .hb-part') || this.parentNode);
            update_page(page);
        }
    });
}
