// A quick measurement of this machine's processor against that of tests/suites.txt.
'use strict';

const zlib = require('node:zlib');

// What the work below takes on a 2.0 GHz Skylake Xeon.
const REFERENCE_MICROSECONDS = 33000;
const REPETITIONS = 5;

/**
 * How many times longer this processor needs than the reference. It measures CPU time, so the
 * machine's load hardly matters.
 * @returns {number}
 */
function slowness() {
    const rows = Array.from({length: 60000}, (_, i) => ({n: i * 7919 % 10007, q: `queue ${i % 997}`}));
    const text = Buffer.from(JSON.stringify(rows));
    const times = Array.from({length: REPETITIONS}, () => {
        const before = process.cpuUsage();
        zlib.deflateSync(text);
        const {user, system} = process.cpuUsage(before);
        return user + system;
    });
    return Math.min(...times) / REFERENCE_MICROSECONDS;
}

module.exports = {slowness};
