// From a new broker to "Protected" with the page alone, and a restore with the keyboard alone.
'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const {after, before, test} = require('node:test');
const {Broker} = require('./broker.js');
const {assert_no_complaints, launch, patience, refused, Session} = require('./browser.js');
const {start_bucket} = require('./bucket.js');
const {until} = require('./until.js');

// `files`: the administrator's own, such as downloads.
let broker, browser, admin, bucket, files;

before(async () => {
    bucket = await start_bucket();
    files = fs.mkdtempSync(path.join(os.tmpdir(), 'hot-backup-ui-files-'));
    const credentials = path.join(files, 'credentials');
    fs.writeFileSync(credentials, '[default]\naws_access_key_id = KEY\naws_secret_access_key = SECRET\n', {mode: 0o600});
    broker = await Broker.start({queues: 1, configuration: [
        'hot_backup.min_free_space = 0', `hot_backup.copy_to.s3.endpoint = ${bucket.endpoint}`,
        `hot_backup.copy_to.s3.credentials_file = ${credentials}`, 'hot_backup.copy_to.s3.lock = 1d']});
    await broker.addQueue('/', 'orders', 3);
    browser = await launch();
    admin = await Session.open(browser, broker, 'administrator');
    await admin.page.waitForSelector('#main h1');
});

after(async () => {
    await browser?.close();
    await broker?.stop();
    bucket?.close();
    if (files) fs.rmSync(files, {recursive: true});
});

// Returns the path of the saved file.
async function download(button, suggested, name = suggested) {
    const [file] = await Promise.all(
        [admin.page.waitForEvent('download'), admin.button(button).click()]);
    assert.equal(file.suggestedFilename(), suggested);
    await file.saveAs(path.join(files, name));
    return path.join(files, name);
}

function download_key(name) {
    return download('download_key', 'hot-backup.key', name);
}

// With nothing but this file.
function verify_with(recovery_file) {
    const program = 'element(2, application:get_env(rabbitmq_hot_backup, executable))';
    const words = ` verify latest --quiet -r ${recovery_file}; echo $?`;
    return broker.eval(`list_to_atom(string:trim(os:cmd(${program} ++ "${words}"))).`);
}

function first_line_of_key(file) {
    return fs.readFileSync(file, 'utf8').match(/^\w{4}(-\w{4}){3}$/m)[0];
}

// What a file that may vanish contains.
function content_of(file) {
    try {
        return fs.readFileSync(file, 'latin1');
    } catch {
        return '';
    }
}

// The names of the broker's files with this text, including its log.
function files_with(text) {
    return fs.readdirSync(broker.directory, {recursive: true})
        .filter(file => fs.statSync(path.join(broker.directory, file), {throwIfNoEntry: false})?.isFile())
        .filter(file => content_of(path.join(broker.directory, file)).includes(text)).map(file => path.basename(file));
}

// The arguments of all processes, as they were at some moment of the job.
async function arguments_during_setup_job() {
    const is_running = async () => (await broker.api('GET', '/hot-backup/jobs'))
        .some(job => job.kind === 'setup' && job.state === 'running');
    if (!await is_running()) return undefined;
    const lines = fs.readdirSync('/proc').map(pid => content_of(`/proc/${pid}/cmdline`));
    return await is_running() ? lines.join('\n') : undefined;
}

async function review_is_refused(text) {
    await admin.button('plan_setup').click();
    await admin.page.locator('.form-popup-warn').getByText(text).waitFor();
}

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
    assert.match(review, /Backs up every 10 seconds.* all backups for 15 minutes, one a minute for 120 minutes, 25 hourly backups and 7 daily backups\./);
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

test('object lock needs a chosen schedule, and a bucket a key or "No encryption"', async () => {
    await admin.page.check('#hb-setup-continuous');
    await admin.page.fill('#hb-setup-copy', 's3://backups/copies');
    await review_is_refused(/has an object lock of 1d.*uncheck "Every 10 seconds"/s);
    await review_is_refused(/need a key.*Download a new key.*check "No encryption"/s);
    await admin.page.check('#hb-setup-unencrypted');
    await admin.button('plan_setup').click();
    await admin.page.locator('[data-encrypted=false]').waitFor();

    const key = await download_key('unused.key');
    await admin.page.setInputFiles('#hb-setup-key', key);
    await review_is_refused(/A key contradicts the choice of no encryption/);
    await admin.page.uncheck('#hb-setup-unencrypted');
    await admin.button('plan_setup').click();
    await admin.page.locator('[data-encrypted=true]').waitFor();
    await admin.page.setInputFiles('#hb-setup-key', path.join(files, 'credentials'));
    await review_is_refused(/Invalid key file/);

    // Neither the download nor the review has stored anything.
    assert.deepEqual(files_with(first_line_of_key(key)), []);
    assert.equal(bucket.objects.size, 0);
    assert_no_complaints(admin, refused(400));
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
    const key = await download_key('hot-backup.key');
    await admin.page.setInputFiles('#hb-setup-key', key);
    await admin.button('plan_setup').click();
    if (await broker.isBefore('3.13')) {
        await admin.see(/older than 3.13/);
    } else {
        await admin.see(/Records purges and deletions/);
        await admin.see(/including transient messages/);
    }
    await admin.see(/and 1 more when they expire/);
    assert.equal(await admin.page.locator('#main img').count(), 0);
    await admin.see('Copies are encrypted. Local backups are not.');
    await admin.page.getByRole('button', {name: 'Agree and set up'}).click();
    const process_list = await until('the job', patience, arguments_during_setup_job);
    assert.ok(!process_list.includes(first_line_of_key(key)));
    await admin.see(/A restore was proven/);
    await admin.outcome('setup', 'done').waitFor();
    assert.equal(await admin.page.isVisible('#hb-setup'), false);
    assert.match(await admin.text('.hb-recovery'), / recover '.*<img src=x>' --key-file hot-backup.key /);
    const recovery_file = await download('download_recovery_file', 'broker.recovery');
    assert.equal(await verify_with(recovery_file), "'0'");
    assert_no_complaints(admin, refused(400));
});

test('the key is only in its file, and HTTP neither shows nor replaces it', async () => {
    const file = path.join(files, 'hot-backup.key');
    const secret = first_line_of_key(file);
    assert.deepEqual(files_with(secret), ['copy_to.encryption.key_file']);
    assert.match(content_of(path.join(broker.directory, '<img src=x>', 'repository.json')), /encrypt/);
    const {key: other} = await broker.api('POST', '/hot-backup/setup/key');
    const jobs = await broker.api('GET', '/hot-backup/jobs');
    const answers = [other, jobs, await admin.page.content(),
                     await broker.api('GET', `/hot-backup/jobs/${jobs.find(job => job.kind === 'setup').id}`),
                     await broker.api('GET', '/hot-backup/settings'), await broker.api('GET', '/definitions'),
                     await broker.api('POST', '/hot-backup/setup', {key: content_of(file), dry_run: true})];
    assert.ok(!JSON.stringify(answers).includes(secret));
    for (const copy_to of ['', path.join(broker.directory, 'third')]) {
        await assert.rejects(broker.api('POST', '/hot-backup/setup', {key: other, copy_to, replace: true, yes: true}),
                             /: 400 .*already has a key/);
    }
    assert.deepEqual(files_with(secret), ['copy_to.encryption.key_file']);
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
    const needs_shell = ['schedule_unchecked', 'feature_off', 'corrupt_backups', 'timeline_changed', 'standby_degraded',
        'not_encrypted'];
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
