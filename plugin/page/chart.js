// The chart of size and pause over time: where its bars and points are.
//
// The template chart draws it. Each of the two has a scale of its own; hovering says the numbers. Of
// many backups a bar stands for those of a span of time: the largest of them, and the longest pause.

var chart_length = 40;
var chart_spans = 120;
var chart_size = {width: 640, height: 120, top: 10, bottom: 4};

// What can be chosen, in hours. The last one is everything.
var chart_ranges = {'2 hours': 2, '2 days': 48, '30 days': 720, all: Infinity};

// Of backups from the newest to the oldest; it is drawn from left to right as time goes.
function chart_of(backups, range) {
    var known = backups.filter(function(backup) {
        return is_number(backup.bytes);
    });
    var since = known.length > 0 ?
        new Date(known[0].instant) - (chart_ranges[range] || Infinity) * 3600000 : 0;
    var shown = known.filter(function(backup) {
        return new Date(backup.instant) >= since;
    }).reverse();
    var columns = shown.length > chart_length ? spans_of(shown) : shown.map(one_column);
    var most_bytes = largest(columns.map(function(column) { return column.bytes; }));
    var longest = largest(columns.map(function(column) { return column.pause; }));
    var step = chart_size.width / Math.max(columns.length, 20);
    var gap = columns.length > chart_length ? 0.5 : 1;
    return {
        width: chart_size.width, height: chart_size.height,
        most_bytes: most_bytes, longest: longest, shown: shown, range: range,
        ranges: known.length > chart_length ? Object.keys(chart_ranges) : [],
        bars: columns.map(function(column, index) {
            var top = chart_height(column.bytes, most_bytes);
            return {title: column.title, bytes: column.bytes, x: index * step + gap,
                    width: step - 2 * gap, y: top, height: chart_size.height - top};
        }).filter(function(bar) {
            return is_number(bar.bytes);
        }),
        points: columns.map(function(column, index) {
            return {title: column.title, pause: column.pause, x: (index + 0.5) * step,
                    y: chart_height(column.pause, longest)};
        }).filter(function(point) {
            return is_number(point.pause);
        })
    };
}

function one_column(backup) {
    return {title: fmt_time(backup.instant), bytes: backup.bytes, pause: pause_of(backup)};
}

// Equal spans of time. One in which there is no backup is left empty.
function spans_of(backups) {
    var first = new Date(backups[0].instant).getTime();
    var length = Math.max(1, new Date(backups[backups.length - 1].instant) - first) / chart_spans;
    var spans = [];
    for (var number = 0; number < chart_spans; number++) spans.push([]);
    backups.forEach(function(backup) {
        var place = Math.floor((new Date(backup.instant) - first) / length);
        spans[Math.min(chart_spans - 1, Math.max(0, place))].push(backup);
    });
    return spans.map(function(some) {
        if (some.length < 2) return some.length === 1 ? one_column(some[0]) : {};
        return {title: fmt_time(some[0].instant) + ' to ' + fmt_time(some[some.length - 1].instant) +
                       ', ' + fmt_plural(some.length, 'backup', 'backups') + ', maximum',
                bytes: largest(some.map(function(backup) { return backup.bytes; })),
                pause: longest_of(some)};
    });
}

function longest_of(backups) {
    var known = backups.map(pause_of).filter(is_number);
    return known.length > 0 ? largest(known) : undefined;
}

function chart_height(value, most) {
    var room = chart_size.height - chart_size.top - chart_size.bottom;
    return chart_size.height - chart_size.bottom - (most > 0 ? value / most * room : 0);
}

// Ten thousand numbers are too many for the arguments of Math.max.
function largest(numbers) {
    return numbers.reduce(function(most, number) {
        return is_number(number) && number > most ? number : most;
    }, 0);
}

// Of a cluster's backup the longest of a node.
function pause_of(backup) {
    var stop = backup.cut || backup.stop || backup;
    return is_number(stop.pause_us) ? stop.pause_us : undefined;
}

function chart_line(points) {
    return points.map(function(point) {
        return point.x.toFixed(1) + ',' + point.y.toFixed(1);
    }).join(' ');
}
