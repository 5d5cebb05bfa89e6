// The page and its state are in the part of the address after #, as in #/connectors/shop/logs?level=warn.
import { signal } from '@preact/signals';
import { query } from './api';

function parse() {
  const [, path, search] = location.hash.match(/^#?\/?([^?]*)(.*)$/)!;
  const decode = (part: string) => new URLSearchParams('p=' + part.replaceAll('+', '%2B')).get('p')!; // never throws
  return { path, parts: path.split('/').map(decode), parameters: Object.fromEntries(new URLSearchParams(search)) };
}

export const route = signal(parse());

addEventListener('hashchange', () => (route.value = parse()));

/** link returns the address of a page. */
export const link = (...parts: (string | number)[]) => '#/' + parts.map(encodeURIComponent).join('/');

export const go = (address: string) => void (location.hash = address);

export const parameter = (name: string) => route.value.parameters[name] ?? '';

/** setParameters changes the state of the page without a new entry in the browser's history. "" removes a parameter. */
export function setParameters(changed: Record<string, string | number>) {
  history.replaceState(null, '', '#/' + route.value.path + query({ ...route.value.parameters, ...changed }));
  route.value = parse();
}
