// Error presentation. An error's cause selects the buttons. Its text is written for a terminal, so
// `page_words` replaces the names of options with those of the page's fields.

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
    [/--keep-deadlines keeps/, '"Keep deadlines" in the dry run keeps'],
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
    }, with_browser_times(text_or_dash(text)));
}

// Capitalizes a message and adds a full stop. A first word with other characters than letters is a
// name, and keeps its case.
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

// The buttons that resolve an error: [{action, node, text}].
function remedies_of(error) {
    if (error.cause === 'node_missing') {
        return [{action: 'create_without', node: error.node, text: 'Back up without ' + error.node}];
    }
    return error.cause === 'repository_lost' ? [{action: 'create_repository', text: 'Initialize a new repository'}] : [];
}

// An empty directory waits for its first backup. An absent one may be mistyped, or on an unmounted disk.
function repository_error(status) {
    var error = status.ok && (status.body.repository || {}).error;
    if (!error || error.cause === 'repository_empty') return undefined;
    if (error.cause !== 'repository_absent') return error;
    return {message: 'the repository ' + status.body.repository.path + ' does not exist',
            hint: 'Check that its disk is mounted and that the path is correct. For a new ' +
                  'repository, the first backup creates the directory.'};
}
