// The tiers of tests/suites.txt have what they should. CMake rejects a suite that is in no tier.
'use strict';

const assert = require('node:assert/strict');
const {execFileSync} = require('node:child_process');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const {test} = require('node:test');
const table = require('./suite_table.js');

const rows = table.parse();

/** The suites of the build, with their labels and their commands. */
function readSuites() {
    // ctest would overwrite the log of the run that this test is part of.
    const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'tiers-'));
    try {
        fs.writeFileSync(path.join(directory, 'CTestTestfile.cmake'), `subdirs("${process.env.HOT_BACKUP_BUILD}")\n`);
        const listing = execFileSync('ctest', ['--test-dir', directory, '--show-only=json-v1'], {maxBuffer: 1 << 26});
        return JSON.parse(listing).tests.map(({name, command, properties}) =>
            ({name, command, labels: properties.find(property => property.name === 'LABELS').value}));
    } finally {
        fs.rmSync(directory, {recursive: true});
    }
}

const suites = readSuites();

test('a suite has one row, and runs alone if it bounds a time', () => {
    assert.equal(new Set(rows.map(row => row.name)).size, rows.length);
    assert.deepEqual(rows.filter(row => row.name.includes('.timed') && row.slots !== table.SLOTS), []);
    assert.throws(() => table.parse('a nightly 1 0 0'), /invalid line .*nightly/);
});

test('the build has each suite of the gate', () => {
    const built = new Set(suites.map(suite => suite.name));
    assert.deepEqual(rows.filter(row => row.tier !== 'extended' && !built.has(row.name)), []);
});

test("the gate needs neither the sanitized build nor Debian testing's RabbitMQ", () => {
    assert.deepEqual(rows.filter(row => row.tier !== 'extended' && /^sanitized[/]|[.]4[.]3$/.test(row.name)), []);
});

test('the default tier compiles only the cases that it runs', () => {
    const ofCatch2 = suites.filter(suite => suite.command.includes('--filenames-as-tags'));
    const programOf = suite => suite.command[suite.command.indexOf('--order') - 1];
    const casesOf = part => new Set(part.flatMap(suite =>
        suite.command.at(-1).match(/#\w+/g).map(file => `${programOf(suite)} ${file}`)));
    const inDefault = ofCatch2.filter(suite => suite.labels.includes('default'));
    const programs = new Set(inDefault.map(programOf));
    const compiled = casesOf(ofCatch2.filter(suite => programs.has(programOf(suite))));
    assert.ok(compiled.size > 0);
    assert.deepEqual([...compiled.difference(casesOf(inDefault))], []);
});

test('only the times of suites that passed are recorded', () => {
    const section = (name, result) =>
        `1/2 Test: ${name}\n[suite times]\n0m0.0s 0m0.0s\n1m2.4s 0m3.3s\n${result}\n<end of output>\nTest time =  80.20 sec\n`;
    const log = section('a', '[suite passed]') + section('b', 'failed');
    const recorded = table.withTimes('# kept\na default 1 0 0\nb extended 3 7 9\n', log);
    assert.equal(recorded.replace(/ +/g, ' '), '# kept\na default 1 66 80\nb extended 3 7 9\n');
});
