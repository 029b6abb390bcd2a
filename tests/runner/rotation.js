// The rules by which CI rotates the extended tier and the suites' samples. rotate.js applies them.
'use strict';

const crypto = require('node:crypto');
const table = require('./suite_table.js');

// The clock corrects the estimates after each batch.
const LONGEST_BATCH_SECONDS = 20 * 60;
// The first turns of the suites differ, so that their expensive turns do not coincide.
const FIRST_TURNS = 1000;

/** @typedef {import('./suite_table.js').Row} Row */
/** @typedef {{passedAt: number, failed: boolean, turn: number}} Entry `passedAt` is 0 if it never did. */
/** @typedef {{commit?: string, suites: Object<string, Entry>}} Record What earlier runs have left. */
/** @typedef {{cores: number, slowness: number}} Machine */

/** @param {string} text */
function hashOf(text) {
    return crypto.createHash('sha256').update(text).digest().readUInt32BE();
}

/**
 * @param {Record} record
 * @param {string} name
 * @param {string} commit
 * @returns {Entry}
 */
function entryOf(record, name, commit) {
    return record.suites[name] ?? {passedAt: 0, failed: false, turn: hashOf(commit + name) % FIRST_TURNS};
}

/**
 * Suites that failed last time come first, then those that depend on the change, then those that
 * passed longest ago. Equal ones follow the table from a place that the commit determines.
 * @param {Row[]} rows
 * @param {Record} record
 * @param {string} commit
 * @param {string[]} dependent
 * @returns {Row[]}
 */
function byUrgency(rows, record, commit, dependent) {
    const entry = row => entryOf(record, row.name, commit);
    const group = row => {
        if (entry(row).failed) return 0;
        return dependent.includes(row.name) ? 1 : 2;
    };
    const start = hashOf(commit) % rows.length;
    return [...rows.slice(start), ...rows.slice(0, start)]
        .sort((a, b) => group(a) - group(b) || entry(a).passedAt - entry(b).passedAt);
}

/**
 * The release build and the sanitized one run one after the other.
 * @param {Row[]} rows
 * @param {Machine} machine
 */
function estimate(rows, machine) {
    const isSanitized = row => row.name.startsWith('sanitized/');
    const secondsOf = part => Math.max(table.seconds(part, machine.cores), ...part.map(row => row.wall));
    return machine.slowness * (secondsOf(rows.filter(isSanitized)) + secondsOf(rows.filter(row => !isSanitized(row))));
}

/**
 * The same cases on another broker, or in the other build, have the same stem.
 * @param {string} name
 */
function stemOf(name) {
    return name.replace(/^sanitized\/|[.]debian$/g, '');
}

/**
 * The suites to run next: the most urgent ones that fit into the time. If a suite has left out a
 * case, its repetitions run even without time, because only they tell whether any broker runs it.
 * @param {Row[]} waiting By urgency.
 * @param {string[]} incomplete The suites that have left out a case.
 * @param {number} secondsLeft
 * @param {Machine} machine
 * @returns {Row[]}
 */
function nextBatch(waiting, incomplete, secondsLeft, machine) {
    const isOwed = row => incomplete.map(stemOf).includes(stemOf(row.name));
    const batch = waiting.filter(isOwed);
    for (const row of waiting.filter(other => !isOwed(other))) {
        const limit = batch.length === 0 ? secondsLeft : Math.min(secondsLeft, LONGEST_BATCH_SECONDS);
        if (estimate([...batch, row], machine) < limit) batch.push(row);
    }
    return batch;
}

/**
 * The record after a run. A suite that failed keeps its turn, so the next run repeats its sample.
 * @param {Record} record
 * @param {string} commit
 * @param {Map<string, boolean>} passed For each suite that ran.
 * @param {number} now
 * @returns {Record}
 */
function recordAfter(record, commit, passed, now) {
    const suites = {...record.suites};
    for (const [name, hasPassed] of passed) {
        const before = entryOf(record, name, commit);
        suites[name] = hasPassed ? {passedAt: now, failed: false, turn: before.turn + 1} : {...before, failed: true};
    }
    return {commit, suites};
}

module.exports = {entryOf, byUrgency, estimate, nextBatch, recordAfter};
