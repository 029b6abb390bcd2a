// The form of settings, and the last failure that waits to be seen.
'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const http = require('node:http');
const {after, before, test} = require('node:test');
const {Broker} = require('./broker.js');
const {assert_no_complaints, launch, patience, refused, Session} = require('./browser.js');
const {until} = require('./until.js');

let broker, browser, admin;

before(async () => {
    const webhook = http.createServer((request, response) => response.end()).unref();
    await new Promise(resolve => webhook.listen(0, '127.0.0.1', resolve));
    broker = await Broker.start({configuration: [
        'hot_backup.schedule = 30 2 * * *', 'hot_backup.retention.keep_last = 7',
        'hot_backup.transient_messages = false',
        'hot_backup.time_zone = utc', `hot_backup.notify.url = http://127.0.0.1:${webhook.address().port}/secret-token`
    ]});
    fs.mkdirSync(broker.settings.REPOSITORY, {recursive: true});
    browser = await launch();
    admin = await Session.open(browser, broker, 'administrator');
    await admin.page.waitForSelector('#tabs');
    await admin.openSettings();
});

after(async () => {
    await browser?.close();
    await broker?.stop();
});

function field(name) {
    return admin.page.locator(`#hb-settings [name="${name}"]`);
}

async function setting(name) {
    const {settings} = await broker.api('GET', '/hot-backup/settings');
    return settings.find(each => each.name === name);
}

test('the form has what is configured', async () => {
    assert.equal(await field('schedule').inputValue(), '30 2 * * *');
    assert.equal(await field('retention.keep_last').inputValue(), '7');
    assert.equal(await field('retention.keep_daily').inputValue(), '');
    assert.equal(await field('time_zone').inputValue(), 'utc');
    assert.equal(await field('repository').inputValue(), broker.settings.REPOSITORY);
    await admin.page.locator('[data-next=schedule]').getByText(/02:30/).waitFor();
    assert.match(await admin.text('[data-secret]'), /^Set, and hidden/);
    assert.doesNotMatch(await admin.page.content(), /secret-token/);
    assert_no_complaints(admin);
});

test('the next runs are shown while one types, and nothing is changed by that', async () => {
    await field('schedule').fill('15 5 * * *');
    await admin.page.locator('[data-next=schedule]').getByText(/05:15/).waitFor();
    await field('drill.schedule').fill('0 4 * * sun');
    await admin.page.locator('[data-next="drill.schedule"]').getByText(/Next runs: Sun \S+ 04:00 UTC,/).waitFor();
    assert.equal((await setting('schedule')).value, '30 2 * * *');
    // What is typed stays while the page is loaded again.
    await admin.page.waitForResponse(response => response.url().endsWith('/status'));
    await admin.page.waitForResponse(response => response.url().endsWith('/status'));
    assert.equal(await field('schedule').inputValue(), '15 5 * * *');
    assert_no_complaints(admin);
});

test('what makes no sense is said beside its field, and is not taken', async () => {
    await field('schedule').fill('61 5 * * *');
    await admin.page.locator('[data-problem=schedule]').getByText(/^Invalid cron expression .* invalid minute "61"/)
        .waitFor();
    await admin.button('save_settings').click();
    await admin.see('Nothing was saved.');
    assert.equal((await setting('schedule')).value, '30 2 * * *');
    assert.equal((await setting('drill.schedule')).value, null);
    await field('schedule').fill('15 5 * * *');
    await admin.page.locator('[data-problem=schedule]').waitFor({state: 'detached'});
    assert_no_complaints(admin);
});

test('storage is tested before it is saved', async () => {
    await field('copy_to').fill(broker.settings.REPOSITORY);
    await admin.page.waitForSelector('[data-problem=copy_to]');
    await field('copy_to').fill('');
    fs.writeFileSync(`${broker.directory}/file`, '');
    await field('repository').fill(`${broker.directory}/file/backups`);
    await admin.button('save_settings').click();
    await admin.page.waitForSelector('[data-problem=repository]');
    await admin.see('Nothing was saved.');
    assert.equal((await setting('repository')).value, broker.settings.REPOSITORY);
    await field('repository').fill(broker.settings.REPOSITORY);
    assert_no_complaints(admin);
});

test('Save sets what was changed, and no more', async () => {
    await broker.api('PUT', '/hot-backup/settings', {max_pause: '300ms'});
    await field('retention.keep_last').fill('');
    await field('verify_after_backup').selectOption('false');
    await field('rate_limit').fill('50MB');
    await field('copy_to').fill(`${broker.directory}/copies`);
    await field('copy_to.retention.keep_daily').fill('30');
    await admin.button('save_settings').click();
    await until('the schedule', patience, async () =>
        (await setting('schedule')).value === '15 5 * * *');
    assert.equal((await setting('drill.schedule')).value, '0 4 * * sun');
    assert.equal((await setting('verify_after_backup')).value, false);
    assert.equal((await setting('rate_limit')).value, '50MB');
    assert.equal((await setting('copy_to')).value, `${broker.directory}/copies`);
    assert.equal((await setting('copy_to.retention.keep_daily')).value, 30);
    assert.equal((await setting('max_pause')).value, '300ms');
    assert.ok(!((await setting('retention.keep_last')).value > 0));
    await until('the other\'s change', patience, async () =>
        await field('max_pause').inputValue() === '300ms');
    await admin.see(/Overrides the config file value: 30 2 \* \* \*/);
    await admin.see('Settings saved.');
    await admin.button('save_settings').click();
    await admin.see('No changes to save.');
    assert_no_complaints(admin);
});

test('the way back is to what is configured', async () => {
    admin.answer = null;
    admin.dialogs.length = 0;
    await admin.page.getByRole('button', {name: 'Reset to config file'}).click();
    await until('the question', patience, async () => admin.dialogs.length > 0);
    const question = admin.dialogs.pop();
    assert.match(question, /^This turns off: scheduled restore drills, off-site copies, off-site retention\.$/m);
    assert.match(question, /^schedule: 15 5 \* \* \* \u2192 30 2 \* \* \*$/m);
    assert.equal((await setting('schedule')).value, '15 5 * * *');
    admin.answer = '';
    await admin.button('reset_settings').click();
    await admin.see('Settings reset to the config file values.');
    await until('the schedule', patience, async () =>
        (await setting('schedule')).value === '30 2 * * *');
    assert.equal((await setting('max_pause')).source, 'default');
    await until('the form', patience, async () =>
        await field('schedule').inputValue() === '30 2 * * *');
    assert.equal(await admin.button('reset_settings').count(), 0);
    assert_no_complaints(admin);
});

test('no empty field shows a placeholder that looks like a value', async () => {
    assert.equal(await admin.page.locator('#main [placeholder]').count(), 0);
});

test('durations and sizes are spelled out, and sent as they are typed', async () => {
    await field('retention.keep_within').fill('6min');
    await admin.see('Keeps all backups from the last 6 minutes.');
    await field('retention.keep_within').fill('7 days');
    await field('min_free_space').fill('20Gi');
    const [saving] = await Promise.all([admin.page.waitForRequest(request => request.method() === 'PUT'),
                                        admin.button('save_settings').click()]);
    assert.deepEqual(saving.postDataJSON(), {'retention.keep_within': '7 days', min_free_space: '20Gi'});
    await admin.page.locator('[data-period="retention.keep_within"]').getByText(/7 days|1 week/).waitFor();
    await admin.button('reset_settings').click();
    await admin.button('reset_settings').waitFor({state: 'detached'});
    assert_no_complaints(admin);
});

// Neither zone has daylight saving time.
test('all times are in the zone of the browser', async () => {
    const backup = await broker.backUp();
    const away = await Session.open(browser, broker, 'administrator', undefined,
                                    {timezoneId: 'Pacific/Honolulu'});
    await away.page.waitForSelector('#tabs');
    await away.openList();
    await away.see('Point in time (Pacific/Honolulu):');
    const local = new Date(new Date((await broker.backups())[0].instant) - 10 * 3600_000);
    assert.equal(await away.text(`tr[data-backup="${backup}"] a`),
                 `${local.toISOString().slice(0, 19).replace('T', ' ')} UTC-10:00`);
    await away.openSettings();
    const runs = away.page.locator('[data-next=schedule]');
    await runs.getByText(/^Next runs: \w+ \S+ 16:30 UTC-10:00,.* 02:30 in the time zone of the schedule/).waitFor();

    const zone = away.page.locator('#hb-settings [name=time_zone]');
    await zone.fill('Europe/Atlantis');
    await away.page.locator('[data-problem=time_zone]').getByText(/Europe\/Atlantis/).waitFor();
    await zone.fill('Asia/Kolkata');
    await runs.getByText(/^Next runs: \w+ \S+ 11:00 UTC-10:00,.* 02:30 in the time zone of the schedule/).waitFor();
    await away.button('save_settings').click();
    await away.see('Settings saved.');
    await away.openList();
    await away.see(/Next: \w+ \S+ 11:00 UTC-10:00/);
    const message = 'nothing since 2026-12-18 14:05:00 +01:00 or 2026-12-18 14:05:00 UTC';
    const json = {...await broker.api('GET', '/hot-backup/protection'),
                  problems: [{code: 'other', message, hint: 'Use --at "2026-12-18 14:05:00 +01:00".'}]};
    await away.page.route(/hot-backup\/protection/, route => route.fulfill({json}));
    await away.see(/since 2026-12-18 03:05:00 UTC-10:00 or 2026-12-18 04:05:00 UTC-10:00\..*"2026-12-18 14:05:00 \+01:00"/);
    assert.equal((await setting('time_zone')).value, 'Asia/Kolkata');
    await broker.api('PUT', '/hot-backup/settings', {time_zone: null});
    assert_no_complaints(away);
    await away.close();
});

test('a failure stays until somebody has seen it, also after a success', async () => {
    await admin.openList();
    await broker.setting('repository', '"/proc/no-backups-here"');
    await admin.button('create').click();
    const unseen = admin.page.locator('[data-unseen]');
    await unseen.getByText(/no-backups-here/).waitFor();
    await broker.setting('repository', `"${broker.settings.REPOSITORY}"`);
    await broker.backUp();
    await admin.outcome('backup', 'done').waitFor();
    await admin.page.reload();
    await unseen.getByText(/no-backups-here/).waitFor();
    await admin.button('seen').click();
    await unseen.waitFor({state: 'detached'});
    await admin.page.reload();
    await admin.outcome('backup', 'done').waitFor();
    assert.equal(await unseen.count(), 0);
    assert_no_complaints(admin, refused('(404|500)'));
});

test('omitted transient messages are reported with the setting that includes them', async () => {
    await broker.addQueue('/', '<b>volatile');
    await broker.api('POST', '/exchanges/%2F/amq.default/publish',
                     {properties: {}, routing_key: '<b>volatile', payload: 'x', payload_encoding: 'string'});
    const id = await broker.backUp();
    const notice = admin.page.locator('[data-notice=transient_omitted]');
    await notice.getByText('1 transient message of 1 durable queue: <b>volatile (1)').waitFor();
    await admin.page.locator(`tr[data-backup="${id}"]`).getByText('1 transient omitted').waitFor();
    await admin.openBackup(id);
    await notice.getByText('set "Transient messages" to "include" under Settings').waitFor();

    await admin.openSettings();
    await field('transient_messages').selectOption('true');
    await admin.button('save_settings').click();
    await until('the setting', patience, async () => (await setting('transient_messages')).value || undefined);
    await admin.openBackup(await broker.backUp());
    await admin.see(/^\d included$/);
    assert_no_complaints(admin);
});
