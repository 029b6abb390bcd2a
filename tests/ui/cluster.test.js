// The page of a cluster's nodes: one backup of all of them, how far each is, and what a missing node
// means.
'use strict';

const assert = require('node:assert/strict');
const {after, before, test} = require('node:test');
const {Broker} = require('./broker.js');
const {assert_no_complaints, launch, patience, refused, Session} = require('./browser.js');
const {until} = require('./until.js');

let broker, other, nodes, browser, admin, elsewhere;

before(async () => {
    // Three nodes: Khepri needs a majority when one is down.
    broker = await Broker.start({nodes: 3});
    nodes = [broker, ...broker.others];
    await broker.addQueue('/', 'both', 3, 'quorum');
    // Its replicas are on `broker` and `other` only.
    [, other] = nodes;
    await broker.eval('ok = rabbit_quorum_queue:delete_member(<<"/">>, <<"both">>, ' +
                      `'${nodes[2].settings.NODE}').`);
    await other.addQueue('/', 'far', 3);
    browser = await launch();
    admin = await Session.open(browser, broker, 'administrator');
    elsewhere = await Session.open(browser, other, 'administrator');
    for (const session of [admin, elsewhere]) {
        await session.page.waitForSelector('#tabs');
        await session.openList();
    }
});

after(async () => {
    await browser?.close();
    await broker?.stop();
});

test('every page shows how far all nodes are', async () => {
    for (const node of nodes) await node.setting('rate_limit', 5000);
    await admin.button('create').click();
    for (const session of [admin, elsewhere]) {
        const rows = session.page.locator('.hb-job[data-running=backup] ~ .hb-nodes tbody tr');
        await until('the progress of all', patience, async () => {
            const texts = await rows.allInnerTexts();
            return texts.length === 3 && texts.every(text => /[\d.]+ \w*B of [\d.]+ \w*B/.test(text));
        });
        const names = (await rows.locator('td:first-child').allInnerTexts()).sort();
        assert.deepEqual(names, nodes.map(node => node.settings.NODE).sort());
    }
    await admin.page.locator('.hb-job[data-running=backup] button').click();
    for (const node of nodes) await node.setting('rate_limit', 0);
    for (const session of [admin, elsewhere]) {
        await session.outcome('backup', 'cancelled').waitFor();
        assert.equal(await session.page.locator('.hb-nodes').count(), 0);
        assert_no_complaints(session);
    }
});

test('the backup of all is on every page, with the pause of each and their overlap', async () => {
    await admin.button('create').click();
    await admin.outcome('backup', 'done').waitFor();
    await admin.see(/3 nodes paused simultaneously, for at most \d+\.\d ms\./);
    const [{backup}] = await broker.backups();
    for (const session of [admin, elsewhere]) {
        await session.openList();
        await session.page.locator(`tr[data-backup="${backup}"]`).getByText(/cluster .*, 3 nodes/)
            .waitFor();
        await session.openBackup(backup);
        await session.see(/^at most \d+\.\d ms, all nodes paused simultaneously.*\(confirmed by .*\), \d+ attempt/);
        const parts = await session.page.locator('.hb-parts tbody tr').allInnerTexts();
        assert.equal(parts.length, 3);
        for (const node of nodes) {
            assert.ok(parts.some(part => part.includes(node.settings.NODE) &&
                                         /\d+\.\d ms/.test(part)));
        }
        assert.equal(await session.page.locator('.hb-affected').count(), 0);
        // An archive needs all parts in one repository.
        await session.see(/cannot be downloaded here/);
        assert.equal(await session.button('download').count(), 0);
        await assert.rejects(session.broker.api('GET', `/hot-backup/backups/${backup}/download`), /: 404 .*is not in repository/);
        // Each node shows its own files.
        await session.section('Files').click();
        await session.see(new RegExp(`^Showing the files of ${session.broker.settings.NODE}\\. `));
        await session.page.locator('.hb-files tbody tr').first().waitFor();
        await session.section('Configuration').click();
        await session.page.locator('.hb-configuration').first().waitFor();
        assert_no_complaints(session);
    }
});

test('a node that is missing is named, with the queues that it matters for', async () => {
    const known = (await broker.backups()).map(each => each.backup);
    await other.eval('ok = rabbit:stop().');
    await admin.openList();
    await admin.page.fill('#hb-tags', 'partial');
    await admin.button('create').click();
    const backup = await until('the backup', patience, async () =>
        (await broker.backups()).map(each => each.backup).find(id => !known.includes(id)));
    await admin.openBackup(backup);
    await admin.see(other.settings.NODE);
    assert.match(await admin.text(), /Tags\s+partial/);
    assert.match(await admin.text(), /Retention\s+keeps it until/);
    const row = name => admin.page.locator('.hb-affected tr', {hasText: name});
    assert.match(await row('far').innerText(), /0 of 1\s+lost/);
    assert.match(await row('both').innerText(), /1 of 2\s+no quorum/);

    // Without that node, only this node's part of a complete backup can be deleted.
    await admin.openList();
    await admin.see(new RegExp(`It lacks ${other.settings.NODE}\\.`));
    const has = async (node, id) => (await node.backups()).some(each => each.backup === id);
    await admin.openBackup(known[0]);
    await admin.button('remove', known[0]).click();
    await until('the deletion', patience, async () => !await has(broker, known[0]));
    assert.match(admin.dialogs.pop(), /^Nothing was deleted.*this node only\?$/s);
    assert.match(admin.dialogs.pop(), /on all nodes\?/);
    assert.ok(await has(nodes[2], known[0]));
    assert_no_complaints(admin, refused('(404|500)'));
});
