// The section of the off-site copies. Their storage may be slow or billed by request, so it is read
// only while the section is open, and the page does not wait for it.

function path_of_copy(id) {
    return '/copies/' + encodeURIComponent(id);
}

function listing_of_copies() {
    return Object.assign(make_listing('copies', '/copies', 'instant', 10), {has_times: true});
}

// Requests the list again for another page of it, or after a new copy.
function load_copies(view) {
    var status = view.status;
    if (!view.opened.copies || !status.ok || !status.body.settings.copy_to) return;
    var last = status.body.last_copy;
    need_listing(view, 'copies', [status.body.settings.copy_to, last && last.backup]);
}

// Whether the job restores from an off-site copy. The repository may no longer have its backup.
function is_restore_from_copy(job, status) {
    return job.kind === 'restore' && Boolean(status) && status.ok &&
        job.repository === status.body.settings.copy_to;
}

function destination_text(status) {
    if (!status.settings.copy_to) return 'Not configured';
    return status.copied_by ? 'Made by ' + status.copied_by : 'To ' + status.settings.copy_to;
}
