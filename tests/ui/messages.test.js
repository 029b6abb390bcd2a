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
            properties: {headers: {[markup]: 'x', attempt: 7, route: {hops: [1, 'two']}}, timestamp: 1795332761}, routing_key: 'odd', payload, payload_encoding
        });
    }
    await broker.addQueue('/', 'short/line', 3);
    for (const queue of ['north', 'south']) {
        await broker.addQueue('/', queue);
        for (const payload of [`🐇 ${markup} Parcel ${queue}`, 'letter', 'parcel to leave']) {
            await broker.api('POST', '/exchanges/%2F/amq.default/publish',
                             {properties: {delivery_mode: 2}, routing_key: queue, payload, payload_encoding: 'string'});
        }
    }
    await add_queue_that_needs_boot();
    backup = await broker.backUp();
    await broker.api('DELETE', '/queues/%2F/orders/contents');
    await take('north');
    browser = await launch();
    admin = await Session.open(browser, broker, 'administrator');
});

after(async () => {
    await browser?.close();
    await broker?.stop();
});

// It has one message and one dead letter, and its log has a command that no release knows.
async function add_queue_that_needs_boot() {
    await broker.api('PUT', '/queues/%2F/twice', {durable: true, arguments: {
        'x-queue-type': 'quorum', 'x-dead-letter-exchange': 'nowhere',
        'x-dead-letter-strategy': 'at-least-once', 'x-overflow': 'reject-publish'
    }});
    for (const payload of ['rejected', 'still ready']) {
        await broker.api('POST', '/exchanges/%2F/amq.default/publish', {
            properties: {}, routing_key: 'twice', payload, payload_encoding: 'string'
        });
    }
    await broker.api('POST', '/queues/%2F/twice/get',
                     {count: 1, ackmode: 'reject_requeue_false', encoding: 'auto'});
    await broker.eval("ra:process_command({'%2F_twice', node()}, {future_command, 1}, 60000).");
}

function readers() {
    return fs.readdirSync('/proc').filter(pid => {
        try {
            const command = fs.readFileSync(`/proc/${pid}/cmdline`, 'utf8');
            return /--serve|--page/.test(command) && command.includes(broker.directory);
        } catch {
            return false;
        }
    });
}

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

test('typed values are readable, and the search is case-sensitive by default', async () => {
    const properties = await admin.text('.hb-messages pre');
    assert.match(properties, /^ {2}attempt: 7 \(int64\)$/m);
    assert.match(properties, /^ {2}route: \{hops: \[1 \(int64\), "two"\]\}$/m);
    assert.match(properties, /^timestamp: 1795332761 \(2026-11-22 07:32:41 UTC\)$/m);
    await admin.page.fill('#hb-grep', 'ONERROR');
    await admin.button('look').first().click();
    await admin.see('... no matching messages ...');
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
    assert.deepEqual(readers(), []);
    assert.deepEqual(sandboxes(), []);
});

test('messages that are ticked on several pages come back, and those that a text finds', async () => {
    await admin.visit(`#/hot-backup/backups/${backup}/messages/%2F/orders`);
    await admin.page.check('[data-message="3"]');
    assert.equal(await admin.page.locator('.hb-messages tbody tr').count(), 20);
    await admin.page.getByRole('button', {name: 'Next page (from 21)'}).click();
    await admin.page.check('[data-message="22"]');
    await admin.page.fill('#hb-grep', 'message 4');
    await admin.page.press('#hb-grep', 'Enter');
    await admin.see('message 44');
    assert.equal(await admin.page.locator('.hb-messages tbody tr').count(), 6);

    await admin.button('plan_ticked').click();
    await admin.see(/2 messages\s+into classic queue/);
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

test('filter: what it finds is what is restored', async () => {
    await admin.visit(`#/hot-backup/backups/${backup}/messages/%2F/odd`);
    await admin.see('base64: AP8B');
    await admin.page.getByText('More filters').click();
    await admin.page.fill('#hb-grep', 'ONERROR=.*>$');
    await admin.page.check('[data-filter=regex]');
    await admin.page.check('[data-filter=ignore_case]');
    await admin.page.fill('[data-filter=header]', 'attempt=8\n');
    await admin.page.click('#hb-look');
    await admin.see('... no matching messages ...');
    await admin.page.fill('#hb-grep', '');
    await admin.page.uncheck('[data-filter=regex]');
    await admin.page.fill('[data-filter=header]', 'attempt=7');
    await admin.page.fill('[data-filter=routing_key]', 'ODD.#');
    await admin.page.click('#hb-look');
    await admin.see('base64: AP8B');
    await admin.page.fill('#hb-messages-as', 'filtered');
    await admin.button('plan_found').click();
    await admin.see(/2 messages\s+into quorum queue/);
    assert.deepEqual(await admin.restoreAsPlanned(), {
        queues: ['//odd'], as: 'filtered', header: ['attempt=7'], routing_key: 'ODD.#', ignore_case: true
    });
    await admin.outcome('restore', 'done').getByText(/2 messages delivered/).waitFor();
    assert_no_complaints(admin);
});

test('the plan warns of an eviction, which the user can allow', async () => {
    await broker.api('DELETE', '/queues/%2F/short%2Fline');
    await broker.api('PUT', '/queues/%2F/short%2Fline', {durable: true, arguments: {'x-max-length': 3}});
    await broker.api('POST', '/exchanges/%2F/amq.default/publish', {
        properties: {delivery_mode: 2}, routing_key: 'short/line', payload: 'live', payload_encoding: 'string'
    });
    await admin.visit(`#/hot-backup/backups/${backup}/messages/%2F/short%2Fline`);
    await admin.see('message 2');
    for (const number of [1, 2, 3]) await admin.page.check(`[data-message="${number}"]`);
    await admin.button('plan_ticked').click();
    await admin.see(/Warning: .*drop live messages/);
    assert.ok(await admin.button('restore').isDisabled());
    await admin.page.check('#hb-evict');
    await admin.restoreAsPlanned();
    await admin.outcome('restore', 'done').waitFor();
    assert.deepEqual(await take('short%2Fline'), ['message 0', 'message 1', 'message 2']);
    assert_no_complaints(admin, /500/);
});

test('a search across queues and backups highlights its matches, and restores the selected ones', async () => {
    await take('south');
    await admin.page.click('.hb-tabs a:text-is("Search messages")');
    await admin.page.fill('#hb-search-queue', '*th');
    await admin.page.check('[data-filter=ignore_case]');
    await admin.page.fill('#hb-grep', 'parcel');
    await admin.page.press('#hb-grep', 'Enter');
    await admin.see('Found 4 messages.');
    assert.deepEqual((await admin.page.locator('.hb-hits mark').allInnerTexts()).sort(), ['Parcel', 'Parcel', 'parcel', 'parcel']);
    assert.equal(await admin.page.locator('#main img').count(), 0);
    assert.match(await admin.text('.hb-hits .hb-time'), /\d\d:\d\d:\d\d UTC$/);
    for (const queue of ['north', 'south']) {
        await admin.page.locator('.hb-hits tr', {hasText: `Parcel ${queue}`}).getByRole('checkbox').check();
    }
    await admin.button('plan_ticked').click();
    await admin.button('restore').click();
    await admin.page.locator('[data-outcome=done]').nth(1).waitFor();
    for (const queue of ['north', 'south']) assert.deepEqual(await take(queue), [`🐇 ${markup} Parcel ${queue}`]);
    assert_no_complaints(admin);
});

test('filter: the list finds a backup by its displayed time', async () => {
    const abroad = await Session.open(browser, broker, 'administrator', undefined, {timezoneId: 'Asia/Kolkata'});
    await abroad.visit('#/hot-backup');
    const time = await abroad.text(`tr[data-backup="${backup}"] a`);
    const filter = abroad.page.locator('[data-control=filter][data-listing=backups]');
    const answer = abroad.page.waitForResponse(/utc_offset=330/);
    await filter.fill(time);
    await filter.press('Enter');
    assert.ok((await (await answer).json()).items.some(item => item.backup === backup));
    await abroad.context.close();
});

test('the page says why a broker was booted, and what that does not give', async () => {
    await until('the boot', 300_000,
                () => broker.api('POST', `/hot-backup/backups/${backup}/messages`, {queue: '//twice'}));
    await admin.visit(`#/hot-backup/backups/${backup}/messages/%2F/twice`);
    await admin.see('still ready');
    await admin.see(/A sandbox broker was booted.*unknown command future_command/);
    await admin.see('Not shown: 1 dead letter that');
    assert_no_complaints(admin);

    // Queues that are read from their files leave the sandbox alone.
    const booted = sandboxes();
    assert.equal(booted.length, 1);
    const pages = await Promise.all([backup, 'latest'].map(
        id => broker.api('POST', `/hot-backup/backups/${id}/messages`, {queue: '//orders'})));
    assert.deepEqual(pages.map(page => page.messages.length), [20, 0]);
    assert.deepEqual(sandboxes(), booted);
});

test('looks into two backups take turns at the sandbox, which ends by itself', async () => {
    await take('twice');
    const emptied = await broker.backUp();
    const pages = await Promise.all([backup, emptied].map(id => until('the boot', 300_000,
        () => broker.api('POST', `/hot-backup/backups/${id}/messages`, {queue: '//twice'}))));
    assert.deepEqual(pages.map(page => [page.booted, page.messages.length]), [[true, 1], [true, 0]]);
    await until('one reader', patience, () => readers().length > 0);
    // Its minutes are over.
    await broker.eval('Timer = element(5, element(2, ' +
                      'sys:get_state(rabbit_hot_backup_message_browser))), ' +
                      'true = erlang:cancel_timer(Timer) =< 300000, ' +
                      'rabbit_hot_backup_message_browser ! {timeout, Timer, idle}.');
    await until('the end of the reader', patience, () => readers().length === 0);
    assert.deepEqual(sandboxes(), []);
});

test('a search that reached its limit continues in older backups', async () => {
    await broker.addQueue('/', 'early', 1);
    await broker.backUp();
    await take('early');
    await broker.addQueue('/', 'nearly', 2);
    await broker.backUp();
    await admin.page.route(/hot-backup\/search$/, route =>
        route.continue({postData: {...route.request().postDataJSON(), limit: 1}}));
    await admin.visit('#/hot-backup/search');
    await admin.page.fill('#hb-search-queue', '*early');
    await admin.page.fill('#hb-grep', 'message');
    await admin.page.press('#hb-grep', 'Enter');
    const hit_in = queue => admin.page.locator('.hb-hits strong').getByText(queue, {exact: true}).waitFor();
    await hit_in('nearly');
    await admin.button('search_older').click();
    await hit_in('early');
    assert_no_complaints(admin);
});

test('the overview unfolds more deleted queues than fit on the first screen', async () => {
    const queues = [...'abcdefgh'].map(letter => `gone.${letter}`);
    for (const queue of queues) await broker.addQueue('/', queue, 1);
    await broker.backUp();
    for (const queue of queues) await broker.api('DELETE', `/queues/%2F/${queue}`);
    await admin.openList();
    await admin.button('more_deleted').click();
    for (const queue of queues) await admin.page.locator('.hb-deleted').getByText(queue).waitFor();
    assert_no_complaints(admin);
});
