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
    [/Add --continuous to accept that, or --no-continuous/, 'Review again to accept that, or uncheck "Every 10 seconds"'],
    [/To encrypt, run `.*--recovery-file \S+` .*? add --unencrypted instead\./,
     'Download a new key and select it as "Key file". If you trust this storage, check "No encryption".'],
    [/--missing (adds|delivers)/, '"All missing messages" in the dry run $1'],
    [/--append adds/, '"Allow duplicates" in the dry run adds'],
    [/, and --as restores a copy under another name/, ''],
    [/ with --as\. Or raise/, '. Or raise'],
    [/--allow-eviction accepts/, '"Allow eviction" in the dry run accepts'],
    [/--again (adds|repeats)/, '"Undo again" in the dry run $1'],
    [/, add --event [0-9a-f]{8}/g, ', choose it on the tab Undo'],
    [/Add --event \S+ for the first, or --event \S+ for the second/, 'Choose the event on the tab Undo'],
    [/; --event [0-9a-f]{8} delivers them again/, ''],
    [/`rabbitmq-hot-backup undo` lists the (recent )?events/, 'The tab Undo lists the recent events'],
    [/(add|use|with|without) --regex/, '$1 "Regex"'],
    [/ To initialize a new repository there, run `.*` once\./, ''],
    [/\. Keep (?:the|this) .*Repeating `setup` ends this warning.*$/, '.'],
    [/^The first backup initializes the repository\./, 'Check that its disk is mounted. A new one is initialized by its first backup.'],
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

// The sentences that name an option outside a command are dropped, because the page has none.
function hint_text(hint) {
    return page_text(hint).replace(/\. (?=[A-Z`-])/g, '.\n').split('\n').filter(function(part) {
        return !/(^|[ (])--[a-z]/.test(part.replace(/`[^`]*`/g, ''));
    }).join(' ');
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

// The buttons that resolve an error: [{action, text}].
function remedies_of(error) {
    return error.cause === 'repository_lost' ? [{action: 'create_repository', text: 'Initialize a new repository'}] : [];
}

// An empty directory waits for its first backup, unless the node has used a repository there. An
// absent one may be mistyped, or on an unmounted disk.
function repository_error(status) {
    var repository = status && status.ok && status.body.repository || {};
    var error = repository.error;
    if (!error || !['repository_empty', 'repository_absent'].includes(error.cause)) {
        return error || undefined;
    }
    if (repository.was_used) {
        return {message: 'the repository ' + repository.path + ' is missing',
                hint: 'Check that its disk is mounted.', cause: 'repository_lost'};
    }
    return error.cause === 'repository_empty' ? undefined : {
        message: 'the repository ' + repository.path + ' does not exist',
        hint: 'Check that its disk is mounted and that the path is correct. For a new ' +
              'repository, the first backup creates the directory.'};
}

// Whether backups that the node has made cannot be read now.
function is_repository_lost(status) {
    var error = repository_error(status);
    return Boolean(error) && status.body.repository.was_used && error.code !== 'damaged';
}
