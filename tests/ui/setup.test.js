// From a new broker to "Protected" with the page alone, and a restore with the keyboard alone.
'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const path = require('node:path');
const {after, before, test} = require('node:test');
const {Broker} = require('./broker.js');
const {assert_no_complaints, launch, patience, refused, Session} = require('./browser.js');
const {until} = require('./until.js');

let broker, browser, admin;

before(async () => {
    broker = await Broker.start({queues: 1, configuration: ['hot_backup.min_free_space = 0']});
    await broker.addQueue('/', 'orders', 3);
    browser = await launch();
    admin = await Session.open(browser, broker, 'administrator');
    await admin.page.waitForSelector('#main h1');
});

after(async () => {
    await browser?.close();
    await broker?.stop();
});

async function last_copy() {
    return (await broker.api('GET', '/hot-backup/protection')).last_copy.id;
}

test('an unconfigured broker suggests only setup', async () => {
    await admin.openList();
    await admin.see('Backups are not set up.');
    assert.equal(await admin.page.locator('.hb-verdict :is(a, button)').count(), 0);
    await admin.assertOnFirstScreen('#hb-setup');
});

test('the review is a summary, with details on request', async () => {
    await admin.page.fill('#hb-setup-copy', path.join(broker.directory, 'copies'));
    assert.ok(await admin.page.isChecked('#hb-setup-continuous'));
    await admin.button('plan_setup').click();
    await admin.assertOnFirstScreen('[data-action=set_up]');
    const review = await admin.text('#hb-setup');
    assert.match(review, /Backs up every 10 seconds.* all backups for 15 minutes, 25 hourly backups and 7 daily backups\./);
    assert.match(review, /Tests a restore once a week/);
    assert.match(review, /In a month of constant traffic, the copies upload about [\d.]+ GB/);
    assert.match(review, /NOT encrypted/);
    assert.doesNotMatch(review, /keep_within|\* \*|Disk use of/);
    await admin.page.click('#hb-setup summary');
    assert.match(await admin.text('#hb-setup details'), /Disk use of.*schedule = @every 10s/s);

    await admin.page.uncheck('#hb-setup-continuous');
    await admin.page.fill('#hb-setup-copy', '');
    await admin.button('plan_setup').click();
    assert.match(await admin.text('.hb-review'), /Backs up every hour.*no off-site copy/s);
    assert.doesNotMatch(await admin.text('#hb-setup'), /In a month/);
});

test('hovered buttons and links stay readable', async () => {
    for (const control of ['[data-action=set_up]', '#hb-create', '.hb-tabs a[aria-current]', '.hb-tabs a:last-child']) {
        await admin.page.hover(control);
        await admin.assertAccessible(control);
    }
});

test('the form asks for consent, and sets everything up', async () => {
    await broker.api('PUT', '/hot-backup/settings', {copy_to: path.join(broker.directory, 'wrong')});
    await broker.backUp();
    await admin.openSettings();
    await assert.rejects(broker.api('POST', '/hot-backup/setup', {}), /existing backups/);
    await admin.openList();
    await admin.page.locator('[data-code=no_schedule]').waitFor();
    await admin.page.fill('#hb-setup-copy', 'nowhere');
    await admin.page.keyboard.press('Enter');
    await admin.page.locator('.form-popup-warn').getByText(/absolute path/).waitFor();
    await admin.page.fill('#hb-setup-copy', path.join(broker.directory, '<img src=x>'));
    await admin.page.uncheck('#hb-setup-undo');
    await admin.button('plan_setup').click();
    await admin.see(/undo log is not turned on, because you declined it/);
    await admin.see(/instead of \S+\/wrong/);
    await admin.see(/\d problems? that setup can fix/);
    assert.equal(await admin.page.isVisible('[data-code=no_schedule]'), false);
    assert.ok(await admin.page.isVisible('[data-code=copy_on_same_disk]'));
    await admin.page.locator('[data-encrypted=false]', {hasText: /not encrypted/i}).waitFor();
    if (!await broker.isBefore('3.13')) {
        await admin.page.fill('#hb-setup-log', 'orders,invoices');
        await admin.button('plan_setup').click();
        await admin.page.locator('#hb-setup .hb-yellow', {hasText: 'orders,invoices'}).waitFor();
        await admin.page.fill('#hb-setup-log', '');
    }
    await admin.page.check('#hb-setup-undo');
    await admin.button('plan_setup').click();
    await admin.see(await broker.isBefore('3.13') ? /older than 3.13/ : /Records purges and deletions/);
    await admin.see(/including transient messages/);
    await admin.see(/and 1 more when they expire/);
    assert.equal(await admin.page.locator('#main img').count(), 0);
    await admin.page.getByRole('button', {name: 'Agree and set up'}).click();
    await admin.see(/A restore was proven/);
    await admin.outcome('setup', 'done').waitFor();
    assert.equal(await admin.page.isVisible('#hb-setup'), false);
    assert.match(await admin.text('.hb-recovery'), /restore latest .*<img src=x>/);
    assert_no_complaints(admin, refused(400));
});

test('"Every 10 seconds" backs up and copies without being asked', async () => {
    const {settings} = await broker.api('GET', '/hot-backup/settings');
    assert.equal(settings.find(setting => setting.name === 'schedule').value, '@every 10s');
    const earlier = await last_copy();
    await broker.addQueue('/', 'news', 1);
    await until('the copy', patience, async () => await last_copy() !== earlier);
    // The result of the setup stays, below that of a later job.
    await admin.page.locator('#main .hb-outcome ~ .hb-outcome[data-kind="setup"]').waitFor();
    // The next tests start their own jobs.
    await broker.api('PUT', '/hot-backup/settings', {schedule: '@hourly'});
    await until('the last job', patience, async () => (await broker.api('GET', '/hot-backup/status')).running.length === 0);
});

test('an accepted warning stays listed, and can be revoked', async () => {
    await admin.page.click('[data-code=copy_on_same_disk] [data-action=accept]');
    await admin.page.click('[data-protection=protected] [data-accepted=copy_on_same_disk] button');
    await admin.page.waitForSelector('[data-protection=warning]');
});

test('an unknown accepted code is pointed out', async () => {
    await broker.api('PUT', '/hot-backup/settings', {accepted_warnings: 'no_copi'});
    await admin.see(/unknown code no_copi/);
    await broker.api('PUT', '/hot-backup/settings', {accepted_warnings: null});
});

test('every warning offers its remedy before Accept', async () => {
    const table = fs.readFileSync(path.join(__dirname, '../../sidecar/diagnostics/problem_codes.cpp'), 'utf8');
    const problems = [...table.matchAll(/"(\w+)", Acceptance::(permanent|until_resolved)/g)].map(([, code, acceptance]) =>
        ({code, acceptance, severity: 'warning', message: 'a problem', hint: 'Act.', nodes: code === 'timeline_changed' ? ['other'] : undefined}));
    assert.ok(problems.length > 30);
    const json = {...await broker.api('GET', '/hot-backup/protection'), problems};
    await broker.api('PUT', '/hot-backup/settings', {transient_messages: false});
    const session = await Session.open(browser, broker, 'administrator', page =>
        page.route(/hot-backup\/protection/, route => route.fulfill({json})));
    await session.openList();
    const needs_shell = ['schedule_unchecked', 'feature_off', 'corrupt_backups', 'timeline_changed', 'standby_degraded'];
    const controls = code => session.page.locator(`[data-code=${code}] :is(b, a, button)`).allTextContents();
    for (const {code, acceptance} of problems) {
        const [remedy, accept] = await controls(code);
        assert.equal(remedy === 'Fix:', needs_shell.includes(code), code);
        assert.equal(accept, acceptance === 'permanent' ? 'Accept' : 'Accept until resolved', code);
    }
    assert.deepEqual(await controls('messages_omitted'), ['Include transient messages', 'Accept']);
    await session.close();
});

test('"Run schedule now" also makes a copy, and says so', async () => {
    assert.match(await admin.text('[data-explains=run_now]'), /Back up now .* Run schedule now .* off-site copy/);
    const earlier = await last_copy();
    await admin.button('run_now').click();
    await until('the copy', patience, async () => await last_copy() !== earlier);
});

test('a setup that fails is a failed job, with the reason', async () => {
    await broker.eval('application:set_env(rabbitmq_hot_backup, hook_before, "/bin/false").');
    const {job} = await broker.api('POST', '/hot-backup/setup', {});
    const read = () => broker.api('GET', `/hot-backup/jobs/${job}`);
    await until('the failure', patience, async () => (await read()).state === 'failed');
    assert.match((await read()).error.message, /the hook step failed/);
    await broker.eval('application:set_env(rabbitmq_hot_backup, hook_before, none).');
});

test('a restore keeps the focus, and its result is announced', async () => {
    await broker.api('DELETE', '/queues/%2F/orders');
    const id = (await broker.api('GET', '/hot-backup/protection')).last_drill.id;
    await admin.visit(`#/hot-backup/backups/${id}/restore/%2F/orders`);
    await admin.button('restore').waitFor();
    for (let presses = 0; !await admin.page.locator('[data-action=restore]:focus').count(); ++presses) {
        assert.ok(presses < 5);
        await admin.page.keyboard.press('Tab');
    }
    await admin.page.keyboard.press('Enter');
    await admin.page.locator('[aria-live]', {hasText: '3 messages delivered'}).waitFor({state: 'attached'});
    assert.equal(await admin.page.locator('#main :focus .hb-outcome').count(), 1);
    await admin.openList();
    await admin.section('Job history').click();
    await admin.page.locator('[data-opens=jobs] sub', {hasText: 'orders'}).waitFor();
});
