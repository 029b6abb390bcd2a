// A backup each minute: the moment that one wants back, and a list of ten thousand.
'use strict';

const assert = require('node:assert/strict');
const {execFileSync} = require('node:child_process');
const {after, before, test} = require('node:test');
const {Broker} = require('./broker.js');
const {assert_no_complaints, launch, patience, refused, Session} = require('./browser.js');
const {until} = require('./until.js');

let broker, browser, admin;

before(async () => {
    broker = await Broker.start();
    await broker.addQueue('/', 'orders', 12);
    browser = await launch();
    admin = await Session.open(browser, broker, 'administrator');
});

after(async () => {
    await browser?.close();
    await broker?.stop();
});

// As the field takes it, in the zone of the browser, which is UTC. It has no seconds that are 0.
function in_field(time) {
    return new Date(time).toISOString().slice(0, 19).replace(/:00$/, '');
}

test('a queue as it was before it was purged is two clicks from its moment', async () => {
    const old = await broker.backUp();
    const instant = (await broker.backups())[0].instant;
    // The field knows no more than seconds.
    const purged = Math.ceil(new Date(instant) / 1000) * 1000 + 1000;
    await until('the next second', patience, () => Date.now() > purged);
    await broker.api('DELETE', '/queues/%2F/orders/contents');
    await broker.backUp();

    await admin.openList();
    await admin.button('find_moment').click();
    await admin.page.locator('.form-popup-warn').getByText(/No point in time given/).waitFor();
    await admin.page.fill('#hb-moment', '2020-01-01T00:00');
    await admin.button('find_moment').click();
    await admin.see('No backup was taken at or before 2020-01-01 00:00:00 UTC');
    await admin.page.fill('#hb-moment', in_field(purged));
    await admin.button('find_moment').click();
    await admin.see(/was taken at .* UTC, .* before the requested time/);
    const queue = admin.page.locator('.hb-then tr', {has: admin.page.locator('bdi:text-is("orders")')});
    assert.equal(await queue.locator('td').nth(3).innerText(), '12');

    await queue.locator('button').click();
    await admin.page.waitForURL(`**/#/hot-backup/backups/${old}/restore/%2F/orders`);
    await admin.see(/(?<!about )\b12 messages\s+into/);
    await admin.button('restore').click();
    await admin.outcome('restore', 'done').getByText(/12 messages delivered/).waitFor();
    assert.equal(await broker.messagesIn('/', 'orders'), 12);
    assert_no_complaints(admin);
});

test('the timeline selects a backup by mouse and by keyboard', async () => {
    const [newer, older] = (await broker.backups()).map(each => each.backup);
    const selected = id => admin.page.locator('.hb-moment').getByText(id).waitFor();
    await admin.openList();
    await admin.page.locator('#hb-chart g').first().click();
    await selected(older);
    await admin.page.keyboard.press('ArrowRight');
    await selected(newer);
    await admin.page.keyboard.press('Home');
    await selected(older);
    assert_no_complaints(admin);
});

test('a request that gets no answer delays no other part of the page', async () => {
    const session = await Session.open(browser, broker, 'administrator', page =>
        page.route(/hot-backup\/(deleted-queues|timeline|jobs)/, () => {}));
    await session.visit('#/hot-backup');
    await session.page.waitForSelector('[data-code=no_schedule]');
    await session.page.waitForSelector('tr[data-backup]');
    await session.page.click('[data-code=no_schedule] a');
    await session.page.waitForSelector('[name=schedule]:focus');
    assert_no_complaints(session);
    await session.close();
});

// As if there had been a backup each minute before the real ones.
async function pretend(count) {
    const missing = count - (await broker.backups()).length;
    const {repository} = await broker.api('GET', '/hot-backup/status');
    execFileSync(process.env.HOT_BACKUP_REPEAT_BACKUP, [repository.path, String(missing), '60']);
}

test('ten thousand backups make a short page, with labelled axes and a filter by date', async () => {
    await pretend(10_000);
    await admin.page.goto('about:blank');
    await admin.openList();
    await admin.see(/Displaying 20 items of 10,000/);
    const count = selector => admin.page.locator(selector).count();
    assert.ok(await count('#main button') < 40);
    assert.ok(await count('.hb-bar') <= 120);
    assert.ok(await count('.hb-tick') >= 4);
    const {scrollHeight, scrollWidth} = await admin.page.evaluate(() => (
        {scrollHeight: document.documentElement.scrollHeight, scrollWidth: document.documentElement.scrollWidth}));
    assert.ok(scrollHeight < 2000 && scrollWidth <= 1366, `${scrollWidth} x ${scrollHeight}`);

    const {items: [{instant}]} = await broker.api('GET', '/hot-backup/backups?page=100&page_size=1');
    await admin.page.fill('#hb-since', in_field(new Date(instant) - 6 * 60_000));
    // The field has whole seconds.
    await admin.page.fill('#hb-until', in_field(Date.parse(instant) + 1000));
    await until('seven minutes', patience, async () => await count('tr[data-backup]') === 7 && await count('.hb-bar') === 7);
    await admin.page.getByRole('button', {name: 'All', exact: true}).click();
    await admin.see(/Displaying 20 items of 10,000/);

    await until('the whole timeline', patience, async () => await count('.hb-bar') > 7);
    await admin.page.fill('#hb-moment', in_field(new Date(instant) - 5000 * 60_000));
    await admin.button('find_moment').click();
    await admin.page.getByRole('button', {name: 'Zoom in'}).click();
    await admin.see(/Displaying 20 items of (999|1,00\d)\b/);
    // The invented backup has no packs from which to load its queues.
    assert_no_complaints(admin, refused(500));
});
