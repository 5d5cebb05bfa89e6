import { useState } from 'preact/hooks';
import { t } from '../../lib/language';
import { nameLike, type PipelineFile, schemeOf, type Target } from '../../lib/pipeline';
import type { PipelineKind } from '../../lib/types';
import { Action, Card, Check, Input, Select } from '../../parts/basics';
import { AddressFields, kindOf } from './address';

/** Entry is a target while it is edited. Its name may be empty or repeated until the step is submitted. */
interface Entry {
  id: number;
  name: string;
  patterns: string; // as they were typed
  adoptable: string[]; // the patterns that the checkbox for adopt turns on
  isStored: boolean; // its name and its mode can't change
  target: Target;
}

const maxTargets = 32;

let lastID = 0;

const entryOf = (name: string, target: Target, isStored: boolean): Entry => ({
  id: ++lastID,
  name,
  patterns: target.tables?.join(', ') ?? '',
  adoptable: target.adopt?.length ? target.adopt : ['*'],
  isStored,
  target,
});

const emptyEntry = () => entryOf('', { url: '' }, false);

export function TargetsStep(props: {
  file: PipelineFile;
  stored?: PipelineFile;
  kinds: PipelineKind[];
  ofSource: string[]; // its features
  onChange(file: PipelineFile): void;
}) {
  const [entries, setEntries] = useState(() => {
    const isStored = (name: string) => Object.hasOwn(props.stored?.targets ?? {}, name);
    const present = Object.entries(props.file.targets).map(([name, target]) => entryOf(name, target, isStored(name)));
    return present.length ? present : [emptyEntry()];
  });

  function update(changed: Entry[]) {
    // The user can go back while a field is invalid. That must not remove a stored target, or replace it by one with its name.
    const storedNames = changed.filter(({ isStored }) => isStored).map(({ name }) => name);
    const filled = changed.filter(
      ({ name, target, isStored }) => isStored || (target.url && !storedNames.includes(name)),
    );
    setEntries(changed);
    props.onChange({ ...props.file, targets: Object.fromEntries(filled.map(({ name, target }) => [name, target])) });
  }

  return (
    <>
      {entries.map((entry, i) => (
        <Card
          key={entry.id}
          title={t('Target {number}', { number: i + 1 })}
          actions={entries.length > 1 && <Action onClick={() => update(entries.toSpliced(i, 1))}>{t('Remove')}</Action>}
        >
          <Fields
            entry={entry}
            taken={entries.toSpliced(i, 1).map(({ name }) => name)}
            kinds={props.kinds}
            ofSource={props.ofSource}
            onChange={(changed) => update(entries.with(i, changed))}
          />
        </Card>
      ))}
      {entries.length < maxTargets && (
        <div>
          <Action onClick={() => update([...entries, emptyEntry()])}>{t('Add a target')}</Action>
        </div>
      )}
    </>
  );
}

/** nameFor names a target after the scheme of its URL, and adds a number if that name is taken. */
function nameFor(url: string, taken: string[]) {
  const base = nameLike(schemeOf(url));
  let name = base;
  for (let number = 2; name && taken.includes(name); number++) name = base + number;
  return name;
}

function Fields({
  entry,
  taken,
  kinds,
  ofSource,
  onChange,
}: {
  entry: Entry;
  taken: string[];
  kinds: PipelineKind[];
  ofSource: string[]; // its features
  onChange(entry: Entry): void;
}) {
  const { name, target, isStored } = entry;
  const set = (keys: Partial<Target>, others?: Partial<Entry>) =>
    onChange({ ...entry, ...others, target: { ...target, ...keys } });

  // A key that is set keeps its field, so that it can be taken back after a change of the kind.
  const hasField = (key: keyof Target, ...features: string[]) =>
    target[key] ||
    features.some((name) => ofSource.includes(name) && (kindOf(kinds, target.url)?.features ?? []).includes(name));

  function setURL(url: string) {
    const followsURL = !isStored && (!name || name === nameFor(target.url, taken));
    set({ url: url.trim() }, { name: followsURL ? nameFor(url, taken) : name });
  }

  function setPatterns(patterns: string) {
    const tables = patterns.split(',').flatMap((pattern) => pattern.trim() || []);
    set({ tables: tables.length ? tables : undefined }, { patterns });
  }

  return (
    <div class="fields">
      <AddressFields label={t('Target URL')} kinds={kinds} url={target.url} onChange={setURL} />
      <div class="row">
        <Input
          label={t('Name')}
          value={name}
          onChange={(name) => set({}, { name })}
          problem={name && taken.includes(name) ? t('This name is taken.') : undefined}
          disabled={isStored}
          required
        />
        {hasField('mode', 'mode') && (
          <Select
            label={t('Mode')}
            value={target.mode ?? ''}
            onChange={(mode) => set({ mode: mode || undefined })}
            disabled={isStored}
            options={[
              ['', t('Default')],
              ['mirror', t('mirror: the present rows')],
              ['soft_delete', t('soft_delete: also deleted rows')],
              ['history', t('history: a row for each change')],
            ]}
          />
        )}
        <Input
          label={t('Only these tables (optional)')}
          value={entry.patterns}
          onChange={setPatterns}
          hint={t('With commas between them.')}
        />
        {hasField('schema', 'schema: full', 'schema: full for search') && (
          <Select
            label={t('Schema')}
            value={target.schema === 'full' ? 'full' : ''}
            onChange={(schema) => set({ schema: schema || undefined })}
            options={[
              ['', t('rows: columns and keys')],
              ['full', t('full: also indexes etc.')],
            ]}
          />
        )}
        {hasField('consistency', 'consistency: transactional') && (
          <Select
            label={t('Consistency')}
            value={target.consistency === 'transactional' ? 'transactional' : ''}
            onChange={(consistency) => set({ consistency: consistency || undefined })}
            options={[
              ['', t('table: each on its own')],
              ['transactional', t('transactional: all tables')],
            ]}
          />
        )}
      </div>
      {hasField('adopt', 'adopt') && (
        <Check
          label={t('Replace tables that the target has already')}
          value={Boolean(target.adopt?.length)}
          onChange={(adopts) => set({ adopt: adopts ? entry.adoptable : undefined })}
        />
      )}
    </div>
  );
}
