// The page Recovery: what to keep for the loss of this machine, and the off-site copies.

var recovery_link = '#/hot-backup/recovery';

function open_recovery() {
    open_page('recovery_page', {opened: {copies: true}, listings: {copies: listing_of_copies()}},
              load_recovery);
}

function load_recovery(view) {
    need_status(view);
    need(view, 'protection', '/protection', view.round);
    need(view, 'recovery', '/recovery', is_recovery_outdated(view));
    load_copies(view);
}

// sidecar/setup/recovery_review.cpp has the text.
function is_recovery_warning(warning) {
    return warning.startsWith('what you kept for a recovery is outdated');
}

function is_recovery_outdated(view) {
    var outcome = view.protection.ok && view.protection.body.outcome;
    return Boolean(outcome) && (outcome.warnings || []).some(is_recovery_warning);
}

function has_destination(status) {
    return Boolean(status) && status.ok && Boolean(status.body.settings.copy_to);
}
