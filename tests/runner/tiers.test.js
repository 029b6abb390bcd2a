// The recorded times fit the budgets. CMake rejects a suite that is in no tier.
'use strict';

const assert = require('node:assert/strict');
const {test} = require('node:test');
const table = require('./suite_table.js');

const rows = table.parse();

test('the default tier fits its budget', context => {
    for (const problem of table.exceededBudgets(rows, 'warning')) context.diagnostic(`warning: ${problem}`);
    assert.deepEqual(table.exceededBudgets(rows, 'error'), []);
});

test('a suite has one row, and runs alone if it bounds a time', () => {
    assert.equal(new Set(rows.map(row => row.name)).size, rows.length);
    assert.deepEqual(rows.filter(row => row.name.includes('.timed') && row.slots !== table.SLOTS), []);
});

test('cores or slots can exceed a budget', () => {
    const exceeded = (text, severity = 'error') => table.exceededBudgets(table.parse(text), severity);
    const full = 'a default 1 3000 9000\nb extended 6 0 2400';
    assert.deepEqual([...exceeded(full), ...exceeded(full, 'warning')], []);
    assert.deepEqual(exceeded('a default 1 3060 0'), ['default: 25.5 minutes recorded, but the budget is 25']);
    const longExtendedTier = 'a default 3 0 3000\nb extended 1 0 14760';
    assert.deepEqual(exceeded(longExtendedTier), []);
    assert.deepEqual(exceeded(longExtendedTier, 'warning'), ['default and extended: 66.0 minutes recorded, but the budget is 65']);
    assert.throws(() => exceeded('a nightly 1 0 0'), /invalid line .*nightly/);
});

test('only the times of suites that passed are recorded', () => {
    const section = (name, result) =>
        `1/2 Test: ${name}\n[suite times]\n0m0.0s 0m0.0s\n1m2.4s 0m3.3s\n${result}\n<end of output>\nTest time =  80.20 sec\n`;
    const text = table.withTimes('# kept\na default 1 0 0\nb extended 3 7 9\n', section('a', '[suite passed]') + section('b', 'failed'));
    assert.equal(text.replace(/ +/g, ' '), '# kept\na default 1 66 80\nb extended 3 7 9\n');
});
