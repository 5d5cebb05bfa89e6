// What the tests share. internal/test/e2e/browser_test.go starts the servers, and names them in the environment.
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { setTimeout } from 'node:timers/promises';
import axe from 'axe-core';
import { chromium } from 'playwright-core';

export const server = process.env.PENSTOCK_URL;

export function launch() {
  const executablePath = process.env.CHROMIUM ?? execSync('command -v chromium').toString().trim();
  return chromium.launch({ executablePath, args: ['--disable-gpu', '--disable-quic'] });
}

/** openPage returns a page of the console, and the list of the errors that its browser logs. */
export async function openPage(browser, options) {
  const context = await browser.newContext({ viewport: { width: 1360, height: 860 }, locale: 'en-GB', ...options });
  const page = await context.newPage();
  const errors = [];
  page.setDefaultTimeout(15_000);
  page.on('pageerror', (error) => errors.push(error.stack));
  page.on('console', (line) => line.type() === 'error' && errors.push(`${line.text()} ${line.location().url}`));
  await page.goto(server);
  return { page, errors };
}

/** keyboardOf returns what uses a page without a mouse. */
export function keyboardOf(page) {
  async function reach(target) {
    await target.waitFor();
    for (let presses = 0; presses < 200; presses++) {
      if (await target.evaluate((element) => element === document.activeElement)) return;
      await page.keyboard.press('Tab');
    }
    assert.fail(`the keyboard does not reach ${target}`);
  }

  // An open dialog hides the rest of the page.
  const scope = async () => ((await page.getByRole('dialog').count()) ? page.getByRole('dialog') : page);

  async function press(role, name, key) {
    await reach((await scope()).getByRole(role, { name, exact: true }).last());
    await page.keyboard.press(key);
  }

  return {
    button: (name) => press('button', name, 'Enter'),
    link: (name) => press('link', name, 'Enter'),
    check: (name) => press('checkbox', name, 'Space'),
    async type(label, text) {
      await reach((await scope()).getByLabel(label, { exact: true }).last());
      await page.keyboard.press('Control+A');
      await page.keyboard.insertText(text);
    },
    async keys(...keys) {
      for (const key of keys) await page.keyboard.press(key);
    },
  };
}

/**
 * inspect looks for faults of accessibility, a page that is too wide, and cut-off headings and badges.
 * With PICTURES it takes a picture.
 */
export async function inspect(page, name) {
  await page.locator('.loading').first().waitFor({ state: 'detached' });
  if (process.env.PICTURES) await page.screenshot({ path: `${process.env.PICTURES}/${name}.png`, fullPage: true });

  await page.evaluate(`window.axe || ${axe.source}`);
  const { violations } = await page.evaluate(() => window.axe.run({ preload: false, resultTypes: ['violations'] }));
  const found = violations.map(({ id, nodes: [node] }) => `${name}: ${id}: ${node.html} ${node.failureSummary}`);
  if (await page.evaluate(() => document.documentElement.scrollWidth > innerWidth)) found.push(`${name}: too wide`);
  const cutOff = await page.$$eval('th, td:has(> .badge)', (cells) =>
    cells.filter((cell) => cell.scrollWidth > cell.clientWidth).map((cell) => cell.innerText),
  );
  found.push(...cutOff.filter(Boolean).map((text) => `${name}: cut off: ${text}`));
  assert.deepEqual(found, []);
}

/** api makes a call as the administrator. */
export async function api(method, path, body) {
  const headers = { Authorization: 'Basic ' + btoa('admin:admin-password'), 'Content-Type': 'application/json' };
  const response = await fetch(server + path, { method, headers, body: JSON.stringify(body) });
  const text = await response.text();
  assert.ok(response.ok, `${method} ${path}: ${text}`);
  return text && JSON.parse(text);
}

/** database runs a statement in the source or the target, or does one of the other actions of the Go test. */
export async function database(action, sql) {
  const response = await fetch(`${process.env.DATABASES_URL}/${action}`, { method: 'POST', body: sql });
  const text = await response.text();
  assert.ok(response.ok, text);
  return text.trim();
}

/** eventually waits until read returns a value. */
export async function eventually(read, wanted) {
  const deadline = Date.now() + 60_000;
  while ((await read().catch(String)) !== wanted && Date.now() < deadline) await setTimeout(100);
  assert.equal(await read(), wanted);
}
