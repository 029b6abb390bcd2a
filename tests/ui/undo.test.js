// "Back up first" on RabbitMQ's own buttons, and the page Undo.
'use strict';

const assert = require('node:assert/strict');
const {after, before, test} = require('node:test');
const {Broker} = require('./broker.js');
const {assert_no_complaints, launch, patience, refused, Session} = require('./browser.js');
const {until} = require('./until.js');

const odd = '<img src=x onerror=alert(1)> a/b%2F&';
const time_without_zone = /\d\d:\d\d:\d\d(?! UTC)/;
let broker, browser, admin;

before(async () => {
    broker = await Broker.start({queues: 1});
    browser = await launch();
    admin = await Session.open(browser, broker, 'administrator');
    await admin.page.waitForSelector('#main h1');
});

after(async () => {
    await browser?.close();
    await broker?.stop();
});

// Returns the form of that button, with its section open.
async function open_form(hash, button, session = admin) {
    await session.visit('#/');
    await session.page.waitForSelector('#main h1:has-text("Overview")');
    await session.visit(hash);
    const form = session.page.locator(`#main form:has(input[value="${button}"])`);
    await form.waitFor({state: 'attached'});
    if (!await form.isVisible()) await form.locator('xpath=ancestor::div[h2][1]/h2').click();
    return form;
}

async function submit(hash, button) {
    const form = await open_form(hash, button);
    await form.locator('[type=submit]').click();
    return form;
}

async function accept_offer(state, {is_guess = false} = {}) {
    await admin.page.locator('#hb-undo-offer').waitFor();
    assert.equal(await admin.page.locator('img[src=x]').count(), 0);
    await admin.page.click('#hb-undo-offer a');
    await admin.button('restore').waitFor();
    assert.equal(await admin.page.locator('.form-popup-info').count(), 0);
    assert.doesNotMatch(await admin.text('.hb-plan'), time_without_zone);
    assert.equal(/this is a guess/i.test(await admin.text('.hb-plan')), is_guess);
    const sent = admin.page.waitForRequest(/\/hot-backup\/undo$/);
    await admin.button('restore').click();
    assert.equal((await sent).postDataJSON().yes, is_guess || undefined);
    await admin.outcome('restore', state).waitFor();
    assert.doesNotMatch(await admin.outcome('restore', state).innerText(), time_without_zone);
    return admin.outcome('restore', state);
}

async function purged(queue, vhost = '/') {
    await admin.page.click('.form-popup-info span');
    await admin.page.locator('.form-popup-info').waitFor({state: 'detached'});
    assert.equal(await broker.messagesIn(vhost, queue), 0);
}

test('a purge is confirmed once, backed up first, and undone in green', async () => {
    await broker.addQueue('/', odd, 5, 'quorum');
    await submit(`#/queues/%2F/${encodeURIComponent(odd)}`, 'Purge Messages');
    await admin.page.locator('.form-popup-info').waitFor();
    assert.equal(await broker.messagesIn('/', odd), 0);
    assert.equal(admin.dialogs.length, 1);
    const outcome = await accept_offer('done');
    assert.equal(await outcome.locator('.status-green').count(), 1);
    assert.equal(await broker.messagesIn('/', odd), 5);
    assert.equal(await admin.page.locator('#main img').count(), 0);
    assert_no_complaints(admin);
});

test('retention keeps those backups besides the others', async () => {
    const ordinary = await broker.backUp();
    await broker.api('POST', '/hot-backup/undo/plan', {});
    const {findings} = await broker.api('POST', '/hot-backup/prune', {keep_last: 1, dry_run: true});
    assert.equal(findings.length, 4);
    for (const {backup, reasons} of findings) assert.equal(reasons[0], backup === ordinary ? 'last' : 'undo');
});

test('a deleted classic queue comes back with its transient messages, but not in green', async () => {
    await broker.addQueue('/', 'classic', 2);
    await broker.api('POST', '/exchanges/%2F/amq.default/publish',
                     {properties: {}, routing_key: 'classic', payload: 'transient', payload_encoding: 'string'});
    const form = await submit('#/queues/%2F/classic', 'Delete Queue');
    const omits = await broker.isBefore('3.13');
    if (omits) await form.getByText('Continue anyway').click();
    const outcome = await accept_offer('failed', {is_guess: true});
    assert.equal(await outcome.locator('.status-yellow').innerText(), 'incomplete');
    assert.equal(await broker.messagesIn('/', 'classic'), omits ? 2 : 3);
    assert_no_complaints(admin);
});

test('an exchange and a virtual host are undone', async () => {
    await broker.api('PUT', '/vhosts/sales', {});
    for (const user of ['guest', 'administrator']) await broker.allow(user, 'sales');
    await broker.api('PUT', '/exchanges/sales/events', {type: 'topic', durable: true});
    await broker.addQueue('sales', 'orders', 3, 'quorum');
    await submit('#/exchanges/sales/events', 'Delete');
    await accept_offer('done');
    await submit('#/vhosts/sales', 'Delete this virtual host');
    await accept_offer('done');
    assert.equal((await broker.api('GET', '/exchanges/sales/events')).type, 'topic');
    assert.equal(await broker.messagesIn('sales', 'orders'), 3);
    await admin.page.click('.hb-tabs a:text-is("Undo")');
    const rows = admin.page.locator('.hb-events tr', {hasText: 'sales'});
    await rows.filter({hasText: 'exchange events'}).getByText('undone').waitFor();
    assert.equal(await rows.filter({hasText: 'deletion'}).getByRole('checkbox').count(), 0);
    assert_no_complaints(admin, refused(404));
});

test('a plain restore is not green, and the list of events undoes the rest', async () => {
    await broker.addQueue('/', 'late', 2, 'quorum');
    const backup = await broker.backUp();
    await broker.addQueue('/', 'late', 3, 'quorum');
    await broker.api('DELETE', '/queues/%2F/late/contents');
    await admin.visit(`#/hot-backup/backups/${backup}/restore/%2F/late`);
    await admin.restoreAsPlanned();
    await admin.outcome('restore', 'done').locator('.status-yellow').waitFor();
    await admin.page.waitForSelector('[data-undo-hint] a');
    await admin.page.click('.hb-tabs a:text-is("Undo")');
    await admin.button('list_events').click();
    await admin.page.click('.hb-events tr:has-text("queue late") a');
    await admin.button('restore').click();
    await admin.outcome('restore', 'done').getByText(/Restored 3 messages/).waitFor();
    assert.equal(await broker.messagesIn('/', 'late'), 5);
    assert_no_complaints(admin);
});

test('nothing is removed unasked that the backup does not hold', async () => {
    if (!await broker.isBefore('4.3')) {
        await broker.eval('application:set_env(rabbit, permit_deprecated_features, #{transient_nonexcl_queues => true}).');
    }
    // The backup has this name in another virtual host, and as a part of a longer one.
    await broker.addQueue('sales', 'later', 1);
    await broker.api('PUT', '/queues/sales/late', {durable: false});
    await broker.api('POST', '/exchanges/sales/amq.default/publish',
                     {properties: {}, routing_key: 'late', payload: 'unsaved', payload_encoding: 'string'});
    await broker.api('PUT', '/exchanges/sales/scratch', {type: 'topic', durable: false});

    let form = await submit('#/exchanges/sales/scratch', 'Delete');
    await form.getByText('do not hold non-durable exchanges').waitFor();
    form = await submit('#/vhosts/sales', 'Delete this virtual host');
    await form.getByText('Queue late is not in the backup').waitFor();

    await admin.page.route('**/backups/*/queues?*', route => route.fulfill({status: 503, json: {reason: 'busy'}}), {times: 1});
    form = await submit('#/queues/sales/later', 'Purge Messages');
    await form.getByText('could not be checked: busy').waitFor();
    assert.equal(await broker.messagesIn('sales', 'later'), 1);

    form = await submit('#/queues/sales/late', 'Purge Messages');
    await form.getByText('Queue late is not in the backup').waitFor();
    assert.equal(await broker.messagesIn('sales', 'late'), 1);
    await form.getByText('Continue anyway').click();
    await purged('late', 'sales');
    assert.equal(await admin.page.locator('#hb-undo-offer').count(), 0);
    assert_no_complaints(admin, refused(503));
});

test('if the backup fails or takes long, the user decides', async () => {
    let waiting;
    await admin.page.route('**/api/hot-backup/backups', route => { waiting = route; });
    const form = await submit('#/queues/%2F/late', 'Purge Messages');
    await until('the request', patience, () => waiting);
    await form.getByText('Cancel').click();
    await waiting.fulfill({json: {id: 1, state: 'done'}});
    waiting = undefined;
    await form.locator('[type=submit]').click();
    await until('the request', patience, () => waiting);
    await waiting.fulfill({status: 500, json: {reason: 'the disk is full'}});
    await form.getByText('The disk is full').waitFor();
    assert.equal(await broker.messagesIn('/', 'late'), 5);
    await form.getByText('Continue without a backup').click();
    await purged('late');
    assert.equal(await admin.page.locator('#hb-undo-offer').count(), 0);
    await admin.page.unroute('**/api/hot-backup/backups');
    assert_no_complaints(admin, refused(500));
});

test('the button works without a backup: unchecked, for other users, and if our script fails', async () => {
    const backups = (await broker.backups()).length;
    await broker.addQueue('/', 'late', 1, 'quorum');
    admin.answer = null;
    const form = await submit('#/queues/%2F/late', 'Purge Messages');
    admin.answer = '';
    assert.equal(await form.locator('[data-decision]').count(), 0);
    await form.getByLabel('Back up first').uncheck();
    await form.locator('[type=submit]').click();
    await purged('late');

    await broker.addQueue('/', 'late', 1, 'quorum');
    await form.getByLabel('Back up first').check();
    await admin.page.evaluate(() => { window.fetch = undefined; });
    await form.locator('[type=submit]').click();
    await purged('late');

    const other = await Session.open(browser, broker, 'management');
    await other.page.waitForSelector('#main h1');
    assert.equal(await (await open_form('#/queues/%2F/late', 'Purge Messages', other)).locator('[type=checkbox]').count(), 0);
    await other.close();
    assert.equal((await broker.backups()).length, backups);
});

const tasks = Array.from({length: 50}, (_, index) => index === 0 ? odd : `task${index}`);

function task_path(name, rest = '') {
    return `/queues/work/${encodeURIComponent(name)}${rest}`;
}

async function publish(exchange, routing_key, payload) {
    const {routed} = await broker.api('POST', `/exchanges/work/${exchange}/publish`,
                                      {properties: {delivery_mode: 2}, routing_key, payload, payload_encoding: 'string'});
    assert.ok(routed, routing_key);
}

async function drain(name) {
    const messages = await broker.api('POST', task_path(name, '/get'), {count: 10, ackmode: 'ack_requeue_false', encoding: 'auto'});
    return messages.map(message => message.payload);
}

async function open_events() {
    await admin.visit('#/');
    await admin.page.waitForSelector('#main h1:has-text("Overview")');
    await admin.visit('#/hot-backup/undo');
    await admin.see('in the backups from');
}

function event_box(name) {
    return admin.page.getByRole('checkbox', {name});
}

function undo_with_ctl(...words) {
    return broker.rabbitmqctl('--quiet', 'hot_backup_undo', ...words);
}

test('one button undoes the damage of a script to 50 queues', async () => {
    // The last test has left the page of a queue open, and has broken its scripts.
    await admin.visit('#/');
    await admin.page.reload();
    const has_log = !await broker.isBefore('3.13');
    if (has_log) await broker.api('PUT', '/hot-backup/settings', {undo_log: true});
    await broker.api('PUT', '/vhosts/work', {});
    await broker.allow('guest', 'work');
    for (const [index, name] of tasks.entries()) {
        await broker.addQueue('work', name, 1, has_log && index % 10 !== 5 ? 'classic' : 'quorum');
        await broker.api('POST', `/bindings/work/e/amq.direct/q/${encodeURIComponent(name)}`, {routing_key: name});
    }
    // Without the earlier backups and Raft logs, the list starts out empty.
    for (const name of [odd, 'late']) await broker.api('DELETE', `/queues/%2F/${encodeURIComponent(name)}`);
    await broker.backUp();
    const earlier = await broker.backups();
    await broker.backUp();
    for (const {backup} of earlier) await broker.api('DELETE', `/hot-backup/backups/${backup}`);
    await open_events();
    await admin.see(/^0 events/);

    // A routine deletion joins no accident.
    if (has_log) await broker.addQueue('work', 'mqtt-subscription-aqos1', 1, 'classic');
    if (has_log) await broker.api('DELETE', task_path('mqtt-subscription-aqos1'));

    for (const name of tasks) await publish('amq.direct', name, `late for ${name}`);
    for (const name of tasks.slice(0, 40)) await broker.api('DELETE', task_path(name, '/contents'));
    for (const name of tasks.slice(40)) await broker.api('DELETE', task_path(name));
    await broker.api('DELETE', '/bindings/work/e/amq.direct/q/task1/task1');
    await broker.api('DELETE', '/users/monitoring');
    await broker.api('PUT', `/policies/work/${encodeURIComponent(odd)}`, {pattern: '^none$', definition: {'max-length': 1}});

    await admin.button('list_events').click();
    await admin.see('Undo 51 events...');
    assert.equal(await admin.page.locator('.hb-events tbody').count(), 1);
    assert.equal(await event_box(/removal of user monitoring/).isChecked(), false);
    await event_box(/40 purges/).uncheck();
    assert.ok(await admin.button('plan_undo').isDisabled());
    await admin.page.keyboard.press('Space');
    await admin.see('Undo 51 events...');

    await admin.button('plan_undo').click();
    assert.match(await admin.text('.hb-plan'), /40 purges/);
    assert.doesNotMatch(await admin.text('.hb-plan'), time_without_zone);
    await admin.assertAccessible();
    assert.match(await admin.text('[data-rest=additions] code'), /clear_policy.*<img/);
    assert.equal(await admin.page.locator('#main img').count(), 0);
    await admin.button('restore').click();
    assert.match(await admin.text('.hb-outcome'), /^done.*Restored 100 messages/s);
    await admin.see('Undo 0 events...');
    assert.equal(await admin.page.locator('.hb-events').getByText('undone').count(), 51);
    assert.equal(await admin.page.locator('#main img').count(), 0);

    for (const name of tasks) {
        await publish('amq.direct', name, 'routed');
        assert.deepEqual(await drain(name), ['message 0', `late for ${name}`, 'routed']);
    }
    await assert.rejects(broker.api('GET', '/users/monitoring'), /: 404 /);
    assert.equal((await broker.api('GET', '/policies/work')).length, 1);
    assert_no_complaints(admin);
});

test('the lists of the API and rabbitmqctl keep the new kinds apart', async () => {
    const job = await broker.finished((await broker.api('POST', '/hot-backup/undo', {no_backup: true})).id);
    for (const {findings, result} of [job, await broker.api('POST', '/hot-backup/undo/plan', {no_backup: true})]) {
        const accident = findings.filter(finding => !finding.routine);
        assert.deepEqual(accident.map(finding => finding.message_type), tasks.map(() => 'event'));
        assert.equal(result.events, findings.length);
        assert.ok(result.other_events.some(event => event.object === 'binding'));
    }
    const list = await undo_with_ctl('--no-backup');
    assert.equal(list.match(/^[0-9a-f]{8} (?!.*routine)/gm).length, 50);
    assert.match(list, /^also: [0-9a-f]{8} .*user monitoring/m);
});

test('invalid selections are rejected, and only administrators restore access', async () => {
    for (const path of ['/hot-backup/undo', '/hot-backup/undo/plan']) {
        await assert.rejects(broker.api('POST', path, {vhost: 'work', queues: []}), /: 400 .*queues.* is empty/);
        await assert.rejects(broker.api('POST', path, {events: ['']}), /: 400 .*events.* empty item/);
        await assert.rejects(broker.api('POST', path, {user: 'monitoring'}, 'management'), /: 401 /);
    }
    await assert.rejects(broker.api('POST', '/hot-backup/undo/plan', {all: true}), /: 400 .*since/);
    await assert.rejects(undo_with_ctl('--event', '00000000', '--event', '11111111'), /only the last --event is used[^]*no event 11111111/);
    await broker.finished((await broker.api('POST', '/hot-backup/undo', {user: 'monitoring', no_backup: true})).id);
    assert.equal((await broker.api('GET', '/whoami', undefined, 'monitoring')).name, 'monitoring');
});

test('a limit that is still in force is named, and rabbitmqctl prints its result first', async () => {
    await broker.addQueue('work', 'task5', 4, 'quorum');
    await broker.addQueue('work', 'task15', 2, 'quorum');
    await broker.backUp();
    const since = new Date().toISOString();
    await broker.api('PUT', '/policies/work/short', {pattern: '^task5$', definition: {'max-length': 1}});
    const limit = 'Queue = rabbit_misc:r(<<"work">>, queue, <<"task5">>), {ok, Q} = rabbit_amqqueue:lookup(Queue), ' +
        '{ok, #{machine := #{config := #{max_length := Limit}}}, _} = ra:member_overview(amqqueue:get_pid(Q)), Limit.';
    await until('the limit', patience, async () => await broker.eval(limit) === '1');
    await publish('amq.direct', 'task5', 'kept');
    await broker.api('DELETE', task_path('task15', '/contents'));

    await assert.rejects(undo_with_ctl('--all', '--since', since), /Error:\nRestored 2 messages.*\n {2}[^\n]*clear_policy/s);
    await open_events();
    await admin.button('plan_undo').click();
    assert.match(await admin.text('.hb-plan'), /Left out.*policy short.*clear_policy/s);

    await broker.api('DELETE', '/policies/work/short');
    await until('no limit', patience, async () => await broker.eval(limit) === 'undefined');
    await admin.button('list_events').click();
    assert.equal(await event_box(/removal of policy short/).isChecked(), false);
    assert.equal(await event_box(/discard in queue task5 /).isChecked(), true);
    const result = await undo_with_ctl('--vhost', 'work', 'task[5]', 'task5');
    assert.match(result, /^Restored 4 messages/);
    assert.ok(result.split('\n').length <= 3, result);
    assert.deepEqual(await drain('task5'), ['kept', 'message 0', 'message 1', 'message 2', 'message 3']);
    assert.deepEqual(await drain('task15'), ['message 0', 'message 1']);
    assert_no_complaints(admin);
});
