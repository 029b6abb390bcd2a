// The geometry of the chart of all backups: its axes, and a bar for each of the broker's buckets.

var chart_size = {width: 1080, height: 150, left: 70, right: 1050, top: 20, bottom: 118, buckets: 120};

// By the field of a bucket.
var chart_metrics = {
    messages: {title: 'Queued messages', format: fmt_count},
    bytes: {title: 'Backup size', format: fmt_size},
    pause_us: {title: 'Longest pause', format: fmt_pause}
};

function chart_of(timeline, metric, moment) {
    var size = chart_size;
    var since = Date.parse(timeline.since);
    var until = Date.parse(timeline.until);
    var margin = Math.max(1000, (until - since) / size.buckets);
    var start = since - margin;
    var end = until + margin;
    function x_of(time) {
        return size.left + (time - start) / (end - start) * (size.right - size.left);
    }
    var top = scale_top(largest(timeline.buckets.map(function(bucket) { return bucket[metric]; })));
    var places = timeline.buckets.map(function(bucket) {
        return x_of((Date.parse(bucket.since) + Date.parse(bucket.until)) / 2);
    });
    var chosen = bucket_at(timeline, moment);
    return {
        size: size, top: top, metric: chart_metrics[metric], chosen: chosen, moment: moment,
        ticks: time_ticks(start, end).map(function(tick) { return Object.assign(tick, {x: x_of(tick.time)}); }),
        bars: timeline.buckets.map(function(bucket, index) {
            // A click selects the nearest bar.
            var left = index > 0 ? (places[index - 1] + places[index]) / 2 : size.left;
            var right = index + 1 < places.length ? (places[index] + places[index + 1]) / 2 : size.right;
            return {instant: bucket.instant, title: bucket_text(bucket), x: places[index], left: left, step: right - left,
                    kind: index === chosen ? 'chosen' : bucket.damaged > 0 ? 'fall' : 'backup',
                    height: Math.max(2, (bucket[metric] || 0) / top * (size.bottom - size.top))};
        })
    };
}

// The index of the last bucket that starts at or before the time, or -1.
function bucket_at(timeline, time) {
    return timeline.buckets.filter(function(bucket) { return Date.parse(bucket.since) <= Date.parse(time); }).length - 1;
}

function bucket_text(bucket) {
    return fmt_time(bucket.instant) + (bucket.count > 1 ? ', the last of ' + fmt_count(bucket.count) + ' backups' : '') +
        ': ' + fmt_estimate(true, fmt_count(bucket.messages)) + ' messages, ' + fmt_size(bucket.bytes) +
        ', pause ' + fmt_pause(bucket.pause_us) + (bucket.damaged > 0 ? ', ' + fmt_count(bucket.damaged) + ' corrupt' : '');
}

// About ten round times of the browser's zone: [{time, clock, day}]. A day is named once.
function time_ticks(start, end) {
    var day = 86400;
    var least = (end - start) / 1000 / 10;
    var seconds = [1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 10800, 21600, 43200].find(function(step) {
        return step >= least;
    }) || Math.ceil(least / day) * day;
    var step = seconds * 1000;
    var ticks = [];
    var named;
    for (var local = Math.ceil((start + browser_offset(start) * 60000) / step) * step; ; local += step) {
        var text = clock_time(local, 0);
        var time = Date.parse(text.replace(' ', 'T'));
        if (!(time <= end)) return ticks;
        ticks.push({time: time, clock: seconds >= day ? '' : text.slice(11, seconds < 60 ? 19 : 16),
                    day: named === text.slice(0, 10) ? '' : text.slice(0, 10)});
        named = text.slice(0, 10);
    }
}

// The top of a scale: an even number with one significant digit, or 1.2 or 1.6 times a power of ten.
function scale_top(highest) {
    var unit = Math.pow(10, Math.max(0, Math.floor(Math.log10(Math.max(1, highest))) - 1));
    return unit * [2, 4, 6, 8, 10, 12, 16, 20, 30, 40, 60, 80, 100].find(function(factor) {
        return unit * factor >= highest;
    });
}

function largest(numbers) {
    return numbers.reduce(function(most, number) {
        return is_number(number) && number > most ? number : most;
    }, 0);
}
