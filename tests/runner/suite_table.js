// Reads and updates tests/suites.txt.
'use strict';

const fs = require('node:fs');
const path = require('node:path');

const FILE = path.join(__dirname, '../suites.txt');
const SLOTS = 6;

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
        const cpu = 60 * (userMinutes + systemMinutes) + user + system;
        times.set(section.split('\n', 1)[0], {cpu, wall});
    }
    const column = number => String(Math.round(number)).padStart(5);
    return text.replace(/^[^#\n].*/gm, line => {
        const [row] = parse(line);
        const {cpu, wall} = times.get(row.name) ?? row;
        return `${row.name.padEnd(46)} ${row.tier.padEnd(8)} ${row.slots}${column(cpu)}${column(wall)}`;
    });
}

module.exports = {FILE, SLOTS, parse, withTimes};
