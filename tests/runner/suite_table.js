// Reads and updates tests/suites.txt, and checks its times against the budgets. All times are those
// of the reference machine: two cores of the processor in processor.js.
'use strict';

const fs = require('node:fs');
const path = require('node:path');

const FILE = path.join(__dirname, '../suites.txt');
const CORES = 2;
const SLOTS = 6;
const BUDGETS = [
    {tiers: ['default'], minutes: 20},
    {tiers: ['default', 'core'], minutes: 65},
];

/** @typedef {{name: string, tier: string, slots: number, cpu: number, wall: number}} Row */

/** @returns {Row[]} */
function parse(text = fs.readFileSync(FILE, 'utf8')) {
    return text.split('\n').filter(line => !/^(#|$)/.test(line)).map(line => {
        const fields = line.match(/^(\S+) +(default|core|extended) +([1-6]) +(\d+) +(\d+)$/);
        if (!fields) throw new Error(`invalid line in ${FILE}: "${line}"; expected NAME default|core|extended SLOTS CPU WALL`);
        const [slots, cpu, wall] = fields.slice(3).map(Number);
        return {name: fields[1], tier: fields[2], slots, cpu, wall};
    });
}

/**
 * The rows without those of the steps that install and build.
 * @returns {Row[]}
 */
function suites() {
    return parse().filter(row => !row.name.startsWith('step/'));
}

/**
 * How long a run of these suites takes: either the cores or the slots limit it.
 * @param {Row[]} rows
 */
function seconds(rows, cores = CORES) {
    const sum = part => rows.reduce((total, row) => total + part(row), 0);
    const alone = sum(row => row.slots === SLOTS ? row.wall : 0);
    const cpu = sum(row => row.slots === SLOTS ? 0 : row.cpu);
    const occupied = sum(row => row.slots === SLOTS ? 0 : row.wall * row.slots);
    return alone + Math.max(cpu, occupied * CORES / SLOTS) / cores;
}

/** @param {Row[]} rows */
function exceededBudgets(rows) {
    return BUDGETS.flatMap(({tiers, minutes}) => {
        const needed = seconds(rows.filter(row => tiers.includes(row.tier))) / 60;
        return needed <= minutes ? [] : [`${tiers.join(' and ')}: ${needed.toFixed(1)} minutes recorded, but the budget is ${minutes}`];
    });
}

/**
 * The table, with the times of the suites that passed in a log of ctest.
 * @param {string} text
 * @param {string} log
 * @param {number} slowness Of the processor that the log is from.
 */
function withTimes(text, log, slowness) {
    const times = new Map();
    for (const section of log.split(/^\d+\/\d+ Test: /m)) {
        const found = section.match(
            /\[suite times\].*\n.*\n(\d+)m([\d.]+)s (\d+)m([\d.]+)s\n\[suite passed\]\n[^]*^Test time = +([\d.]+)/m);
        if (!found) continue;
        const [userMinutes, user, systemMinutes, system, wall] = found.slice(1).map(Number);
        const cpu = 60 * (userMinutes + systemMinutes) + user + system;
        times.set(section.split('\n', 1)[0], {cpu: cpu / slowness, wall: wall / slowness});
    }
    const column = number => String(Math.round(number)).padStart(5);
    return text.replace(/^[^#\n].*/gm, line => {
        const [row] = parse(line);
        const {cpu, wall} = times.get(row.name) ?? row;
        return `${row.name.padEnd(46)} ${row.tier.padEnd(8)} ${row.slots}${column(cpu)}${column(wall)}`;
    });
}

/**
 * A regular expression that matches exactly these suites.
 * @param {string[]} names
 */
function patternOf(names) {
    return `^(${names.join('|').replaceAll('.', '[.]')})$`;
}

module.exports = {FILE, SLOTS, parse, suites, seconds, exceededBudgets, withTimes, patternOf};
