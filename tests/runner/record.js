// Writes the times of a run into tests/suites.txt.
// usage: node tests/runner/record.js LOG
'use strict';

const fs = require('node:fs');
const table = require('./suite_table.js');

const log = fs.readFileSync(process.argv[2], 'utf8');
fs.writeFileSync(table.FILE, table.withTimes(fs.readFileSync(table.FILE, 'utf8'), log));
