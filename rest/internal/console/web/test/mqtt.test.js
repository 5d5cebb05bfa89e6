// The page MQTT. The Go test has made the sessions.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { inspect, keyboardOf, launch, openPage, server } from './browser.js';

const browser = await launch();
const { page, errors } = await openPage(browser);
const keyboard = keyboardOf(page);
after(() => browser.close());

const see = (text) => page.getByText(text).filter({ visible: true }).first().waitFor();

test('a session with an odd client id is found, shown, disconnected and deleted', async () => {
  const id = '../<b>a+b&c?%2F#';
  await page.goto(`${server}/ui/#/mqtt`);
  await see('plain');
  await inspect(page, 'mqtt');
  await page.getByLabel('Client id begins with').fill('../');
  await page.getByRole('link', { name: 'plain' }).waitFor({ state: 'detached' });

  await page.getByRole('link', { name: id }).click();
  await see('$share/g/devices/#');
  await inspect(page, 'mqtt-session');
  await keyboard.button('Disconnect');
  await see('The client may connect again.');
  await keyboard.button('Disconnect');
  await see('Offline');

  await keyboard.button('Delete');
  await see('are dropped.');
  await keyboard.button('Delete');
  await see('plain');
  assert.equal(await page.getByRole('link', { name: id }).count(), 0);
  assert.deepEqual(errors, []);
});
