// Keyboard and screen reader support for regions that are redrawn.

function has_lost_focus() {
    return document.activeElement === document.body;
}

// The next Tab then leads to the region's first control. Focusing that control could let a repeated
// Enter start a restore.
function focus_region(region) {
    if (!region.hasAttribute('tabindex')) region.tabIndex = -1;
    region.focus({preventScroll: true});
}

function make_scroll_areas_focusable() {
    document.querySelectorAll('#main .hb-scroll, #main .hb-findings, #main .hb-activity .hider, ' +
        '#main .hb-messages pre, #main .hb-configuration pre').forEach(function(area) {
        if (area.scrollHeight > area.clientHeight || area.scrollWidth > area.clientWidth) area.tabIndex = 0;
    });
}

// A live region must exist before its text changes, so this one is outside the page.
var announcer = $('<div id="hb-announcer" aria-live="polite"></div>')[0];

function announce_results() {
    if (!announcer.isConnected) document.body.appendChild(announcer);
    var text = Array.from(document.querySelectorAll('#main [data-announce]'), function(result) {
        return result.getAttribute('data-announce');
    }).join(' ');
    if (announcer.textContent !== text) announcer.textContent = text;
}
