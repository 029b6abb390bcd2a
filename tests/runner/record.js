// Writes the times of a run into tests/suites.txt, and fails if they exceed the default tier's budget.
// usage: node tests/runner/record.js LOG
'use strict';

const fs = require('node:fs');
const table = require('./suite_table.js');

fs.writeFileSync(table.FILE, table.withTimes(fs.readFileSync(table.FILE, 'utf8'), fs.readFileSync(process.argv[2], 'utf8')));
const rows = table.parse();
for (const problem of table.exceededBudgets(rows, 'warning')) console.error(`warning: ${problem}`);
for (const problem of table.exceededBudgets(rows, 'error')) {
    console.error(problem);
    process.exitCode = 1;
}
