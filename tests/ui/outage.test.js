// Three nodes that do not run as root, an administrator on two of them, and a bucket that fails.
'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const path = require('node:path');
const {after, before, test} = require('node:test');
const {Broker} = require('./broker.js');
const {launch, patience, Session} = require('./browser.js');

const option = /(^|\s)--[a-z]/;
let broker, browser, admin, other;

before(async () => {
    assert.notEqual(process.getuid(), 0);
    broker = await Broker.start({queues: 1, nodes: 3, bucket: true,
                                 configuration: ['hot_backup.min_free_space = 0']});
    await broker.addQueue('/', 'orders', 20, 'quorum');
    browser = await launch();
    admin = await Session.open(browser, broker, 'administrator');
    other = await Session.open(browser, broker.others[1], 'guest');
    for (const session of [admin, other]) {
        await session.page.waitForSelector('#tabs');
        await session.openList();
    }
});

after(async () => {
    await browser?.close();
    await broker?.stop();
});

function copy_problem(session) {
    return session.page.locator('.hb-verdict [data-code^=copy_]').first();
}

async function await_green() {
    for (const session of [admin, other]) {
        await session.openList();
        await session.page.locator('[data-protection=protected]').waitFor({timeout: 2 * patience});
    }
}

test('setup names a destination that the broker may not write to', async () => {
    const forbidden = path.join(broker.directory, 'forbidden');
    fs.mkdirSync(forbidden, {mode: 0o555});
    await admin.page.fill('#hb-setup-copy', path.join(forbidden, 'copies'));
    await admin.button('plan_setup').click();
    await admin.page.locator('.form-popup-warn').getByText(/user cannot write to/).waitFor();
    assert.doesNotMatch(await admin.text('.form-popup-warn'), /\.\./);
});

test('setup with a bucket protects all nodes', async () => {
    const key = path.join(broker.directory, 'hot-backup.key');
    const [download] = await Promise.all(
        [admin.page.waitForEvent('download'), admin.button('download_key').click()]);
    await download.saveAs(key);
    await admin.page.fill('#hb-setup-copy', 's3://backups/copies');
    await admin.page.setInputFiles('#hb-setup-key', key);
    await admin.button('plan_setup').click();
    await admin.button('set_up').click();
    await admin.outcome('setup', 'done').waitFor({timeout: 3 * patience});
    await await_green();
});

test('without the bucket, no page is green or says "none"', async () => {
    broker.killBucket();
    // The last copy of an unchanged broker stays current, and any copy may be three minutes late.
    await broker.addQueue('/', 'invoices', 1);
    for (const session of [admin, other]) {
        await copy_problem(session).waitFor({timeout: 3 * patience});
        assert.equal(await session.page.locator('[data-protection=protected]').count(), 0);
        assert.doesNotMatch(await session.text('.hb-verdict'), option);
    }
    await other.section('Off-site copies').click();
    await other.see(/s3:\/\/backups\/copies is not responding/);
    assert.doesNotMatch(await other.text(), /no copies/);
});

test('a shorter retention of the unreadable copies is saved only after a question', async () => {
    await other.visit('#/hot-backup/settings');
    other.answer = null;
    await other.page.fill('[name="copy_to.retention.keep_daily"]', '1');
    const asked = other.page.waitForEvent('dialog', {timeout: 2 * patience});
    await other.button('save_settings').click();
    await other.see(/If the storage does not respond/);
    assert.match((await asked).message(), /s3:\/\/backups\/copies cannot be read now/);
});

test('a purge is undone during the outage', async () => {
    await broker.api('DELETE', '/queues/%2F/orders/contents');
    await admin.visit('#/hot-backup/undo');
    await admin.button('list_events').click();
    await admin.page.click('.hb-events tr:has-text("purge"):has-text("queue orders") a');
    await admin.button('restore').click();
    await admin.outcome('restore', 'done').getByText(/Restored 20 messages/).waitFor();
    assert.equal(await broker.messagesIn('/', 'orders'), 20);
});

test('the pages turn green when the bucket is back', async () => {
    broker.startBucket();
    await await_green();
});
