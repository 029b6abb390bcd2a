// The pictures of the documentation: a node with some queues, backed up again and again while they
// fill. They go to where HOT_BACKUP_SCREENSHOTS says; docs/images is written to on request only.
'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const {after, before, test} = require('node:test');
const {Broker} = require('./broker.js');
const {assert_no_complaints, launch, Session} = require('./browser.js');
const {until} = require('./until.js');

const wanted = process.env.HOT_BACKUP_SCREENSHOTS;
const directory = wanted || fs.mkdtempSync(path.join(os.tmpdir(), 'hot-backup-ui-'));
const queues = {orders: 'quorum', 'orders.retry': 'quorum', invoices: 'classic', mails: 'classic',
                'audit-log': 'classic'};

const offsite = path.join(process.env.HOT_BACKUP_OFFSITE_DISK, 'offsite');
// The schedule, at 02:30, must not add a backup while the test runs.
const is_night_in_europe = (new Date().getUTCHours() + 1) % 24 < 3;
const time_zone = is_night_in_europe ? 'Asia/Tokyo' : 'Europe/Berlin';
let broker, browser, admin;

before(async () => {
    broker = await Broker.start({configuration: [`hot_backup.time_zone = ${time_zone}`]});
    // Of what every throw-away broker has, only a little is to be seen.
    for (const {name} of await broker.api('GET', '/vhosts')) {
        if (name !== '/') await broker.api('DELETE', `/vhosts/${encodeURIComponent(name)}`);
    }
    for (const {name, exclusive} of await broker.api('GET', '/queues/%2F')) {
        if (!exclusive) await broker.api('DELETE', `/queues/%2F/${encodeURIComponent(name)}`);
    }
    await broker.api('PUT', '/vhosts/shop', {});
    await broker.allow('guest', 'shop');
    browser = await launch();
    admin = await Session.open(browser, broker, 'administrator', undefined, {timezoneId: time_zone});
    await admin.page.waitForSelector('#tabs');
});

after(async () => {
    await browser?.close();
    await broker?.stop();
    if (!wanted) fs.rmSync(directory, {recursive: true, force: true});
});

async function screenshot(name, clip) {
    await admin.page.mouse.move(0, 0);
    await admin.page.evaluate(() => window.scrollTo(0, 0));
    await admin.page.screenshot({path: path.join(directory, `${name}.png`),
                                 animations: 'disabled', clip});
    await admin.assertAccessible();
}

// The node counts the messages of a queue every few seconds.
function counted(messages) {
    return until('the statistics', 60_000, async () =>
        (await broker.api('GET', '/queues/shop')).every(queue => queue.messages === messages));
}

test('the setup form', async () => {
    await admin.openList();
    await admin.page.fill('#hb-setup-copy', offsite);
    await admin.button('plan_setup').click();
    await admin.button('set_up').waitFor();
    await screenshot('ui-setup');
    await broker.api('PUT', '/hot-backup/settings', {
        schedule: '30 2 * * *', 'retention.keep_within': '1d', 'retention.keep_last': 7,
        'retention.keep_daily': 30, 'retention.keep_monthly': 12
    });
    await admin.openSettings();
});

test('a list of backups', async () => {
    let messages = 0;
    for (let round = 0; round < 6; ++round) {
        messages += 5 + round * 3;
        for (const [name, type] of Object.entries(queues)) {
            await broker.addQueue('shop', name, 5 + round * 3, type);
        }
        await counted(messages);
        const id = await broker.backUp(round === 2 ? {tags: ['pre-upgrade']} : {});
        if (round === 2) {
            await broker.api('PUT', `/hot-backup/backups/${id}/protection`,
                             {reason: 'before the upgrade'});
        }
    }
    await broker.api('PUT', '/hot-backup/settings', {copy_to: offsite});
    await until('the schedule to take the order', 120_000, async () =>
        await broker.eval('rabbit_hot_backup_schedule:run_now().') === 'ok');
    await until('the copy', 120_000, async () => (await broker.api('GET', '/hot-backup/status')).last_copy);
    await broker.api('DELETE', '/queues/shop/invoices');
    await broker.api('DELETE', '/queues/shop/orders/contents');
    await admin.openList();
    assert.equal(await admin.page.locator('.hb-backups tbody tr').count(), 7);
    await admin.page.click('[data-code=no_drill] [data-action=drill]');
    await admin.outcome('drill', 'done').waitFor();
    await admin.page.waitForSelector('[data-protection=protected]');
    await admin.page.setViewportSize({width: 1366, height: 1080});
    assert.match(await admin.text('[data-explains=undo]'), /^Undo returns .* Restore returns /);
    await screenshot('ui-backups');
});

test('what is configured', async () => {
    await admin.openSettings();
    const value = name => admin.page.inputValue(`#hb-settings [name="${name}"]`);
    assert.equal(await value('schedule'), '30 2 * * *');
    assert.equal(await value('retention.keep_daily'), '30');
    await admin.page.locator('#hb-settings [name=schedule]').fill('30 2,14 * * *');
    await admin.page.locator('[data-next=schedule]').getByText(/14:30/).waitFor();
    assert.equal(await admin.page.locator('tr:has([name="retention.keep_daily"]) sub:has-text("Overrides")').count(), 1);
    await screenshot('ui-settings');
});

test('one backup', async () => {
    const [{backup}] = await broker.backups();
    await admin.openBackup(backup);
    await admin.page.locator('.hb-queues tbody tr').nth(4).waitFor();
    await screenshot('ui-backup');
});

test('a restore', async () => {
    await admin.page.setViewportSize({width: 1366, height: 560});
    await admin.page.click(
        '.hb-queues tr:has(bdi:text-is("orders")) a:text-is("Restore...")');
    await admin.button('restore').waitFor();
    await screenshot('ui-restore');
});

test('messages of a queue, and a search', async () => {
    await admin.page.setViewportSize({width: 1366, height: 700});
    await admin.page.getByText('Browse its messages').click();
    await admin.page.fill('#hb-grep', 'message 4');
    await admin.page.click('#hb-look');
    await admin.page.check('[data-message="5"]');
    await screenshot('ui-messages');
    await admin.visit('#/hot-backup/search');
    await admin.button('search').waitFor();
    await admin.page.fill('#hb-grep', 'message 19');
    await admin.button('search').click();
    await admin.page.locator('.hb-hits tr', {hasText: 'invoices'}).getByRole('checkbox').check();
    await screenshot('ui-search');
    assert_no_complaints(admin);
});

test('the status after a continuous setup, for the README', async () => {
    const {job} = await broker.api('POST', '/hot-backup/setup', {continuous: true, replace: true, yes: true});
    await broker.finished(job);
    // Times in UTC are short enough for the narrow tiles.
    await admin.close();
    admin = await Session.open(browser, broker, 'administrator', undefined, {viewport: {width: 1170, height: 800}});
    await admin.page.waitForSelector('#tabs');
    await admin.openList();
    await admin.page.waitForSelector('[data-protection=protected]');
    await admin.page.waitForSelector('#hb-create:enabled');
    await admin.page.evaluate(() => window.scrollTo(0, 0));
    const tabs = await admin.page.locator('.hb-tabs').boundingBox();
    const columns = await admin.page.locator('.hb-columns').boundingBox();
    const margin = 8;
    await screenshot('ui-readme', {x: columns.x - margin, y: tabs.y - margin, width: columns.width + 2 * margin,
                                   height: columns.y + columns.height - tabs.y + margin});
    assert_no_complaints(admin);
});
