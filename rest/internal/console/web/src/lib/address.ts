// The URL of a source or a target as the fields of a form. Package internal/pipeline/pipelinefile has the same grammar.

export interface Address {
  scheme: string;
  user: string;
  password: string;
  host: string;
  port: string;
  path: string; // after a host, without its first slash
  query: string; // as it is in the URL
}

export const emptyAddress: Address = { scheme: '', user: '', password: '', host: '', port: '', path: '', query: '' };

/** reference matches a reference to a secret, such as ${env:PASSWORD}. It is neither escaped nor decoded. */
const reference = /(\$\{[\w.-]+:[^}]*\})/g;

const outsideReferences = (text: string, change: (part: string) => string) =>
  text
    .split(reference)
    .map((part, i) => (i % 2 ? part : change(part)))
    .join('');

const escape = (text: string, special: RegExp) =>
  outsideReferences(text, (part) => part.replace(special, encodeURIComponent));

export function urlOf({ scheme, user, password, host, port, path, query }: Address) {
  if (!scheme) return '';

  const inLogin = /[%@/?:#\s]/g;
  const login = user || password ? `${escape(user, inLogin)}${password && ':'}${escape(password, inLogin)}@` : '';
  const isIPv6 = /^[\da-f]*:[\da-f]*:[\da-f:.]*$/i.test(host);
  const authority = login + (isIPv6 ? `[${host}]` : host) + (port && `:${port}`);
  const slash = authority && path && !path.startsWith('/') ? '/' : '';
  return `${scheme}://${authority}${slash}${escape(path, /[%@?]|\s$/g)}${query && '?'}${query}`;
}

const grammar =
  /^([a-z][a-z\d+.-]*):\/\/(?:([^:/?]*)(?::([^/?]*))?@)?(\[[\da-f:.]+\]|[^:/?@]*)(?::(\d*))?(\/[^?]*)?(?:\?(.*))?$/d;

/** addressOf returns the fields of a URL, or undefined if the URL is malformed. */
export function addressOf(url: string): Address | undefined {
  if (!url) return emptyAddress;

  // Digits take the place of references, which may have any character.
  const spans = grammar.exec(url.replace(reference, (text) => '0'.repeat(text.length)))?.indices;
  if (!spans) return undefined;
  const [, scheme, user, password, host, port, path, query] = spans.map((span) => (span ? url.slice(...span) : ''));

  const decode = (text: string) => outsideReferences(text, decodeURIComponent);
  try {
    const rest = decode(host ? path.slice(1) : path);
    return { scheme, user: decode(user), password: decode(password), host, port, path: rest, query };
  } catch {
    return undefined; // it has a % that begins no escape
  }
}
