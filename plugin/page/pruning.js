// Pruning from the page. It deletes the backups of its dry run and no others, although the rules
// select more with each new backup.

// The body of a request has at most 256 KiB.
var backups_per_request = 5000;

// The rules that are filled in, as the API takes them; undefined after a complaint. None at all:
// those that are configured.
function read_rules() {
    var rules = {};
    var senseless = [];
    document.querySelectorAll('#hb-prune-form input').forEach(function(input) {
        var text = input.value.trim();
        if (text === '') return;
        if (input.name === 'keep_within' || input.name === 'keep_tag') {
            rules[input.name] = text;
        } else if (/^[1-9]\d{0,5}$/.test(text)) {
            rules[input.name] = Number(text);
        } else {
            senseless.push(text);
        }
    });
    if (senseless.length === 0) return rules;
    show_error({message: 'invalid number of backups "' + senseless.join('", "') + '"',
                hint: 'Enter a whole number from 1 to 999999.'});
    return undefined;
}

// Resolves to the plan, or to undefined after an error.
function request_prune_plan(rules) {
    return send('POST', '/prune', Object.assign({dry_run: true}, rules)).then(function(answer) {
        if (!answer.ok) return undefined;
        var report = answer.body;
        return {rules: rules, decisions: report.findings, period: report.result.keep_within};
    });
}

function plan_prune(view) {
    var rules = read_rules();
    if (!rules) return undefined;
    var edits = view.prune_edits;
    view.prune = view.pruned = undefined;
    return request_prune_plan(rules).then(function(plan) {
        if (view.prune_edits === edits) view.prune = plan;
    });
}

function decided_backups(plan, is_kept) {
    return plan.decisions
        .filter(function(decision) { return Boolean(decision.keep) === is_kept; })
        .map(function(decision) { return decision.backup; });
}

// If a backup of the plan is now kept, the user gets the new plan instead.
function run_prune(view) {
    var plan = view.prune;
    var confirmed = decided_backups(plan, false);
    var count = fmt_plural(confirmed.length, 'backup', 'backups');
    if (!confirm('Delete ' + count + '? This cannot be undone.')) return undefined;
    view.prune = undefined;
    return request_prune_plan(plan.rules).then(function(current) {
        if (!current) return undefined;
        var kept = new Set(decided_backups(current, true));
        if (confirmed.some(function(backup) { return kept.has(backup); })) {
            view.prune = Object.assign(current, {has_changed: true});
            return undefined;
        }
        return delete_confirmed(view, plan.rules, confirmed);
    });
}

function delete_confirmed(view, rules, backups) {
    var body = Object.assign({backups: backups.slice(0, backups_per_request)}, rules);
    return send('POST', '/prune', body).then(function(answer) {
        if (!answer.ok) return undefined;
        var earlier = view.pruned || {removed: [], bytes_freed: 0};
        var result = answer.body.result;
        view.pruned = {removed: earlier.removed.concat(result.removed), kept: result.kept,
                       bytes_freed: earlier.bytes_freed + result.bytes_freed};
        var rest = backups.slice(backups_per_request);
        return rest.length > 0 ? delete_confirmed(view, rules, rest) : undefined;
    });
}

function listen_to_pruning() {
    $(document).on('input', '#hb-prune-form input', function() {
        page.prune_edits++;
        page.prune = undefined;
        update_page(page);
    });
}
