// A backup each minute: the moment that one wants back, and a list of ten thousand.
'use strict';

const assert = require('node:assert/strict');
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
    await admin.page.locator('.form-popup-warn').getByText(/No backup was taken at or before 2020-01-01 00:00:00 UTC/).waitFor();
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

// What the broker knows of the repository, as if there had been a backup each minute.
async function pretend(count) {
    await broker.backups();
    await broker.eval(`sys:replace_state(rabbit_hot_backup_catalogue, fun(State) ->
        {Backups, Error} = element(3, State),
        Newest = lists:last(Backups),
        Now = os:system_time(second),
        Made = [begin
                    Text = calendar:system_time_to_rfc3339(Now - 60 * Age, [{offset, "Z"}]),
                    Id = re:replace(Text, "[-:Z]", "", [global, {return, binary}]),
                    Newest#{<<"backup">> := <<Id/binary, ".000Z">>, <<"instant">> := list_to_binary(Text)}
                end || Age <- lists:seq(${count}, 1, -1)],
        setelement(6, setelement(3, State, {Made, Error}), undefined)
    end), ok.`);
}

test('ten thousand backups are days, hours and minutes, of which few are drawn', async () => {
    await pretend(10_000);
    await admin.page.goto('about:blank');
    const begin = Date.now();
    await admin.openList();
    await admin.page.locator('.hb-day').first().waitFor();
    console.log(`the first view of 10,000 backups took ${Date.now() - begin} ms`);
    const rows = admin.page.locator('.hb-backups tr[data-backup]');
    const days = await admin.page.locator('.hb-day').count();
    assert.ok(days === 7 || days === 8, String(days));
    assert.ok(await rows.count() <= 60);
    await admin.see(/10,000 backups|1,440 backups/);

    // Another day and an hour of it are opened, and closed again.
    const day = admin.page.locator('.hb-day').nth(2);
    const hours = admin.page.locator('.hb-hour');
    const before = await hours.count();
    await day.locator('a').click();
    await until('the hours of the day', patience, async () => await hours.count() === before + 24);
    assert.equal(await day.locator('a').getAttribute('aria-expanded'), 'true');
    const few = await rows.count();
    await hours.nth(before + 3).locator('a').click();
    await until('the minutes of the hour', patience, async () => await rows.count() === few + 60);
    await day.locator('a').click();
    await until('the day to be closed', patience, async () => await hours.count() === before);

    // Sorted otherwise they are pages of one list.
    await admin.page.click('.hb-backups a[data-sort=bytes]');
    await admin.page.locator('[data-control=page_size]').waitFor();
    const when = admin.page.locator('.hb-backups a[data-sort=instant]');
    await when.click();
    await when.getByText('\u25B3').waitFor();  // the oldest first
    await when.click();
    await admin.page.locator('.hb-day').first().waitFor();

    // The chart has a bar for each span of time, of whatever range.
    assert.ok(await admin.page.locator('.hb-chart .hb-bar').count() <= 120);
    await admin.page.click('[data-range="2 hours"]');
    await admin.page.locator('[data-range="2 hours"][aria-pressed=true]').waitFor();
    assert.ok(await admin.page.evaluate(
        () => document.documentElement.scrollWidth <= window.innerWidth));
    if (process.env.HOT_BACKUP_SCREENSHOTS) {
        await admin.page.screenshot({path: `${process.env.HOT_BACKUP_SCREENSHOTS}/ui-timeline.png`,
                                     fullPage: true});
    }
    assert_no_complaints(admin, refused(400));
});
