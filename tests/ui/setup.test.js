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

test('an unconfigured broker suggests only setup', async () => {
    await admin.openList();
    await admin.see('Backups are not set up.');
    assert.equal(await admin.page.locator('.hb-verdict :is(a, button)').count(), 0);
    await admin.assertOnFirstScreen('#hb-setup');
});

test('the form asks for consent, and sets everything up', async () => {
    await broker.api('PUT', '/hot-backup/settings', {copy_to: path.join(broker.directory, 'wrong')});
    await broker.backUp();
    await admin.openSettings();
    await assert.rejects(broker.api('POST', '/hot-backup/setup', {}), /existing backups/);
    await admin.openList();
    await admin.page.fill('#hb-setup-copy', 'nowhere');
    await admin.page.keyboard.press('Enter');
    await admin.page.locator('.form-popup-warn').getByText(/absolute path/).waitFor();
    await admin.page.fill('#hb-setup-copy', path.join(broker.directory, '<img src=x>'));
    await admin.page.uncheck('#hb-setup-undo');
    await admin.button('plan_setup').click();
    await admin.see(/undo log is not turned on, because you declined it/);
    await admin.see(/instead of \S+\/wrong/);
    await admin.page.locator('[data-encrypted=false]', {hasText: /not encrypted/i}).waitFor();
    if (!await broker.isBefore('3.13')) {
        await admin.page.fill('#hb-setup-log', 'orders,invoices');
        await admin.button('plan_setup').click();
        await admin.page.locator('#hb-setup .hb-yellow', {hasText: 'orders,invoices'}).waitFor();
        await admin.page.fill('#hb-setup-log', '');
    }
    await admin.page.check('#hb-setup-undo');
    await admin.button('plan_setup').click();
    await admin.see(await broker.isBefore('3.13') ? /older than 3.13/ : /undo_log = true/);
    await admin.see(/transient_messages = true/);
    await admin.see(/and 1 more when they expire/);
    assert.equal(await admin.page.locator('#main img').count(), 0);
    await admin.page.getByRole('button', {name: 'Agree and set up'}).click();
    await admin.see(/A restore was proven/);
    await admin.outcome('setup', 'done').waitFor();
    assert.equal(await admin.page.isVisible('#hb-setup'), false);
    assert.match(await admin.text('.hb-recovery'), /restore latest .*<img src=x>/);
    assert_no_complaints(admin, refused(400));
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

test('"Run now" also makes a copy', async () => {
    const last_copy = async () => (await broker.api('GET', '/hot-backup/protection')).last_copy.id;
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
