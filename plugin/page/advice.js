// Errors, as the page says them: what has happened, and what can be done about it right here.
//
// What the program says is written for a terminal. Where the page has a field or a button for what
// an option does, that is what is named.

var page_words = [
    [/was killed by (?:signal 9\b|SIGKILL)/g,
     'was killed, possibly because the system ran out of memory'],
    [/was killed by (?:signal (?:1|2|15)\b|SIG(?:HUP|INT|TERM))/g, 'was terminated'],
    [/was killed by (?:signal \d+|SIG[A-Z]+)/g, 'crashed'],
    [/interrupted by signal \d+/g, 'interrupted'],
    [/ \((?:--)?max[-_]pause\)/g, ' ("Maximum pause" under Settings)'],
    [/exceeded max_pause\b/g, 'exceeded the maximum pause'],
    [/ \((?:--)?rate[-_]limit\)/g, ' ("Rate limit" under Settings)'],
    [/use --transient(?: or set hot_backup\.transient_messages = true)?/, 'set "Transient messages" to "include" under Settings'],
    [/--allow-eviction accepts/, '"Allow eviction" in the dry run accepts'],
    [/--since must be earlier than --until/, '"From" must be earlier than "Until"'],
    [/^Its other messages were read\. `rabbitmq-hot-backup history` .*$/, ''],
    [/use --allow-minority \(.*?\)/, 'select "Allow minority" in the options of the restore'],
    [/ with --new-repository: .*$/, '.'],
    [/, or pass --allow-missing \S+ to /g, ', or '],
    [/`show ID --all` lists the queues\. .*$/, 'The page of the backup lists its queues.'],
    [/Specify what to keep, (?:such as --keep-daily 7|or set hot_backup\.retention\.\* in rabbitmq\.conf)/,
     'Enter at least one retention rule']
];

function page_text(text) {
    return page_words.reduce(function(changed, words) {
        return changed.replace(words[0], words[1]);
    }, text_or_dash(text));
}

// A cause comes in lower case and without a full stop. Names stay as they are: what is more than
// letters is one.
function sentence(text) {
    var said = page_text(text).replace(/^[a-z]+(?=[ ,])/, function(word) {
        return word.charAt(0).toUpperCase() + word.slice(1);
    });
    return /[.!?\u2026]$/.test(said) ? said : said + '.';
}

// Markup in which the commands between backticks are code.
function with_code(text) {
    return escape_html(text).replace(/`([^`]+)`/g, '<code>$1</code>');
}

// What a button can do about it: [{action, node, text}].
function remedies_of(error) {
    var said = error.message + ' ' + (error.hint || '');
    var missing = /--allow-missing ([^\s,]+)/.exec(said);
    var remedies = [];
    if (missing) {
        remedies.push({action: 'create_without', node: missing[1],
                       text: 'Back up without ' + missing[1]});
    }
    if (/--new-repository/.test(said)) {
        remedies.push({action: 'create_repository', text: 'Initialize a new repository'});
    }
    return remedies;
}

// A directory that is there and empty waits for its first backup. One that is not there may be on a
// disk that is not mounted, or mistyped.
function awaits_first_backup(error) {
    return error.code === 'not_found' && /is empty: there is no repository yet/.test(error.message);
}

function repository_error(status) {
    var error = status.ok && (status.body.repository || {}).error;
    if (!error || awaits_first_backup(error)) return undefined;
    if (error.code !== 'not_found' || !/^there is no repository at/.test(error.message)) return error;
    return {message: 'the repository ' + status.body.repository.path + ' does not exist',
            hint: 'Check that its disk is mounted and that the path is correct. For a new ' +
                  'repository, the first backup creates the directory.'};
}
