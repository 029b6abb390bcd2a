// The rotation of .ci/run: reads its log, the record of earlier runs and the clock, and applies rotation.js.
// usage: node tests/runner/rotate.js turns                          prints each suite and its turn
//        node tests/runner/rotate.js next LOG BUILD_DIRECTORY END   prints a regular expression of the next suites, if any end by
//                                                                   END, in seconds since 1970
//        node tests/runner/rotate.js finish LOG                     updates the record, and prints the suites that did not run
'use strict';

const {execFileSync, spawnSync} = require('node:child_process');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const {selectFor} = require('./changed.js');
const {slowness} = require('./processor.js');
const rotation = require('./rotation.js');
const table = require('./suite_table.js');

const TESTS = path.join(__dirname, '..');
const CACHE = process.env.XDG_CACHE_HOME || path.join(os.homedir(), '.cache');
const RECORD = path.join(CACHE, 'rabbitmq-hot-backup/rotation.json');

/** @returns {import('./rotation.js').Record} */
function readRecord() {
    return fs.existsSync(RECORD) ? JSON.parse(fs.readFileSync(RECORD, 'utf8')) : {suites: {}};
}

/** @param {import('./rotation.js').Record} record */
function writeRecord(record) {
    fs.mkdirSync(path.dirname(RECORD), {recursive: true});
    const unfinished = `${RECORD}.${process.pid}`;
    fs.writeFileSync(unfinished, JSON.stringify(record, null, 1));
    fs.renameSync(unfinished, RECORD);
}

/**
 * The files that changed since the last run, or else in the last commit.
 * @param {string | undefined} lastCommit
 * @returns {string[]}
 */
function changedFiles(lastCommit) {
    for (const base of [lastCommit ?? 'HEAD^', 'HEAD^']) {
        const diff = spawnSync('git', ['diff', '--name-only', '--no-renames', base, '--'], {cwd: TESTS, encoding: 'utf8'});
        if (diff.status === 0) return diff.stdout.split('\n').filter(Boolean);
    }
    return [];
}

/**
 * What summary.sh says of a log.
 * @param {string} log
 * @returns {{ran: string[], failed: string[], incomplete: string[]}}
 */
function readResults(log) {
    const summary = spawnSync('sh', [path.join(TESTS, 'summary.sh'), log], {encoding: 'utf8'}).stdout;
    const listedUnder = heading => {
        const list = summary.match(new RegExp(`^${heading}:\n((?:  .*\n)*)`, 'm'))?.[1] ?? '';
        return [...list.matchAll(/^ {2}([^\s:]+)/gm)].map(match => match[1]);
    };
    const ran = [...fs.readFileSync(log, 'utf8').matchAll(/^\d+\/\d+ Test: (\S+)/gm)].map(match => match[1]);
    return {ran, failed: listedUnder('Failed'), incomplete: listedUnder('Left out')};
}

const record = readRecord();
const commit = execFileSync('git', ['rev-parse', 'HEAD'], {cwd: TESTS, encoding: 'utf8'}).trim();
const entryOf = row => rotation.entryOf(record, row.name, commit);

function printTurns() {
    for (const row of table.suites()) console.log(row.name, entryOf(row).turn);
}

/**
 * @param {string} log
 * @param {string} build
 * @param {string} end
 */
function printNextBatch(log, build, end) {
    const {ran, incomplete} = readResults(log);
    const extended = table.suites().filter(row => row.tier === 'extended');
    const dependent = selectFor(build, changedFiles(record.commit)).selected;
    const waiting = rotation.byUrgency(extended, record, commit, dependent).filter(row => !ran.includes(row.name));
    const machine = {cores: os.availableParallelism(), slowness: slowness()};
    const batch = rotation.nextBatch(waiting, incomplete, Number(end) - Date.now() / 1000, machine);
    if (batch.length > 0) console.log(table.patternOf(batch.map(row => row.name)));
}

/** @param {import('./rotation.js').Entry} entry */
function describe(entry) {
    if (entry.failed) return 'FAILED when it last ran';
    return entry.passedAt === 0 ? 'no pass on record' : `last passed on ${new Date(entry.passedAt).toISOString().slice(0, 10)}`;
}

/** @param {string} log */
function finish(log) {
    const {ran, failed, incomplete} = readResults(log);
    const passed = new Map(ran.map(name => [name, !failed.includes(name) && !incomplete.includes(name)]));
    writeRecord(rotation.recordAfter(record, commit, passed, Date.now()));

    const omitted = table.suites().filter(row => !passed.has(row.name));
    console.log(omitted.length === 0 ? 'All suites have run.' : `Not run this time: ${omitted.length} suites`);
    for (const row of omitted) console.log(`  ${row.name} (${describe(entryOf(row))})`);
    if (omitted.some(row => row.tier !== 'extended')) {
        console.log('FAILED: only suites of the extended tier may be omitted');
        process.exitCode = 1;
    }
}

const [command, ...parameters] = process.argv.slice(2);
const commands = {turns: printTurns, next: printNextBatch, finish};
commands[command](...parameters);
