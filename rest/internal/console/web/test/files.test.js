// A pipeline from files into SQLite, which needs no database server. Each test builds on those before it.
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { after, test } from 'node:test';
import { inspect, launch, openPage, server } from './browser.js';

const { EXPORTS, COPY } = process.env;
const browser = await launch();
const { page, errors } = await openPage(browser);
page.setDefaultTimeout(90_000);
after(() => browser.close());

const press = (name, where = page) => where.getByRole('button', { name, exact: true }).first().click();
const field = (label) => page.getByLabel(label, { exact: true });
const health = (text) => page.locator('.title .badge', { hasText: text }).waitFor();
const kinds = () => field('Kind').locator('option').allInnerTexts();

async function inspectWithAWideFont(name) {
  await page.evaluate(() => (document.body.style.fontFamily = 'DejaVu Sans, Verdana'));
  for (const width of [1000, 1400]) {
    await page.setViewportSize({ width, height: 900 });
    await inspect(page, `${name}-${width}`);
  }
}

test('the forms offer the installed kinds, and make the URL', async () => {
  await page.getByRole('link', { name: 'Create the first pipeline' }).click();
  await field('Kind').selectOption('PostgreSQL');
  assert.ok((await kinds()).includes('Files in a folder') && !(await kinds()).includes('MySQL'));
  assert.deepEqual(
    (await kinds()).filter((name) => /postgres/i.test(name)),
    ['PostgreSQL'],
  );
  await field('Host').fill('127.0.0.1');
  await field('Database').fill('shop');
  await field('User').fill('${env:A/B}');
  await field('Password').fill('p@ss/1%');
  await field('Tables without a key').selectOption('auto');
  await inspectWithAWideFont('form-source');

  await press('Edit as JSON');
  const { source } = JSON.parse(await page.getByRole('dialog').getByRole('textbox').inputValue());
  assert.deepEqual(source, { url: 'postgres://${env:A/B}:p%40ss%2F1%25@127.0.0.1/shop', replica_identity: 'auto' });
  await press('Cancel');
  await press('URL');
  await press('Form');
  assert.equal(await field('Password').inputValue(), 'p@ss/1%');
  await field('Tables without a key').selectOption('');
});

test('SQLite as a source is polled', async () => {
  await field('Kind').selectOption('SQLite');
  assert.equal(await field('Changes').inputValue(), 'poll');
  await field('Poll every').fill('5s');
  await inspectWithAWideFont('form-polled');
});

test('a pipeline is created with the forms alone', async () => {
  writeFileSync(`${EXPORTS}/orders.csv`, 'id,quantity\n1,5\n');
  writeFileSync(`${EXPORTS}/visits.csv`, 'id,page\n1,home\n');
  await field('Kind').selectOption('Files in a folder');
  await field('Path').fill(EXPORTS);
  await field('Name').fill('shop');
  await press('Continue');
  await page.getByText('visits').first().waitFor();
  await press('Continue');

  await page.getByRole('heading', { name: 'Target 1' }).waitFor();
  await field('Kind').selectOption('SQLite');
  assert.ok(!(await kinds()).some((name) => name.includes('Iceberg')));
  await field('Path').fill(COPY);
  await field('Mode').selectOption('history');
  assert.equal(await field('Schema').or(field('Consistency')).count(), 0); // files have neither
  await inspectWithAWideFont('form-target');
  await press('Edit as JSON');
  const { targets } = JSON.parse(await page.getByRole('dialog').getByRole('textbox').inputValue());
  assert.deepEqual(targets, { sqlite: { url: `sqlite://${COPY}`, mode: 'history' } });
  await press('Cancel');
  await field('Mode').selectOption('');

  await press('Continue');
  await page.getByText('Create and load').first().waitFor();
  await inspectWithAWideFont('form-plan');
  await press('Create');
  await health('Streaming');
  assert.equal(await page.locator('.notice:not(.good)').count(), 0);
  await inspectWithAWideFont('files-streaming');
});

test('the cause of a problem is told once, and only a user pauses a pipeline', async () => {
  writeFileSync(`${EXPORTS}/orders.csv`, 'id,quantity\n1,5\n2,6,7\n');

  await page
    .getByText(/the row has 3 cells/)
    .first()
    .waitFor();
  await health(/Failed|Has problems/);
  assert.equal(await page.getByText(/the row has 3 cells/).count(), 1);
  assert.equal(await page.locator('.notice:not(.good)').count(), 1);
  await inspectWithAWideFont('files-problem');

  await press('Pause');
  await health('Paused');
  await press('Resume');
  await health(/Failed|Has problems/);
});

test('the events tell what has happened to the tables', async () => {
  const event = (name) => page.getByRole('row', { name }).first().waitFor();
  await page.goto(`${server}/ui/#/`);
  await event(/orders → sqlite (Paused|Failed)$/);
  await event(/the row has 3 cells/);

  writeFileSync(`${EXPORTS}/orders.csv`, 'id,quantity\n1,5\n2,6\n');
  await event(/orders → sqlite (Resynced|Streaming again)$/);
  rmSync(`${EXPORTS}/visits.csv`);
  await event(/visits → sqlite Dropped$/);

  await inspectWithAWideFont('files-events');
  assert.deepEqual(errors, []);
});

// A gap and a backlog take long to bring about, so this test adds them to the server's responses.
test('a gap is told once and can be acknowledged, and the budget says how long it lasts', async () => {
  const gap = {
    code: 'changes-missing',
    severity: 'data-loss',
    message: 'orders lacks changes',
    stored_at: '2026-01-01T00:00:00Z',
  };
  let acknowledged;
  await page.route('**/conditions/*', (route) => {
    acknowledged = `${route.request().method()} ${new URL(route.request().url()).pathname}`;
    return route.fulfill({ status: 204 });
  });
  const list = await (await fetch(`${server}/pipelines/shop/tables`)).json();
  const [target] = list.pipeline.targets;
  target.conditions = [gap];
  list.pipeline.problems = ['target sqlite has the condition changes-missing (orders): orders lacks changes'];
  list.pipeline.backlog = { used_ratio: 0.6, left_ms: 2 * 3600_000 };
  await page.route('**/pipelines/shop/tables*', (route) => route.fulfill({ json: list }));

  await page.goto(`${server}/ui/#/pipelines/shop`);
  await page.getByText(/60% used · At the present rate it lasts 2\s?h/).waitFor();
  await health('Has problems');
  assert.equal(await page.locator('.notice:not(.good)').count(), 1);
  await inspectWithAWideFont('files-gap');
  await press('Acknowledge');
  await press('Acknowledge', page.getByRole('dialog'));
  await page.getByRole('dialog').waitFor({ state: 'detached' });

  assert.equal(acknowledged, `DELETE /api/v1/connectors/${target.connector}/conditions/changes-missing`);
});
