// The page of one backup.

var mark_names = ['protected', 'protection', 'verified', 'booted', 'tags'];

function open_backup(id) {
    open_page('backup', {
        id: id,
        listings: {queues: make_listing('queues', path_of(id, '/queues'), 'messages', 100),
                   files: make_listing('files', path_of(id, '/files'), 'size', 100)}
    }, load_backup);
}

// The contents of a backup never change, so they are requested once. Its status comes with the list
// of backups, which the broker has in memory.
function load_backup(view) {
    need(view, 'listed', '/backups?' + query_of({page: 1, page_size: 1, to: view.id}), need_jobs(view));
    // Only a backup that has left the list is requested again, because it was probably deleted.
    view.was_listed = view.was_listed || Boolean(listed_backup(view));
    need(view, 'description', path_of(view.id), view.was_listed && view.listed.ok && !listed_backup(view));
    need_listing(view, 'queues');
    if (view.opened.files) need_listing(view, 'files');
    if (view.opened.configuration) need(view, 'configuration', path_of(view.id, '/configuration'));
    view.backup = with_marks(view.description, listed_backup(view));
    if (!view.backup.ok) return;
    var marks = mark_names.map(function(name) { return view.backup.body[name]; });
    need(view, 'log', path_of(view.id, '/log'), marks);
    need(view, 'findings', path_of(view.id, '/findings'), marks);
}

function listed_backup(view) {
    return items_of(view.listed).find(function(backup) { return backup.backup === view.id; });
}

// The last verify or drill job since the plugin started. One that could not run leaves no status.
function last_check(view) {
    return items_of(view.jobs).find(function(job) {
        return job.backup === view.id && is_over(job) && (job.kind === 'verify' || job.kind === 'drill');
    });
}

// The cached description of a backup, updated with its current status.
function with_marks(answer, listed) {
    if (!answer.ok || !listed) return answer;
    var body = Object.assign({}, answer.body);
    mark_names.forEach(function(name) {
        body[name] = listed[name];
    });
    return Object.assign({}, answer, {body: body});
}
