// Sections that open and close. The management UI does it when their heading is clicked; here it can
// be reached and told by keyboard, too.

// A heading for the template of a section. The UI remembers by its text what is open.
function section_title(text) {
    return '<h2><span role="button" tabindex="0">' + escape_html(text) + '</span></h2>';
}

function is_open(heading) {
    return $(heading).parent().hasClass('section-visible');
}

// Tells screen readers whether it is open. The contents of some sections are loaded only then.
function track_section(heading) {
    $(heading).children('[role=button]').attr('aria-expanded', String(is_open(heading)));
    var name = heading.parentNode.getAttribute('data-opens');
    if (!name || Boolean(page.opened[name]) === is_open(heading)) return;
    page.opened[name] = is_open(heading);
    if (page.opened[name]) update_page(page);
}

// The UI remembers which were open.
function look_at_sections() {
    $('#main .section > h2, #main .section-hidden > h2').each(function() {
        track_section(this);
    });
}

// On the document: the UI's own handler, on #main, has done its work then.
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
