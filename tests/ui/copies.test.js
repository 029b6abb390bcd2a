// Off-site copies on the page, in the disaster that they are for: the repository is lost.
'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const path = require('node:path');
const {after, before, test} = require('node:test');
const {Broker} = require('./broker.js');
const {assert_no_complaints, launch, patience, Session} = require('./browser.js');
const {until} = require('./until.js');

let broker, browser, admin, copy;

before(async () => {
    broker = await Broker.start({});
    await broker.addQueue('/', 'orders', 5, 'quorum');
    browser = await launch();
    admin = await Session.open(browser, broker, 'administrator');
    await admin.page.waitForSelector('#tabs');
    await admin.openList();
});

after(async () => {
    await browser?.close();
    await broker?.stop();
});

test('without a destination, the section says so', async () => {
    await admin.section('Off-site copies').click();
    await admin.see('Off-site copies are not configured.');
    assert_no_complaints(admin);
});

test('a new copy appears in the list, with its age at the top of the page', async () => {
    await broker.api('PUT', '/hot-backup/settings', {copy_to: path.join(broker.directory, '<b>copies')});
    await admin.see(/Last off-site copy\s+none\s+To /);
    await admin.see('... no copies ...');
    await admin.see('<b>copies');

    await broker.eval('rabbit_hot_backup_schedule:run_now().');
    copy = await until('the copy', patience, async () =>
        (await broker.api('GET', '/hot-backup/status')).last_copy?.backup);
    await admin.see(/Last off-site copy\s+\d+ \w+ ago/);
    await admin.page.locator(`#main [data-copy="${copy}"] .hb-green`).waitFor();
    assert_no_complaints(admin);
});

test('the destination is not read while the section is collapsed', async () => {
    await admin.section('Off-site copies').click();
    const reads = [];
    admin.page.on('request', request => request.url().includes('/hot-backup/copies') && reads.push(request));
    const first = copy;
    await until('the end of the first run', patience, async () =>
        await broker.eval('rabbit_hot_backup_schedule:run_now().') === 'ok');
    copy = await until('the second copy', patience, async () => {
        const last = (await broker.api('GET', '/hot-backup/status')).last_copy.backup;
        return last !== first && last;
    });
    // The page has handled one answer when it asks again, and the first may predate the copy.
    for (let refresh = 0; refresh < 3; refresh++) await admin.page.waitForResponse(/hot-backup\/status/);
    assert.equal(reads.length, 0);

    await admin.section('Off-site copies').click();
    await admin.page.locator(`#main [data-copy="${copy}"]`).waitFor();
    assert_no_complaints(admin);
});

test('a copy that lacks a part names its node', async () => {
    const listing = /hot-backup\/copies\?/;
    await admin.page.route(listing, async route => {
        const body = await (await route.fetch()).json();
        Object.assign(body.items[0], {verdict: 'degraded', problems: ['absent_parts'], absent_parts: ['rabbit@c']});
        await route.fulfill({json: body});
    });
    await admin.button('reload').click();
    await admin.see('degraded: lacks the part of rabbit@c here');
    await admin.page.unroute(listing);
    assert_no_complaints(admin);
});

test('a queue is restored from its copy after the repository is lost', async () => {
    fs.renameSync(broker.settings.REPOSITORY, broker.settings.REPOSITORY + '.lost');
    await broker.api('DELETE', '/queues/%2F/orders');
    await admin.openList();
    await admin.button('reload').click();
    await admin.page.click(`[data-copy="${copy}"] button`);
    await admin.see(`from the off-site copy of backup ${copy}`);
    await admin.page.locator('#main [data-choose="%2F/orders"]').check();
    await admin.button('plan').click();
    await admin.button('restore').click();
    await admin.outcome('restore', 'done').waitFor();
    assert.equal(await admin.outcome('restore', 'done').locator('a').count(), 0);
    assert.equal(await broker.messagesIn('/', 'orders'), 5);
    assert_no_complaints(admin);
});
