// The recorded times fit the budgets, and no tier or job forgets a suite. CMake rejects a suite that is in no tier.
'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const path = require('node:path');
const {test} = require('node:test');
const {readSuites} = require('./changed.js');
const {slowness} = require('./processor.js');
const table = require('./suite_table.js');

const rows = table.parse();

test('the tiers fit their budgets', () => {
    assert.deepEqual(table.exceededBudgets(rows), []);
});

test('a suite has one row, and runs alone if it bounds a time', () => {
    assert.equal(new Set(rows.map(row => row.name)).size, rows.length);
    assert.deepEqual(rows.filter(row => row.name.includes('.timed') && row.slots !== table.SLOTS), []);
});

test('the default tier compiles only the cases that it runs', () => {
    const suites = readSuites(process.env.HOT_BACKUP_BUILD);
    const inDefault = suites.filter(suite => suite.tier === 'default');
    const programs = inDefault.flatMap(suite => suite.programs);
    const casesOf = part => new Set(part.flatMap(suite => suite.sources).filter(file => file.endsWith('_test.cpp')));
    const compiled = casesOf(suites.filter(suite => suite.programs.some(program => programs.includes(program))));
    assert.ok(compiled.size > 0);
    assert.deepEqual([...compiled].filter(file => !casesOf(inDefault).has(file)), []);
});

test('each suite is in exactly one job of the GitHub workflow', () => {
    const workflow = fs.readFileSync(path.join(__dirname, '../../.github/workflows/ci.yml'), 'utf8');
    const jobs = [...workflow.matchAll(/^ +- '(\^.*)'$/gm)].map(match => new RegExp(match[1]));
    assert.deepEqual(table.suites().filter(row => jobs.filter(job => job.test(row.name)).length !== 1), []);
});

test('cores or slots can exceed a budget', () => {
    const exceeded = text => table.exceededBudgets(table.parse(text));
    assert.deepEqual(exceeded('a default 1 2400 7200\nb core 6 0 2700\nc extended 6 0 9999'), []);
    assert.deepEqual(exceeded('a default 1 2460 0'), ['default: 20.5 minutes recorded, but the budget is 20']);
    assert.deepEqual(exceeded('a default 3 0 2400\nb core 1 0 16560'),
        ['default and core: 66.0 minutes recorded, but the budget is 65']);
    assert.throws(() => exceeded('a nightly 1 0 0'), /invalid line .*nightly/);
});

test('only the times of suites that passed are recorded, as those of the reference processor', () => {
    const section = (name, result) =>
        `1/2 Test: ${name}\n[suite times]\n0m0.0s 0m0.0s\n1m2.4s 0m3.3s\n${result}\n<end of output>\nTest time =  80.20 sec\n`;
    const log = section('a', '[suite passed]') + section('b', 'failed');
    const recorded = factor => table.withTimes('# kept\na default 1 0 0\nb extended 3 7 9\n', log, factor).replace(/ +/g, ' ');
    assert.equal(recorded(1), '# kept\na default 1 66 80\nb extended 3 7 9\n');
    assert.equal(recorded(0.5), '# kept\na default 1 131 160\nb extended 3 7 9\n');
});

test('the measurement of the processor is plausible', () => {
    const measured = slowness();
    assert.ok(measured > 0.05 && measured < 20, String(measured));
});
