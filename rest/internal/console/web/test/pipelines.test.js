// The life of one pipeline, in windows of 1,000 and 1,400 pixels. Each test builds on those before it.
import assert from 'node:assert/strict';
import { after, test as plainTest } from 'node:test';
import { database, eventually, inspect, launch, openPage, server } from './browser.js';

const browser = await launch();
const { page, errors } = await openPage(browser);
const { page: firstPage, errors: firstPageErrors } = await openPage(browser); // it is never reloaded
page.setDefaultTimeout(90_000);
firstPage.setDefaultTimeout(90_000);
after(() => browser.close());

let hasFailed = false;
function test(name, steps) {
  plainTest(name, async (t) => {
    if (hasFailed) return t.skip();
    try {
      await steps();
      assert.deepEqual([...errors.splice(0), ...firstPageErrors.splice(0)], []);
    } catch (error) {
      hasFailed = true;
      t.diagnostic(await page.locator('body').innerText());
      throw error;
    }
  });
}

const see = (text, where = page) => where.getByText(text).filter({ visible: true }).first().waitFor();
const press = (name, where = page) => where.getByRole('button', { name, exact: true }).first().click();
const health = (text) => page.locator('.title .badge', { hasText: text }).waitFor();
const read = async (path) => (await fetch(server + path)).json();
const tables = page.locator('.card', { has: page.getByRole('heading', { name: 'Tables' }) });
const rowOf = (table) => tables.getByRole('row').filter({ hasText: `public.${table} → postgres` });

async function inspectBothWidths(name, shown = page) {
  for (const width of [1000, 1400]) {
    await shown.setViewportSize({ width, height: 900 });
    await inspect(shown, `${name}-${width}`);
  }
}

async function lagInMetrics() {
  const text = await (await fetch(`${server}/metrics`)).text();
  return Number(text.match(/^penstock_pipeline_lag_seconds\{pipeline="shop",target="postgres"\} (\S+)/m)[1]);
}

async function firingAlerts() {
  const { firing } = await read('/api/v1/alerts');
  return firing.filter((alert) => alert.pipeline || alert.connector).map((alert) => alert.rule);
}

/** expectProblem waits until the status, the metric, an alert and both pages of the console tell of a problem. */
async function expectProblem(words, alert) {
  const problem = new RegExp(words, 'i');
  await eventually(async () => problem.test((await read('/pipelines/shop/status')).problems), true);
  await eventually(async () => (await lagInMetrics()) >= 3, true);
  await eventually(async () => (await firingAlerts()).includes(alert), true);

  await health('Failed');
  await see(problem, page.getByRole('alert'));
  assert.equal(await page.getByText(alert).count(), 0); // it would repeat the problem
  await see(problem, firstPage);
  await see('Failed', firstPage.getByRole('row', { name: /^shop postgres/ }));
  await firstPage.locator('.figure.bad', { hasText: 'Alerts' }).waitFor();
}

/** expectRecovery waits until the target has the source's orders, and nothing tells of a problem. */
async function expectRecovery() {
  const sum = 'SELECT sum(quantity) FROM orders';
  await eventually(() => database('target', sum), await database('source', sum));
  await eventually(async () => (await read('/pipelines/shop/status')).problems, undefined);
  await eventually(lagInMetrics, 0);
  await eventually(async () => (await firingAlerts()).join(), '');

  await health('Streaming');
  await page.getByRole('alert').waitFor({ state: 'detached' });
  await see('Problems 0');
  await firstPage.getByRole('row', { name: /^shop postgres.* Streaming .* 0s$/ }).waitFor();
  await firstPage
    .locator('.cause:not(.quiet), .figure.bad:has-text("With problems")')
    .first()
    .waitFor({ state: 'detached' });
}

const uglyName = '<img src=x onerror=alert(1)>';

test('a pipeline is created from a source, tables and masks, two targets, and its plan', async () => {
  await database(
    'source',
    `CREATE TABLE customers (id int PRIMARY KEY, email text, pin text);
    CREATE TABLE orders (id int PRIMARY KEY, quantity int, total numeric);
    CREATE TABLE "${uglyName}" (id int PRIMARY KEY);
    CREATE TABLE visits AS SELECT n id FROM generate_series(1, 200000) n;
    ALTER TABLE visits ADD PRIMARY KEY (id);
    INSERT INTO customers VALUES (1, 'ada@example.com', '1234');
    INSERT INTO orders SELECT n, 1, 9.5 FROM generate_series(1, 20) n;
    ANALYZE`,
  );
  await page.getByRole('link', { name: 'Create the first pipeline' }).click();
  const source = new URL(process.env.SOURCE_URL);
  await page.getByLabel('Kind').selectOption('PostgreSQL');
  await page.getByLabel('Host').fill(source.hostname);
  await page.getByLabel('Port').fill(source.port);
  await page.getByLabel('Database').fill(source.pathname.slice(1));
  await page.getByLabel('User').fill(source.username);
  await page.getByLabel('Password').fill('wrong');
  await page.getByLabel('Name').fill('shop');
  await press('Continue');
  await see(/password/i, page.getByRole('alert'));
  await inspectBothWidths('wizard-source');

  await press('URL');
  await page.getByLabel('Source URL').fill(process.env.SOURCE_URL);
  await press('Continue');
  await press('Selected tables');
  await press('Continue');
  await see('Select at least one table.');
  await press('Select all');
  await page.getByLabel('Select public.visits').uncheck();
  await press('Columns of public.customers');
  await page.getByLabel('email', { exact: true }).selectOption('hash');
  await page.getByLabel('pin', { exact: true }).selectOption('exclude');
  await inspectBothWidths('wizard-tables');

  await press('Continue');
  await press('URL');
  await page.getByLabel('Target URL').fill(process.env.TARGET_URL);
  await press('Add a target');
  await page.getByRole('button', { name: 'URL' }).last().click();
  await page.getByLabel('Target URL').last().fill(process.env.ARCHIVE_URL);
  await page.getByLabel('Mode').last().selectOption('soft_delete');
  await page.getByLabel('Only these tables').last().fill('orders');
  await inspectBothWidths('wizard-targets');

  await press('Continue');
  await see('email (hash), pin (exclude)');
  await see('replication slot');
  await inspectBothWidths('wizard-plan');
  assert.deepEqual(await read('/pipelines'), []);

  await press('Create');
  await expectRecovery();
  await see('All 4');
  await see(uglyName);
  assert.doesNotMatch(await database('target', 'SELECT * FROM customers'), /ada|1234/);
  assert.doesNotMatch(await page.locator('main').innerText(), /secret/);
});

test('all agree on what is missing while the target is down', async () => {
  await database('stop-target');
  await database('source', 'UPDATE orders SET quantity = 2');

  await expectProblem('target postgres does not respond', 'PenstockPipelineBehind');
  await see('Behind', rowOf('orders'));
  await see(/^0s$/, rowOf('customers'));
  await inspectBothWidths('target-down');

  await database('start-target');
  await expectRecovery();
  const { delay, written, target_delays } = await read('/pipelines/shop/series');
  assert.ok(Math.max(...target_delays.postgres) >= 3, JSON.stringify(target_delays));
  assert.ok(Math.max(...delay) >= 3 && Math.max(...written) > 0, JSON.stringify({ delay, written }));
});

test('all agree on what may be missing while the source is down', async () => {
  await database('stop-source');

  await expectProblem('the source does not respond', 'PenstockSourceDisconnected');
  await see('Problems 4');
  await inspectBothWidths('source-down');

  await database('start-source');
  await expectRecovery();
});

test('a table that fails comes first, and its cause has room', async () => {
  await database('target', 'ALTER TABLE orders ADD CONSTRAINT small CHECK (quantity < 3)');
  await database('source', 'UPDATE orders SET quantity = 3');

  await expectProblem('failed in target postgres: public.orders', 'PenstockTablesFailed');
  assert.equal(await database('target', 'SELECT max(quantity) FROM orders'), '2');
  assert.match(await tables.getByRole('row').nth(1).innerText(), /^public\.orders/);
  await see('Failed tables: 1');
  await see('Readers still see the old rows.', tables);
  await inspectBothWidths('table-failed');
  await inspectBothWidths('overview', firstPage);
  const { width } = await tables.locator('.cause', { hasText: 'small' }).boundingBox();
  assert.ok(width > 900, `the cause has ${width} pixels`);

  await database('source', 'UPDATE orders SET quantity = 1');
  await database('target', 'ALTER TABLE orders DROP CONSTRAINT IF EXISTS small');
  await expectRecovery();
  await firstPage
    .getByRole('row', { name: /public\.orders → postgres Failed$/ })
    .first()
    .waitFor();
});

test('a verification finds rows that differ, and a repair corrects them', async () => {
  await database('target', 'UPDATE orders SET quantity = 7 WHERE id = 1; DELETE FROM orders WHERE id > 18');

  await press('Verify');
  await see('Tables that are equal to their source: 3 of 4.');
  await page.getByRole('row', { name: 'public.orders postgres Differs 2 0 1' }).waitFor();
  await see('Differs', rowOf('orders'));
  await inspectBothWidths('verification');

  await press('Repair', rowOf('orders'));
  await press('Repair', page.getByRole('dialog'));
  await see('Tables that are equal to their source: 1 of 1.');
  await press('Close');
  await expectRecovery();
});

test('a table without a key is told of once', async () => {
  await database('source', 'CREATE TABLE keyless (n int)');
  const file = { name: 'keyless', source: { url: process.env.SOURCE_URL }, tables: [{ match: 'keyless' }] };
  file.targets = { copy: { url: process.env.ARCHIVE_URL + '.keyless' } };
  const headers = { 'Content-Type': 'application/json' };
  assert.ok((await fetch(`${server}/pipelines`, { method: 'POST', headers, body: JSON.stringify(file) })).ok);

  await page.goto(`${server}/ui/#/pipelines/keyless`);
  await see(/replica identity/, tables);
  await health('Has problems');
  assert.equal(await page.getByText(/replica identity/i).count(), 1);
  assert.equal(await page.locator('.notice', { hasText: 'public.keyless' }).count(), 1);

  await page.goto(`${server}/ui/#/pipelines/shop`);
  await health('Streaming');
  assert.ok((await fetch(`${server}/pipelines/keyless`, { method: 'DELETE' })).ok);
  await database('source', 'DROP TABLE keyless');
});

test('a long error of the source is shown once, and whole', async () => {
  const error = `the slot is in use${', and more'.repeat(40)}: stop the other reader`;
  await page.route('**/pipelines/shop/tables*', async (route) => {
    const list = await read('/pipelines/shop/tables');
    Object.assign(list.pipeline.source, { state: 'FAILED', problem: error });
    list.pipeline.problems = [`the source has failed: ${error.slice(0, 300)}`];
    list.items[0].cause = error;
    await route.fulfill({ json: list });
  });

  await see('stop the other reader');
  assert.equal(await page.getByText('the slot is in use').count(), 1);

  await page.unrouteAll({ behavior: 'wait' });
  await health('Streaming');
});

test('a halted table offers only its remedy, and each target has a line in the plot of the lag', async () => {
  const requests = [];
  await page.route('**/pipelines/shop/resync', (route) => {
    requests.push(route.request().postDataJSON());
    return route.fulfill({ json: {} });
  });
  await page.route('**/pipelines/shop/tables*', async (route) => {
    const list = await read('/pipelines/shop/tables');
    const itemOf = (table) =>
      list.items.find(({ name, target }) => name === `public.${table}` && target === 'postgres');
    Object.assign(itemOf('customers'), { state: 'paused', retry: 'due' });
    Object.assign(itemOf('orders'), { state: 'failed', retry: 'due', remedy: 'skip_waiting' });
    await route.fulfill({ json: list });
  });

  await see('Retries by itself', rowOf('customers'));
  assert.equal(await rowOf('customers').getByRole('button').count(), 0);
  assert.deepEqual(await rowOf('orders').getByRole('button').allInnerTexts(), ['Skip and resync']);
  await press('Skip and resync', rowOf('orders'));
  await press('Skip and resync', page.getByRole('dialog'));
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  assert.deepEqual(requests, [{ tables: ['public.orders'], targets: ['postgres'], skip_waiting: true }]);
  assert.equal(await page.locator('.legend li').count(), 2);

  await page.unrouteAll({ behavior: 'wait' });
  await see('Streaming', rowOf('orders'));
});

test('an edit keeps the secrets and the masks, and its load shows its progress', async () => {
  await page.getByRole('link', { name: 'Edit' }).click();
  await press('Edit as JSON');
  const field = page.getByRole('dialog').getByRole('textbox');
  await field.fill(JSON.stringify({ ...JSON.parse(await field.inputValue()), loads: { rows_per_second: 1000 } }));
  await press('Apply to the form');
  await press('Continue');
  await page.getByLabel('Select public.visits').check();
  await press('Continue');
  await press('Continue');
  await page.getByRole('row', { name: /^public\.visits .* Create and load$/ }).waitFor();
  await page.getByRole('row', { name: /^public\.customers .* No change$/ }).waitFor();
  await press('Save');

  await see(/of about 200,000 rows · \d+ of about \d+ ranges · [\d,]+ rows\/s · about .* left/, tables);
  await inspectBothWidths('load');
  await eventually(async () => Math.max(...(await read('/pipelines/shop/series')).loaded) > 0, true);
  assert.deepEqual((await read('/pipelines/shop')).tables.find((rule) => rule.mask).mask, { email: 'hash' });
});

test('an edit keeps the keys that have no field, and removes no mask without asking', async () => {
  const ssh = { host: 'bastion', user: 'penstock', key_file: '/key' };
  const stored = {
    name: 'kept',
    source: { url: 'postgres://cdc:[hidden]@db/shop', ssh, auth: 'password', config: { a: 'b' } },
    tables: [{ match: 'customers', mask: { EMAIL: 'hash' }, where: 'row.id > 0' }],
    targets: { copy: { url: 'sqlite:///copy.db', adopt: ['customers'], tasks: 2, ssh, config: { c: 'd' } } },
    schema_changes: 'pause',
    mask_secret: '${env:MASK_SECRET}',
    verify: { every: '1d' },
    loads: { readers: 2 },
  };
  const catalog = [{ name: 'public.customers', rows: 1, bytes: 1, columns: [{ name: 'email' }] }];
  const planned = [];
  await page.route('**/pipelines/kept', (route) => route.fulfill({ json: stored }));
  await page.route('**/pipelines/kept/plan', (route) => {
    planned.push(route.request().postDataJSON());
    return route.fulfill({ json: { exists: true, ok: true, tables: catalog } });
  });
  const dialog = page.getByRole('dialog');
  async function cancelRemoval() {
    await see('"EMAIL": "hash"', dialog);
    await press('Cancel', dialog);
    await dialog.waitFor({ state: 'detached' });
  }
  async function draftInPlan() {
    await press('Continue');
    await see('Tables to load');
    return planned.at(-1);
  }

  await page.goto(`${server}/ui/#/pipelines/kept/edit`);
  await press('Continue');
  await page.getByLabel('Select public.customers').click();
  await cancelRemoval();
  assert.ok(await page.getByLabel('Select public.customers').isChecked());
  await press('Columns of public.customers');
  assert.equal(await page.getByLabel('email', { exact: true }).inputValue(), 'hash');
  assert.equal(planned[0].mask_secret, stored.mask_secret);

  await press('Continue');
  await page.getByLabel('Replace tables').uncheck();
  await page.getByLabel('Replace tables').check();
  await press('URL');
  await page.getByLabel('Target URL').fill('');
  await press('Back');
  await press('Continue');
  await press('URL');
  await page.getByLabel('Target URL').fill(stored.targets.copy.url);
  assert.deepEqual(await draftInPlan(), stored);

  // The rule for all tables may have masks too.
  stored.tables[0].match = '*';
  await page.reload();
  await press('Continue');
  await press('Selected tables');
  await cancelRemoval();
  await press('Selected tables');
  await press('Remove', dialog);
  await press('Select all');
  await press('Continue');
  assert.deepEqual((await draftInPlan()).tables, [{ match: 'public.customers' }]);

  // A pipeline without rules keeps all its tables when it gets a document.
  delete stored.tables;
  await page.reload();
  await press('Continue');
  await page.getByLabel(/^Joined documents/).fill('{"buyers": {"root": "customers"}}');
  await press('Continue');
  assert.deepEqual((await draftInPlan()).tables, [{ match: '*' }]);
});

test('a source with 10,000 tables is shown one page at a time', async () => {
  const names = Array.from({ length: 10_000 }, (_, i) => `public.t${String(i).padStart(5, '0')}`);
  const columns = [{ name: 'id', type: 'int32' }];
  const planned = names.map((name) => ({ name, rows: 1, bytes: 1, columns, targets: { a: { action: 'create' } } }));
  await page.route('**/plan', (route) => route.fulfill({ json: { ok: true, tables: planned } }));

  await page.goto(`${server}/ui/#/new-pipeline`);
  await press('URL');
  await page.getByLabel('Source URL').fill('postgres://127.0.0.1/many');
  await press('Continue');
  await see('1–50 of 10,000');
  await press('Selected tables');
  await press('Select all');
  await page.getByLabel('Filter tables').fill('t09999');
  assert.ok(await page.getByLabel('Select public.t09999').isChecked());

  await press('Continue');
  await press('URL');
  await page.getByLabel('Target URL').fill(process.env.ARCHIVE_URL);
  await press('Continue');
  await see('1–50 of 10,000');
  assert.equal(await page.locator('tbody tr').count(), 50);
});
