// Reads and updates tests/suites.txt, and checks its times against the budgets.
'use strict';

const fs = require('node:fs');
const path = require('node:path');

const FILE = path.join(__dirname, '../suites.txt');
const CORES = 2;
const SLOTS = 6;
const BUDGETS = [
    {tiers: ['default'], minutes: 25, severity: 'error'},
    {tiers: ['default', 'extended'], minutes: 65, severity: 'warning'},
];

/** @typedef {{name: string, tier: string, slots: number, cpu: number, wall: number}} Row */

/** @returns {Row[]} */
function parse(text = fs.readFileSync(FILE, 'utf8')) {
    return text.split('\n').filter(line => !/^(#|$)/.test(line)).map(line => {
        const fields = line.match(/^(\S+) +(default|extended|soak) +([1-6]) +(\d+) +(\d+)$/);
        if (!fields) throw new Error(`invalid line in ${FILE}: "${line}"; expected NAME default|extended|soak SLOTS CPU WALL`);
        const [slots, cpu, wall] = fields.slice(3).map(Number);
        return {name: fields[1], tier: fields[2], slots, cpu, wall};
    });
}

/**
 * How long a run of these suites takes: either the cores or the slots limit it.
 * @param {Row[]} rows
 */
function seconds(rows) {
    const sum = part => rows.reduce((total, row) => total + part(row), 0);
    return Math.max(sum(row => row.slots === SLOTS ? row.wall * CORES : row.cpu) / CORES,
                    sum(row => row.wall * row.slots) / SLOTS);
}

/**
 * @param {Row[]} rows
 * @param {'error' | 'warning'} severity
 */
function exceededBudgets(rows, severity) {
    return BUDGETS.filter(budget => budget.severity === severity).flatMap(({tiers, minutes}) => {
        const needed = seconds(rows.filter(row => tiers.includes(row.tier))) / 60;
        return needed <= minutes ? [] : [`${tiers.join(' and ')}: ${needed.toFixed(1)} minutes recorded, but the budget is ${minutes}`];
    });
}

/**
 * The table, with the times of the suites that passed in a log of ctest.
 * @param {string} text
 * @param {string} log
 */
function withTimes(text, log) {
    const times = new Map();
    for (const section of log.split(/^\d+\/\d+ Test: /m)) {
        const found = section.match(
            /\[suite times\].*\n.*\n(\d+)m([\d.]+)s (\d+)m([\d.]+)s\n\[suite passed\]\n[^]*^Test time = +([\d.]+)/m);
        if (!found) continue;
        const [userMinutes, user, systemMinutes, system, wall] = found.slice(1).map(Number);
        times.set(section.split('\n', 1)[0], {cpu: 60 * (userMinutes + systemMinutes) + user + system, wall});
    }
    const column = number => String(Math.round(number)).padStart(5);
    return text.replace(/^[^#\n].*/gm, line => {
        const [row] = parse(line);
        const {cpu, wall} = times.get(row.name) ?? row;
        return `${row.name.padEnd(46)} ${row.tier.padEnd(8)} ${row.slots}${column(cpu)}${column(wall)}`;
    });
}

module.exports = {FILE, SLOTS, parse, seconds, exceededBudgets, withTimes};
