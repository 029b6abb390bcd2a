// What the page Admin > Backups says when something is wrong, and what it says to those who may not
// see it.
'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const {after, before, test} = require('node:test');
const {Broker} = require('./broker.js');
const {assert_no_complaints, launch, patience, refused, Session} = require('./browser.js');
const {until} = require('./until.js');

let broker, browser, admin;

before(async () => {
    broker = await Broker.start();
    await broker.addQueue('/', 'followed');
    await broker.backUp();
    browser = await launch();
    admin = await Session.open(browser, broker, 'administrator');
    await admin.page.waitForSelector('#tabs');
});

after(async () => {
    await browser?.close();
    await broker?.stop();
});

test('a change of identity is shown until it is acknowledged', async () => {
    const [{backup, identity}] = await broker.backups();
    const become = id => broker.eval(
        'ets:insert(rabbit_hot_backup_identity, {identity, ' +
        `(rabbit_hot_backup_identity:current())#{id := <<"${id}">>}}).`);
    await become('successor');
    await admin.openList();
    const change = admin.page.locator('[data-identity-change]');
    await change.waitFor();
    assert.ok((await change.innerText()).includes(backup));

    await admin.button('acknowledge_identity').click();
    await change.waitFor({state: 'detached'});
    await become(identity);
});

test('a succession is confirmed after a review of what it deletes', async () => {
    const [{backup}] = await broker.backups();
    const retain = rules => broker.eval(`application:set_env(rabbitmq_hot_backup, retention, ${rules}).`);
    await retain('[{keep_last, 1}]');
    await broker.eval('rabbit_hot_backup_identity:change_timeline(fun rabbit_hot_backup_timeline:restored/1).');
    await broker.backUp();
    await admin.openList();
    await admin.button('review_succession').click();
    const review = admin.page.locator('[data-succession]');
    await review.waitFor();
    assert.match(await review.innerText(), new RegExp(`would delete 1 backup .*${backup}`));

    await admin.button('confirm_succession').click();
    await admin.page.locator('[data-timeline-change]').waitFor({state: 'detached'});
    await retain('[]');
});

test('a standby shows its lag, and why it has stopped, and is resumed and promoted', async () => {
    await broker.eval(
        'rabbit_hot_backup_standby_activity:watch(true), ' +
        'rabbit_hot_backup_standby_state:write(iolist_to_binary(rabbit_json:encode(' +
        '#{state => stopped, source_name => <<"rabbit@primary">>, reason => <<"<b>in use">>, ' +
        'instant_ms => os:system_time(millisecond) - 7200000, delay_ms => 3600000, ' +
        'problems => [<<"queue orders is behind">>]}))).');
    await admin.openList();
    const standby = admin.page.locator('[data-standby="stopped"]');
    await standby.waitFor();
    const text = await standby.innerText();
    assert.match(text, /standby of rabbit@primary\. Its lag is 2 h \d+ min, with a configured delay of 1 h 0 min/);
    assert.match(text, /The standby has stopped: <b>in use\./);
    assert.match(text, /Queue orders is behind\./);
    await admin.see(/Suspended until the standby is promoted/);
    await admin.visit('#/queues/%2F/followed');
    await admin.see(/It has stopped: <b>in use\.\s+Resume or promote it/);
    await admin.page.click('.hb-standby a');

    await broker.eval(`{ok, State} = file:read_file("${require.resolve('../standby/state_of_1.0.json')}"), ` +
                      'rabbit_hot_backup_standby_state:write(State).');
    await admin.button('resume_standby').click();
    await admin.page.waitForSelector('[data-standby="following"]');
    await admin.visit('#/queues/%2F/followed');
    await admin.assertOnFirstScreen('.hb-standby[data-standby="following"]');
    await admin.page.click('#main h2:text-is("Get messages")');
    await admin.page.waitForSelector('.hb-standby + form[action="#/queues/get"]');
    const developer = await Session.open(browser, broker, 'management');
    await developer.page.waitForSelector('#main h1');
    await developer.visit('#/queues/%2F/followed');
    await developer.assertOnFirstScreen('.hb-standby[data-standby="following"]');
    await developer.page.click('#main h2:text-is("Get messages")');
    await developer.page.waitForSelector('.hb-standby + form[action="#/queues/get"]');
    assert.equal(await developer.page.locator('#hb-queue, .hb-standby a').count(), 0);
    assert_no_complaints(developer);
    await developer.close();
    await admin.openList();
    await admin.page.locator('[data-standby="following"] [data-as-is]').click();
    await admin.page.locator('[data-promotion="rehearsed"]').waitFor();
    await admin.see(/No backup was applied/);
    await admin.button('promote').click();
    await admin.page.locator('[data-promotion="done"]').waitFor();
    await admin.page.locator('[data-standby]').waitFor({state: 'detached'});
    await admin.button('close_promotion').click();
});

test('damage is told with what is damaged', async () => {
    const [{backup}] = await broker.backups();
    const packs = fs.readdirSync(broker.settings.REPOSITORY, {recursive: true})
        .filter(name => name.includes('packs') && name.includes(backup))
        .map(name => `${broker.settings.REPOSITORY}/${name}`)
        .filter(name => fs.statSync(name).isFile());
    const descriptor = fs.openSync(packs[0], 'r+');
    const byte = Buffer.alloc(1);
    // Configuration follows the header. Further on lie bytes that were copied again, and that nobody needs.
    const needed = 128;
    fs.readSync(descriptor, byte, 0, 1, needed);
    fs.writeSync(descriptor, Buffer.from([byte[0] ^ 0xff]), 0, 1, needed);
    fs.closeSync(descriptor);

    await admin.openBackup(backup);
    await admin.button('verify', backup).click();
    await admin.outcome('verify', 'failed').waitFor();
    await admin.see(/1 of 1 backup corrupt/);
    await admin.see(/Create a new backup now/);
    await admin.page.waitForSelector('.hb-findings li');
    await admin.openList();
    await admin.page.locator(`tr[data-backup="${backup}"] .hb-red`).getByText(/corrupt/)
        .waitFor();
    await admin.page.locator('[data-unseen]').getByText(/corrupt/).waitFor();
    assert_no_complaints(admin);
});

test('a repository that cannot be used is named, with a hint', async () => {
    await broker.setting('repository', '"/proc/no-backups-here"');
    await admin.openList();
    await admin.button('create').click();
    await until('the failure', patience, async () =>
        (await admin.text()).includes('/proc/no-backups-here'));
    const failed = admin.page.locator('.hb-error').first();
    await failed.waitFor();
    await broker.setting('repository', `"${broker.settings.REPOSITORY}"`);
    assert_no_complaints(admin, refused('(404|500)'));
});

test('a repository that does not exist is an error', async () => {
    const path = `${broker.directory}/not-mounted`;
    await broker.setting('repository', `"${path}"`);
    await admin.visit('#/');
    await admin.openList();
    await admin.page.locator('.hb-error', {hasText: `${path} does not exist.`})
        .getByText(/Check that its disk is mounted/).waitFor();
    assert.doesNotMatch(await admin.text(), /\.\.\. no backups/);
    // It has been made for backups, and has none.
    fs.mkdirSync(path);
    await admin.see('... no backups ...');
    await broker.setting('repository', `"${broker.settings.REPOSITORY}"`);
    assert_no_complaints(admin);
});

// Of the program that this broker has started with `option`.
function program_of(option) {
    return fs.readdirSync('/proc').filter(name => /^\d+$/.test(name)).find(pid => {
        try {
            const command = fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
            return command.includes(broker.settings.REPOSITORY) && command.includes(option);
        } catch {
            return false;  // it has ended
        }
    });
}

test('a program that the system has killed is no matter of signals', async () => {
    const backup = await broker.backUp();
    await admin.openBackup(backup);
    await admin.button('drill', backup).click();
    const pid = await until('the drill', patience, () => program_of('--boot'));
    process.kill(Number(pid), 'SIGKILL');
    const outcome = admin.outcome('drill', 'failed');
    await outcome.getByText(/was killed, possibly because the system ran out of memory\./).waitFor();
    assert.doesNotMatch(await admin.text(), /signal/i);
    assert_no_complaints(admin);
});

test('a program that does not start is named, with its hint', async () => {
    const session = await Session.open(browser, broker, 'administrator', page =>
        page.route('**/api/hot-backup/status', async route => {
            const response = await route.fetch();
            const status = await response.json();
            status.program = {state: 'waiting', error: {
                code: 'failed', message: 'cannot start <program>',
                hint: 'Install it & try again.'
            }};
            status.repository.encrypted = true;
            await route.fulfill({response, json: status});
        }));
    await session.openList();
    await session.see('The background process is not running: cannot start <program>');
    await session.see('Install it & try again.');
    await session.see(/The repository is encrypted\./);
    await session.openBackup((await broker.backups())[0].backup);
    assert.match(await session.text(), /Encrypted\s+yes/);
    assert_no_complaints(session);
    await session.close();
});

test('a broker that is gone is reported, and the page goes on when it is back', async () => {
    await admin.openList();
    await admin.page.route('**/api/hot-backup/**', route => route.abort());
    await admin.see(/The broker cannot be reached/);
    await admin.page.locator('#status').getByText(/could not connect/).waitFor();
    await admin.page.unroute('**/api/hot-backup/**');
    await admin.page.waitForSelector('tr[data-backup]');
    assert_no_complaints(admin, /Failed to load resource: net::ERR_FAILED/);
});

test("the page opens while the UI's first request is still pending", async () => {
    let held;
    const session = await Session.open(browser, broker, 'administrator', page =>
        page.route(/api\/overview\?/, route => { held = route; }));
    await until('the request of the overview', patience, () => held);
    await session.openList();
    assert_no_complaints(session);
    await session.close();
});

for (const user of ['monitoring', 'management']) {
    test(`${user} users see and can do nothing`, async () => {
        const session = await Session.open(browser, broker, user);
        await session.page.click('#tabs a:text-is("Admin")');
        await session.page.waitForSelector('#rhs a');
        assert.equal(await session.page.locator('a:text-is("Backups")').count(), 0);
        for (const address of ['#/hot-backup', '#/hot-backup/backups/x', '#/hot-backup/search', '#/hot-backup/settings',
                               '#/hot-backup/backups/x/restore/%2F/orders']) {
            await session.visit(address);
            await session.see(/Only administrators/);
            assert.equal(await session.page.locator('#main button').count(), 0);
        }
        assert_no_complaints(session);
        await session.close();
    });
}

test('a user without tags does not get in', async () => {
    const session = await Session.open(browser, broker, 'nobody');
    await session.page.getByText('Login failed').waitFor();
    await session.visit('#/hot-backup');
    await session.page.waitForSelector('input[name=password]');
    assert.equal(await session.page.getByText('Back up now').count(), 0);
    assert_no_complaints(session, refused(401));
    await session.close();
});
