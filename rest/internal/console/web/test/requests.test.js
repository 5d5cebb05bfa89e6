// The page Requests, and the producers of a topic.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { api, inspect, keyboardOf, launch, openPage, server } from './browser.js';

const browser = await launch();
after(() => browser.close());

async function logIn(user) {
  const { page, errors } = await openPage(browser);
  const keyboard = keyboardOf(page);
  await keyboard.type('User', user);
  await keyboard.type('Password', `${user}-password`);
  await keyboard.button('Log in');
  await keyboard.link('Requests');
  const see = (text) => page.getByText(text).filter({ visible: true }).first().waitFor();
  return { page, errors, see, ...keyboard };
}

await api('POST', '/api/v1/access/users', { name: 'shop', password: 'shop-password' });
const shop = await logIn('shop');
const admin = await logIn('admin');

async function ask(kind, reason) {
  await shop.button('New request');
  await shop.page.getByLabel('Kind').selectOption({ label: kind });
  await shop.type('Topic', 'sale');
  await shop.type('Reason', reason);
  await inspect(shop.page, 'new-request');
  await shop.button('Submit');
  await shop.see(reason);
  await admin.see(reason);
}

async function decide(verb, comment) {
  await admin.button(verb);
  await admin.see('Request of shop');
  await admin.type('Comment', comment);
  await admin.button(verb);
  await shop.see(`Decided by admin: ${comment}`);
}

test('an approved request creates its topic', async () => {
  await ask('A new topic', '<b>for the sale</b>');
  assert.equal(await shop.page.getByRole('button', { name: 'Approve' }).count(), 0);
  await inspect(admin.page, 'requests');

  await decide('Approve', 'good luck');

  await shop.see('Approved');
  assert.equal((await api('GET', '/api/v1/topics/sale')).partitions, 1);
});

test('a rejected request grants nothing', async () => {
  await ask('Access to a topic', 'to look at it');
  await admin.see('Allow read on topic sale');

  await decide('Reject', 'not yet');

  await shop.see('Rejected');
  assert.deepEqual(await api('GET', '/api/v1/access/rules'), []);
});

test('a topic shows its producers', async () => {
  const config = { 'connector.class': 'datagen', quickstart: 'orders', 'kafka.topic': 'sale', 'records.per.second': 5 };
  await api('POST', '/connectors', { name: 'till', config });

  await admin.page.goto(`${server}/ui/#/topics/sale/producers`);

  await admin.page.getByRole('cell', { name: 'kafka', exact: true }).waitFor({ timeout: 60_000 });
  await inspect(admin.page, 'producers');
  assert.deepEqual([...shop.errors, ...admin.errors], []);
});
