// The editor for the configuration of a connector. The form and the JSON are two views of one draft.
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { call, CallError, messageOf, path, query, session } from '../lib/api';
import { changesOf, draftAsJSON, parseDraft, splitList, withChanges, withValue } from '../lib/draft';
import { t } from '../lib/language';
import type { Config, Page, Validation } from '../lib/types';
import { Action, Choice, Notice } from './basics';
import { type Findings, Form } from './form';

/** validate asks the server what is wrong with a draft. If it is complete, the plugin also connects to its system. */
const validate = (draft: Config, signal?: AbortSignal) =>
  call<Validation>('PUT', path`/connector-plugins/${draft['connector.class']}/config/validate`, draft, { signal });

function findingsOf(validation?: Validation): Findings {
  return Object.fromEntries(validation?.configs.flatMap(({ value }) => (value ? [[value.name, value]] : [])) ?? []);
}

/** unsaved has the changes in editors that were left, by user and address. They may have secrets, so only memory holds them. */
const unsaved = new Map<string, ReturnType<typeof changesOf>>();

/** missingTopics returns those topics of a sink's draft that do not exist. */
async function missingTopics(draft: Config) {
  const isMissing = (topic: string) =>
    call<Page<{ name: string }>>('GET', '/api/v1/topics' + query({ q: topic })).then(
      ({ items, total }) => items.length === total && !items.some(({ name }) => name === topic),
      () => false, // it is only advice
    );
  const topics = splitList(draft.topics).slice(0, 20);
  const answers = await Promise.all(topics.map(isMissing));
  return topics.filter((_, i) => answers[i]);
}

export function Editor(props: {
  first: Config;
  isNew: boolean;
  allowed: boolean;
  saveText: string;
  save(draft: Config): Promise<void>;
  footer?(draft: Config): ComponentChildren;
}) {
  const [id] = useState(JSON.stringify([session.value!.user, location.hash, props.isNew && props.first]));
  const [draft, setDraft] = useState(() => withChanges(props.first, unsaved.get(id) ?? {}));
  const [isRestored, setRestored] = useState(unsaved.has(id));
  const [json, setJSON] = useState<{ text: string; error?: string }>(); // while it is shown instead of the form
  const [checked, setChecked] = useState<{ draft: Config; findings: Findings; errors: number }>();
  const [problem, setProblem] = useState('');
  const [work, setWork] = useState('');
  const element = useRef<HTMLDivElement>(null);

  useEffect(() => {
    const changes = changesOf(props.first, draft);
    if (Object.keys(changes).length) unsaved.set(id, changes);
    else unsaved.delete(id);
  }, [draft]);

  function discard() {
    setDraft(props.first);
    setJSON(undefined);
    setRestored(false);
  }

  // Without a name, a validation ends before the plugin connects. It tells the values that keys can have.
  const [suggestions, setSuggestions] = useState<Findings>({});
  useEffect(() => {
    if (!props.allowed) return;
    validate({ 'connector.class': props.first['connector.class'] }).then(
      (validation) => setSuggestions(findingsOf(validation)),
      () => {}, // the fields then have no suggestions
    );
  }, []);

  useEffect(() => {
    if (checked?.errors) element.current!.querySelector<HTMLElement>('[aria-invalid=true]')?.focus();
  }, [checked]);

  async function run(text: string, task: () => Promise<unknown>) {
    if (json?.error || work) return;
    setWork(text);
    setProblem('');
    await task().catch((error) => setProblem(messageOf(error)));
    setWork('');
  }

  async function check() {
    const validation = await validate(draft);
    const findings = findingsOf(validation);
    const missing = findings.topics && !validation.error_count ? await missingTopics(draft) : [];
    if (missing.length) {
      const warning = t('These topics do not exist yet: {topics}', { topics: missing.join(', ') });
      findings.topics!.warnings = [...(findings.topics!.warnings ?? []), warning];
    }
    setChecked({ draft, findings, errors: validation.error_count });
    const hasFindings = Object.values(findings).some((finding) => finding?.errors.length || finding?.warnings);
    if (hasFindings) setJSON(undefined);
    return { findings, hasFindings, errors: validation.error_count };
  }

  // The server validates a draft when it is saved. Only a call of its own tells which key each error belongs to.
  async function save() {
    // A new connector is not created before its user has seen the warnings, such as one of a clash with another.
    if (props.isNew && checked?.draft !== draft) {
      const { hasFindings, errors } = await check();
      if (errors) return;
      if (hasFindings)
        throw new Error(t('Nothing was created yet. Read the warnings at the fields, and choose Create again.'));
    }

    // A change waits only for warnings at the keys that it touches. An error does not stop it here: a database may be away.
    if (!props.isNew && checked?.draft !== draft) {
      const { findings } = await check();
      const changed = Object.keys(changesOf(props.first, draft)).map((key) => findings[key]);
      if (changed.some((finding) => finding?.warnings?.length) && !changed.some((finding) => finding?.errors.length))
        throw new Error(t('Nothing was saved yet. Read the warnings at the fields, and choose Save again.'));
    }

    try {
      await props.save(draft);
      unsaved.delete(id);
    } catch (error) {
      const isInvalid = error instanceof CallError && error.status === 400;
      if (!isInvalid || !(await check()).errors) throw error;
    }
  }

  function editJSON(text: string) {
    try {
      setDraft(parseDraft(text));
      setJSON({ text });
    } catch (error) {
      setJSON({ text, error: messageOf(error) });
    }
  }

  // A finding is about the value that was checked.
  const findings = Object.fromEntries(
    Object.entries(checked?.findings ?? {}).filter(([key]) => checked?.draft[key] === draft[key]),
  );
  const warnings = Object.values(findings).filter((finding) => finding?.warnings).length;

  return (
    <div class="editor" ref={element}>
      {isRestored && (
        <Notice tone="quiet">
          <p>{t('This has the changes that you made before and did not save.')}</p>
          <div class="buttons">
            <button onClick={discard}>{t('Discard them')}</button>
          </div>
        </Notice>
      )}
      <div class="toolbar">
        <Choice
          label={t('View')}
          value={json ? 'json' : 'form'}
          options={[
            ['form', t('Form')],
            ['json', 'JSON'],
          ]}
          onChange={(view) => json?.error || setJSON(view === 'json' ? { text: draftAsJSON(draft) } : undefined)}
        />
      </div>

      {json ? (
        <textarea
          class="json"
          aria-label="JSON"
          spellcheck={false}
          value={json.text}
          onInput={(event) => editJSON(event.currentTarget.value)}
        />
      ) : (
        <Form
          draft={draft}
          isNew={props.isNew}
          findings={findings}
          suggestions={suggestions}
          set={(key, value) => setDraft((draft) => withValue(draft, key, value))}
        />
      )}

      <footer class="bar">
        {(json?.error || problem) && <Notice tone="bad">{json?.error || problem}</Notice>}
        <Action kind="primary" allowed={props.allowed} onClick={() => run(t('Saving…'), save)}>
          {props.saveText}
        </Action>
        <Action allowed={props.allowed} onClick={() => run(t('Testing…'), check)}>
          {t('Test connection')}
        </Action>
        <span role="status">
          {work || (checked?.draft === draft && <Verdict errors={checked.errors} warnings={warnings} />)}
        </span>
        <div class="actions">{props.footer?.(draft)}</div>
      </footer>
    </div>
  );
}

function Verdict({ errors, warnings }: { errors: number; warnings: number }) {
  if (errors)
    return (
      <span class="verdict bad">{t('Problems: {count}. They are shown at their fields.', { count: errors })}</span>
    );
  if (warnings) return <span class="verdict warn">{t('It works. Warnings: {count}.', { count: warnings })}</span>;
  return <span class="verdict good">{t('No problem was found.')}</span>;
}
