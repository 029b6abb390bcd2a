// Collapsible sections: adds keyboard focus and control to the management UI's clickable headings.

// The HTML of a section heading. The UI remembers open sections by their heading text.
function section_title(text) {
    return '<h2><span role="button" tabindex="0">' + escape_html(text) + '</span></h2>';
}

function is_open(heading) {
    return $(heading).parent().hasClass('section-visible');
}

// Reports a section's state to screen readers. Some sections load their contents only when open.
function track_section(heading) {
    $(heading).children('[role=button]').attr('aria-expanded', String(is_open(heading)));
    var name = heading.parentNode.getAttribute('data-opens');
    if (!name || Boolean(page.opened[name]) === is_open(heading)) return;
    page.opened[name] = is_open(heading);
    if (page.opened[name]) update_page(page);
}

// Tracks the state of all sections, because the UI reopens those that were open.
function look_at_sections() {
    $('#main .section > h2, #main .section-hidden > h2').each(function() {
        track_section(this);
    });
}

// Listens on the document, so that the UI's own handler on #main runs first.
function listen_to_sections() {
    $(document).on('click', '#main .section > h2, #main .section-hidden > h2', function() {
        track_section(this);
    });
    $(document).on('keydown', '#main h2 > [role=button]', function(event) {
        if (event.key !== 'Enter' && event.key !== ' ') return;
        event.preventDefault();
        this.click();
    });
}
