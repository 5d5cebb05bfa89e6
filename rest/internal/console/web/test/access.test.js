// What the console does when a session or a user changes elsewhere.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { api, eventually, keyboardOf, launch, openPage, server } from './browser.js';

const browser = await launch();
after(() => browser.close());

const users = '/api/v1/access/users';
const createUser = (name, more) => api('POST', users, { name, password: `${name}-password`, ...more });

async function logIn(page, user) {
  await page.getByLabel('User').fill(user);
  await page.getByLabel('Password').fill(`${user}-password`);
  await page.keyboard.press('Enter');
  await page.getByTitle(user, { exact: true }).waitFor();
}

/** openRecord returns a page on which a user has searched for a record, and opened it. */
async function openRecord(user) {
  const { page } = await openPage(browser);
  const keyboard = keyboardOf(page);
  await logIn(page, user);
  await page.goto(`${server}/ui/#/topics/salaries`);
  await keyboard.type('Text in the key, the value or a header', 'confidential');
  await keyboard.button('Search');
  await page.getByText(/Found: 1/).waitFor();
  await keyboard.keys('j', 'Enter');
  await page.getByRole('dialog').getByText('confidential').first().waitFor();
  return page;
}

async function assertNothingRemains(page) {
  await page.getByTitle('guest', { exact: true }).waitFor({ timeout: 30_000 });
  assert.equal(await page.getByRole('dialog').count(), 0);
  assert.doesNotMatch(page.url() + (await page.content()), /confidential|salaries/);
}

await createUser('guest');
await api('PUT', '/connectors/in/config', {
  'connector.class': 'file-source',
  file: process.env.RECORDS,
  topic: 'salaries',
});
const search = () => api('POST', '/api/v1/topics/salaries/search', { from: 'earliest' });
await eventually(async () => (await search()).records.length, 1);

test('nothing of an ended session remains for the next user', async () => {
  await createUser('ann', { super: true });
  const page = await openRecord('ann');

  await api('PATCH', `${users}/ann`, { password: 'another-password' });
  await page.getByRole('button', { name: 'Log in' }).waitFor({ timeout: 30_000 });
  await logIn(page, 'guest');

  await assertNothingRemains(page);
});

test('nothing of a session remains when another tab logs in as another user', async () => {
  const page = await openRecord('admin');

  const other = await page.context().newPage();
  await other.goto(`${server}/ui/#/login`);
  await logIn(other, 'guest');
  await page.bringToFront();

  await assertNothingRemains(page);
});

test('the dialog of a user saves only what was edited', async () => {
  await createUser('bob', { super: true, roles: ['payroll'] });
  const { page } = await openPage(browser);
  const keyboard = keyboardOf(page);
  await logIn(page, 'admin');
  await keyboard.link('Security');
  await page.getByRole('row', { name: /bob/ }).getByRole('button', { name: 'Change' }).click();
  await keyboard.type('Roles', 'payroll, support');

  await api('PATCH', `${users}/bob`, { super: false, disabled: true, remove_roles: ['payroll'] });
  await keyboard.button('Save');

  await eventually(async () => (await api('GET', `${users}/bob`)).roles.includes('support'), true);
  const bob = await api('GET', `${users}/bob`);
  assert.deepEqual([bob.super, bob.disabled, bob.roles], [false, true, ['support']]);
});
