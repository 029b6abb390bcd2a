// The selection of `tests/run.sh --changed`, on this tree.
'use strict';

const assert = require('node:assert/strict');
const {test} = require('node:test');
const {readSuites, select} = require('./changed.js');
const {projectFiles, usersByFile} = require('./dependencies.js');
const table = require('./suite_table.js');

const files = projectFiles();
const users = usersByFile(files);
const suites = readSuites(process.env.HOT_BACKUP_BUILD);
const BUDGET = 300;
const selectedFor = (...changed) => select(changed, suites, users, BUDGET).selected;

test('every file selects a suite', () => {
    // The linters check the dotfiles. The others are run by hand, or by --matrix.
    const exempt = /^([.]|tests\/(bench|matrix)\/|tests\/(schedule\/upgrade|transfer\/across)_test)|\/fuzz_/;
    const isCovered = file => suites.some(suite => suite.covers.some(pattern => pattern.test(file)));
    assert.deepEqual(files.filter(file => !exempt.test(file) && !isCovered(file) && selectedFor(file).length === 0), []);
});

for (const [prefix, ...expected] of [
    ['sidecar/lost_nodes/', 'restore.recovery_plan', 'restore.beside_cluster'],
    ['sidecar/cli/transfer/', 'transfer.command'],
    ['sidecar/storage/s3/', 's3.parts', 's3.server'],
    ['sidecar/capture/cut.cpp', 'exactness.cuts', 'exactness.cluster'],
    ['sidecar/rabbitmq/file_rules.cpp', 'exactness.cuts', 'rabbitmq.file_rules'],
    ['sidecar/backup/image.cpp', 'exactness.cuts'],
    ['plugin/src/stop/rabbit_hot_backup_holder.erl', 'exactness.cuts', 'plugin.holder'],
    ['plugin/src/schedule/rabbit_hot_backup_schedule.erl', 'schedule.runs', 'plugin.dialyzer'],
    ['plugin/page/', 'ui.page'],
    ['docs/openapi.json', 'management.openapi'],
    ['docs/restore.md', 'install.documents', 'tools.manual']]) {
    test(`${prefix} selects ${expected.join(' and ')}`, () => {
        const selected = selectedFor(...files.filter(file => file.startsWith(prefix)));
        assert.deepEqual(expected.filter(name => !selected.includes(name)), []);
    });
}

test('a file of test cases selects only its suite', () => {
    assert.deepEqual(selectedFor('tests/transfer/harm_test.cpp'), ['transfer.command']);
});

test('a header that everything includes stays within the budget, and the rest is named', () => {
    const {selected, omitted} = select(['sidecar/base/error.hpp'], suites, users, BUDGET);
    assert.ok(table.seconds(suites.filter(suite => selected.includes(suite.name))) <= BUDGET);
    assert.ok(omitted.length > 50);
});
