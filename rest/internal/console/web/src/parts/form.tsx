// The form for a draft. Its fields come from the keys that the plugin declares.
import { useId, useRef, useState } from 'preact/hooks';
import { mayOnCluster, path } from '../lib/api';
import { hidden, splitList } from '../lib/draft';
import { t } from '../lib/language';
import { usePoll } from '../lib/poll';
import type { Config, Definition, Finding } from '../lib/types';
import { Card, Check, Empty, Loaded, Notice } from './basics';

/** Findings are what a validation has said, by key. */
export type Findings = Record<string, Finding | undefined>;

interface FormProps {
  draft: Config;
  isNew: boolean;
  findings: Findings;
  suggestions: Findings;
  set(key: string, value: string): void;
}

const toleranceKey = 'errors.tolerance';
const queueKey = 'errors.deadletterqueue.topic.name';
const contextKey = 'errors.deadletterqueue.context.headers.enable'; // without it, a dead letter has no origin or error

/** These have a place of their own, or are seldom changed although Kafka Connect calls them important. */
const notEssential = ['name', 'connector.class', 'tasks.max', toleranceKey, queueKey];

function undeclared(name: string): Definition {
  const type = /password|secret|token|jaas/i.test(name) ? 'PASSWORD' : 'STRING';
  return { name, type, required: false, default_value: null, importance: 'LOW', documentation: '', group: null };
}

const useDefinitions = (className?: string) =>
  usePoll<Definition[]>(className && path`/connector-plugins/${className}/config`);

export function Form(props: FormProps) {
  const definitions = useDefinitions(props.draft['connector.class']);
  return <Loaded from={definitions}>{(definitions) => <Sections {...props} definitions={definitions} />}</Loaded>;
}

function Sections(props: FormProps & { definitions: Definition[] }) {
  const { draft, findings, definitions } = props;
  const aliases = splitList(draft.transforms);
  const definitionOf = (key: string) => definitions.find(({ name }) => name === key) ?? undeclared(key);
  const isOfTransform = (key: string) =>
    key === 'transforms' || aliases.some((alias) => key.startsWith(`transforms.${alias}.`));
  const hasFinding = (key: string) => findings[key]?.errors.length || findings[key]?.warnings;

  // A field stays where it is while the user types, even if it loses its value or its error.
  const essentials = definitions.filter(
    (d) => (d.required || d.importance === 'HIGH') && !notEssential.includes(d.name),
  );
  const shown = useRef(new Set([...essentials.map(({ name }) => name), ...Object.keys(draft)])).current;
  Object.keys(findings).forEach((key) => hasFinding(key) && shown.add(key));

  const isElsewhere = (key: string) =>
    ['name', toleranceKey, queueKey, contextKey].includes(key) ||
    (key === 'connector.class' && !hasFinding(key)) ||
    isOfTransform(key);
  const others = definitions.filter(({ name }) => !shown.has(name) && !isElsewhere(name));

  function keepFailedRecords(keeps: boolean) {
    props.set(toleranceKey, keeps ? 'all' : '');
    props.set(contextKey, keeps ? 'true' : '');
    props.set(queueKey, keeps ? (draft.name ?? 'connector').replace(/[^\w.-]/g, '_') + '.failed' : '');
  }

  const isTolerant = draft[toleranceKey]?.toLowerCase() === 'all';
  const hasQueue = Boolean(draft[queueKey]?.trim());

  return (
    <>
      <Card title={t('Settings')}>
        <div class="fields">
          {(props.isNew || hasFinding('name')) && <Field {...props} definition={definitionOf('name')} />}
          {[...shown]
            .filter((key) => !isElsewhere(key))
            .map((key) => (
              <Field {...props} key={key} definition={definitionOf(key)} />
            ))}
        </div>
      </Card>

      <Card title={t('Records that fail')}>
        <div class="fields">
          <Check
            label={t('Continue after a record that fails, and keep it as a dead letter that can be replayed')}
            value={isTolerant && hasQueue}
            onChange={keepFailedRecords}
          />
          {isTolerant && !hasQueue && (
            <Notice tone="warn">{t('Records that fail are dropped, since no topic is named for them.')}</Notice>
          )}
          {Boolean(hasFinding(toleranceKey) || (isTolerant && !hasQueue)) && (
            <Field {...props} definition={definitionOf(toleranceKey)} />
          )}
          {(draft[toleranceKey] || draft[queueKey]) && <Field {...props} definition={definitionOf(queueKey)} />}
          {(draft[queueKey] || draft[contextKey]) && <Field {...props} definition={definitionOf(contextKey)} />}
        </div>
      </Card>

      <Transforms {...props} />
      <MoreSettings {...props} definitions={others} />
    </>
  );
}

function MoreSettings(props: FormProps & { definitions: Definition[] }) {
  const [text, setText] = useState('');
  const [showsAll, setShowsAll] = useState(false);
  const matches = (d: Definition) => `${d.name} ${d.documentation}`.toLowerCase().includes(text.toLowerCase());
  const found = props.definitions.filter((d) => (text ? matches(d) : showsAll || d.name in props.draft));

  return (
    <Card
      title={t('More settings')}
      actions={
        <>
          <Check
            label={t('Show all {count}', { count: props.definitions.length })}
            value={showsAll}
            onChange={setShowsAll}
          />
          <input
            type="search"
            class="filter"
            aria-label={t('Find a setting')}
            placeholder={t('Find a setting')}
            value={text}
            onInput={(event) => setText(event.currentTarget.value)}
          />
        </>
      }
    >
      {found.length > 0 && (
        <div class="fields">
          {found.map((definition) => (
            <Field {...props} key={definition.name} definition={definition} />
          ))}
        </div>
      )}
      {text && !found.length && (
        <Empty>{t('The form has no such setting. Any setting can be set in the JSON view.')}</Empty>
      )}
    </Card>
  );
}

function Transforms(props: FormProps) {
  const aliases = splitList(props.draft.transforms);
  const listPath = mayOnCluster('describe') ? '/connector-plugins?connectorsOnly=false' : undefined;
  const classes = usePoll<{ class: string; type: string }[]>(listPath).data?.filter(
    ({ type }) => type === 'transformation',
  );

  function add() {
    let number = aliases.length + 1;
    while (aliases.includes(`step${number}`)) number++;
    props.set('transforms', [...aliases, `step${number}`].join(','));
  }

  function remove(alias: string) {
    props.set('transforms', aliases.filter((other) => other !== alias).join(','));
    for (const key of Object.keys(props.draft)) {
      if (key.startsWith(`transforms.${alias}.`)) props.set(key, '');
    }
  }

  return (
    <Card title={t('Transforms')} actions={<button onClick={add}>{t('Add a transform')}</button>}>
      <Findings of={props.findings.transforms} />
      {aliases.map((alias) => (
        <div class="fields transform" key={alias}>
          <header>
            <h3>{alias}</h3>
            <button onClick={() => remove(alias)}>{t('Remove')}</button>
          </header>
          <Transform
            {...props}
            prefix={`transforms.${alias}.`}
            classes={classes?.map((plugin) => plugin.class) ?? []}
          />
        </div>
      ))}
    </Card>
  );
}

function Transform(props: FormProps & { prefix: string; classes: string[] }) {
  const { prefix, draft } = props;
  const type = draft[prefix + 'type'];
  const isKnown = props.classes.includes(type);
  const declared = useDefinitions(isKnown ? type : undefined).data ?? [];

  const definitions = new Map([[prefix + 'type', { ...undeclared(prefix + 'type'), required: true }]]);
  for (const key of Object.keys(draft).filter((key) => key.startsWith(prefix) && !definitions.has(key))) {
    definitions.set(key, undeclared(key));
  }
  for (const definition of isKnown ? declared : []) {
    definitions.delete(prefix + definition.name); // so that its place does not depend on having a value
    definitions.set(prefix + definition.name, { ...definition, name: prefix + definition.name });
  }

  const suggestions = { [prefix + 'type']: { name: '', errors: [], recommended_values: props.classes } };
  return (
    <>
      {[...definitions.values()].map((definition) => (
        <Field {...props} key={definition.name} definition={definition} suggestions={suggestions} />
      ))}
    </>
  );
}

function Findings({ of, id }: { of?: Finding; id?: string }) {
  return (
    <div id={id}>
      {of?.errors.map((text) => (
        <p class="finding bad">{text}</p>
      ))}
      {of?.warnings?.map((text) => (
        <p class="finding warn">{text}</p>
      ))}
    </div>
  );
}

function Field({ definition, draft, findings, suggestions, set }: FormProps & { definition: Definition }) {
  const id = useId();
  const { name, type, required, default_value } = definition;
  const value = draft[name] ?? '';
  const values = type === 'BOOLEAN' ? ['true', 'false'] : (suggestions[name]?.recommended_values ?? []);
  const isMasked = type === 'PASSWORD' && value !== hidden && !value.startsWith('${');
  const common = {
    id,
    value,
    'aria-invalid': Boolean(findings[name]?.errors.length),
    'aria-required': required,
    'aria-describedby': `${id}findings ${id}help`,
    onInput: (event: Event) => set(name, (event.currentTarget as HTMLInputElement).value),
  };

  return (
    <div class="field">
      <div>
        <label for={id}>{name}</label>
        {required && <span class="required">{t('required')}</span>}
      </div>
      <div>
        {type === 'BOOLEAN' ? (
          <select {...common}>
            <option value="">{t('Default: {value}', { value: default_value ?? 'false' })}</option>
            {[...new Set([...values, value])].filter(Boolean).map((option) => (
              <option>{option}</option>
            ))}
          </select>
        ) : value.includes('\n') ? (
          <textarea {...common} rows={5} spellcheck={false} />
        ) : (
          <input
            {...common}
            type={(isMasked ? 'password' : 'text') as 'text'}
            autocomplete={type === 'PASSWORD' ? 'new-password' : 'off'}
            spellcheck={false}
            placeholder={type === 'PASSWORD' ? '' : (default_value ?? '')}
            list={values.length ? id + 'values' : undefined}
            onFocus={(event) => value === hidden && event.currentTarget.select()}
          />
        )}
        {type !== 'BOOLEAN' && values.length > 0 && (
          <datalist id={id + 'values'}>
            {values.map((option) => (
              <option value={option} />
            ))}
          </datalist>
        )}
        <Findings of={findings[name]} id={id + 'findings'} />
        <small id={id + 'help'}>{definition.documentation}</small>
      </div>
    </div>
  );
}
