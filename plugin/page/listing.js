// A list that the broker sorts, filters and divides into pages: what is asked for, and the controls
// above it.
//
// The management UI's own controls have handlers within the markup, which a strict content security
// policy forbids, and there may be one list to a page.

// `sort`: the column it is sorted by at first, the largest value on top. `query` has further filters.
function make_listing(name, path, sort, page_size) {
    return {name: name, path: path, sort: sort, reverse: true, query: {},
            page: 1, page_size: page_size, filter: '', regex: false};
}

// The browser's UTC offset at the date in a filter, or else now.
function filter_offset(filter) {
    var parts = /(\d{4}-\d\d)(-\d\d)?(?: (\d\d))?/.exec(filter);
    var time = parts ? Date.parse(parts[1] + (parts[2] || '-15') + 'T' + (parts[3] || '12') + ':00') : NaN;
    return browser_offset(isNaN(time) ? Date.now() : time);
}

function listing_path(listing) {
    var parameters = {page: listing.page, page_size: listing.page_size,
                      sort: listing.sort, sort_reverse: listing.reverse};
    if (listing.filter !== '') {
        parameters.name = listing.filter;
        parameters.use_regex = listing.regex;
        if (listing.has_times) parameters.utc_offset = filter_offset(listing.filter);
    }
    return listing.path + '?' + query_of(Object.assign(parameters, listing.query));
}

// As `need`. If its page no longer exists because items were deleted, the first page is shown.
function need_listing(view, name, version) {
    var listing = view.listings[name];
    if (view[name] && view[name].status === 400 && listing.page > 1) {
        listing.page = 1;
        forget(view, name);
    }
    need(view, name, listing_path(listing), version);
}

function is_filtered(listing) {
    return listing.filter !== '' || query_of(listing.query) !== '';
}

// Nothing to list, and not because of a filter.
function is_empty(answer) {
    return answer.ok && answer.body.total_count === 0;
}

// What the controls show. They stay when the broker refuses a filter: it has to be corrected.
function pages_of(answer) {
    return answer.ok ? answer.body :
        {page: 1, page_count: 1, item_count: 0, filtered_count: 0, total_count: 0, items: []};
}

function sort_listing(listing, column) {
    listing.reverse = listing.sort === column ? !listing.reverse : false;
    listing.sort = column;
    listing.page = 1;
}

// What was entered into the controls. Returns whether it makes a difference.
function read_controls(listing, element) {
    var before = listing_path(listing);
    var value = element.type === 'checkbox' ? element.checked : element.value;
    switch (element.getAttribute('data-control')) {
    case 'page':
        listing.page = Number(value);
        break;
    case 'page_size':
        listing.page_size = Math.min(500, Math.max(1, Math.floor(Number(value)) || 100));
        listing.page = 1;
        break;
    case 'filter':
        listing.filter = value.trim();
        listing.page = 1;
        break;
    case 'regex':
        listing.regex = value;
        listing.page = 1;
        break;
    }
    return listing_path(listing) !== before;
}
