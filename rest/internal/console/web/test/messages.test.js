// The tab Messages of a topic. The Go test has sent the messages.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { inspect, keyboardOf, launch, openPage, server } from './browser.js';

const browser = await launch();
const { page, errors } = await openPage(browser);
const keyboard = keyboardOf(page);
after(() => browser.close());

const see = (text) => page.getByText(text).filter({ visible: true }).first().waitFor();

test('a message is found by its key and shown as text, with its trace', async () => {
  await page.goto(`${server}/ui/#/topics/orders/messages`);
  await page.getByLabel('Find by').selectOption('key');
  await keyboard.type('Key', 'order-7');
  await keyboard.button('Search');
  await see('Delayed');
  await inspect(page, 'messages');

  await keyboard.button('id-paid');
  await see('acknowledged');
  await page.getByRole('dialog').getByText('<img src=x onerror=alert(1)> paid').waitFor();
  await inspect(page, 'message');
  await keyboard.button('Close');
  assert.deepEqual(errors, []);
});

test('a waiting transaction is committed', async () => {
  await page.getByLabel('Find by').selectOption('parked');
  await keyboard.button('Search');
  await keyboard.button('id-open');
  await keyboard.button('Commit');
  await see('This cannot be undone.');
  await keyboard.button('Commit');
  await page.getByRole('button', { name: 'id-open' }).waitFor({ state: 'detached' });

  await page.goto(`${server}/ui/#/topics/orders/messages?by=id&q=id-open`);
  await see('Published');
  assert.deepEqual(errors, []);
});
