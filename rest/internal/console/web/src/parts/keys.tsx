import { Dialog, open } from './basics';
import { t, type Text } from '../lib/language';
import { go, link } from '../lib/route';

/** destinations has the keys that lead to a page after g. */
const destinations: Record<string, [Text, string]> = {
  o: ['Overview', ''],
  p: ['Pipelines', 'pipelines'],
  c: ['Connectors', 'connectors'],
  n: ['New connector', 'new'],
  t: ['Topics', 'topics'],
  g: ['Groups', 'groups'],
};

export function listenToKeys() {
  let isAfterG = false;
  addEventListener('keydown', (event) => {
    const isTyping = (event.target as Element).closest('input:not([type=checkbox]), textarea, select, dialog');
    if (isTyping || event.ctrlKey || event.metaKey || event.altKey) return;

    const destination = isAfterG && destinations[event.key];
    isAfterG = !isAfterG && event.key === 'g';
    if (destination) go(link(destination[1]));
    else if (event.key === '/') document.querySelector<HTMLElement>('.filter')?.focus();
    else if (event.key === 'j') moveInRows(1);
    else if (event.key === 'k') moveInRows(-1);
    else if (event.key === '?') showShortcuts();
    else return;
    event.preventDefault();
  });
}

function moveInRows(step: number) {
  const rows = [...document.querySelectorAll('tbody tr:has(.name)')];
  const current = rows.findIndex((row) => row.contains(document.activeElement));
  rows[Math.max(current + step, 0)]?.querySelector<HTMLElement>('.name')!.focus();
}

export function showShortcuts() {
  const shortcuts: [string, Text][] = [
    ...Object.entries(destinations).map(([key, [text]]): [string, Text] => [`g ${key}`, text]),
    ['/', 'Filter'],
    ['j k', 'Next and previous row'],
    ['Esc', 'Close'],
  ];
  open(
    <Dialog title={t('Keyboard shortcuts')}>
      <dl class="facts">
        {shortcuts.map(([keys, text]) => (
          <>
            <dt>
              <kbd>{keys}</kbd>
            </dt>
            <dd>{t(text)}</dd>
          </>
        ))}
      </dl>
    </Dialog>,
  );
}
