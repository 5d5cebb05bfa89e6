// The pages of event buses. The Go test has made the bus shop, with the dead letter e1.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { inspect, launch, openPage, server } from './browser.js';

const browser = await launch();
const { page, errors } = await openPage(browser);
after(() => browser.close());

const see = (text) => page.getByText(text).filter({ visible: true }).first().waitFor();
const press = (name) => page.getByRole('button', { name, exact: true }).click();
const follow = (name) => page.getByRole('link', { name, exact: true }).click();

test('a rule is tried on a sample event, and saved', async () => {
  await page.goto(`${server}/ui/#/buses`);
  await follow('shop');
  await press('New rule');
  await page.getByLabel('Name').fill('created');
  await press('Try the rule');
  await see('penstockvia');
  await inspect(page, 'bus-rule');
  await press('Save');
  await page.getByRole('button', { name: 'created' }).waitFor();
  assert.deepEqual(errors, []);
});

test('a dead letter leads to its trace, and is replayed', async () => {
  await follow('Dead letters');
  await follow('e1');
  await see('matched');
  await inspect(page, 'bus-trace');

  await follow('Replays');
  await press('New replay');
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Name').fill('again');
  await dialog.getByLabel('Rules').fill('all');
  await dialog.getByLabel('Stored from').fill('2020-01-01T00:00');
  await press('Send the events again');
  await page.getByRole('cell', { name: 'again' }).waitFor();
  assert.deepEqual(errors, []);
});
