// How a page is loaded and drawn.
//
// A page is one object, which its template receives as `view`. It is drawn at once, and again with each
// answer, so no request delays another. Its `load` function runs before each drawing and names the
// parts that it needs (`need`); a part is requested only when its path or version has changed.
//
// Two counters serve as versions. `round` advances with the management UI's refresh interval and after
// each action. `beat` also advances, more often, while a job is followed.

// The page that is shown, or was shown last.
var page;

// Stands in for an answer. The template `error` shows it as "Loading...".
var pending = {ok: false, pending: true, error: {pending: true}};

function make_page(template, attributes, load) {
    return Object.assign({template: template, hash: location.hash, load: load, draw: redraw_page,
                          listings: {}, opened: {}, parts: {}, leaving: new AbortController(),
                          round: 0, beat: 0, round_at: Date.now(), beat_at: Date.now()}, attributes);
}

function open_page(template, attributes, load) {
    leave_page();
    // Other users get here only by the address, and every request of theirs would be rejected.
    page = user_administrator ? make_page(template, attributes, load) : make_page('forbidden', {}, function() {});
    page.load(page);
    draw_page(page);
}

// Frees the browser's few connections for the next page.
function leave_page() {
    if (page) page.leaving.abort();
    page = undefined;
}

function is_shown(some_page) {
    return some_page !== undefined && some_page === page && location.hash === some_page.hash;
}

// Keeps the answer to a GET of `path` in view[name]. The previous answer stays until the next arrives.
function need(view, name, path, version) {
    var known = view.parts[name];
    var part = {path: path, version: JSON.stringify(version), round: view.round, asked_at: Date.now(), waiting: true};
    if (known && known.path === path) {
        var retry = [0, 503].indexOf(view[name].status) >= 0 && known.round !== view.round;
        if (known.waiting || known.version === part.version && !retry) return;
    }
    if (!known) view[name] = pending;
    view.parts[name] = part;
    part.answered = request('GET', path, undefined, view.leaving.signal).then(function(answer) {
        if (view.parts[name] !== part) return;
        part.waiting = false;
        view[name] = answer;
        update_page(view);
    });
}

// The part is requested again, and is `pending` until then.
function forget(view, name) {
    delete view.parts[name];
}

function update_page(view) {
    if (!is_shown(view)) return;
    view.load(view);
    view.draw(view);
    make_scroll_areas_focusable();
    announce_results();
}

function next_beat() {
    page.beat++;
    page.beat_at = Date.now();
    update_page(page);
}

// Resolves when the node's status has arrived.
function refresh() {
    if (!is_shown(page)) return undefined;
    page.round++;
    page.round_at = Date.now();
    next_beat();
    return page.parts.status && page.parts.status.answered;
}

var tick_interval = 250;

function tick() {
    if (!is_shown(page)) return;
    var now = Date.now();
    if (timer_interval !== null && now - page.round_at >= timer_interval) {
        refresh();
    } else if (followed_jobs(page).length > 0 && (now - page.acted_at < 3000 || now - page.beat_at >= 1000)) {
        next_beat();
    }
}

function need_status(view) {
    need(view, 'status', '/status', view.beat);
}

// Returns the version of whatever a job may change.
function need_jobs(view) {
    need_status(view);
    var version = [view.round, followed_jobs(view).map(function(job) { return job.id; })];
    need(view, 'jobs', '/jobs', version);
    return version;
}

// ---------------------------------------------------------------------------------------------

function draw_page(view) {
    render({}, 'hot-backup-' + view.template, '#/hot-backup');
    // The UI would draw it again and again without new data.
    clearInterval(timer);
    $('#main .updatable').each(function() { this.hb_markup = this.innerHTML; });
    look_at_sections();
}

function redraw_page(view) {
    if (!redraw_regions(view, '.updatable')) draw_page(view);
    if (view.status && view.status.status === 0) {
        update_status('error');
    } else {
        last_successful_connect = new Date();
        update_status('ok');
    }
}

// Replaces only the regions that have changed, so a button stays under the pointer, and skips one in
// which the user is typing. False if the page now has other regions.
function redraw_regions(view, selector) {
    var scratch = document.createElement('template');
    scratch.innerHTML = templates[view.template](view);
    var before = document.querySelectorAll('#main ' + selector);
    var after = scratch.content.querySelectorAll(selector);
    if (before.length !== after.length) return false;
    before.forEach(function(region, index) {
        if (!region.querySelector('input:not([data-option], .hb-events *):focus, select:focus')) replace_markup(region, after[index]);
    });
    return true;
}

// Compares with what was drawn, not with the current DOM. Unfolded details and the focus are kept.
function replace_markup(region, after) {
    var markup = after.innerHTML;
    if (region.hb_markup === markup) return;
    var focused = region.contains(document.activeElement) && control_key(document.activeElement);
    var details = after.querySelectorAll('details');
    region.querySelectorAll('details').forEach(function(old, index) {
        if (details[index]) details[index].open = old.open;
    });
    region.replaceChildren.apply(region, after.childNodes);
    region.hb_markup = markup;
    var control = focused && Array.from(region.querySelectorAll('a, button, input, [tabindex]')).find(function(one) {
        return control_key(one) === focused;
    });
    if (control) control.focus({preventScroll: true});
    if (focused && has_lost_focus()) focus_region(region);
}

function control_key(element) {
    return JSON.stringify([element.tagName, element.id, element.getAttribute('href'), element.dataset]);
}
