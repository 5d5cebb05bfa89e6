// A draft is the configuration of a connector while it is edited.
import { parseJSON } from './api';
import { t } from './language';
import type { Capabilities, Config, Plugin } from './types';

/** hidden is what the server shows in place of a secret. */
export const hidden = '[hidden]';

/**
 * parseDraft reads what users have at hand: the body of POST /connectors, a flat object, or a properties file of Kafka
 * Connect or Debezium Server.
 */
export function parseDraft(text: string): Config {
  const config = /^\s*[{[]/.test(text) ? fromJSON(text) : fromProperties(text);
  if (!config['connector.class']) throw new Error(t('The setting connector.class is missing.'));
  return config;
}

function fromJSON(text: string): Config {
  const parsed = parseJSON(text);
  const flat = parsed.config ? { name: parsed.name, ...parsed.config } : parsed;

  const config: Config = {};
  for (const [key, value] of Object.entries(flat)) {
    if (value == null) continue;
    config[key] = typeof value === 'string' ? value : JSON.stringify(value);
    if (typeof value === 'object' && /^[{[]/.test(config[key])) {
      throw new Error(t('The value of {key} must be a string, a number or a boolean.', { key }));
    }
  }
  return config;
}

const escapes: Config = { n: '\n', r: '\r', t: '\t', f: '\f' };

const unescape = (text: string) =>
  text.replace(/\\(?:u([\da-f]{4})|(.))/gi, (_, code, letter) =>
    code ? String.fromCharCode(parseInt(code, 16)) : (escapes[letter] ?? letter),
  );

function fromProperties(text: string): Config {
  const lines = text.replace(/(?<!\\)((?:\\\\)*)\\\r?\n\s*/g, '$1').split(/\r?\n/);
  const config: Config = {};
  for (const line of lines.filter((line) => !/^\s*([#!]|$)/.test(line))) {
    const [, key, value] = line.match(/^\s*([^\s=:]+)\s*[=:]\s*(.*)$/) ?? [];
    if (!key) throw new Error(t('This is neither JSON nor key=value: {line}', { line: line.slice(0, 80) }));
    config[key.replace(/^debezium\.(source\.|(?=transforms|predicates))/, '')] = unescape(value);
  }
  return config;
}

export function draftAsJSON({ name = '', ...config }: Config) {
  return JSON.stringify({ name, config }, null, 2);
}

/** changesOf returns the body of a PATCH. A secret that is still hidden is no change, and so stays as it is. */
export function changesOf(stored: Config, draft: Config) {
  const keys = Object.keys({ ...stored, ...draft }).filter((key) => stored[key] !== draft[key]);
  return Object.fromEntries(keys.map((key) => [key, draft[key] ?? null]));
}

/** withChanges is the reverse of changesOf. */
export function withChanges(stored: Config, changes: Record<string, string | null>) {
  return Object.fromEntries(Object.entries({ ...stored, ...changes }).filter(([, value]) => value !== null)) as Config;
}

/** withValue returns a draft in which a key has a value, or its default if that is "". */
export function withValue(draft: Config, key: string, value: string): Config {
  const changed = { ...draft, [key]: value };
  if (value === '') delete changed[key];
  return changed;
}

export const splitList = (list = '') => list.split(',').flatMap((item) => item.trim() || []);

/** copyOf returns the first draft of a copy of a connector. It shares neither its secrets nor its dead letters. */
export function copyOf(config: Config): Config {
  const isKept = ([key, value]: [string, string]) => !value.includes(hidden) && key !== 'errors.skip.records';
  const copy = Object.fromEntries(Object.entries(config).filter(isKept));
  for (const key of ['name', 'errors.deadletterqueue.topic.name']) {
    if (copy[key]) copy[key] += '-copy';
  }
  return copy;
}

const unwrap = { transforms: 'unwrap', 'transforms.unwrap.type': 'io.debezium.transforms.ExtractNewRecordState' };

/** Source is a source for which a sink is made. */
export interface Source {
  name: string;
  capabilities: Capabilities;
  config: Config;
  topics: string[];
}

/** sinkFor returns the first draft of a sink that reads what a source writes. */
export function sinkFor(source: Source, plugin: string, details?: Plugin): Config {
  const draft: Config = { name: `${source.name}-to-${plugin.replace(/-sink$|.*\./, '')}`, 'connector.class': plugin };
  for (const [key, value] of Object.entries(source.config)) {
    if (/^(key|value)\.converter(?!\.auto\.register)/.test(key) && !value.includes(hidden)) draft[key] = value;
  }

  const { config } = source;
  const steps = splitList(config.transforms).map((alias) => `transforms.${alias}.`);
  const unwraps = (step: string) => /ExtractNewRecordState$|UnwrapFromEnvelope$/.test(config[step + 'type']?.trim());
  const { changes } = source.capabilities;
  if (changes?.sends_rows) {
    Object.assign(draft, details?.copy_settings, details?.copy_needs_rows && !steps.some(unwraps) && unwrap);
  }

  // A pattern also finds later tables, but any other transform may choose other topics.
  const prefix = `${changes?.topic_prefix}.`;
  const keepsTopics = steps.every((step) => unwraps(step) && !config[step + 'route.by.field']);
  if (changes?.sends_rows && changes.names_topics_by_table && keepsTopics) {
    return { ...draft, 'topics.regex': prefix.replaceAll('.', '\\.') + '.+\\..+' };
  }

  const history = changes?.history_topic;
  const isOfData = (topic: string) =>
    !/^__|schema.?history/.test(topic) && topic !== history && ![prefix, prefix + 'transaction.'].includes(`${topic}.`);
  return withValue(draft, 'topics', source.topics.filter(isOfData).join(','));
}

/** losesDeletes reports whether a transform of a source keeps its deletes from arriving as tombstones or as change events. */
export function losesDeletes(config: Config) {
  return splitList(config.transforms).some((alias) => {
    const setting = (key: string) => config[`transforms.${alias}.${key}`]?.trim().toLowerCase();
    const [, type] = setting('type')?.match(/(extractnewrecordstate|unwrapfromenvelope)$/) ?? [];
    const mode = setting('delete.tombstone.handling.mode');
    if (!type || mode) return Boolean(type) && ['drop', 'rewrite'].includes(mode);

    const [oldMode, dropsTombstones] = [setting('delete.handling.mode'), setting('drop.tombstones')];
    const hasOldKeys = Boolean(oldMode || dropsTombstones) || type === 'unwrapfromenvelope';
    return hasOldKeys && oldMode !== 'none' && dropsTombstones !== 'false';
  });
}
