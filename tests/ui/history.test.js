// The section Backups on the page of a queue with its replay, and the deleted queues on the list of backups.
'use strict';

const assert = require('node:assert/strict');
const {randomBytes} = require('node:crypto');
const {after, before, test} = require('node:test');
const {Broker} = require('./broker.js');
const {assert_no_complaints, launch, patience, Session} = require('./browser.js');
const {until} = require('./until.js');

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
    await admin.page.locator(selector).screenshot({path: `${process.env.HOT_BACKUP_SCREENSHOTS}/${name}.png`,
                                                   style: '#header { visibility: hidden; }'});
}

async function restore_now(messages) {
    await admin.restoreAsPlanned();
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
    assert.equal(await admin.page.locator('#hb-missing, #hb-append').count(), 0);
    await screenshot('ui-queue', '#hb-queue');
    assert.match(await admin.text('[data-explains=undo]'), /^Undo returns .* Restore returns /);
    await admin.assertAccessible('#hb-queue');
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
    assert.equal(await admin.page.isChecked('#hb-append'), false);
    // The earlier restore has delivered those that were consumed.
    await admin.see(/^0 messages\s+into/);
    await admin.page.check('#hb-missing');
    await admin.see(/^4 messages\s+into/);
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
    await admin.page.uncheck('#main form:has([value=purge]) .hb-backup-first input');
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

test('deleted and emptied queues are on the first screen, two clicks from their restore', async () => {
    await broker.api('DELETE', `/queues/%2F/${encodeURIComponent(odd)}`);
    await admin.openList();
    const rows = admin.page.locator('.hb-deleted tbody tr');
    await rows.getByText(odd).waitFor();
    assert.equal(await rows.count(), 2);
    assert.match(await rows.filter({hasText: 'orders'}).innerText(), /emptied\s+~?24\s/);
    assert.equal(await admin.page.locator('#main img').count(), 0);
    for (const part of ['.hb-verdict', '[data-last]', '#hb-create', '.hb-deleted button']) {
        await admin.assertOnFirstScreen(part);
    }
    await rows.filter({hasText: odd}).getByRole('button', {name: 'Restore...'}).click();
    await admin.assertOnFirstScreen('[data-action=restore]');
    await restore_now(3);
    assert.equal(await broker.messagesIn('/', odd), 3);
    assert.deepEqual((await broker.api('GET', '/hot-backup/deleted-queues')).items, []);

    await open_queue(admin, odd);
    await admin.button('plan_queue').click();
    await admin.page.waitForSelector('#hb-append');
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

// ---------------------------------------------------------------------------------------------
// The message log

// Publishes and consumes, so that no backup has these messages in the queue.
async function pass_through(queue, ...bodies) {
    await publish(queue, ...bodies);
    assert.deepEqual(await consume(queue), bodies);
}

async function publish(queue, ...bodies) {
    for (const payload of bodies) {
        await broker.api('POST', '/exchanges/%2F/amq.default/publish',
                         {properties: {delivery_mode: 2}, routing_key: queue, payload, payload_encoding: 'string'});
    }
}

async function consume(queue) {
    const got = await broker.api('POST', `/queues/%2F/${queue}/get`,
                                 {count: 100, ackmode: 'ack_requeue_false', encoding: 'auto'});
    return got.map(message => message.payload);
}

// A whole second, as the form takes it, between all that has happened and all that follows.
async function next_second() {
    const time = Math.ceil((Date.now() + 1) / 1000) * 1000;
    await until('the next second', patience, () => Date.now() > time);
    return new Date(time).toISOString();
}

function fill_time(key, time) {
    return admin.page.fill(`#hb-replay-${key}`, time.slice(0, 19).replace(/:00$/, ''));
}

async function backup_count() {
    return (await broker.backups()).length;
}

function log_test(name, body) {
    test(name, async context => {
        if (await broker.isBefore('3.13')) return context.skip('the message log needs RabbitMQ 3.13');
        await body();
        assert_no_complaints(admin);
    });
}

log_test('a replay up to now creates a backup, which its dry run only announces', async () => {
    await admin.openSettings();
    await admin.page.fill('[name="message_log.queues"]', '^logged');
    await admin.button('save_settings').click();
    await admin.see('Settings saved.');
    await broker.addQueue('/', 'logged');
    await broker.addQueue('/', 'logged.quorum', 0, 'quorum');
    await broker.backUp();
    const since = await next_second();
    await pass_through('logged', 'invoice 1', 'ping', 'invoice 2');
    await broker.backUp();
    await pass_through('logged', 'invoice 3');
    const count = await backup_count();

    await open_queue(admin, 'logged');
    await admin.see(/The backups cover .* UTC to .* UTC, without gaps\./);
    assert.equal(await admin.page.locator('[name=hb-replay-mode]').count(), 0);
    await admin.button('plan_replay').click();
    await admin.page.locator('.form-popup-warn').getByText(/A time is missing/).waitFor();
    await admin.page.click('.form-popup-warn span');
    await fill_time('since', since);
    await admin.button('plan_replay').click();
    await admin.see(/3 messages\s+into classic queue logged in/);
    await admin.page.fill('#hb-replay-as', 'replayed');
    await admin.see(/3 messages\s+into classic queue replayed in/);
    await admin.page.fill('#hb-grep', 'invoice');
    await admin.see(/2 messages\s+into classic queue replayed in/);
    await admin.see('until the start of the replay (contains: invoice).');
    await admin.see('A backup will be created first');
    await screenshot('ui-replay', '#hb-queue');
    assert.equal(await backup_count(), count);

    await restore_now(3);
    assert.deepEqual(await consume('replayed'), ['invoice 1', 'invoice 2', 'invoice 3']);
    assert.equal(await backup_count(), count + 1);
    assert.equal(await admin.page.inputValue('#hb-grep'), 'invoice');
    await assert.rejects(broker.api('POST', `/hot-backup/backups/${backups[0]}/restore`, {all: true, since}),
                         / 400 .*cannot be combined/);
    assert.doesNotMatch(await admin.text('#hb-queue'), /unknown finding|create a backup first/);
});

log_test('a search finds consumed messages, and restores the selected one', async () => {
    await admin.visit('#/hot-backup/search');
    await admin.button('search').waitFor();
    await admin.page.fill('#hb-grep', 'invoice');
    await admin.page.fill('#hb-search-queue', 'log*');
    await admin.button('search').click();
    const hit = admin.page.locator('.hb-hits tr', {hasText: 'invoice 2'});
    await hit.getByText('Open').click();
    assert.match(await hit.locator('details').innerText(), /delivery_mode.*invoice 2/s);
    await hit.getByRole('checkbox').check();
    await admin.page.fill('#hb-messages-as', 'found');
    await admin.button('plan_ticked').click();
    await admin.restoreAsPlanned();
    await admin.outcome('restore', 'done').waitFor();
    assert.deepEqual(await consume('found'), ['invoice 2']);
});

log_test('a quorum queue is restored as it was after the last backup', async () => {
    await pass_through('logged.quorum', 'before');
    await publish('logged.quorum', 'first', 'second');
    const time = await next_second();
    await consume('logged.quorum');
    await pass_through('logged.quorum', 'after');
    await open_queue(admin, 'logged.quorum');
    await admin.page.check('#hb-replay [value=instant]');
    await fill_time('as_of', time);
    await admin.button('plan_replay').click();
    await restore_now(2);
    assert.deepEqual(await consume('logged.quorum'), ['first', 'second']);

    // The repository has that time now.
    const count = await backup_count();
    assert.match(await broker.rabbitmqctl('restore_queue', 'logged.quorum', '--as-of', time, '--as', 'then'),
                 /Restored 2 messages from the backups of /);
    assert.equal(await backup_count(), count);
});

log_test('a replay waits for a running backup, and ends with a gap if its own fails', async () => {
    const since = await next_second();
    await pass_through('logged', 'stored');
    await broker.backUp();
    await broker.api('PUT', '/hot-backup/settings', {rate_limit: 1000});
    const other = await broker.api('POST', '/hot-backup/backups', {full: true});
    const {id} = await broker.api('POST', '/hot-backup/backups/latest/restore',
                                  {queues: ['//logged'], since, as: 'replayed'});
    await until('the replay to wait', patience, async () =>
        /waiting for the running backup/.test((await broker.api('GET', `/hot-backup/jobs/${id}`)).phase));
    // Too much for the replay's own backup to finish at this rate.
    await publish('then', randomBytes(500_000).toString('base64'));
    await broker.api('DELETE', `/hot-backup/jobs/${other.id}`);
    const own = await until('its backup', patience, async () => (await broker.api('GET', '/hot-backup/jobs'))
        .find(job => job.kind === 'backup' && job.id > id));
    await broker.api('DELETE', `/hot-backup/jobs/${own.id}`);
    await broker.api('PUT', '/hot-backup/settings', {rate_limit: null});
    await assert.rejects(broker.finished(id), /may lack messages from/);
    assert.match((await broker.api('GET', `/hot-backup/jobs/${id}`)).result.warnings[0], /^cannot back up the newest messages/);
    assert.deepEqual(await consume('replayed'), ['stored']);
});

log_test('a gap is shown before, in the dry run and in the result', async () => {
    const since = await next_second();
    await pass_through('logged', 'before');
    await broker.backUp();
    await pass_through('logged', 'lost');
    await broker.api('DELETE', `/hot-backup/backups/${await broker.backUp()}`);
    await pass_through('logged', 'after');
    await broker.backUp();

    await open_queue(admin, 'logged');
    await admin.see(/The backups cover .* with 1 gap:/);
    await fill_time('since', since);
    await fill_time('until', await next_second());
    await admin.button('plan_replay').click();
    await admin.see('Will be incomplete');
    const gaps = admin.page.locator('#hb-queue').getByText(/may lack messages from/);
    assert.equal(await gaps.count(), 1);
    await admin.button('restore').click();
    await admin.outcome('restore', 'failed').locator('.status-red:text-is("incomplete")').waitFor();
    assert.equal(await gaps.count(), 1);
    assert.deepEqual(await consume('logged'), ['before', 'after']);
});

test('other users get no section', async () => {
    const other = await Session.open(browser, broker, 'monitoring');
    await other.page.waitForSelector('#main h1');
    await open_queue(other, 'orders');
    assert.equal(await other.page.locator('#hb-queue').count(), 0);
    assert_no_complaints(other);
    await other.close();
});
