// "Back up first" on RabbitMQ's own buttons, and the page Undo.
'use strict';

const assert = require('node:assert/strict');
const {after, before, test} = require('node:test');
const {Broker} = require('./broker.js');
const {assert_no_complaints, launch, patience, refused, Session} = require('./browser.js');
const {until} = require('./until.js');

const odd = '<img src=x onerror=alert(1)> a/b%2F&';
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

async function accept_offer(state) {
    await admin.page.locator('#hb-undo-offer').waitFor();
    await admin.page.evaluate(() => document.querySelector('.form-popup-info')?.remove());
    assert.equal(await admin.page.locator('img[src=x]').count(), 0);
    await admin.page.click('#hb-undo-offer a');
    await admin.button('restore').click();
    await admin.outcome('restore', state).waitFor();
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
    await purged(odd);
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
    const outcome = await accept_offer('failed');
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
    await admin.page.click('.hb-events tr:has-text("queue late") button');
    await admin.button('restore').click();
    await admin.outcome('restore', 'done').getByText(/ 3 messages delivered/).waitFor();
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
