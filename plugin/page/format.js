// How things are written on the page. All of it is text, which the templates escape.

function escape_html(value) {
    var entities = {'&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;', '\'': '&#39;'};
    return text_or_dash(value).replace(/[&<>"']/g, function(character) {
        return entities[character];
    });
}

function text_or_dash(value) {
    return value === undefined || value === null ? '-' : String(value);
}

function is_number(value) {
    return typeof value === 'number' && isFinite(value);
}

function fmt_count(count) {
    return is_number(count) ? count.toLocaleString('en-US') : '-';
}

// Marks a number that is from the broker's statistics.
function fmt_estimate(is_estimate, text) {
    return is_estimate && text !== '-' ? '~' + text : text;
}

// A sum over `all`, of which only some may be known.
function fmt_known(sum, known, all, format) {
    if (all > 0 && known === 0) return '-';
    return (known < all ? '\u2265 ' : '') + format(sum);
}

function fmt_plural(count, one, many) {
    return fmt_count(count) + ' ' + (count === 1 ? one : many);
}

// With one digit after the point below ten.
function fmt_short(number) {
    return number.toFixed(number < 9.95 && number > 0 ? 1 : 0);
}

// As the CLI writes sizes: format_bytes in sidecar/base/text.cpp.
function fmt_size(bytes) {
    if (!is_number(bytes)) return '-';
    var units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];
    var unit = 0;
    while (bytes >= 999.95 && unit < units.length - 1) {
        bytes /= 1000;
        unit++;
    }
    return bytes.toFixed(unit === 0 ? 0 : 1) + ' ' + units[unit];
}

// What a backup takes in the repository, and what of that it added.
function fmt_stored(backup) {
    var ratio = backup.compression_ratio;
    return fmt_size(backup.stored_bytes) + ' stored' +
        (ratio > 1 ? ' (' + ratio.toFixed(1) + ':1)' : '') +
        (is_number(backup.new_bytes) ? ', ' + fmt_size(backup.new_bytes) + ' new' : '');
}

function fmt_seconds(seconds) {
    if (!is_number(seconds)) return '-';
    if (seconds < 0.95) return Math.round(seconds * 1000) + ' ms';
    if (seconds < 60) return fmt_short(seconds) + ' s';
    if (seconds < 3600) {
        return Math.floor(seconds / 60) + ' min ' + Math.floor(seconds % 60) + ' s';
    }
    return Math.floor(seconds / 3600) + ' h ' + Math.floor(seconds % 3600 / 60) + ' min';
}

// The one unit that says enough.
function fmt_age(seconds) {
    if (!is_number(seconds)) return '-';
    if (seconds < 0) return '-' + fmt_age(Math.ceil(-seconds));
    if (seconds < 60) return Math.floor(seconds) + ' s';
    if (seconds < 3600) return Math.floor(seconds / 60) + ' min';
    if (seconds < 48 * 3600) return Math.floor(seconds / 3600) + ' h';
    return Math.floor(seconds / 86400) + ' d';
}

function fmt_pause(microseconds) {
    return is_number(microseconds) ? (microseconds / 1000).toFixed(1) + ' ms' : '-';
}

function two_digits(number) {
    return (number < 10 ? '0' : '') + number;
}

// "UTC", "UTC+05:30". Offsets are in minutes east of Greenwich.
function fmt_offset(offset) {
    var minutes = Math.abs(offset);
    return offset === 0 ? 'UTC' : 'UTC' + (offset < 0 ? '-' : '+') +
        two_digits(Math.floor(minutes / 60)) + ':' + two_digits(minutes % 60);
}

// The offset with which an RFC 3339 timestamp is written.
function written_offset(iso) {
    var parts = /([+-])(\d\d):(\d\d)$/.exec(iso);
    return parts ? Number(parts[1] + '1') * (parts[2] * 60 + Number(parts[3])) : 0;
}

function browser_offset(iso) {
    return -Math.round(new Date(iso).getTimezoneOffset());
}

function browser_zone() {
    return Intl.DateTimeFormat().resolvedOptions().timeZone || 'browser time';
}

// "2026-12-18 14:30:00", as a clock at this offset shows it.
function clock_time(iso, offset) {
    return new Date(new Date(iso).getTime() + offset * 60000).toISOString().slice(0, 19).replace('T', ' ');
}

// In the browser's time zone, like the rest of the management UI, and with its offset.
function fmt_time(iso) {
    if (!iso || isNaN(new Date(iso))) return text_or_dash(iso);
    return clock_time(iso, browser_offset(iso)) + ' ' + fmt_offset(browser_offset(iso));
}

// "Fri 2026-12-18".
function fmt_day(day) {
    return ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat'][new Date(day).getUTCDay()] + ' ' + day;
}

// A scheduled run.
function fmt_run(iso) {
    var time = clock_time(iso, browser_offset(iso));
    return fmt_day(time.slice(0, 10)) + time.slice(10).replace(/:00$/, '') + ' ' + fmt_offset(browser_offset(iso));
}

// Explains why "30 2 * * *" does not read 02:30 in a browser in another zone.
function schedule_clock_text(iso) {
    return written_offset(iso) === browser_offset(iso) ? '' :
        '. The first is at ' + clock_time(iso, written_offset(iso)).slice(11, 16) + ' in the time zone of the schedule.';
}

// The broker's texts have times in the zone of the node: moment_text in sidecar/base/moment.cpp.
// A quoted time is part of a command, and stays.
function with_browser_times(text) {
    return text.replace(/ (\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d) (UTC(?![+-])|[+-]\d\d:\d\d)/g, function(written, day, clock, zone) {
        var iso = day + 'T' + clock + zone.replace('UTC', 'Z');
        return isNaN(new Date(iso)) ? written : ' ' + fmt_time(iso);
    });
}

function seconds_since(iso) {
    return (Date.now() - new Date(iso)) / 1000;
}

function fmt_ago(iso) {
    return iso ? fmt_age(seconds_since(iso)) + ' ago' : '-';
}

// A value of which the page knows nothing but its name.
function fmt_value(value) {
    if (typeof value === 'boolean') return value ? 'yes' : 'no';
    if (Array.isArray(value)) return value.map(fmt_value).join(', ') || '-';
    if (value !== null && typeof value === 'object') {
        return Object.keys(value).map(function(key) {
            return fmt_label(key) + ' ' + fmt_value(value[key]);
        }).join(', ') || '-';
    }
    return text_or_dash(value);
}

function fmt_label(key) {
    return key.replace(/_/g, ' ');
}

function unique(values) {
    return Array.from(new Set(values));
}

// The address of a backup's page or, with more arguments, of a page below it.
function backup_link() {
    return '#/hot-backup/backups/' + Array.from(arguments).map(encodeURIComponent).join('/');
}

function include(name, view) {
    return templates[name](view);
}
