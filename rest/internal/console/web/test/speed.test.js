import assert from 'node:assert/strict';
import { test } from 'node:test';
import { launch, openPage, server } from './browser.js';

test('1,000 connectors appear within half a second, without a shift of the layout', async (t) => {
  const browser = await launch();
  t.after(() => browser.close());
  const { page, errors } = await openPage(browser);
  await page.addInitScript(() => {
    window.shift = 0;
    new PerformanceObserver((list) => list.getEntries().forEach(({ value }) => (window.shift += value))).observe({
      type: 'layout-shift',
    });
    new MutationObserver(() => document.querySelector('.pager') && (window.shownAt ??= performance.now())).observe(
      document,
      { childList: true, subtree: true },
    );
  });

  await page.goto('about:blank');
  await page.waitForTimeout(1500); // so that the server has to make a new view
  await page.goto(`${server}/ui/#/connectors`);
  await page.getByText('of 1,000').waitFor();

  const { shownAt, shift } = await page.evaluate(() => ({ shownAt: window.shownAt, shift: window.shift }));
  t.diagnostic(
    `the list was there ${Math.round(shownAt)} ms after the page began to load; the layout shifted by ${shift}`,
  );
  assert.ok(shownAt < 500 && shift < 0.01);
  assert.deepEqual(errors, []);
});
