// Selects the suites for a change, and prints them as a regular expression for `tests/run.sh -R`.
// usage: node tests/runner/changed.js BUILD_DIRECTORY PATH_FROM_THE_TOP...
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const {projectFiles, usersByFile, weightsFrom} = require('./dependencies.js');
const {slowness} = require('./processor.js');
const table = require('./suite_table.js');

// On this machine, without the linters and the build.
const BUDGET_SECONDS = 300;
const LEAST_WEIGHT = 0.1;

/**
 * The rows of the build's suites, with the inputs that tests/watched_test.cmake has listed.
 * @param {string} build
 */
function readSuites(build) {
    const inputs = fs.readFileSync(path.join(build, 'suite_inputs.txt'), 'utf8').split('\n').map(line => line.split('\t'));
    const inputsOf = (row, kind) => inputs.filter(input => input[0] === row.name && input[1] === kind).map(input => input[2]);
    // tests/run.sh runs the linters itself, on the changed files only.
    return table.suites().filter(row => !row.name.startsWith('lint.'))
        .map(row => ({...row, programs: inputsOf(row, 'program'), sources: inputsOf(row, 'source'),
            covers: inputsOf(row, 'covers').map(text => new RegExp(text))}))
        .filter(suite => suite.sources.length > 0);
}

/** The suites that depend on a file, the strongest dependency first, with its weight relative to that. */
function rank(file, suites, users) {
    const weights = weightsFrom(file, users);
    // tests/ mirrors the sources.
    const isMirror = suite => file.split('/').slice(0, -1).includes(suite.name.split('.')[0]);
    const weightOf = suite => [...new Set(suite.sources)].reduce((sum, source) => sum + (weights.get(source) ?? 0), 0) *
        (isMirror(suite) ? 3 : 1) / (/[.](debian|4[.]3)$/.test(suite.name) ? 3 : 1);
    const ranking = suites.map(suite => ({suite, weight: weightOf(suite)})).filter(entry => entry.weight > 0)
        .sort((a, b) => b.weight - a.weight);
    // No source refers to a CMakeLists.txt, a helper program, or each file in a directory of samples.
    if (ranking.length === 0) return suites.filter(isMirror).map(suite => ({suite, weight: 1}));
    return ranking.map(({suite, weight}) => ({suite, weight: weight / ranking[0].weight}));
}

/**
 * Always selects the suites that cover a changed file, and the one that depends on it most. More follow by weight while they fit.
 * @param {string[]} changed
 * @param {number} budget In the seconds of tests/suites.txt.
 * @returns {{selected: string[], omitted: string[]}}
 */
function select(changed, suites, users, budget) {
    const rankings = changed.map(file => rank(file, suites, users));
    const selected = new Set([
        ...suites.filter(suite => suite.covers.some(pattern => changed.some(file => pattern.test(file)))),
        ...rankings.flatMap(ranking => ranking.slice(0, 1)).map(entry => entry.suite)]);
    const omitted = new Set();
    for (const {suite, weight} of rankings.flat().sort((a, b) => b.weight - a.weight)) {
        if (selected.has(suite)) continue;
        const fits = weight >= LEAST_WEIGHT && table.seconds([...selected, suite]) <= budget;
        (fits ? selected : omitted).add(suite);
    }
    const names = set => [...set].map(suite => suite.name);
    return {selected: names(selected), omitted: names(omitted)};
}

/**
 * @param {string} build
 * @param {string[]} changed
 */
function selectFor(build, changed) {
    return select(changed, readSuites(build), usersByFile([...projectFiles(), ...changed]), BUDGET_SECONDS / slowness());
}

if (require.main === module) {
    const [build, ...changed] = process.argv.slice(2);
    const {selected, omitted} = selectFor(build, changed);
    if (omitted.length > 0) {
        console.error(`${omitted.length} more suites depend on the change but are not run. The closest: ${omitted.slice(0, 8).join(', ')}`);
    }
    if (selected.length > 0) console.log(table.patternOf(selected));
}

module.exports = {readSuites, select, selectFor};
