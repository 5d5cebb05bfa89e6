import { locale } from './language';

/** none stands for a number that is not known. */
export const none = '–';

const numberFormats = new Map<string, Intl.NumberFormat>();

function format(n: number | null | undefined, options: Intl.NumberFormatOptions) {
  const key = locale() + JSON.stringify(options);
  if (!numberFormats.has(key)) numberFormats.set(key, new Intl.NumberFormat(locale(), options));
  if (typeof n === 'object' && n) return JSON.stringify(n); // see parseJSON
  return n == null || n < 0 ? none : numberFormats.get(key)!.format(n);
}

export const count = (n?: number | null) => format(n, { maximumFractionDigits: n && n < 10 ? 1 : 0 });

export const short = (n?: number | null) => format(n, { notation: 'compact', maximumSignificantDigits: 3 });

export const percent = (share: number) => format(share, { style: 'percent' });

function inUnit(n: number, units: [unit: string, size: number][]) {
  const [unit, size] = units.findLast(([, size]) => n >= size) ?? units[0];
  return format(n / size, { style: 'unit', unit, unitDisplay: 'narrow', maximumFractionDigits: n < 10 * size ? 1 : 0 });
}

export function duration(seconds?: number | null) {
  if (seconds == null) return none;
  if (seconds > 0 && seconds < 1) return inUnit(Math.ceil(seconds * 1000), [['millisecond', 1]]);
  return inUnit(seconds, [
    ['second', 1],
    ['minute', 60],
    ['hour', 3600],
    ['day', 86400],
  ]);
}

export const bytes = (n: number) =>
  inUnit(n, [
    ['byte', 1],
    ['kilobyte', 1e3],
    ['megabyte', 1e6],
    ['gigabyte', 1e9],
  ]);

/** moment returns a local time, with its date unless that is today. */
export function moment(time: string | number) {
  const date = new Date(time);
  const isToday = date.toDateString() === new Date().toDateString();
  return date.toLocaleString(locale(), { dateStyle: isToday ? undefined : 'medium', timeStyle: 'medium' });
}

/** localTime returns a time as a field of the type datetime-local has it. */
export function localTime(text: string) {
  const time = new Date(text);
  return isNaN(+time) ? '' : new Date(+time - time.getTimezoneOffset() * 60000).toISOString().slice(0, 16);
}

/** indent lays out a text of JSON, which may be cut. It does not parse it, and so changes no number. */
export function indent(json: string) {
  let depth = 0;
  const newLine = () => '\n' + '  '.repeat(Math.min(Math.max(depth, 0), 30));
  return json.replace(/"(?:[^"\\]|\\.)*"?|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    switch (token) {
      case '{':
      case '[':
        depth++;
        return token + newLine();
      case '}':
      case ']':
        depth--;
        return newLine() + token;
      case ',':
        return token + newLine();
      case ':':
        return ': ';
    }
    return token.trim() ? token : '';
  });
}
