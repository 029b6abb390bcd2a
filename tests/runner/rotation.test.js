// The rules of CI's rotation, on small tables and on the real one.
'use strict';

const assert = require('node:assert/strict');
const {test} = require('node:test');
const rotation = require('./rotation.js');
const table = require('./suite_table.js');

const REFERENCE = {cores: 2, slowness: 1};
const NO_RECORD = {suites: {}};
const namesOf = rows => rows.map(row => row.name);
const minutesAlone = (name, minutes) => ({name, tier: 'extended', slots: table.SLOTS, cpu: 0, wall: minutes * 60});
const extended = table.suites().filter(row => row.tier === 'extended');

/** The suites that one run passes in so many minutes, if the estimates are right. */
function play(record, commit, minutes, machine) {
    let waiting = rotation.byUrgency(extended, record, commit, []);
    let secondsLeft = minutes * 60;
    const passed = new Map();
    for (;;) {
        const batch = rotation.nextBatch(waiting, [], secondsLeft, machine);
        if (batch.length === 0) return passed;
        secondsLeft -= rotation.estimate(batch, machine);
        assert.ok(secondsLeft > 0);
        for (const row of batch) passed.set(row.name, true);
        waiting = waiting.filter(row => !passed.has(row.name));
    }
}

test('failed suites come first, then dependent ones, then those that passed longest ago', () => {
    const record = {suites: {
        recent: {passedAt: 3, failed: false, turn: 0},
        old: {passedAt: 1, failed: false, turn: 0},
        dependent: {passedAt: 4, failed: false, turn: 0},
        failed: {passedAt: 5, failed: true, turn: 0}}};
    const rows = ['recent', 'old', 'new', 'dependent', 'failed'].map(name => minutesAlone(name, 1));
    assert.deepEqual(namesOf(rotation.byUrgency(rows, record, 'a', ['dependent'])), ['failed', 'dependent', 'new', 'old', 'recent']);
});

test('without a record, the commit determines the first suite and the turns', () => {
    const commits = Array.from({length: 20}, (_, number) => `commit ${number}`);
    const first = commit => rotation.byUrgency(extended, NO_RECORD, commit, [])[0].name;
    const turn = commit => rotation.entryOf(NO_RECORD, 'gameday.recipes', commit).turn;
    for (const derived of [first, turn]) {
        assert.deepEqual(commits.map(derived), commits.map(derived));
        assert.ok(new Set(commits.map(derived)).size > 10);
    }
});

test('a batch has what fits into the time on this processor', () => {
    const waiting = [minutesAlone('a', 4), minutesAlone('b', 4), minutesAlone('c', 1)];
    const batch = (minutes, slowness) => namesOf(rotation.nextBatch(waiting, [], minutes * 60, {cores: 2, slowness}));
    assert.deepEqual(batch(6, 1), ['a', 'c']);
    assert.deepEqual(batch(6, 0.5), ['a', 'b', 'c']);
    assert.deepEqual(batch(6, 2), ['c']);
    assert.deepEqual(batch(-1, 1), []);
});

test('a batch takes at least as long as its longest suite', () => {
    const waits = {name: 'waits', tier: 'extended', slots: 1, cpu: 1, wall: 600};
    assert.deepEqual(rotation.nextBatch([waits], [], 500, REFERENCE), []);
});

test('the repetitions of a suite that left out a case run even without time', () => {
    const waiting = ['a.debian', 'b.debian', 'c'].map(name => minutesAlone(name, 1));
    assert.deepEqual(namesOf(rotation.nextBatch(waiting, ['a', 'sanitized/c'], -1, REFERENCE)), ['a.debian', 'c']);
});

test('a pass advances the turn, and a failure keeps it', () => {
    const before = {passedAt: 1, failed: false, turn: 7};
    const record = {commit: 'old', suites: {a: {...before, failed: true}, b: before, c: before}};
    assert.deepEqual(rotation.recordAfter(record, 'new', new Map([['a', true], ['b', false]]), 2), {
        commit: 'new',
        suites: {a: {passedAt: 2, failed: false, turn: 8}, b: {...before, failed: true}, c: before}});
});

test('with 15 minutes in each run, ten runs forget no suite', () => {
    let record = NO_RECORD;
    for (let run = 1; run <= 10; ++run) {
        record = rotation.recordAfter(record, `commit ${run}`, play(record, `commit ${run}`, 15, REFERENCE), run);
    }
    assert.deepEqual(namesOf(extended).filter(name => !(name in record.suites)), []);
});

test('a fast machine runs everything', () => {
    assert.equal(play(NO_RECORD, 'a', 50, {cores: 2, slowness: 0.5}).size, extended.length);
});
