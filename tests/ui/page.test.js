// Every button of the page Admin > Backups, as an administrator, against a real broker; and names
// that are markup.
'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const {after, before, test} = require('node:test');
const {Broker} = require('./broker.js');
const {assert_no_complaints, launch, patience, refused, Session} = require('./browser.js');
const {until} = require('./until.js');

// Markup, quotes, right-to-left text with an override, emoji, a pattern's characters, spaces.
const hostile_queues = [
    '<img src=x onerror="window.hacked=true">', '"quoted\' & <b>bold</b>',
    '\u05e2\u05d1\u05e8\u05d9\u05ea \u202e dlrow', '🐇🥕 emoji', 'a*b?[c]\\d',
    'two  spaces ', '%2F/slash + plus', 'n'.repeat(255)
];
const hostile_vhost = '"><script>window.hacked=true</script>';

let broker, browser, admin;

before(async () => {
    broker = await Broker.start();
    // As the package leaves it: a directory that waits for its first backup.
    fs.mkdirSync(broker.settings.REPOSITORY, {recursive: true});
    await broker.api('PUT', `/vhosts/${encodeURIComponent(hostile_vhost)}`, {});
    await broker.allow('guest', hostile_vhost);
    for (const name of hostile_queues) await broker.addQueue(hostile_vhost, name, 2);
    await broker.addQueue('/', 'orders', 12);
    await broker.addQueue('/', 'orders.quorum', 7, 'quorum');
    browser = await launch();
    admin = await Session.open(browser, broker, 'administrator');
});

after(async () => {
    await browser?.close();
    await broker?.stop();
});

async function close_popup() {
    await admin.page.locator('.form-popup-warn span').click();
    await admin.page.locator('.form-popup-warn').waitFor({state: 'detached'});
}

// Does something while a full backup takes minutes.
async function slowly(something) {
    await broker.setting('rate_limit', 5000);
    try {
        await something();
    } finally {
        await broker.setting('rate_limit', 0);
    }
}

test('the page is found by its tab, and is empty at first', async () => {
    await admin.page.click('#tabs a:text-is("Admin")');
    await admin.page.click('#rhs a:text-is("Backups")');
    await admin.see('... no backups ...');
    await admin.button('create').waitFor();
    assert.equal(await admin.page.locator('.hb-chart').count(), 0);
    await admin.loaded();
    const text = await admin.text();
    assert.match(text, /Not protected/);
    assert.match(text, /Last backup\s+none\s+Not scheduled/);
    assert.match(text, /[\d.]+ \wB of [\d.]+ \wB free/);
    assert.equal(await admin.page.locator('[data-unseen]').count(), 0);
    assert_no_complaints(admin);
});

test('a backup shows its progress and can be cancelled', () => slowly(async () => {
    await admin.button('create').click();
    const job = admin.page.locator('.hb-job[data-running=backup]');
    await job.waitFor();
    assert.ok(await admin.button('create').isDisabled());
    // Phase, bytes, speed, remaining time.
    await job.getByText(/\w+, [\d.]+ \w*B of [\d.]+ \w*B, [\d.]+ \w*B\/s, .* left/).waitFor();
    const progress = job.locator('progress');
    assert.ok(Number(await progress.getAttribute('max')) > 0);
    const value = async () => Number(await progress.getAttribute('value'));
    const first = await value();
    await until('progress', patience, async () => await value() > first);

    admin.answer = null;
    await job.locator('button').click();
    assert.match(admin.dialogs.pop(), /^Cancel this backup\?/);
    assert.equal((await broker.api('GET', '/hot-backup/status')).running.length, 1);
    admin.answer = '';
    await job.locator('button').click();
    await admin.outcome('backup', 'cancelled').waitFor();
    await admin.see('... no backups ...');
    assert_no_complaints(admin);
}));

test('Back up now makes one, and says what pause it cost', async () => {
    await admin.button('create').click();
    await admin.outcome('backup', 'done').waitFor();
    await admin.see(/The node was paused for \d+\.\d ms\./);
    // It is verified without being asked for.
    await admin.outcome('verify', 'done').waitFor();
    const [backup] = await broker.backups();
    const row = admin.page.locator(`tr[data-backup="${backup.backup}"]`);
    const cells = (await row.locator('td').allInnerTexts()).map(text => text.trim());
    assert.match(cells[0], /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC\s+\S+Z, /);
    assert.match(cells[1], /^\d+ (s|min)$/);
    assert.match(cells[3], / [kM]B\n.* new$/);
    assert.equal(cells[4], `${(backup.cut.pause_us / 1000).toFixed(1)} ms`);
    assert.equal(cells[5].replaceAll(',', ''), String(backup.counts.queues));
    assert.ok(cells[0].includes(broker.settings.NODE));
    assert.deepEqual(await row.locator('button').allInnerTexts(), ['Restore...']);
    await admin.page.locator('[data-last=backup]').getByText(/\d+ (s|min) ago/).waitFor();
    await admin.see(/ free, enough for .* more backups?\./);
    assert_no_complaints(admin);
});

test('a second backup at the same time is refused', () => slowly(async () => {
    const {id} = await broker.api('POST', '/hot-backup/backups', {full: true});
    // The page has not noticed yet, or has been open all the while.
    await admin.page.evaluate(() => {
        const button = document.createElement('button');
        button.dataset.action = 'create';
        document.querySelector('#main h1').append(button);
        button.click();
    });
    await admin.page.locator('.form-popup-warn').getByText(/backup/).waitFor();
    await admin.page.locator('.form-popup-warn span').click();
    await broker.api('DELETE', `/hot-backup/jobs/${id}`);
    await admin.outcome('backup', 'cancelled').waitFor();
    assert_no_complaints(admin, refused(409));
}));

test('Verify and Restore drill say what they found', async () => {
    const [{backup}] = await broker.backups();
    await admin.openBackup(backup);
    await admin.button('verify', backup).click();
    await admin.outcome('verify', 'done').getByText(/no corruption found/).waitFor();
    await admin.openList();
    const row = admin.page.locator(`tr[data-backup="${backup}"]`);
    await row.locator('.hb-green', {hasText: 'checksums'}).waitFor();
    await admin.page.click('[data-code=no_drill] button');
    const drill = admin.page.locator('.hb-job[data-running=drill]', {hasText: 'step 2 of 3'});
    assert.match(await drill.innerText(), /into a sandbox: done\s+Boot RabbitMQ there\s+Compare it with the backup$/);
    await admin.outcome('drill', 'done').getByText(/Booted RabbitMQ .*: 0 differences/).waitFor();
    await row.locator('.hb-green', {hasText: 'booted'}).waitFor();
    await admin.page.locator('[data-last=drill]').getByText('passed').waitFor();
    assert_no_complaints(admin);
});

test('a cancelled restore drill is not shown as an error', async () => {
    const [{backup}] = await broker.backups();
    await admin.openBackup(backup);
    await admin.button('drill', backup).click();
    // Booting a broker takes seconds.
    await admin.page.locator('.hb-job[data-running=drill] button').click();
    const outcome = admin.outcome('drill', 'cancelled');
    await outcome.getByText(/The restore drill was cancelled before it finished\./).waitFor();
    assert.equal(await outcome.locator('.hb-error').count(), 0);
    assert.doesNotMatch(await admin.page.locator('#main').textContent(), /interrupted|command again/);
    assert_no_complaints(admin);
});

test('a kept backup cannot be deleted', async () => {
    const [{backup}] = await broker.backups();
    admin.answer = null;
    await admin.button('protect', backup).click();
    assert.equal((await broker.backups())[0].protected, false);

    const reason = 'before the <b>upgrade</b> & "audit"';
    admin.answer = reason;
    await admin.button('protect', backup).click();
    await admin.button('unprotect', backup).waitFor();
    await admin.openList();
    assert.equal((await broker.backups())[0].protection.reason, reason);
    assert.equal(await admin.page.locator(`tr[data-backup="${backup}"] abbr:text-is("kept")`)
                 .getAttribute('title'), reason);
    assert.doesNotMatch(await admin.text('.section:has(.hb-backups)'), /protect|timeline/i);
    await admin.openBackup(backup);
    assert.doesNotMatch(await admin.text(), /protect/i);
    assert.ok(await admin.button('remove', backup).isDisabled());
    admin.answer = '';
    await admin.button('unprotect', backup).click();
    await admin.button('protect', backup).waitFor();
    assert.equal((await broker.backups())[0].protected, false);
    assert_no_complaints(admin);
});

test('Download gives the whole archive', async () => {
    const [{backup, stored_bytes: bytes}] = await broker.backups();
    const [download] = await Promise.all([admin.page.waitForEvent('download'),
                                          admin.button('download', backup).click()]);
    const file = await download.path();
    assert.match(download.suggestedFilename(), new RegExp(`${backup}.*\\.tar$`));
    assert.ok(fs.statSync(file).size > bytes);
    assert.equal(fs.readFileSync(file).subarray(257, 262).toString(), 'ustar');
    assert_no_complaints(admin);
});

test('the page of a backup shows what is in it', async () => {
    const [{backup}] = await broker.backups();
    await admin.openList();
    await admin.page.click(`tr[data-backup="${backup}"] td a`);
    await admin.page.waitForSelector(`h1:has-text("${backup}")`);
    await admin.page.waitForSelector('.hb-log');
    await admin.loaded();
    const text = await admin.text();
    assert.match(text, /Pause\s+\d+\.\d ms \(/);
    assert.match(text, /Checksum verification\s+intact/);
    assert.match(text, /Restore drill\s+booted/);
    const vhosts = await admin.page.locator('.hb-vhosts tbody td:first-child').allInnerTexts();
    assert.ok(vhosts.includes(hostile_vhost));
    // Its queues have two messages each.
    const totals = await admin.page
        .locator('.hb-vhosts tr', {has: admin.page.locator(`bdi:text-is(${JSON.stringify(hostile_vhost)})`)})
        .locator('td').allInnerTexts();
    assert.equal(totals[1], String(hostile_queues.length));
    assert.equal(totals[2], String(2 * hostile_queues.length));
    const log = await admin.page.locator('.hb-log tbody tr').allInnerTexts();
    for (const event of ['Started', 'Copied', 'Paused', 'Completed', 'Verified', 'Restore drill']) {
        assert.ok(log.some(line => line.split('\t')[1] === event), `${event} in ${log.join('|')}`);
    }
    assert.ok(log.some(line => /was paused for \d+\.\d ms/.test(line)));
    await admin.section('Versions and plugins').click();
    await admin.see('rabbitmq_management');
    await admin.section('Configuration').click();
    const configuration = admin.page.locator('.hb-configuration', {hasText: 'rabbitmq.conf'}).first();
    await configuration.locator('summary').click();
    await configuration.locator('pre').getByText(/management\./).first().waitFor();
    // It stays unfolded when the page is loaded again.
    await admin.page.evaluate(() => { window.timer_interval = 100; });
    await admin.page.waitForResponse(response => response.url().endsWith('/status'));
    await admin.page.waitForResponse(response => response.url().endsWith('/status'));
    await admin.page.evaluate(() => { window.timer_interval = 5000; });
    assert.equal(await configuration.getAttribute('open'), '');
    await admin.section('Files').click();
    const files = admin.page.locator('.hb-files tbody');
    await files.getByText('configuration/rabbitmq.conf', {exact: true}).waitFor();
    assert.match(await files.locator('tr', {hasText: 'rabbitmq.conf'}).first().innerText(),
                 /\b[0-9a-f]{32}\b/);
    const [definitions] = await Promise.all([admin.page.waitForEvent('download'),
                                             admin.button('definitions').click()]);
    const vhost_names = JSON.parse(fs.readFileSync(await definitions.path(), 'utf8'))
        .vhosts.map(vhost => vhost.name);
    assert.ok(vhost_names.includes(hostile_vhost));
    assert_no_complaints(admin);
});

test('what a backup holds is loaded once', async () => {
    const asked = [];
    const note = request => asked.push(new URL(request.url()).pathname);
    admin.page.on('request', note);
    for (let round = 0; round < 3; ++round) {
        await admin.page.waitForResponse(response => response.url().endsWith('/status'));
    }
    admin.page.off('request', note);
    assert.deepEqual([...new Set(asked)].filter(path => /backups\/\d/.test(path)), []);
});

test('queues are filtered and sorted', async () => {
    const names = admin.page.locator('.hb-queues tbody td:nth-child(2)');
    const filter = admin.page.locator('[data-control=filter][data-listing=queues]');
    await filter.fill('orders');
    await filter.press('Enter');
    await until('the filter', patience, async () =>
        (await names.allInnerTexts()).every(name => name.includes('orders')));
    assert.ok((await names.allInnerTexts()).includes('orders'));
    await admin.page.click('.hb-queues a[data-sort=messages]');
    await until('the order', patience, async () =>
        (await names.allInnerTexts()).join().startsWith('orders.quorum,orders'));
    await admin.page.click('.hb-queues a[data-sort=messages]');
    await until('the other order', patience, async () =>
        (await names.allInnerTexts()).join().startsWith('orders,orders.quorum'));
    // One that is no regular expression is refused and can be corrected.
    await filter.fill('[');
    await filter.press('Enter');
    await admin.page.locator('[data-control=regex][data-listing=queues]').check();
    await admin.see(/not a valid regular expression/);
    await filter.fill('^orders$');
    await filter.press('Enter');
    await until('the expression', patience, async () =>
        (await names.allInnerTexts()).join() === 'orders');
    assert_no_complaints(admin, refused(400));
});

// Before RabbitMQ 3.13, a dry run cannot tell that a queue's messages are those of the backup.
async function see_present_messages(text) {
    if (await broker.isBefore('3.13')) {
        await admin.see(/no time of arrival/);
        assert_no_complaints(admin, refused(500));
    } else {
        await admin.see(text);
    }
}

test('names are shown as they are and never become markup', async () => {
    const [{backup}] = await broker.backups();
    await admin.visit('#/');
    await admin.page.waitForSelector('h1:text-is("Overview")');
    await admin.openBackup(backup);
    const names = admin.page.locator('.hb-queues tbody td:nth-child(2) bdi');
    await names.first().waitFor();
    const shown = await names.evaluateAll(cells => cells.map(cell => cell.textContent));
    for (const name of hostile_queues) assert.ok(shown.includes(name), name);
    assert.equal(await admin.page.evaluate(() => window.hacked), undefined);
    assert.equal(await admin.page.locator('#main img, #main script').count(), 0);
    // The page does not become wider than the window.
    assert.ok(await admin.page.evaluate(
        () => document.documentElement.scrollWidth <= window.innerWidth));
    // Each name finds its way to the page of its restore, and the broker knows the queue by it.
    for (const name of hostile_queues) {
        const row = admin.page.locator('.hb-queues tbody tr')
            .nth(shown.indexOf(name));
        await row.locator('a:text-is("Restore...")').click();
        assert.equal(await admin.page.textContent('h1:has-text("Restore queue") bdi'), name);
        await see_present_messages(/^2 messages are already in the queue/);
        await admin.page.goBack();
        await names.first().waitFor();
    }
    assert_no_complaints(admin);
});

test('a restore of one queue leads through a dry run', async () => {
    const [{backup}] = await broker.backups();
    await admin.openBackup(backup);
    const link = '.hb-queues tr:has(bdi:text-is("orders")) a:text-is("Restore...")';
    await admin.page.click(link);
    // The queue lacks nothing.
    await see_present_messages(/^0 messages\s+into/);
    await admin.page.check('#hb-append');
    await admin.see(/^12 messages\s+into/);
    await admin.page.fill('#hb-as', 'orders.rescue');
    await admin.page.fill('#hb-rate', 'much');
    await admin.page.locator('.hb-plan .hb-error').getByText(/much/).waitFor();
    assert.equal(await admin.button('restore').count(), 0);
    assert_no_complaints(admin, refused(400));
    await admin.page.fill('#hb-rate', '50');
    await admin.see(/(?<!about )\b12 messages\s+into/);
    await admin.see(/queue orders\.rescue in virtual host \//);
    const queues = async () => (await broker.api('GET', '/queues/%2F')).map(queue => queue.name);
    assert.ok(!(await queues()).includes('orders.rescue'));

    assert.deepEqual(await admin.restoreAsPlanned(), {queues: ['//orders'], as: 'orders.rescue', rate_limit: '50MiB'});
    await admin.outcome('restore', 'done').getByText(/12 messages delivered/).waitFor();
    assert.equal(await broker.messagesIn('/', 'orders.rescue'), 12);
    assert.equal(await broker.messagesIn('/', 'orders'), 12);
    assert_no_complaints(admin);
    // What RabbitMQ's own page then shows is not ours: its statistics may fail on a busy machine.
    await admin.page.click('a:text-is("Go to the queue")');
    await admin.page.waitForURL('**/#/queues/%2F/orders.rescue');
    await admin.openList();
    admin.complaints.length = 0;
});

test('a refused dry run offers the choices that it names', async () => {
    await broker.api('DELETE', '/queues/%2F/orders.rescue/contents');
    const [{backup}] = await broker.backups();
    await admin.openBackup(backup);
    await admin.page.click('.hb-queues tr:has(bdi:text-is("orders")) a:text-is("Restore...")');
    await admin.page.fill('#hb-as', 'orders.rescue');
    await admin.see(/orders\.rescue in vhost \/ gets nothing/);
    await admin.page.locator('#hb-append').waitFor();
    await admin.page.check('#hb-missing');
    await admin.see(/^12 messages\s+into/);
    await admin.restoreAsPlanned();
    await admin.outcome('restore', 'done').waitFor();
    assert.equal(await broker.messagesIn('/', 'orders.rescue'), 12);
    assert_no_complaints(admin, refused(500));
});

// What a dry run would deliver, a line for each queue.
function planned() {
    return admin.page.locator('.hb-plan ul').first().locator('li').allInnerTexts();
}

test('several queues are restored from beside their backup', async () => {
    const [{backup}] = await broker.backups();
    await admin.openList();
    await admin.page.click(`tr[data-backup="${backup}"] button`);
    await admin.button('plan').click();
    await admin.page.locator('.form-popup-warn').getByText(/No queues selected\./).waitFor();
    await close_popup();
    const filter = admin.page.locator('[data-control=filter]');
    await filter.fill('orders');
    await filter.press('Enter');
    const boxes = admin.page.locator('.hb-choose [data-choose]');
    await until('the filter', patience, async () => await boxes.count() === 2);
    await admin.page.check('[data-choose-all]');
    await admin.see(/2 queues selected/);
    await admin.page.uncheck('[data-choose="%2F/orders.quorum"]');
    await admin.see(/1 queue selected/);
    await admin.page.check('[data-choose="%2F/orders.quorum"]');
    await admin.see(/2 queues selected/);
    await admin.button('plan').click();
    await admin.page.waitForSelector('.hb-plan');
    await see_present_messages(/messages are already in the queue/);
    await admin.page.check('#hb-append');
    await admin.page.waitForSelector('.hb-plan');
    const lines = await planned();
    assert.equal(lines.length, 2);
    const quorum = lines.find(line => /into quorum queue orders\.quorum/.test(line));
    // Older quorum queues cannot be counted without booting the backup.
    assert.match(quorum, await broker.isBefore('3.10') ? /^(?!\d)/ : /(?<!about )\b7 messages\s+into/);
    // What was planned does not stand beside another choice.
    await admin.button('choose_none').click();
    await admin.button('restore').waitFor({state: 'detached'});
    assert_no_complaints(admin);
});

test('a whole virtual host is restored, into another one', async () => {
    const [{backup}] = await broker.backups();
    await admin.openBackup(backup);
    await admin.page.locator('.hb-vhosts tr', {has: admin.page.locator('bdi', {hasText: hostile_vhost})})
        .getByText('Restore...').click();
    await admin.page.waitForSelector('#hb-restore-form[data-which=vhost]');
    await admin.page.fill('#hb-to-vhost', 'rescued');
    await admin.button('plan').click();
    await admin.page.waitForSelector('.hb-plan');
    assert.equal((await planned()).length, hostile_queues.length);
    await admin.page.fill('#hb-pattern', '*bold*');
    await admin.page.waitForSelector('.hb-plan');
    assert.equal((await planned()).length, 1);
    await admin.page.fill('#hb-pattern', '');
    await until('the plan', patience, async () => (await planned()).length > 1);
    await admin.button('restore').click();
    await admin.outcome('restore', 'done').getByText(/16 messages delivered/).waitFor();
    await admin.outcome('restore', 'done').getByText(/Warning: .*no user has permissions/).waitFor();
    await admin.button('plan').click();
    await admin.page.waitForSelector('.hb-plan');
    await admin.page.check('#hb-permissions');
    await admin.restoreAsPlanned();
    await admin.outcome('restore', 'done').waitFor();
    assert.equal(await broker.messagesIn('rescued', hostile_queues[1]), 2);
    assert.equal(await admin.page.evaluate(() => window.hacked), undefined);
    await admin.openList();
    assert_no_complaints(admin);
});

test('the list is sorted and paged', async () => {
    while ((await broker.backups()).length < 4) await broker.backUp();
    await admin.openList();
    await admin.page.locator('.hb-backups tbody tr').nth(3).waitFor();
    const ids = async () => admin.page.locator('.hb-backups tbody tr')
        .evaluateAll(rows => rows.map(row => row.dataset.backup));
    const newest_first = (await broker.backups()).map(backup => backup.backup);
    assert.deepEqual(await ids(), newest_first);
    await admin.page.click('.hb-backups a[data-sort=instant]');
    await until('the oldest first', patience, async () =>
        (await ids()).join() === [...newest_first].reverse().join());
    const size = admin.page.locator('[data-control=page_size]');
    await size.fill('3');
    await size.press('Enter');
    await until('a page of three', patience, async () => (await ids()).length === 3);
    await admin.page.selectOption('[data-control=page]', '2');
    await until('the second page', patience, async () =>
        (await ids()).join() === newest_first[0]);
    assert_no_complaints(admin);
});

test('a page of the list that becomes empty is left; Delete is red, and asks first', async () => {
    const [{backup}, {backup: next}] = await broker.backups();
    await broker.api('DELETE', `/hot-backup/backups/${backup}`);
    await admin.page.locator('.hb-backups tbody tr').nth(2).waitFor();
    await admin.openBackup(next);
    assert.equal(await admin.page.evaluate(() => getComputedStyle(
        document.querySelector('[data-action=remove]')).backgroundColor), 'rgb(198, 40, 40)');
    admin.answer = null;
    await admin.button('remove', next).click();
    assert.match(admin.dialogs.pop(), new RegExp(`^Delete backup ${next}\\?`));
    assert.equal((await broker.backups()).length, 3);
    admin.answer = '';
    await admin.button('remove', next).click();
    await admin.page.waitForSelector('h1:text-is("Backups")');
    assert.equal((await broker.backups()).length, 2);
    // The second page of the list is not there any more, nor is what was still being read of a backup.
    assert_no_complaints(admin, refused('40[04]'));
});

test('Prune says what would go, and asks before it does', async () => {
    await broker.backUp();
    await admin.openSettings();
    await admin.section('Prune').click();
    await admin.button('plan_prune').waitFor();
    // Nothing is cut off, neither here nor on a phone.
    for (const width of [400, 1366]) {
        await admin.page.setViewportSize({width, height: 800});
        assert.deepEqual(await admin.page.locator('.section, .section-hidden').evaluateAll(
            sections => sections.filter(each => each.scrollWidth > each.clientWidth)
                .map(each => each.innerText)), []);
    }
    await admin.button('plan_prune').click();
    await admin.page.locator('.form-popup-warn').getByText(/No retention policy is configured/).waitFor();
    await close_popup();
    assert_no_complaints(admin, refused(409));
    await admin.page.fill('#hb-keep-last', 'many');
    await admin.button('plan_prune').click();
    await admin.page.locator('.form-popup-warn').getByText(/Invalid number of backups "many"/).waitFor();
    await close_popup();

    const before = await broker.backups();
    await admin.page.fill('#hb-keep-last', String(before.length - 1));
    await admin.button('plan_prune').click();
    await admin.see(/would be deleted/);
    assert.match(await admin.text('.updatable:has(.hb-decisions)'), / 1 backup would be deleted/);
    const oldest = before.at(-1).backup;
    const rows = admin.page.locator('.hb-decisions tbody tr');
    assert.equal(await rows.count(), before.length);
    assert.match(await rows.filter({hasText: oldest}).innerText(), /\tdelete\t/);
    assert.match(await rows.filter({hasText: before[0].backup}).innerText(), /keep: .*last/);
    admin.answer = null;
    await admin.button('prune').click();
    assert.match(admin.dialogs.pop(), /^Delete 1 backup\?/);
    assert.equal((await broker.backups()).length, before.length);
    admin.answer = '';
    await admin.button('prune').click();
    await until('the oldest to be gone', patience, async () =>
        (await broker.backups()).every(({backup}) => backup !== oldest));
    await admin.button('prune').waitFor({state: 'detached'});
    assert.match(await admin.text('[data-notice=prune]'),
                 new RegExp(`^Deleted 1 backup and freed [\\d.]+ \\w*B\\. ${before.length - 1} backups kept\\.$`));
    assert_no_complaints(admin);
});

test('a manual backup takes tags, which the list and its page show', async () => {
    await admin.openList();
    await admin.page.fill('#hb-tags', ' pre-upgrade, release-4.2 ,');
    // The field survives a refresh while it does not have the focus.
    await admin.page.locator('#hb-tags').blur();
    await admin.page.waitForResponse(response => response.url().endsWith('/status'));
    await admin.button('create').click();
    const row = admin.page.locator('tr[data-backup]', {has: admin.page.locator('.hb-tag')});
    await row.waitFor();
    assert.deepEqual(await row.locator('.hb-tag').allInnerTexts(), ['pre-upgrade', 'release-4.2']);
    assert.deepEqual((await broker.backups())[0].tags, ['pre-upgrade', 'release-4.2']);
    assert.equal(await admin.page.inputValue('#hb-tags'), '');
    await admin.see(/The repository is not encrypted\./);
    await admin.page.fill('#hb-tag', 'pre-upgrade');
    await until('the filter', patience, async () => await admin.page.locator('tr[data-backup]').count() === 1);
    await admin.openBackup(await row.getAttribute('data-backup'));
    assert.match(await admin.text(), /Tags\s+pre-upgrade, release-4\.2/);
    assert.match(await admin.text(), /Encrypted\s+no/);
    assert_no_complaints(admin);
});

test('on a narrow dark screen the cells of a backup have no background of their own', async () => {
    const phone = await Session.open(browser, broker, 'administrator', undefined,
                                     {viewport: {width: 400, height: 800}, colorScheme: 'dark'});
    await phone.page.waitForSelector('#tabs');
    await phone.openList();
    await until('plain cells', patience, () => phone.page.locator('tr[data-backup] > td').evaluateAll(
        cells => cells.length > 0 && cells.every(cell => getComputedStyle(cell).backgroundImage === 'none')));
    await phone.close();
});

test('a bookmark opens the page when its script is the last to arrive', async () => {
    const returning = await Session.open(browser, broker, 'administrator');
    await returning.page.waitForSelector('#main h1');
    await returning.page.route('**/js/hot-backup.js', async route => {
        await returning.page.waitForFunction(() => window.dispatcher_modules?.length > 0);
        await route.continue();
    });
    await returning.page.goto('about:blank');
    await returning.openList();
    assert_no_complaints(returning);
    await returning.close();
});

test('a collapsed section is reached and opened by keyboard', async () => {
    await admin.page.reload();
    await admin.openList();
    const title = admin.section('Job history');
    assert.equal(await title.getAttribute('aria-expanded'), 'false');
    for (let presses = 0; !await title.evaluate(each => each === document.activeElement); ++presses) {
        assert.ok(presses < 500);
        await admin.page.keyboard.press('Tab');
    }
    await admin.page.keyboard.press('Enter');
    await admin.page.getByRole('columnheader', {name: 'Requested'}).waitFor();
    assert.equal(await title.getAttribute('aria-expanded'), 'true');
    await admin.page.keyboard.press(' ');
    await admin.page.getByRole('columnheader', {name: 'Requested'}).waitFor({state: 'hidden'});
    assert.equal(await title.getAttribute('aria-expanded'), 'false');
    assert_no_complaints(admin);
});
