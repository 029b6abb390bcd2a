// Looks into queues of a backup, and single messages back.
'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const {after, before, test} = require('node:test');
const {Broker} = require('./broker.js');
const {assert_no_complaints, launch, patience, Session} = require('./browser.js');
const {until} = require('./until.js');

const markup = '<img src=x onerror=alert(1)>';
let broker, browser, admin, backup;

before(async () => {
    broker = await Broker.start({queues: 3});
    await broker.addQueue('/', 'orders', 45);
    await broker.addQueue('/', 'odd', 0, 'quorum');
    for (const [payload, payload_encoding] of [[markup, 'string'], ['AP8B', 'base64']]) {
        await broker.api('POST', '/exchanges/%2F/amq.default/publish', {
            properties: {headers: {[markup]: 'x'}}, routing_key: 'odd', payload, payload_encoding
        });
    }
    backup = await broker.backUp();
    await broker.api('DELETE', '/queues/%2F/orders/contents');
    browser = await launch();
    admin = await Session.open(browser, broker, 'administrator');
});

after(async () => {
    await browser?.close();
    await broker?.stop();
});

function sandboxes() {
    return fs.readdirSync(broker.directory).filter(name => name.startsWith('rabbitmq-hot-backup-boot-'));
}

function look(id, question) {
    return until('messages', patience,
                 () => broker.api('POST', `/hot-backup/backups/${id}/messages`, question));
}

async function take(queue) {
    const got = await broker.api('POST', `/queues/%2F/${queue}/get`,
                                 {count: 100, ackmode: 'ack_requeue_false', encoding: 'auto'});
    return got.map(message => message.payload);
}

test('whatever a message holds is shown as text', async () => {
    await admin.openBackup(backup);
    await admin.page.locator('.hb-queues a[href$="/messages/%2F/odd"]').click();
    await admin.see('base64: AP8B');
    await admin.see(`${markup}: "x"`);
    assert.equal(await admin.page.locator('#main img').count(), 0);
    assert_no_complaints(admin);
});

test('a look boots no sandbox, outlives a typo, and keeps no backup waiting', async t => {
    await assert.rejects(look(backup, {queue: '//ordres'}), /400.*ordres/);
    await assert.rejects(look(backup, {queue: '//orders', count: 101}), /400.*1 to 100/);
    await broker.backUp();
    const begin = Date.now();
    const last = await look(backup, {queue: '//orders', from: 44});
    t.diagnostic(`a look into another queue took ${Date.now() - begin} ms`);
    assert.deepEqual(last.messages.map(message => message.body), ['message 43', 'message 44']);
    assert.equal(last.next, null);
    assert.equal(last.booted, false);
    assert.deepEqual(sandboxes(), []);
});

test('messages that are ticked on several pages come back, and those that a text finds', async () => {
    await admin.visit(`#/hot-backup/backups/${backup}/messages/%2F/orders`);
    await admin.page.check('[data-message="3"]');
    assert.equal(await admin.page.locator('.hb-messages tbody tr').count(), 20);
    await admin.page.getByRole('button', {name: 'On from number 21'}).click();
    await admin.page.check('[data-message="22"]');
    await admin.page.fill('#hb-grep', 'message 4');
    await admin.page.press('#hb-grep', 'Enter');
    await admin.see('message 44');
    assert.equal(await admin.page.locator('.hb-messages tbody tr').count(), 6);

    await admin.button('plan_ticked').click();
    await admin.see(/2 messages\s+into classic queue/);
    if (process.env.HOT_BACKUP_SCREENSHOTS) {
        await admin.page.screenshot({path: `${process.env.HOT_BACKUP_SCREENSHOTS}/ui-messages.png`});
    }
    await admin.button('restore').click();
    await admin.outcome('restore', 'done').getByText(/2 messages delivered/).waitFor();
    assert.deepEqual(await take('orders'), ['message 2', 'message 21']);
    assert.deepEqual(sandboxes(), []);

    await admin.page.fill('#hb-messages-as', 'found');
    await admin.button('plan_found').click();
    await admin.button('restore').click();
    await admin.outcome('restore', 'done').getByText(/6 messages delivered/).waitFor();
    assert.deepEqual(await take('found'), [4, 40, 41, 42, 43, 44].map(n => `message ${n}`));
    assert_no_complaints(admin);
});

test('looks into two backups take turns, and the reader ends by itself', async () => {
    const pages = await Promise.all([backup, 'latest'].map(id => look(id, {queue: '//orders'})));
    assert.deepEqual(pages.map(page => page.messages.length), [20, 0]);
    const readers = () => fs.readdirSync('/proc').filter(pid => {
        try {
            const command = fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8');
            return command.includes('--serve') && command.includes(broker.directory);
        } catch {
            return false;
        }
    });
    await until('one reader', patience, () => readers().length > 0);
    // Its minutes are over.
    await broker.eval('Timer = element(5, element(2, ' +
                      'sys:get_state(rabbit_hot_backup_message_browser))), ' +
                      'true = erlang:cancel_timer(Timer) =< 300000, ' +
                      'rabbit_hot_backup_message_browser ! {timeout, Timer, idle}.');
    await until('the end of the reader', patience, () => readers().length === 0);
});
