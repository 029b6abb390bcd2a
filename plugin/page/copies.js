// The section of the off-site copies. Their storage may be slow or billed by request, so it is read
// only while the section is open, and the page does not wait for it.

function path_of_copy(id) {
    return '/copies/' + encodeURIComponent(id);
}

// Requests the list again for another page of it, or after a new copy.
function load_copies(list, status) {
    if (!list.opened.copies || !status.ok || !status.body.settings.copy_to) return;
    var last = status.body.last_copy;
    load_in_background(list, 'copies', [status.body.settings.copy_to, last && last.backup]);
}

function forget_copies(list) {
    list.copies = list.listings.copies.requested = undefined;
}

// The repository may no longer have the backup of such a job.
function is_restore_from_copy(job, status) {
    return job.kind === 'restore' && Boolean(status) && status.ok &&
        job.repository === status.body.settings.copy_to;
}

function last_copy_text(status) {
    if (!status.settings.copy_to) return '';
    if (status.copied_by) return 'Off-site copies are made by ' + status.copied_by + '.';
    return status.last_copy ?
        'The newest off-site copy is ' + fmt_age(seconds_since(status.last_copy.timestamp)) + ' old.' :
        'This node has made no off-site copy yet.';
}
