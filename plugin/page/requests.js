// Requests to the API of this plugin.
//
// The management UI has its own, but takes an answer such as 409 or 503 for the end of the page;
// here each is something to show.

// Answers {ok, status, body, text, error: {message, hint}}; the status of a broker that cannot be
// reached is 0. `signal` may abort it.
function request(method, path, body, signal) {
    return management_request(method, '/hot-backup' + path, body, signal);
}

// The same for any path of the management API.
function management_request(method, path, body, signal) {
    var options = {method: method, signal: signal, headers: {'content-type': 'application/json'}};
    var authorization = authorization_of_session();
    if (authorization) options.headers.authorization = authorization;
    if (body !== undefined) options.body = JSON.stringify(body);
    return fetch('api' + path, options).then(read_answer, function() {
        return failure(0, {reason: 'the broker cannot be reached'});
    });
}

// The management UI before 3.11, and since.
function authorization_of_session() {
    return typeof authorization_header === 'function' ? authorization_header() : auth_header();
}

function read_answer(response) {
    return response.text().then(function(text) {
        var body = parse_json(text);
        return response.ok ? {ok: true, status: response.status, body: body, text: text} :
            failure(response.status, body);
    }, function() {
        return failure(0, {reason: 'the response from the broker was interrupted'});
    });
}

function parse_json(text) {
    try {
        return JSON.parse(text);
    } catch (e) {
        return undefined;
    }
}

function failure(status, body) {
    var message = body && (body.reason || body.error) || 'the broker responded with HTTP status ' + status;
    return {
        ok: false, status: status, body: body,
        error: {message: fmt_value(message), hint: body && body.hint || '', cause: body && body.cause, node: body && body.node}
    };
}

function path_of(id, rest) {
    return '/backups/' + encodeURIComponent(id) + (rest || '');
}

// Omits undefined values.
function query_of(parameters) {
    return Object.keys(parameters).filter(function(key) { return parameters[key] !== undefined; }).map(function(key) {
        return key + '=' + encodeURIComponent(parameters[key]);
    }).join('&');
}

// A list comes alone, or as a page of one.
function items_of(answer) {
    if (!answer || !answer.ok) return [];
    return Array.isArray(answer.body) ? answer.body : answer.body.items || [];
}

// In the management UI's own popup.
function show_error(error) {
    show_popup('warn', templates.advice(error));
}
