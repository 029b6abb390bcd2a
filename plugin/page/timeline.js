// The filters that the chart and the list of backups share, and the selected point in time.

// In hours; 0 is unlimited.
var timeline_ranges = {'Last hour': 1, 'Last day': 24, 'Last week': 168, 'All': 0};

function load_timeline(view, version) {
    var filters = view.listings.backups.query;
    need(view, 'timeline', '/timeline?' + query_of(Object.assign({buckets: chart_size.buckets}, filters)), version);
    if (!view.moment) return;
    if (!view.typing) need(view, 'earlier', '/backups?' + query_of({until: view.moment, page: 1, page_size: 50}));
    var backup = backup_at_moment(view);
    if (!backup) return;
    view.listings.contents.path = path_of(backup.backup, '/queues');
    need_listing(view, 'contents');
}

// The backup at the selected time. Another node's backups count only if this node has none.
function backup_at_moment(view) {
    var readable = items_of(view.earlier).filter(function(backup) { return !backup.unreadable && !backup.only_by_id; });
    return readable.find(function(backup) { return !/^(other_node|concurrent_timeline)$/.test(backup.relation); }) ||
        readable[0];
}

function relation_text(backup) {
    return {other_node: 'belongs to another node', other_identity: 'has a different data identity than this node',
            other_timeline: 'is on another timeline than this node',
            concurrent_timeline: 'is on another timeline than this node'}[backup.relation];
}

// Selects a point in time. The queue filter is kept, to follow one queue over time.
function select_moment(view, time) {
    view.moment = time;
    view.earlier = pending;
    view.listings.contents = view.listings.contents || make_listing('contents', undefined, 'messages', 10);
    forget(view, 'earlier');
    forget(view, 'contents');
    // Rounded up, because the field has whole seconds and must find the same backup.
    write_time('hb-moment', time && Math.ceil(Date.parse(time) / 1000) * 1000);
}

function find_moment(view) {
    var time = read_time('hb-moment');
    if (time) {
        hide_popup_warn();
        select_moment(view, time);
    } else {
        show_error({message: 'no point in time given', hint: 'Enter a date and a time, or click the chart.'});
    }
}

function read_filters(view) {
    Object.assign(view.listings.backups, {page: 1, query: {
        since: read_time('hb-since') || undefined, until: read_time('hb-until') || undefined,
        tag: document.getElementById('hb-tag').value.trim() || undefined
    }});
}

function set_range(view, since, until) {
    write_time('hb-since', since);
    write_time('hb-until', until);
    read_filters(view);
}

// Zooms to a tenth of the period, centered on the selected time.
function zoom_in(view) {
    if (!view.timeline.ok) return;
    var reach = Math.max(5000, (Date.parse(view.timeline.body.until) - Date.parse(view.timeline.body.since)) / 20);
    set_range(view, Date.parse(view.moment) - reach, Date.parse(view.moment) + reach);
}

// Handles the slider's keys. A key that is held down loads only the backup at which it stops.
function step_timeline(view, event) {
    var buckets = view.timeline.body.buckets;
    var steps = {ArrowLeft: -1, ArrowDown: -1, ArrowRight: 1, ArrowUp: 1, PageDown: -10, PageUp: 10,
                 Home: -Infinity, End: Infinity}[event.key];
    if (!steps || event.altKey || event.metaKey) return;
    event.preventDefault();
    var from = view.moment ? bucket_at(view.timeline.body, view.moment) : buckets.length;
    select_moment(view, buckets[Math.max(0, Math.min(buckets.length - 1, from + steps))].instant);
    after_typing(view, read_filters);
    update_page(view);
}

function listen_to_timeline() {
    $(document).on('keydown', '#hb-chart', function(event) {
        step_timeline(page, event.originalEvent);
    });
    $(document).on('input', '#hb-range input', function() {
        after_typing(page, read_filters);
    });
    $(document).on('change', '#hb-metric', function() {
        page.metric = this.value;
        update_page(page);
    });
}
