// The dry run and the restore that follows it, on every page that restores.
//
// `view.restore` is {steps, options, plan, error, jobs}. A step is one request, {path, selection}; only
// search hits from several queues or backups need more than one. `options` are the checkboxes of the
// plan. The plan keeps the bodies of its dry runs, and "Restore now" sends those unchanged.

function restore_step(source, selection) {
    return {path: source + '/restore', selection: selection};
}

function plan_steps(view, steps, options) {
    var restore = view.restore = {steps: steps, options: options || {}};
    hide_popup_warn();
    update_page(view);
    return dry_runs(view, restore).then(function(runs) {
        if (view.restore !== restore) return undefined;
        var failed = runs.find(function(run) { return !run.answer.ok; });
        if (failed) {
            restore.error = failed.answer.error;
        } else {
            restore.plan = combined_plan(runs);
        }
        update_page(view);
        if (is_shown(view) && !$(document.activeElement).is('input, select, textarea')) {
            var last = $('#main [data-action=restore], #main .hb-plan').last()[0];
            last.scrollIntoView({block: 'nearest'});
            focus_region(last.closest('.updatable, .hb-part'));
        }
        return undefined;
    });
}

// Runs the dry runs in sequence until the plan is outdated: [{path, body, answer, refused}].
function dry_runs(view, restore) {
    return restore.steps.reduce(function(earlier, step) {
        return earlier.then(function(runs) {
            if (view.restore !== restore) return runs;
            var body = Object.assign({}, step.selection);
            Object.keys(restore.options).forEach(function(key) {
                if (restore.options[key]) body[key] = true;
            });
            if (body.restart_ttl) body.keep_deadlines = false;
            delete body.restart_ttl;
            return dry_run(view, step.path, body).then(function(run) { return runs.concat(run); });
        });
    }, Promise.resolve([]));
}

// A dry run that refuses an eviction is repeated to get its plan, which is shown but cannot be started.
function dry_run(view, path, body, refused) {
    return request('POST', path + '/plan', body, view.leaving.signal).then(function(answer) {
        if (!answer.ok && !body.allow_eviction && answer.error.cause === 'eviction') {
            return dry_run(view, path, Object.assign({allow_eviction: true}, body), true);
        }
        return {path: path, body: body, answer: answer, refused: refused};
    });
}

function combined_plan(runs) {
    var reports = runs.map(function(run) { return run.answer.body; });
    return Object.assign(plan_of(reports.flatMap(function(report) { return report.findings; })), {
        runs: runs, refused: runs.some(function(run) { return run.refused; }),
        warnings: unique(reports.flatMap(other_warnings)),
        already_present: reports.reduce(function(sum, report) { return sum + (report.result.already_present || 0); }, 0)
    });
}

function is_restoring(view) {
    return Boolean(view.restore && view.restore.running);
}

// Discards the plan, unless its restore is running.
function forget_plan(view) {
    if (!is_restoring(view)) view.restore = undefined;
}

// Handles a change of the form: hides the plan at once, and uses `plan` to create the next one.
function plan_again(view, plan) {
    if (!view.restore || view.restore.jobs) return;
    var outdated = view.restore = {steps: view.restore.steps, options: view.restore.options};
    update_page(view);
    after_typing(view, function() {
        if (view.restore !== outdated) return;
        view.restore = undefined;
        // Duplicates and evictions were accepted for the previous selection only.
        plan(view, {permissions: outdated.options.permissions});
    });
}

function source_text(source) {
    return 'From backup ' + source.backup + ' of ' + (source.node || 'cluster ' + source.cluster) +
        (source.instant ? ', taken at ' + fmt_time(source.instant) : '') + '.';
}

function planned_text(queue) {
    return is_number(queue.expected_messages) ?
        (queue.estimated ? 'about ' : '') + fmt_plural(queue.expected_messages, 'message', 'messages') :
        'an unknown number of messages';
}

// The plan's target queues, without duplicates.
function target_queues(restore) {
    return Array.from(new Map(restore.plan.queues.map(function(queue) {
        return [queue_argument(queue.vhost, queue.queue), queue];
    })).values());
}

// The number of messages that are already in the plan's target queues, and that it could duplicate.
function present_messages(restore) {
    return restore.steps[0].is_undo || restore.steps[0].selection.definitions_only ? 0 : target_queues(restore).reduce(function(sum, queue) {
        return sum + (queue.present_messages || 0);
    }, 0);
}

// Whether the dry run has stopped or skipped something that this option would restore.
function is_suggested(restore, option) {
    var problems = restore.error ? [restore.error] : restore.plan ? restore.plan.not_restored : [];
    var warnings = restore.plan ? restore.plan.warnings : [];
    return !restore.steps[0].is_undo && problems.map(function(problem) {
        // The message of a refused request ends with its hint.
        return [problem.message, problem.hint, problem.reason].join(' ');
    }).concat(warnings).some(function(text) { return String(text).includes(option); });
}

function declares_vhost(plan) {
    return plan.missing.some(function(finding) { return finding.kind === 'vhost'; });
}

function start_restore(view) {
    var restore = view.restore;
    var present = present_messages(restore);
    if (present > 0 && restore.options.append &&
        !confirm(fmt_plural(present, 'message is', 'messages are') + ' already queued. Restored messages ' +
                 'are appended, which can create duplicates. Restore anyway?')) return;
    restore.jobs = [];
    restore.running = true;
    run_step(view, restore, 0).then(function() {
        restore.running = false;
        view.changes = (view.changes || 0) + 1;
        update_page(view);
    });
}

// Runs this step and the following ones until one fails, also after the user has opened another page.
function run_step(view, restore, index) {
    var run = restore.plan.runs[index];
    var id;
    function follow(answer, delay) {
        var is_start_in_doubt = id === undefined && answer.status === 0;
        if (is_start_in_doubt) answer.error.hint = 'It may have started nevertheless: see Activity on the first tab.';
        restore.jobs[index] = answer;
        update_page(view);
        if (answer.ok) id = answer.body.id;
        if (answer.ok ? !is_over(answer.body) : id !== undefined && answer.status === 0) {
            return new Promise(function(resolve) { setTimeout(resolve, delay); })
                .then(function() { return request('GET', '/jobs/' + id); })
                .then(function(next) { return follow(next, Math.min(1000, delay * 1.3)); });
        }
        return answer.ok && answer.body.state === 'done' && index + 1 < restore.plan.runs.length &&
            run_step(view, restore, index + 1);
    }
    restore.jobs[index] = pending;
    return request('POST', run.path, restore.steps[index].is_undo ? undo_body(run) : run.body)
        .then(function(answer) { return follow(answer, 100); });
}

function listen_to_plan() {
    $(document).on('change', '#main [data-option]', function() {
        var options = Object.assign({}, page.restore.options);
        var key = this.getAttribute('data-option');
        if (key === 'missing' || key === 'append') {
            delete options.allow_eviction;
            delete options[key === 'missing' ? 'append' : 'missing'];
        }
        options[key] = this.checked;
        if (page.typing) {
            page.restore.options = options;
        } else {
            plan_steps(page, page.restore.steps, options);
        }
    });
}
