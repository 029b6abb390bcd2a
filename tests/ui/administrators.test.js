// Two administrators at once: what they confirm is what is done, green is a proof, and each problem
// has a way out.
'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const path = require('node:path');
const {after, before, test} = require('node:test');
const {Broker} = require('./broker.js');
const {assert_no_complaints, launch, patience, refused, Session} = require('./browser.js');
const {until} = require('./until.js');

const option = /(^|\s)--[a-z]/;
let broker, browser, admin, other, destination;

before(async () => {
    broker = await Broker.start({queues: 1});
    destination = path.join(broker.directory, 'copies');
    browser = await launch();
    admin = await Session.open(browser, broker, 'administrator');
    other = await Session.open(browser, broker, 'guest');
    for (const session of [admin, other]) await session.page.waitForSelector('#main h1');
});

after(async () => {
    await browser?.close();
    await broker?.stop();
});

async function backup_ids() {
    return (await broker.backups()).map(({backup}) => backup).sort();
}

function purge(queue) {
    return broker.api('DELETE', `/queues/%2F/${queue}/contents`);
}

async function plan_prune(keep_last) {
    await admin.openSettings();
    if (!await admin.button('plan_prune').isVisible()) await admin.section('Prune').click();
    await admin.page.fill('#hb-keep-last', String(keep_last));
    await admin.button('plan_prune').click();
    await admin.button('prune').waitFor();
}

async function run_schedule() {
    await until('the end of the last round', patience, async () =>
        await broker.eval('rabbit_hot_backup_schedule:run_now().') === 'ok');
    await until('the end of the round', patience, async () =>
        await broker.eval('rabbit_hot_backup_schedule:is_busy().') === 'false');
}

test('Prune deletes the backups of its dry run, and no later ones', async () => {
    for (let count = 0; count < 3; ++count) await broker.backUp();
    await plan_prune(1);
    await admin.page.fill('#hb-keep-last', '2');
    await admin.button('prune').waitFor({state: 'detached'});

    await plan_prune(2);
    await broker.backUp();
    const ids = await backup_ids();
    await admin.button('prune').click();
    await admin.see('Deleted 1 backup');
    assert.deepEqual(await backup_ids(), ids.slice(1));
    assert_no_complaints(admin);
});

test('Prune asks again if the other administrator has kept one of them', async () => {
    const ids = await backup_ids();
    await plan_prune(1);
    await other.openBackup(ids[0]);
    await other.button('protect').click();
    await other.button('unprotect').waitFor();
    await admin.button('prune').click();
    await admin.see('A backup that you confirmed is now kept');
    assert.deepEqual(await backup_ids(), ids);

    await other.openBackup(ids[1]);
    await admin.button('prune').click();
    await other.see(/There is no backup/);
    assert.equal(await other.button('verify').count(), 0);
    assert_no_complaints(admin);
    assert_no_complaints(other, refused(404));
});

test('a retention that deletes backups is saved only after its count', async () => {
    await broker.backUp();
    await admin.page.fill('#hb-set-retention-last', '1');
    await admin.openList();
    await admin.openSettings();
    await admin.see('You have unsaved changes.');

    admin.answer = null;
    await admin.page.press('#hb-set-retention-last', 'Enter');
    await admin.see('Nothing was saved.');
    assert.match(admin.dialogs.pop(), /^Retention will delete 1 backup in /);
    assert.deepEqual((await broker.api('GET', '/hot-backup/status')).retention, {});
    admin.answer = '';
    await admin.page.fill('#hb-set-retention-last', '');
    assert_no_complaints(admin);
});

test('two administrators who restore a queue at once deliver it once', async () => {
    await broker.addQueue('/', 'twice', 30);
    const backup = await broker.backUp();
    await purge('twice');
    for (const session of [admin, other]) {
        await session.visit(`#/hot-backup/backups/${backup}/restore/%2F/twice`);
        await session.button('restore').waitFor();
    }
    for (const session of [admin, other]) {
        await session.button('restore').click();
        await session.outcome('restore', 'done').waitFor();
    }
    assert.equal(await broker.messagesIn('/', 'twice'), 30);
});

test('an undo does not repeat what a restore has delivered', async () => {
    await broker.addQueue('/', 'taken', 40, 'quorum');
    const backup = await broker.backUp();
    await purge('taken');
    const restore = `/hot-backup/backups/${backup}/restore`;
    await broker.finished((await broker.api('POST', restore, {queues: ['taken']})).id);
    await broker.api('POST', '/queues/%2F/taken/get',
                     {count: 25, ackmode: 'ack_requeue_false', encoding: 'auto'});

    await admin.visit('#/hot-backup/undo');
    await admin.button('list_events').click();
    await admin.page.click('.hb-events tr:has-text("purge"):has-text("queue taken") a');
    await admin.button('restore').click();
    await admin.page.waitForSelector('#main .hb-outcome');
    assert.equal(await broker.messagesIn('/', 'taken'), 15);
});

test('the offered undo covers both purges of an accident', async () => {
    await broker.addQueue('/', 'purged', 40, 'quorum');
    await broker.backUp();
    await purge('purged');
    await broker.addQueue('/', 'purged', 2, 'quorum');
    await admin.visit('#/queues/%2F/purged');
    const form = admin.page.locator('#main form:has(input[value="Purge Messages"])');
    await form.locator('xpath=ancestor::div[h2][1]/h2').click();
    await form.locator('[type=submit]').click();
    await admin.page.click('#hb-undo-offer a');
    await admin.button('restore').click();
    await admin.outcome('restore', 'done').getByText(/Restored 42 messages/).waitFor();
    assert.equal(await broker.messagesIn('/', 'purged'), 42);
    assert_no_complaints(admin);
});

test('an undo that proves nothing is not green, and can be repeated', async () => {
    await broker.addQueue('/', 'guessed', 20);
    await broker.backUp();
    await broker.api('DELETE', '/queues/%2F/guessed');
    await admin.visit('#/hot-backup/undo');
    await admin.button('list_events').click();
    const row = admin.page.locator('.hb-events tr', {hasText: 'queue guessed'});
    await row.getByRole('link').click();
    await admin.button('restore').click();
    await admin.outcome('restore', 'failed').waitFor();

    await admin.visit('#/hot-backup/undo');
    await row.locator('.hb-yellow', {hasText: 'incomplete'}).waitFor();
    await row.getByRole('link').click();
    await admin.page.getByLabel('Undo again').waitFor();
    assert.doesNotMatch(await admin.text('.hb-plan'), option);
    assert_no_complaints(admin);
});

test('a search hit opens, and the hits are there on the way back', async () => {
    await admin.visit('#/hot-backup/search');
    await admin.page.fill('#hb-grep', 'message 17');
    await admin.page.fill('#hb-search-queue', 'twice');
    await admin.button('search').click();
    await admin.page.locator('.hb-hits').getByRole('link', {name: 'Open'}).first().click();
    assert.match(await admin.text('.hb-messages tbody tr'), /\b18\b.*message 17/s);
    await admin.page.goBack();
    await admin.page.waitForSelector('.hb-hits');
    assert.equal(await admin.page.inputValue('#hb-grep'), 'message 17');
    assert_no_complaints(admin);
});

test('the recovery command stays available, and a button ends its warning', async () => {
    await broker.api('PUT', '/hot-backup/settings', {copy_to: destination + '-first'});
    await broker.api('PUT', '/hot-backup/settings', {copy_to: destination});
    await run_schedule();
    await admin.openList();
    await admin.page.getByRole('link', {name: 'Show what to keep'}).click();
    assert.match(await admin.text('.hb-recovery'), new RegExp(`recover ${destination}\\b`));
    await admin.assertAccessible();
    await admin.button('recovery_kept').click();
    await admin.button('recovery_kept').waitFor({state: 'detached'});
    await other.openList();
    assert.doesNotMatch(await other.text('.hb-verdict'), /outdated/);
    assert_no_complaints(admin);
});

test('a button initializes a destination that was replaced by an empty directory', async () => {
    fs.rmSync(destination, {recursive: true});
    fs.mkdirSync(destination);
    await run_schedule();
    await admin.openList();
    const folded = admin.page.locator('.hb-verdict summary');
    if (await folded.count() > 0) await folded.first().click();
    const button = admin.page.locator('[data-action=replace_destination]');
    await button.first().click();
    await button.first().waitFor({state: 'detached'});
    await until('a copy', patience, async () =>
        (await broker.api('GET', '/hot-backup/copies')).length > 0);
});

test('without the repository, no view says "none", and each leads to the copies', async () => {
    await until('the end of the round', patience, async () =>
        await broker.eval('rabbit_hot_backup_schedule:is_busy().') === 'false');
    fs.renameSync(broker.settings.REPOSITORY, broker.settings.REPOSITORY + '.lost');
    for (const hash of ['#/hot-backup/undo', '#/hot-backup/search', '#/hot-backup']) {
        await admin.visit(hash);
        await admin.page.locator('[data-copies-link]').first().waitFor();
        assert.doesNotMatch(await admin.text(), /no deleted or emptied|first backup (init|creat)/);
    }
    await admin.visit('#/queues/%2F/twice');
    await admin.section('Backups').click();
    await admin.page.click('[data-copies-link] a');
    await admin.page.locator('[data-copy] button').first().waitFor();
});
