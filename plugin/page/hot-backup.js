// The page Admin > Backups, for administrators: a backup holds everything that the node has.

NAVIGATION['Admin'][0]['Backups'] = ['#/hot-backup', 'administrator'];

// The UI since 4.3.4 takes templates from COMPILED_TEMPLATES. Before, it compiles them in the
// browser, unless it finds them compiled in its cache.
function offer_template(name) {
    var full_name = 'hot-backup-' + name;
    function draw() {
        return templates[name](page);
    }
    window.COMPILED_TEMPLATES = window.COMPILED_TEMPLATES || {};
    window.COMPILED_TEMPLATES[full_name] = draw;
    if (typeof ejs_cached !== 'undefined') {
        ejs_cached[full_name] = true;
        EJS.update('js/tmpl/' + full_name + '.ejs', {render: draw});
    }
}

function load_stylesheet() {
    var link = document.createElement('link');
    link.rel = 'stylesheet';
    link.href = 'css/hot-backup.css';
    document.head.appendChild(link);
}

['list', 'backup', 'restore', 'messages', 'search', 'undo', 'recovery_page', 'settings', 'forbidden']
    .forEach(offer_template);
// The UI throws if it reports a failed or aborted request before any has succeeded. This script's did.
last_successful_connect = last_successful_connect || new Date();
load_stylesheet();
listen();
setInterval(tick, tick_interval);

// Once, and last: older management UIs count one call for each extension, and open the current
// address within the call that completes the count.
dispatcher_add(function(sammy) {
    sammy.get('#/hot-backup', function() {
        open_list();
    });
    sammy.get('#/hot-backup/search', function() {
        open_search();
    });
    sammy.get('#/hot-backup/undo', function() {
        open_undo();
    });
    sammy.get('#/hot-backup/undo/:subject', function() {
        open_undo(this.params.subject);
    });
    sammy.get(recovery_link, function() {
        open_recovery();
    });
    sammy.get('#/hot-backup/settings', function() {
        open_settings();
    });
    sammy.get('#/hot-backup/settings/:name', function() {
        open_settings(this.params.name);
    });
    sammy.get('#/hot-backup/backups/:id', function() {
        open_backup(this.params.id);
    });
    sammy.get('#/hot-backup/backups/:id/restore', function() {
        open_restore(this.params.id);
    });
    sammy.get('#/hot-backup/backups/:id/restore/:vhost', function() {
        open_restore(this.params.id, this.params.vhost);
    });
    sammy.get('#/hot-backup/backups/:id/restore/:vhost/:queue', function() {
        open_restore(this.params.id, this.params.vhost, this.params.queue);
    });
    sammy.get('#/hot-backup/copies/:id/restore', function() {
        open_restore_page({id: this.params.id, copy: true, which: 'chosen', chosen: []});
    });
    sammy.get('#/hot-backup/backups/:id/messages/:vhost/:queue', function() {
        open_messages(this.params.id, this.params.vhost, this.params.queue);
    });
    sammy.get('#/hot-backup/backups/:id/messages/:vhost/:queue/:number', function() {
        open_messages(this.params.id, this.params.vhost, this.params.queue, this.params.number);
    });
});
