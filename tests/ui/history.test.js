// The section Backups on the page of a queue, and the deleted queues on the list of backups.
'use strict';

const assert = require('node:assert/strict');
const {after, before, test} = require('node:test');
const {Broker} = require('./broker.js');
const {assert_no_complaints, launch, Session} = require('./browser.js');

const odd = '<img src=x onerror=alert(1)> a/b%2F&';
const backups = [];
let broker, browser, admin;

before(async () => {
    broker = await Broker.start({queues: 3});
    await broker.addQueue('/', odd, 3, 'quorum');
    for (const messages of [6, 8, 10]) {
        await broker.addQueue('/', 'orders', messages);
        backups.push(await broker.backUp());
    }
    browser = await launch();
    admin = await Session.open(browser, broker, 'administrator');
    await admin.page.waitForSelector('#main h1');
});

after(async () => {
    await browser?.close();
    await broker?.stop();
});

async function open_queue(session, name) {
    await session.visit('#/');
    await session.page.waitForSelector('#main h1:has-text("Overview")');
    await session.visit(`#/queues/%2F/${encodeURIComponent(name)}`);
    await session.page.waitForSelector('#main h2:text-is("Delete")');
}

// Waits until the management UI has refreshed its page, and the section has had its turn.
async function refreshed(session) {
    for (let round = 0; round < 2; ++round) {
        await session.page.waitForResponse(/\/api\/queues\/%2F\/orders\/bindings/);
    }
}

async function screenshot(name, selector) {
    if (!process.env.HOT_BACKUP_SCREENSHOTS) return;
    await admin.page.locator(selector).screenshot({path: `${process.env.HOT_BACKUP_SCREENSHOTS}/${name}.png`});
}

async function restore_now(messages) {
    await admin.button('restore').click();
    await admin.outcome('restore', 'done').getByText(new RegExp(` ${messages} messages delivered`)).waitFor();
}

test('three clicks undo a purge, although the statistics of the backup after it lag', async () => {
    await broker.api('DELETE', '/queues/%2F/orders/contents');
    backups.push(await broker.backUp());
    await open_queue(admin, 'orders');

    await admin.section('Backups').click();
    await admin.see('Dropped from 24 messages to 0 between');
    assert.equal(await admin.page.inputValue('#hb-backup'), backups[2]);
    assert.equal(await admin.page.locator('#hb-queue path.hb-depth-fall').count(), 1);
    await admin.button('plan_queue').click();
    await admin.button('restore').waitFor();
    assert.equal(await admin.page.locator('#hb-missing').count(), 0);
    await screenshot('ui-queue', '#hb-queue');
    await restore_now(24);
    assert.equal(await broker.messagesIn('/', 'orders'), 24);
    assert_no_complaints(admin);
});

test('a refresh asks nothing and keeps the choice; a queue that is not empty gets what it lacks', async () => {
    await broker.api('POST', '/queues/%2F/orders/get', {count: 4, ackmode: 'ack_requeue_false', encoding: 'auto'});
    await open_queue(admin, 'orders');
    await admin.page.click(`#hb-queue [data-backup="${backups[1]}"]`);
    await admin.page.waitForSelector(`#hb-queue [data-backup="${backups[1]}"] .hb-depth-chosen`);
    const asked = [];
    const note = request => request.url().includes('/api/hot-backup') && asked.push(request.url());
    admin.page.on('request', note);
    await refreshed(admin);
    admin.page.off('request', note);
    assert.deepEqual(asked, []);
    assert.equal(await admin.page.inputValue('#hb-backup'), backups[1]);

    await admin.page.selectOption('#hb-backup', backups[2]);
    await admin.button('plan_queue').click();
    assert.equal(await admin.page.isChecked('#hb-missing'), true);
    await screenshot('ui-queue-missing', '#hb-queue');
    await restore_now(4);
    assert.equal(await broker.messagesIn('/', 'orders'), 24);
    assert.deepEqual(admin.dialogs, []);
    assert_no_complaints(admin);
});

test('a purge since the newest backup preselects that one', async () => {
    await open_queue(admin, 'orders');
    await admin.page.waitForSelector('#hb-backup');
    backups.push(await broker.backUp());
    await admin.page.click('#main h2:text-is("Purge")');
    await admin.page.click('#main input[value="Purge Messages"]');
    await admin.see('Dropped from 24 messages to 0 since the last backup');
    assert.equal(await admin.page.inputValue('#hb-backup'), backups[4]);
    await admin.page.click('.form-popup-info span');
    assert_no_complaints(admin);
});

test('the node keeps a history while the backups stay the same', async () => {
    const history = () => broker.api('GET', '/hot-backup/history?queue=orders');
    const first = await history();
    assert.deepEqual(first.depths.map(depth => [depth.messages, depth.estimated]),
                     [6, 14, 24, 0, 24].map(messages => [messages, false]));
    const run = '{rabbit_hot_backup_history, run, 2}';
    await broker.eval(`1 = erlang:trace_pattern(${run}, true, [call_count]).`);
    assert.deepEqual(await history(), first);
    await broker.api('GET', '/hot-backup/history?queue=other');
    assert.equal(await broker.eval(`erlang:trace_info(${run}, call_count).`), '{call_count,1}');
});

test('a deleted queue is listed and restored, and its name stays text', async () => {
    await broker.api('DELETE', `/queues/%2F/${encodeURIComponent(odd)}`);
    await admin.openList();
    const rows = admin.page.locator('.hb-deleted tbody tr');
    await rows.getByText(odd).waitFor();
    assert.equal(await rows.count(), 1);
    assert.equal(await admin.page.locator('#main img').count(), 0);
    await screenshot('ui-deleted', '#main');
    await rows.getByRole('button', {name: 'Restore...'}).click();
    await restore_now(3);
    assert.equal(await broker.messagesIn('/', odd), 3);
    assert.deepEqual((await broker.api('GET', '/hot-backup/deleted-queues')).items, []);

    await open_queue(admin, odd);
    await admin.button('plan_queue').click();
    await admin.page.waitForSelector('#hb-missing');
    assert.equal(await admin.page.locator('#hb-queue img').count(), 0);
    assert_no_complaints(admin);
});

test('the restore that history recommends works for a deleted queue', async () => {
    await broker.api('DELETE', '/queues/%2F/orders');
    await broker.backUp();
    const fall = (await broker.api('GET', '/hot-backup/history?queue=orders')).falls.pop();
    assert.deepEqual([fall.kind, fall.restore_from], ['deleted', backups[4]]);
    const {id} = await broker.api('POST', `/hot-backup/backups/${fall.restore_from}/restore`,
                                  {queues: ['//orders'], missing: true});
    await broker.finished(id);
    assert.equal(await broker.messagesIn('/', 'orders'), 24);
});

test('other users get no section', async () => {
    const other = await Session.open(browser, broker, 'monitoring');
    await other.page.waitForSelector('#main h1');
    await open_queue(other, 'orders');
    assert.equal(await other.page.locator('#hb-queue').count(), 0);
    assert_no_complaints(other);
    await other.close();
});
