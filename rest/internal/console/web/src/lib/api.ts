import { signal } from '@preact/signals';
import { t } from './language';
import type { Session } from './types';

/** session is undefined until the server has said who the user is. */
export const session = signal<Session>();

/** forgetSession starts the console anew. No dialog, draft or search in the address outlasts that. */
export function forgetSession() {
  history.replaceState(null, '', '#/');
  location.reload();
}

/** setSession takes over what the server says about the user. If a user's session has ended, the console forgets it. */
export function setSession(now: Session) {
  const before = session.peek();
  if (before?.user && before.user !== now.user) forgetSession();
  else if (JSON.stringify(before) !== JSON.stringify(now)) session.value = now;
}

/** mayOnCluster reports whether the user may do an operation on the cluster. */
export const mayOnCluster = (operation: string) => session.value?.rights.includes(operation) ?? false;

/** CallError is an answer with an error. Its status is 0 if there was no answer. */
export class CallError extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

interface Options {
  signal?: AbortSignal;
  headers?: Record<string, string>;
}

/** callForText makes a call of the REST interface. The console is one level below its root. */
export async function callForText(method: string, path: string, body?: unknown, options: Options = {}) {
  let response: Response, text: string;
  try {
    response = await fetch('..' + path, {
      method,
      signal: options.signal,
      cache: 'no-store',
      headers: { 'Content-Type': 'application/json', 'X-Penstock-Console': '1', ...options.headers },
      body: body === undefined ? undefined : JSON.stringify(body),
    });
    text = await response.text();
  } catch {
    throw new CallError(0, t('The server does not respond.'));
  }

  if (response.status === 401 && session.value?.logged_in) {
    call<Session>('GET', '/api/v1/session').then(setSession, console.warn);
  }
  if (!response.ok) {
    throw new CallError(response.status, messageIn(text) ?? `HTTP ${response.status}`);
  }
  return text;
}

/** call is callForText with a decoded answer. */
export async function call<T = void>(method: string, path: string, body?: unknown, options?: Options): Promise<T> {
  return parseJSON((await callForText(method, path, body, options)) || 'null');
}

function messageIn(text: string): string | undefined {
  try {
    return JSON.parse(text).message;
  } catch {
    return undefined; // a proxy has answered
  }
}

/**
 * parseJSON keeps the digits of numbers that JavaScript would round, if the browser can do that. They become values that
 * are only good for JSON.stringify.
 */
export function parseJSON(text: string) {
  const { rawJSON } = JSON as { rawJSON?: (text: string) => unknown };
  if (!rawJSON || !/\d{16}/.test(text)) return JSON.parse(text);

  return JSON.parse(text, (_, value, context?: { source?: string }) =>
    typeof value === 'number' && context?.source && /\d{16}/.test(context.source) && String(value) !== context.source
      ? rawJSON(context.source)
      : value,
  );
}

/** path is a tag for template strings that escapes the names in a path. */
export function path(parts: TemplateStringsArray, ...names: (string | number)[]) {
  return String.raw(parts, ...names.map(encodeURIComponent));
}

/** query returns the parameters that have a value, with a question mark before them. */
export function query(parameters: Record<string, string | number | undefined>) {
  const given = Object.entries(parameters).filter(([, value]) => value !== undefined && value !== '');
  return given.length ? '?' + new URLSearchParams(given.map(([name, value]) => [name, String(value)])) : '';
}

export const messageOf = (error: unknown) => (error instanceof Error ? error.message : String(error));
